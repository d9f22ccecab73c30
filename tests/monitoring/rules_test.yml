# promtool's unit tests of packaging/monitoring/mha4rdb-rules.yml: `make rules`. Each question lists all alerts that fire then.
rule_files: [mha4rdb-rules.yml]
evaluation_interval: 15s
tests:
- name: all is well
  interval: 15s
  input_series:
  - {series: 'up{job="mha4rdb",instance="a"}', values: '1x40'}
  - {series: 'mha4rdb_serving{scope="shop",name="db1"}', values: '1x40'}
  - {series: 'mha4rdb_serving{scope="shop",name="db2"}', values: '0x40'}
  - {series: 'mha4rdb_successors{scope="shop",name="db1"}', values: '1x40'}
  - {series: 'mha4rdb_quorum_margin{scope="shop",name="db1"}', values: '1x40'}
  - {series: 'mha4rdb_primary{scope="shop",name="db1"}', values: '1x40'}
  - {series: 'mha4rdb_primary{scope="shop",name="db2"}', values: '0x40'}
  - {series: 'mha4rdb_replica{scope="shop",name="db1"}', values: '0x40'}
  - {series: 'mha4rdb_replica{scope="shop",name="db2"}', values: '1x40'}
  - {series: 'mha4rdb_replicating{scope="shop",name="db1"}', values: '0x40'}
  - {series: 'mha4rdb_replicating{scope="shop",name="db2"}', values: '1x40'}
  - {series: 'mha4rdb_replication_lag_seconds{scope="shop",name="db2"}', values: '2x40'}
  - {series: 'mha4rdb_database_writable{scope="shop",name="db1"}', values: '1x40'}
  - {series: 'mha4rdb_database_writable{scope="shop",name="db2"}', values: '0x40'}
  - {series: 'mha4rdb_waiting_commits{scope="shop",name="db1"}', values: '7x40'}
  - {series: 'mha4rdb_acknowledgement_wait_seconds{scope="shop",name="db1"}', values: '0.002x40'}
  - {series: 'mha4rdb_set_aside{scope="shop",name="db1"}', values: '0x40'}
  - {series: 'mha4rdb_epoch{scope="shop",name="db1"}', values: '7x40'}
  - {series: 'mha4rdb_last_change_timestamp_seconds{scope="shop",name="db1",kind="first start"}', values: '60x40'}
  - {series: 'mha4rdb_last_change_timestamp_seconds{scope="shop",name="db1",kind="restart"}', values: '90x40'}
  - {series: 'mha4rdb_last_change_timestamp_seconds{scope="shop",name="db1",kind="failover"}', values: '-9000x40'}
  promql_expr_test:
  - {expr: 'ALERTS{alertstate="firing"}', eval_time: 9m, exp_samples: []}
  - expr: patroni_primary + 10 * patroni_replica
    eval_time: 9m
    exp_samples: [{labels: '{scope="shop",name="db1"}', value: 1}, {labels: '{scope="shop",name="db2"}', value: 10}]

- name: nobody serves for two minutes, and the new primary has no address
  interval: 15s
  input_series:
  - {series: 'mha4rdb_serving{scope="shop",name="db1"}', values: '1x4 0x40'}
  - {series: 'mha4rdb_serving{scope="shop",name="db2"}', values: '1x4 0x7 1x40'}
  - {series: 'mha4rdb_primary{scope="shop",name="db2"}', values: '0x11 1x40'}
  - {series: 'mha4rdb_vip_held{scope="shop",name="db1"}', values: '1x4 0x40'}
  - {series: 'mha4rdb_vip_held{scope="shop",name="db2"}', values: '0x40'}
  - {series: 'mha4rdb_is_paused{scope="shop",name="db2"}', values: '0x40'}
  promql_expr_test:
  - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
  - expr: ALERTS{alertstate="firing"}
    eval_time: 2m
    exp_samples: [{labels: 'ALERTS{alertname="Mha4rdbNotServing",alertstate="firing",scope="shop",severity="critical"}', value: 1}]
  - expr: patroni_cluster_unlocked + patroni_is_paused
    eval_time: 2m
    exp_samples: [{labels: '{scope="shop",name="db2"}', value: 1}]
  - expr: ALERTS{alertstate="firing"}
    eval_time: 5m
    exp_samples: [{labels: 'ALERTS{alertname="Mha4rdbVipNowhere",alertstate="firing",scope="shop",severity="critical"}', value: 1}]

- name: an additional or a reader address that no host serves
  interval: 15s
  input_series:
  - {series: 'mha4rdb_primary{scope="shop",name="db1"}', values: '1x20'}
  - {series: 'mha4rdb_address_in_service{scope="shop",name="db1",address="192.0.2.20",use="reader"}', values: '0x20'}
  - {series: 'mha4rdb_address_in_service{scope="shop",name="db2",address="192.0.2.20",use="reader"}', values: '1x8 0x11'}
  - {series: 'mha4rdb_address_in_service{scope="shop",name="db1",address="2001:db8::10",use="primary"}', values: '1x20'}
  promql_expr_test:
  - {expr: 'ALERTS{alertstate="firing"}', eval_time: 2m, exp_samples: []}
  - expr: ALERTS{alertstate="firing"}
    eval_time: 4m
    exp_samples: [{labels: 'ALERTS{address="192.0.2.20",alertname="Mha4rdbAddressNowhere",alertstate="firing",scope="shop",severity="critical"}', value: 1}]

- name: a backlog that would make a failover slow, if it lasts
  interval: 15s
  input_series:
  - {series: 'mha4rdb_primary{scope="shop",name="db1"}', values: '1x20'}
  - {series: 'mha4rdb_takeover_seconds{scope="shop",name="db1"}', values: '1.1 30 30 1.1x4 40x12'}
  promql_expr_test:
  - {expr: 'ALERTS{alertstate="firing"}', eval_time: 90s, exp_samples: []}
  - expr: ALERTS{alertstate="firing"}
    eval_time: 4m
    exp_samples: [{labels: 'ALERTS{alertname="Mha4rdbTakeoverSlow",alertstate="firing",scope="shop",severity="warning"}', value: 1}]

- name: commits in one site, if that lasts, whatever a host that is cut off remembers
  interval: 1m
  input_series:
  - {series: 'mha4rdb_primary{scope="shop",name="db1"}', values: '1x20'}
  - {series: 'mha4rdb_commits_in_two_sites{scope="shop",name="db1"}', values: '1 0 1 1 0x10'}
  - {series: 'mha4rdb_commits_in_two_sites{scope="shop",name="db3"}', values: '1x20'}
  - {series: 'mha4rdb_site_survivable{scope="shop",name="db1",site="east"}', values: '0x20'}
  promql_expr_test:
  - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: []}
  - expr: ALERTS{alertstate="firing"}
    eval_time: 7m
    exp_samples: [{labels: 'ALERTS{alertname="Mha4rdbOneSiteOnly",alertstate="firing",scope="shop",severity="warning"}', value: 1}]

- name: a distant site that stays behind, as the primary sees it
  interval: 1m
  input_series:
  - {series: 'mha4rdb_primary{scope="shop",name="db1"}', values: '1x20'}
  - {series: 'mha4rdb_distant_lag_seconds{scope="shop",name="db1",site="north"}', values: '0.2 90 0.2 0.2 70+60x10'}
  - {series: 'mha4rdb_distant_lag_seconds{scope="shop",name="db2",site="north"}', values: '500x20'}
  promql_expr_test:
  - {expr: 'ALERTS{alertstate="firing"}', eval_time: 5m, exp_samples: []}
  - expr: ALERTS{alertstate="firing"}
    eval_time: 7m
    exp_samples: [{labels: 'ALERTS{alertname="Mha4rdbDistantSiteLags",alertstate="firing",scope="shop",severity="warning",site="north"}', value: 1}]

- name: a doubt about that prediction, if it lasts
  interval: 1m
  input_series:
  - {series: 'mha4rdb_primary{scope="shop",name="db1"}', values: '1x20'}
  - {series: 'mha4rdb_takeover_uncertain{scope="shop",name="db1"}', values: '0 1 1 0 1x10'}
  promql_expr_test:
  - {expr: 'ALERTS{alertstate="firing"}', eval_time: 8m, exp_samples: []}
  - expr: ALERTS{alertstate="firing"}
    eval_time: 10m
    exp_samples: [{labels: 'ALERTS{alertname="Mha4rdbTakeoverUncertain",alertstate="firing",scope="shop",severity="warning"}', value: 1}]

- name: a backup fault that lasts is a warning, and critical once the primary's log is not archived
  interval: 15s
  input_series:
  - {series: 'mha4rdb_primary{scope="shop",name="db1"}', values: '1x80'}
  - {series: 'mha4rdb_backup_fault{scope="shop",name="db1",member="db1",cause="backup-behind"}', values: '1x80'}
  - {series: 'mha4rdb_backup_fault{scope="shop",name="db2",member="db1",cause="backup-behind"}', values: '1x80'}
  - {series: 'mha4rdb_backup_fault{scope="shop",name="db1",cause="backup-copy"}', values: '1x4 stale'}
  - {series: 'mha4rdb_primary{scope="half",name="db1"}', values: '1x80'}
  - {series: 'mha4rdb_primary{scope="half",name="db2"}', values: '0x80'}
  - {series: 'mha4rdb_backup_fault{scope="half",name="db1",member="db2",cause="backup-missing"}', values: '1x80'}
  promql_expr_test:
  - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
  - expr: ALERTS{alertstate="firing"}
    eval_time: 3m
    exp_samples:
    - {labels: 'ALERTS{alertname="Mha4rdbBackupFault",alertstate="firing",cause="backup-behind",member="db1",scope="shop",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbBackupFault",alertstate="firing",cause="backup-missing",member="db2",scope="half",severity="warning"}', value: 1}
  - expr: ALERTS{alertstate="firing",severity="critical"}
    eval_time: 16m
    exp_samples: [{labels: 'ALERTS{alertname="Mha4rdbArchiveStalled",alertstate="firing",scope="shop",severity="critical"}', value: 1}]

- name: a fault of the job queue is one alert, however many hosts report it
  interval: 15s
  input_series:
  - {series: 'mha4rdb_jobs_serving{scope="down",name="db1"}', values: '0x40'}
  - {series: 'mha4rdb_jobs_serving{scope="down",name="db2"}', values: '0x40'}
  - {series: 'mha4rdb_jobs_serving{scope="shop",name="db1"}', values: '1x40'}
  - {series: 'mha4rdb_jobs_serving{scope="shop",name="db2"}', values: '1x40'}
  - {series: 'mha4rdb_jobs_fault{scope="shop",name="db1",cause="jobs-full"}', values: '1x40'}
  - {series: 'mha4rdb_schedule_failing{scope="shop",name="db1",schedule="nightly"}', values: '1x40'}
  - {series: 'mha4rdb_jobs_fault{scope="shop",name="db2",cause="jobs-full"}', values: '1x40'}
  - {series: 'mha4rdb_schedule_failing{scope="shop",name="db2",schedule="nightly"}', values: '1x40'}
  - {series: 'mha4rdb_schedule_failing{scope="shop",name="db1",schedule="mended"}', values: '1x4 0x35'}
  - {series: 'mha4rdb_jobs_fault{scope="shop",name="db1",cause="jobs-failed"}', values: '1x40'}
  - {series: 'mha4rdb_jobs_fault{scope="shop",name="db2",cause="jobs-audit"}', values: '1x40'}
  promql_expr_test:
  - {expr: 'ALERTS{alertstate="firing"}', eval_time: 1m, exp_samples: []}
  - expr: ALERTS{alertstate="firing"}
    eval_time: 3m
    exp_samples:
    - {labels: 'ALERTS{alertname="Mha4rdbJobsDown",alertstate="firing",scope="down",severity="critical"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbJobsNearlyFull",alertstate="firing",scope="shop",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbJobsFailed",alertstate="firing",scope="shop",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbJobsNotAudited",alertstate="firing",name="db2",scope="shop",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbScheduleFailing",alertstate="firing",schedule="nightly",scope="shop",severity="warning"}', value: 1}

- name: a host that is cut off from the job queue is missing, and is not believed
  interval: 15s
  input_series:
  - {series: 'mha4rdb_jobs_serving{scope="shop",name="db1"}', values: '1x40'}
  - {series: 'mha4rdb_jobs_fault{scope="shop",name="db1",cause="jobs-member",subject="db2"}', values: '1x40'}
  - {series: 'mha4rdb_schedule_failing{scope="shop",name="db1",schedule="nightly"}', values: '0x40'}
  - {series: 'mha4rdb_jobs_serving{scope="shop",name="db2"}', values: '0x40'}
  - {series: 'mha4rdb_jobs_fault{scope="shop",name="db2",cause="jobs-member",subject="db1"}', values: '1x40'}
  - {series: 'mha4rdb_schedule_failing{scope="shop",name="db2",schedule="nightly"}', values: '1x40'}
  promql_expr_test:
  - expr: ALERTS{alertstate="firing"}
    eval_time: 6m
    exp_samples:
    - {labels: 'ALERTS{alertname="Mha4rdbJobsMemberMissing",alertstate="firing",scope="shop",subject="db2",severity="warning"}', value: 1}

- name: maintenance silences the alerts about that server, but not the loss of redundancy
  interval: 15s
  input_series:
  - {series: 'mha4rdb_successors{scope="shop",name="db1"}', values: '0x40'}
  - {series: 'mha4rdb_in_maintenance{scope="shop",name="db2"}', values: '1x20 0x20'}
  - {series: 'mha4rdb_primary{scope="shop",name="db2"}', values: '0x40'}
  - {series: 'mha4rdb_replica{scope="shop",name="db2"}', values: '0x40'}
  - {series: 'mha4rdb_in_maintenance{scope="shop",name="db3"}', values: '1x40'}
  - {series: 'mha4rdb_replica{scope="shop",name="db3"}', values: '1x40'}
  - {series: 'mha4rdb_replicating{scope="shop",name="db3"}', values: '0x40'}
  - {series: 'mha4rdb_replication_lag_seconds{scope="shop",name="db3"}', values: '45x40'}
  promql_expr_test:
  - expr: ALERTS{alertstate="firing"}
    eval_time: 4m
    exp_samples: [{labels: 'ALERTS{alertname="Mha4rdbNoSuccessor",alertstate="firing",scope="shop",severity="warning"}', value: 1}]
  - expr: ALERTS{alertstate="firing",name!=""}
    eval_time: 9m
    exp_samples: [{labels: 'ALERTS{alertname="Mha4rdbMemberOut",alertstate="firing",name="db2",scope="shop",severity="warning"}', value: 1}]

- name: each of the others
  interval: 15s
  input_series:
  - {series: 'up{job="mha4rdb",instance="a"}', values: '0x40'}
  - {series: 'mha4rdb_database_writable{scope="two",name="db1"}', values: '1x40'}
  - {series: 'mha4rdb_database_writable{scope="two",name="db2"}', values: '1x40'}
  - {series: 'mha4rdb_acknowledgement_wait_seconds{scope="wait",name="db1"}', values: '10+15x40'}
  - {series: 'mha4rdb_successors{scope="lone",name="db1"}', values: '0x40'}
  - {series: 'mha4rdb_fault{scope="unsafe",name="db1",member="db2",cause="setting"}', values: '1x40'}
  - {series: 'mha4rdb_fault{scope="unsafe",name="db2",member="db2",cause="setting"}', values: '1x40'}
  - {series: 'mha4rdb_quorum_margin{scope="lone",name="db1"}', values: '0x40'}
  - {series: 'mha4rdb_quorum_margin{scope="lone",name="db2"}', values: '-1x40'}
  - {series: 'mha4rdb_primary{scope="out",name="db2"}', values: '0x40'}
  - {series: 'mha4rdb_replica{scope="out",name="db2"}', values: '0x40'}
  - {series: 'mha4rdb_set_aside{scope="out",name="db2"}', values: '1x40'}
  - {series: 'mha4rdb_replica{scope="stop",name="db2"}', values: '1x40'}
  - {series: 'mha4rdb_replicating{scope="stop",name="db2"}', values: '0x40'}
  - {series: 'mha4rdb_replication_lag_seconds{scope="lag",name="db2"}', values: '45x40'}
  - {series: 'mha4rdb_disk_free_bytes{scope="full",name="db1"}', values: '5e8x40'}
  - {series: 'mha4rdb_stalls_total{scope="slow",name="db1",cause="disk"}', values: '0+1x40'}
  - {series: 'mha4rdb_stalls_total{scope="slow",name="db1",cause="machine"}', values: '2x40'}
  - {series: 'mha4rdb_hook_failures_total{scope="hook",name="db1",event="promoted"}', values: '0 0 1x38'}
  - {series: 'mha4rdb_hook_failures_total{scope="hook",name="db1",event="demoted"}', values: '2x40'}
  - {series: 'mha4rdb_epoch{scope="flap",name="db1"}', values: '1 2 3 4 5 6x40'}
  - {series: 'mha4rdb_last_change_timestamp_seconds{scope="new",name="db1",kind="failover"}', values: '30x40'}
  - {series: 'mha4rdb_last_change_timestamp_seconds{scope="new",name="db2",kind="failover"}', values: '30x40'}
  promql_expr_test:
  - expr: ALERTS{alertstate="firing"}
    eval_time: 5m
    exp_samples:
    - {labels: 'ALERTS{alertname="Mha4rdbAgentDown",alertstate="firing",instance="a",job="mha4rdb",severity="critical"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbTwoWritable",alertstate="firing",scope="two",severity="critical"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbWritesHang",alertstate="firing",name="db1",scope="wait",severity="critical"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbNoSuccessor",alertstate="firing",scope="lone",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbFault",alertstate="firing",cause="setting",member="db2",scope="unsafe",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbNoQuorumMargin",alertstate="firing",scope="lone",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbMemberOut",alertstate="firing",name="db2",scope="out",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbSetAside",alertstate="firing",name="db2",scope="out",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbReplicationStopped",alertstate="firing",name="db2",scope="stop",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbReplicaLags",alertstate="firing",name="db2",scope="lag",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbDiskFilling",alertstate="firing",name="db1",scope="full",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbStalls",alertstate="firing",cause="disk",name="db1",scope="slow",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbHookFailed",alertstate="firing",event="promoted",name="db1",scope="hook",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbFlapping",alertstate="firing",scope="flap",severity="warning"}', value: 1}
    - {labels: 'ALERTS{alertname="Mha4rdbPrimaryChanged",alertstate="firing",kind="failover",scope="new",severity="info"}', value: 1}
