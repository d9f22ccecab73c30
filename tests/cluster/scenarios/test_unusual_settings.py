"""Servers with many unusual but legal settings at once: each operation works as it does with the defaults."""

import functools
import signal

from bed import postgresql
from bed.host import wait_for
from cures import look
from scenario import scenario
from steps import errant, fail_over, hand_over, kill_database, set_aside

MYSQL_AND_MARIADB = """
sql_mode = ANSI,TRADITIONAL,NO_BACKSLASH_ESCAPES,PAD_CHAR_TO_FULL_LENGTH
autocommit = 0
# for the test's writers; not run for the agent, which may connect when all connections are taken
init_connect = 'SET autocommit = 1'
completion_type = CHAIN
transaction_isolation = SERIALIZABLE
default_time_zone = '+05:45'
character_set_server = utf16
lc_messages = de_DE
lc_time_names = ja_JP
lower_case_table_names = {lower_case}
auto_increment_increment = 7
auto_increment_offset = 3
div_precision_increment = 0
max_error_count = 0
max_join_size = 100000
max_sort_length = 64
group_concat_max_len = 4
lock_wait_timeout = 2
innodb_lock_wait_timeout = 2
innodb_rollback_on_timeout = 1
innodb_autoinc_lock_mode = 0
innodb_file_per_table = 0
innodb_default_row_format = redundant
innodb_fast_shutdown = 2
low_priority_updates = 1
wait_timeout = 20
net_write_timeout = 2
max_connect_errors = 1
event_scheduler = ON
binlog_row_image = MINIMAL
binlog_row_metadata = FULL
binlog_cache_size = 4096
max_binlog_size = 256K
max_relay_log_size = 64K
relay_log_purge = 0
log_output = TABLE
slow_query_log = 1
long_query_time = 0.05
"""

UNUSUAL = {
    "mariadb": MYSQL_AND_MARIADB.format(lower_case=1) + """
sql_safe_updates = 1
gtid_domain_id = 7
gtid_cleanup_batch_size = 0
log_bin_compress = 1
log_bin_compress_min_len = 10
binlog_alter_two_phase = 1
binlog_commit_wait_count = 3
binlog_commit_wait_usec = 2000
master_verify_checksum = 1
slave_compressed_protocol = 1
slave_parallel_mode = aggressive
rpl_semi_sync_slave_delay_master = 1
innodb_force_primary_key = 1
innodb_snapshot_isolation = 1
idle_transaction_timeout = 20
query_cache_type = ON
old_mode = ''
""",
    # MySQL takes lower_case_table_names only when its data directory is made.
    "mysql": MYSQL_AND_MARIADB.format(lower_case=0) + """
binlog_order_commits = OFF
binlog_row_value_options = PARTIAL_JSON
binlog_group_commit_sync_delay = 2000
source_verify_checksum = ON
replica_compressed_protocol = ON
replica_parallel_workers = 1
loose_replication_sender_observe_commit_only = ON
loose_replication_optimize_for_static_plugin_config = ON
terminology_use_previous = BEFORE_8_0_26
sql_generate_invisible_primary_key = ON
information_schema_stats_expiry = 31536000
partial_revokes = ON
password_require_current = ON
xa_detach_on_prepare = OFF
loose_clone_enable_compression = ON
""",
    "postgresql": r"""
default_transaction_isolation = serializable
default_transaction_deferrable = on
statement_timeout = 20s
lock_timeout = 2s
idle_in_transaction_session_timeout = 20s
idle_session_timeout = 30s
exit_on_error = on
search_path = 'nowhere, public'
datestyle = 'German, DMY'
intervalstyle = iso_8601
timezone = 'Asia/Kathmandu'
log_timezone = 'Pacific/Chatham'
extra_float_digits = -10
bytea_output = escape
standard_conforming_strings = off
backslash_quote = off
quote_all_identifiers = on
array_nulls = off
transform_null_equals = on
row_security = off
restrict_nonsystem_relation_kind = 'view, foreign-table'
session_replication_role = replica
client_min_messages = debug1
track_activities = off
track_counts = off
stats_fetch_consistency = snapshot
update_process_title = off
cluster_name = 'not a node'
work_mem = 64kB
temp_file_limit = 1MB
enable_seqscan = off
enable_nestloop = off
parallel_setup_cost = 0
parallel_tuple_cost = 0
min_parallel_table_scan_size = 0
synchronous_commit = remote_apply
wal_level = logical
wal_compression = pglz
wal_init_zero = off
wal_recycle = off
wal_sync_method = open_datasync
wal_buffers = 64kB
wal_sender_timeout = 0
wal_receiver_timeout = 0
wal_receiver_create_temp_slot = on
commit_delay = 1000
commit_siblings = 0
checkpoint_timeout = 30s
track_commit_timestamp = on
max_prepared_transactions = 5
hot_standby_feedback = on
max_standby_streaming_delay = -1
max_standby_archive_delay = -1
recovery_target_action = shutdown
recovery_target_inclusive = off
recovery_prefetch = off
archive_mode = always
archive_command = 'true'
archive_timeout = 5s
password_encryption = md5
superuser_reserved_connections = 0
""",
}

# A standby runs no serializable query, not for the test either.
OUR_OWN_SESSIONS = r"-c default_transaction_isolation=read\ committed -c exit_on_error=off"


def objections(cluster):
    """All servers are set up alike, so nothing may differ either."""
    return [f for f in look(cluster, cluster.primary()).values() if f["fatal"] or f["name"] == "settings-differ"]


def hand_over_under_load(cluster, to, asked):
    """On MySQL only the watch writes meanwhile. Its one applier delays each commit, where the primary delays a group, so on a slow machine
    it falls behind two writers, and the switchover is rightly refused."""
    if cluster.kind == "mysql":
        cluster.client.signal("writer", signal.SIGSTOP)
    hand_over(cluster, to, asked)
    cluster.client.signal("writer", signal.SIGCONT)


@scenario("U1", "unusual settings: a switchover, a failover and a rebuild", without={"3": "a third data node adds nothing"},
          profile="wan", server_extra=UNUSUAL.get)
def test_unusual_settings(cluster, monkeypatch):
    monkeypatch.setattr(postgresql, "connect", functools.partial(postgresql.connect, options=OUR_OWN_SESSIONS))
    first = cluster.begin()
    second = cluster.other(first)
    assert objections(cluster) == []

    hand_over_under_load(cluster, second, first)

    old, new, _gap = fail_over(cluster, lambda node: node.power_off(), 60)
    assert (old, new) == (second, first)
    second.power_on()
    cluster.wait_in_sync(120)

    errant(second)
    kill_database(second)
    wait_for("its errant transaction is saved", lambda: set_aside(second, "errant"), 90)
    cluster.wait_in_sync(120)
    assert "rebuild: done" in second.host.log("agent")

    hand_over_under_load(cluster, second, first)
    assert objections(cluster) == []
    assert cluster.judge() == []
