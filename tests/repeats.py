"""A pytest plugin (-p repeats) for `make check-full`: leaves out the cases of a test that only repeat its other cases.

A rule says what a case shows. Cases are kept until all that is shown once; quick ones are always kept. A test without a rule keeps every case,
so give none to a test for a fault that needs one combination. `make cluster TESTS=...` and the like still run any case.
"""

import collections
import zlib

import pytest

import tiers


def any_server(*values):
    """Its server is at most killed, fenced and promoted, as in the core. Galera has a policy of its own."""
    return {value for value in values if value not in tiers.SERVERS} or {"once"}


def each_value(*values):
    """Each server, and each value of the other parameters, but not each combination. The simulator has those of the policy."""
    return set(enumerate(values))


def each_server(*values):
    return {value for value in values if value in tiers.SERVERS}


def each_log(server):
    """One program backs up MariaDB and MySQL, and here it is the repository that is tried."""
    return {server.replace("mysql", "mariadb")}


def each_release(release, *values):
    """What an old member can say to a new one does not depend on the server, nor does an old dbworker on the order of the hosts."""
    return {(release, *each_server(*values)), (release, *(value for value in values if value not in tiers.SERVERS))}


# Rule -> file below tests/ -> how the names of its tests go on after `test_`.
RULES = {
    any_server: {
        "cluster/scenarios/test_deaths.py": "03_",
        "cluster/scenarios/test_network.py": "25_ 26_",
        "cluster/scenarios/test_programs.py": "07_agent_starved 07_agent_out 08_ 33_ arbiter_killed",
        "cluster/scenarios/test_rejoin.py": "refused",
        "cluster/scenarios/test_replaced.py": "wiped_arbiter",
        "cluster/scenarios/test_switchover.py": "to_nowhere",
        "cluster/scenarios/test_unauthenticated.py": "27_",
        "cluster/scenarios/test_votes.py": "storm_of_power_cuts arbiter_loses_power",
        "cluster/test_bed.py": "double_address address_behind_a_cut cuts_are_seen",
        "cluster/test_vip_set.py": "the_address_changes_within",
        "kube/test_backup.py": "a_bucket_and",
        "kube/test_changes.py": "an_update_that_does_not_start upgrading_the_operator scaling_from_3 volumes_grow volumes_that_cannot_grow",
        "kube/test_failover.py": "two_pods_and_an_arbiter an_old_primarys_late_write",
        "kube/test_nodes.py": "a_node_is_lost_for_good a_drain without_the_api_server",
        "machines/test_replacing.py": "growing_and_shrinking",
        "machines/test_runbooks.py": "an_address_comes_and_goes",
    },
    each_value: {
        "cluster/scenarios/test_database.py": "09_ 10_ 11_ 15_ 16_ 28_",
        "cluster/scenarios/test_durability.py": "available beyond_the_bound",
        "cluster/scenarios/test_first_start.py": "one_with_data_and_no_logs databases_of_its_own",
        "cluster/scenarios/test_network.py": "05_ 06_ 32_ replication_by_tls",
        "cluster/scenarios/test_operations.py": "18_ 19_ 20_nobody 20_third 20_replica 20_servers 23_ 29_",
        "cluster/scenarios/test_own_records.py": "our_tables_come_back",
        "cluster/scenarios/test_programs.py": "07_agent_killed 07_agent_stopped 07_dbworker 21_ 24_",
        "cluster/scenarios/test_rejoin.py": "manual empty_server tail_that_stays restored_by_hand out_of_reach",
        "cluster/scenarios/test_replaced.py": "wiped_agent_is_replaced",
        "cluster/scenarios/test_switchover.py": "to_one_that_lags pause stop_in_order",
        "cluster/scenarios/test_votes.py": "storm_of_deaths",
        "cluster/test_backlog.py": "a_transaction_of_narrow_rows a_transaction_is_predicted",
        "cluster/test_sites.py": "the_primarys_site_is_destroyed",
        "kube/test_failover.py": "a_pool_is_not_left",
        "machines/test_no_vip.py": "runbooks_across_subnets",
    },
    each_server: {  # a second standby only looks on
        "cluster/scenarios/test_postgresql_primary.py": "cancels_ postmaster_killed backend_killed started_by_hand wal_full tables_full "
                                                        "many_sessions prepared_transactions 18_",
        "cluster/scenarios/test_postgresql_restores.py": "restore_",
        "cluster/scenarios/test_postgresql_standby.py": "back_with_ agent_killed_after rewind_killed slot_lost",
    },
    each_log: {
        "cluster/backup/test_repository.py": "a_rule_that_removes s3",
        "cluster/backup/test_second.py": "a_repository_that_is_away",
        "cluster/backup/test_visibility.py": "a_failover_raises_no_alarm",
    },
    each_release: {
        "cluster/upgrade/test_going_back.py": "back_before_all",
        "cluster/upgrade/test_rolling.py": "rolling_upgrade",
    },
}

# On another series only the server is new. These tests ask nothing of it that the others do not, nor do those of any_server and each_log.
USUAL_SERIES_ONLY = {
    "cluster/scenarios/test_deaths.py": "14_ 22_",
    "cluster/scenarios/test_network.py": "05_ 06_replica_deaf 06_primary_deaf 32_",
    "cluster/scenarios/test_operations.py": "20_third 20_replica 23_",
    "cluster/scenarios/test_programs.py": "07_agent_stopped 24_",
    "cluster/scenarios/test_rejoin.py": "manual restored_by_hand",
    "cluster/scenarios/test_replaced.py": "wiped_agent",
    "cluster/scenarios/test_switchover.py": "pause stop_in_order operator_gives",
    "cluster/scenarios/test_votes.py": "storm_of_deaths",
    "cluster/backup/test_chain.py": "a_copy_by_hand damage_to_a_layer a_note_in a_copy_packs",
    "cluster/backup/test_clones.py": "a_clone_that_could_not_know the_original_takes a_twin",
    "cluster/backup/test_long_log.py": "a_thousand_pieces",
    "cluster/backup/test_over.py": "without_an_undo the_last_piece the_primary_is_lost a_host_returns without_a_primary",
    "cluster/backup/test_repository.py": "verify_finds_damage the_service_notices storage_that_is_full",
    "cluster/backup/test_restorable.py": "the_promise_breaks it_only_reads",
    "cluster/backup/test_second.py": "the_key_is_changed hosts_that_only_add",
    "cluster/backup/test_seed.py": "killed_with_half",
    "cluster/backup/test_service.py": "failover_during_a_copy repository_full now_damage",
    "cluster/backup/test_signatures.py": "nothing_forged",
    "cluster/backup/test_targets.py": "mistakes_with_init init_keeps",
    "cluster/backup/test_undo.py": "an_undo_is_killed",
    "cluster/backup/test_visibility.py": "hosts_that_make_no a_failing_repository the_page_shows",
    "cluster/galera/test_bootstrap.py": "a_node_outside agents_restart a_view_changes",
    "cluster/galera/test_galera_backups.py": "a_killed_restore a_restore_leaves_rows",
    "cluster/galera/test_planned.py": "an_upgrade_node_by_node a_node_in_maintenance a_pause_keeps",
    "cluster/galera/test_segments.py": "a_segment_of_the_users without_sites",
    "cluster/galera/test_galera_tools.py": "a_rolling_restart",
}


def beginnings(table):
    return tuple("tests/%s::test_%s" % (file, name) for file, names in table.items() for name in names.split())


def rule_of(function, other_series=False):
    """None: it keeps every case."""
    rule = next((rule for rule, table in RULES.items() if function.startswith(beginnings(table))), None)
    if not other_series:
        return rule
    if rule in (any_server, each_log) or function.startswith(beginnings(USUAL_SERIES_ONLY)):
        return lambda *_values: set()
    if function.startswith(tiers.SCENARIOS):  # tests/db tries the commit rule for several replicas on every series
        return each_server
    return each_value if function.endswith("::test_in_every_order") else rule


def repeated(tests, other_series=False):
    """Those of the tests that repeat others. tests: id -> whether it is quick."""
    functions, left_out = collections.defaultdict(list), set()
    for test in tests:
        functions[tiers.split(test)[0]].append(test)
    for function, cases in functions.items():
        rule = rule_of(function, other_series)
        if rule:
            # The checksum spreads the choice over servers and forms, and is the same in every run.
            left = {test: rule(*tiers.split(test)[1].split("-")) for test in sorted(cases, key=lambda test: zlib.crc32(test.encode()))}
            shown = set().union(*(left.pop(test) for test in cases if tests[test] and not other_series))
            while any(shows - shown for shows in left.values()):
                shown |= left.pop(max(left, key=lambda test: len(left[test] - shown)))
            left_out.update(left)
    return left_out


def pytest_addoption(parser):
    parser.addoption("--other-series", action="store_true", help="the usual series of the server has run these tests too")


@pytest.hookimpl(tryfirst=True)  # it must see every case, whatever is picked
def pytest_collection_modifyitems(config, items):
    tests = {tiers.id_of(item): tiers.is_quick(item) and item.path.is_relative_to(tiers.ROOT / "tests/cluster") for item in items}
    left_out = repeated(tests, config.getoption("--other-series"))
    tiers.keep(config, items, lambda item: tiers.id_of(item) not in left_out)
    cases = collections.defaultdict(list)
    for function, case in map(tiers.split, sorted(left_out)):
        cases[function].append(case)
    for item in items:
        item.repeated_cases = cases[tiers.split(tiers.id_of(item))[0]]  # for the table of scenarios
