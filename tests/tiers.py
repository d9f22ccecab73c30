"""Which test runs when: the core, the suites that a changed path selects, and the slices of `make check-full`. run_tiers.py runs them.

As a pytest plugin (-p tiers) it keeps the tests of the core and of --suites=A,B, or those of --slice=NAME.
A test is named by its pytest id, from the top folder. Patterns are fnmatch's: * also matches a slash.
"""

import fnmatch
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[1]
FOLDERS = ("tests/vip", "tests/db", "tests/rebuild", "tests/cluster")  # one run of pytest each, as each has a conftest.py of its own
SCENARIOS = "tests/cluster/scenarios/"
SERVERS = ("mariadb", "mysql", "postgresql")
CASES = tuple("%s-%s" % (kind, form) for kind in SERVERS for form in "23")

# What every `make check` runs on hosts: the cases that are named here, or else the function's quick ones.
CORE = {
    SCENARIOS + "test_deaths.py::test_01_database_killed": ("mariadb-2", "mysql-2", "postgresql-2"),
    SCENARIOS + "test_deaths.py::test_02_power_loss": ("mariadb-3", "mysql-2", "postgresql-2"),  # and the old primary returns
    SCENARIOS + "test_network.py::test_04_partition": ("mariadb-3", "mysql-2", "postgresql-2"),
    SCENARIOS + "test_switchover.py::test_under_load": ("mariadb-2", "mysql-2", "postgresql-2"),
    "tests/db/test_fence.py::test_lease_ends_though_the_agent_says_nothing": ("mariadb", "mysql"),
    "tests/db/test_postgresql.py::test_a_lease_that_runs_out_stops_the_server_which_comes_back_as_a_standby": (),
    "tests/cluster/upgrade/test_rolling.py::test_rolling_upgrade": (),
    # one for each program that those leave out
    "tests/vip/test_lease.py::test_release_is_done_when_it_is_answered": (),
    "tests/db/test_trim_binlog.py::test_zeros_behind_a_power_cut": (),
    "tests/rebuild/test_set_aside.py::test_a_diverged_node_under_load": ("mariadb", "mysql"),
    "tests/rebuild/test_postgresql_rebuild.py::test_an_old_primary_is_rewound_under_load": (),
    SCENARIOS + "test_programs.py::test_arbiter_killed_moves_nothing": (),
    "tests/cluster/test_gate_answers.py::test_the_gate_tells_what_is": (),
    "tests/cluster/test_hooks.py::test_scripts_of_other_tools": (),
    "tests/cluster/test_operator.py::test_check_asks_all_nodes_and_compares_them": (),
    "tests/cluster/test_library.py::test_examples_follow_the_primary": (),
    # needs no server, and a change to any folder can break it
    "tests/cluster/test_remedies.py::test_every_remedy_is_tried": (),
}

# A suite is the quick tests whose ids begin like this, below tests/. Those of tests/cluster/test_*.py that none names belong to `agent`.
SUITES = {
    "mysql": ("db/",),  # without the cases on PostgreSQL and openGauss
    "postgres": ("db/",),  # without those on MariaDB and MySQL
    "rebuild": ("rebuild/", "cluster/scenarios/test_rejoin.py", "cluster/test_operator.py::test_rebuild_",
                "cluster/scenarios/test_postgresql_standby.py::test_promoted_short_of_a_fork"),
    "vipd": ("vip/", "cluster/test_vip_set.py", "cluster/test_addresses.py", "cluster/test_ipv6.py", "cluster/test_idle_clients.py",
             "cluster/scenarios/*::test_08_", "cluster/scenarios/*::test_2[56]_", "cluster/scenarios/*::test_3[23]_"),
    "gate": ("cluster/test_gate", "cluster/test_haproxy.py", "cluster/test_page.py", "cluster/test_prometheus.py", "cluster/test_remote.py"),
    "backup": ("cluster/backup/",),
    "jobs": ("cluster/jobs/", "cluster/upgrade/test_queue.py"),
    "galera": ("cluster/galera/", "db/test_galera_"),
    "hooks": ("cluster/test_hooks.py",),
    "client": ("cluster/test_operator.py", "cluster/test_remedies", "cluster/test_join.py", "cluster/test_config.py", "cluster/test_history.py",
               "cluster/test_members.py", "cluster/test_remote.py", "cluster/upgrade/test_scripts.py"),
    "agent": ("cluster/scenarios/test_programs.py", "cluster/scenarios/test_first_start.py", "cluster/scenarios/test_switchover.py",
              "cluster/upgrade/", "cluster/test_addresses.py", "cluster/test_ipv6.py"),
    "group": ("cluster/test_keys.py", "cluster/test_members.py", "cluster/test_trace.py", "cluster/scenarios/*::test_27_",
              "cluster/scenarios/test_votes.py", "cluster/scenarios/test_replaced.py", "cluster/test_arbiter.py",
              "cluster/test_arbiter_key.py"),
    "bed": ("cluster/test_bed.py", "cluster/test_scenario_table.py"),
    # these are targets of make alone
    "sim": (),
    "packaging": (),
    "kube": (),
    "systemd": (),
}
NEED_ROOT = ("kube", "systemd")
ALL = " ".join(SUITES)

# The suites that a change selects: the first pattern that matches counts. A path that none matches selects all.
PATHS = {
    "common/base/*": ALL,
    "common/net/*": "group gate jobs",
    "common/raft/*": "sim group jobs",
    "common/store/*": "sim group jobs",
    "common/group/*": "sim group jobs",
    "common/status/*": "client gate hooks",
    "common/usage/*": "client backup jobs packaging",
    "galera/*": "galera",
    "db/galera/*": "galera",
    "db/mysql/*": "mysql galera rebuild backup",
    "db/postgres/*": "postgres rebuild backup",
    "db/opengauss/*": "postgres",
    "db/queue/*": "jobs",
    "db/position/*": "mysql postgres sim",
    "db/rebuild_*": "rebuild",
    "db/profile.*": "mysql postgres kube systemd",
    "db/accounts.*": "kube systemd",
    "db/server_commands.*": "rebuild backup",
    "db/*": "mysql postgres",
    "dbworker/mysql/*": "mysql galera",
    "dbworker/postgres/*": "postgres",
    "dbworker/*": "mysql postgres galera",
    "rebuild/*": "rebuild",
    "backup/*": "backup",
    "agent/cluster/restore.*": "sim agent backup",
    "agent/cluster/*": "sim agent",
    "agent/galera/*": "sim galera",
    "agent/queue/*": "jobs",
    "agent/api/*/jobs.*": "jobs",
    "agent/api/*": "agent client",
    "agent/join/*": "client systemd",
    "agent/systemctl/*": "agent systemd",
    "agent/rebuild/*": "rebuild",
    "agent/vip/*": "vipd",
    "agent/*": "agent",
    "arbiter/*": "group",
    "vipd/*": "vipd",
    "gate/*": "gate",
    "hooks/*": "hooks",
    "jobs/*": "jobs",
    "kube/*": "kube",
    "chart/mha4rdb-rules.yml": "kube packaging gate",
    "chart/*": "kube",
    "mha4rdb.yaml": "kube",
    "client/setup/*": "client systemd",
    "client/lib/*": "packaging",
    "client/ctl/*client_*": "client gate",
    "client/ctl/*job*": "jobs",
    "client/ctl/ctl_schedule.c": "jobs",
    "client/ctl/ctl_restart.c": "jobs",
    "client/*": "client",
    "proto/*": ALL,
    "packaging/libexec/*": "packaging mysql postgres rebuild backup galera",
    "packaging/samples/*": "packaging mysql postgres rebuild",
    "packaging/systemd/*": "packaging systemd",
    "packaging/deb/*": "packaging systemd",
    "packaging/image.*": "kube",
    "packaging/monitoring/*": "packaging gate",
    "packaging/build-packages.txt": ALL,
    "packaging/*": "packaging",
    "docs/monitoring.md": "packaging gate",  # its agent check for HAProxy is tried
    "docs/*": "packaging",
    "man/*": "packaging",
    "*.md": "",
    "LICENSE": "",
    "tests/db/test_*": "mysql postgres",  # they import from each other
    "tests/db/*": "mysql postgres rebuild",
    "tests/rebuild/*": "rebuild",
    "tests/vip/*": "vipd",
    "tests/cluster/test_*": "",  # a changed file of tests always runs its own quick ones
    "tests/cluster/routed.py": "",  # test_bgp.py has no quick test
    "tests/cluster/scenarios/test_*": "",
    "tests/cluster/backup/*": "backup",
    "tests/cluster/galera/*": "galera",
    "tests/cluster/jobs/*": "jobs",
    "tests/cluster/upgrade/*": "agent",
    "tests/unit/*": "sim",  # it has the slow unit tests
    "tests/sim/*": "sim",
    "tests/packaging*": "packaging",
    "tests/mutants/*": "",  # a changed mutant always runs
    "tests/monitoring/*": "",
    "tests/bench/*": "",
    "tests/chaos/*": "",
    "tests/fuzz/*": "",
    "tests/kube/*": "kube",
    "tests/machines/*": "systemd",
    "tests/spin/*": "",
    "tests/*deleting.*": "",
    "tests/repeats.py": "",
    "tests/covered_sample.py": "",
    "tests/golden/*": "",  # the core compares them
    "tests/*": ALL,
    "Makefile": ALL,
    ".ci/*": ALL,
    ".clang-format": "",
    ".git*": "",
}

# The rest of that folder is the slice `galera`.
GALERA_SLICES = {
    "galera-backups": ("cluster/galera/test_galera_backups.py",),
    "galera-copies": ("cluster/galera/test_only_copy.py",),
    "galera-taking-out": ("cluster/galera/test_taking_out.py",),
    "galera-stops": ("cluster/galera/test_full_stops.py",),
    "galera-faults": ("cluster/galera/test_bootstrap.py", "cluster/galera/test_one_node.py", "cluster/galera/test_transfers.py"),
}

# The cluster tests that name no server. The first beginning that fits counts.
OTHER_SLICES = {
    "jobs": ("cluster/jobs/",),
    "monitoring": tuple("cluster/test_" + name for name in "false_alarms gate page prometheus reach regular_check stalls takeover verify".split()),
    "cluster": ("cluster/",),
}

# These measure the programs as they are packaged, so their slice never collects coverage.
MEMORY = ("cluster/test_gate_memory.py", "db/test_observe.py::test_memory_and_time_at_rest")

# These judge a time under their own load, or with no room for another cluster's, so their slice runs one test after the other.
QUIET = ("cluster/test_busy.py", "cluster/test_backlog.py::test_a_transaction_*_predicted", "cluster/test_backlog.py::test_it_is_counted_down",
         "cluster/test_backlog.py::test_a_replica_that_missed_the_rows", "cluster/test_backlog.py::test_the_status_waits_longer",
         "cluster/backup/test_table.py::test_a_large_table_is_back_in_time", "db/test_trouble.py::test_a_large_transaction_is_no_hang",
         "cluster/scenarios/test_database.py::test_09_a_disk_that_does_nothing_is_seen_sooner")

# The series that the slices run: the usual one of each server, then those that make's SERIES= puts in its place. docs/limits.md has the same.
SERIES = {"mariadb": ("10.11", "11.8"), "mysql": ("9.7", "8.0", "8.4"), "postgresql": ("15", "18")}

# What skips itself on the distribution's servers; as root that would be a failure.
NEEDS_OTHER_VERSION = ("tests/rebuild/test_postgresql_settings.py::test_transaction_timeout_does_not_reach_our_sessions",
                       "tests/cluster/test_takeover.py::test_a_postgresql_failover_slot")


def row_of(path):
    """The pattern in PATHS that counts for it, or None."""
    return next((pattern for pattern in PATHS if fnmatch.fnmatchcase(path, pattern)), None)


def select(paths):
    """Suite -> the changed paths that select it. A changed file of tests on hosts is a suite of its own."""
    selected = {}
    for path in paths:
        suites = PATHS.get(row_of(path), ALL).split()
        if re.fullmatch(r"tests/cluster/(\w+/)?test_\w+\.py", path):
            suites.append(path)
        for suite in suites:
            selected.setdefault(suite, []).append(path)
    return selected


def split(test):
    """(file::function, its case or "")"""
    function, _, case = test.partition("[")
    return function, case[:-1]


def server_of(test):
    """The kind of server that the file, the case or the function names, in this order; or None."""
    function, case = split(test)
    file, _, name = function.partition("::")
    found = re.search("mariadb|mysql|postgresql|opengauss", " ".join((file, case, name)))
    return found and found[0].replace("opengauss", "postgresql")


def begins(test, beginnings):
    return any(fnmatch.fnmatchcase(test, "tests/%s*" % beginning) for beginning in beginnings)


def first_listing(test, table):
    """The first key of the table whose beginnings fit; or None."""
    return next((key for key, beginnings in table.items() if begins(test, beginnings)), None)


def suites_of(test):
    suites = {suite for suite, beginnings in SUITES.items() if begins(test, beginnings)}
    if test.startswith("tests/db/") and server_of(test):
        suites.remove("mysql" if server_of(test) == "postgresql" else "postgres")
    if test.startswith("tests/cluster/test_") and not suites:
        suites.add("agent")
    return suites | {test.partition("::")[0]}


def in_check(test, quick, suites):
    """Whether `make check` runs it with these suites. `quick`: it is a scenario's quick case, or no scenario and not marked `full`."""
    function, case = split(test)
    if function in CORE and (case in CORE[function] if CORE[function] else quick):
        return True
    return quick and not suites_of(test).isdisjoint(suites)


def slice_of(test):
    """The one slice that runs it."""
    function, case = split(test)
    if function in NEEDS_OTHER_VERSION:
        return "postgresql-18-server"
    if begins(test, MEMORY):
        return "memory"
    if begins(test, QUIET):
        return "quiet"
    if begins(test, ("cluster/upgrade/", "cluster/test_arbiter.py::test_releases_")):  # they need the earlier releases
        return "upgrades"
    for folder, name in (("db", "db"), ("rebuild", "rebuild"), ("vip", "tools")):
        if test.startswith("tests/%s/" % folder):
            return name
    if test.startswith("tests/cluster/galera/"):
        return first_listing(test, GALERA_SLICES) or "galera"
    if test.startswith("tests/cluster/backup/"):
        if "galera" in case.split("-"):
            return "galera-backups"
        # A file that is named after MySQL has MariaDB's cases too.
        return "backup-" + (server_of(test.partition("::")[2]) or server_of(test) or "postgresql")
    if test.startswith(("tests/cluster/test_sites.py", "tests/cluster/test_sites_distant.py")):
        return "sites-" + server_of(test)
    named = re.search("|".join(CASES), case)
    return named[0] if named else server_of(test) or first_listing(test, OTHER_SLICES)


# ---- the plugin ----


def id_of(node):
    """pytest's own id depends on the folder in which it was started."""
    return "%s::%s" % (node.path.resolve().relative_to(ROOT), node.nodeid.partition("::")[2])


def is_quick(item):
    return bool(item.get_closest_marker("quick") or not (item.get_closest_marker("scenario") or item.get_closest_marker("full")))


def keep(config, items, wanted):
    config.hook.pytest_deselected(items=[item for item in items if not wanted(item)])
    items[:] = filter(wanted, items)


def pytest_addoption(parser):
    parser.addoption("--suites", help="only the core and these suites of tests/tiers.py, separated by commas")
    parser.addoption("--slice", help="only this slice of `make check-full`")
    parser.addoption("--server", help="only the tests on this kind of server; those that name none count as MariaDB's")


def pytest_collection_modifyitems(config, items):
    suites, name = config.getoption("--suites"), config.getoption("--slice")
    if suites is not None:
        keep(config, items, lambda item: in_check(id_of(item), is_quick(item), suites.split(",")))
    if name is not None:
        keep(config, items, lambda item: slice_of(id_of(item)) == name)
    if config.getoption("--server"):
        keep(config, items, lambda item: (server_of(id_of(item)) or "mariadb") == config.getoption("--server"))
        keep(config, items, lambda item: not begins(id_of(item), MEMORY))
