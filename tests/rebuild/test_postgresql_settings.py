"""Settings that are meant for applications, or are left over from a restore, neither stop a rebuild of PostgreSQL nor change what it saves."""

import functools
import os
import re

import psycopg2
import pytest
from clients import wait_for
from postgresql_node import check_rewound
from sql_server import ROOT
from test_postgresql_rebuild import check_rejoins, fail_over, nodes, saved, serve, template  # noqa: F401

# Legal for a whole server: (the value, PostgreSQL's default).
UNUSUAL = {
    "default_transaction_isolation": ("serializable", r"read\ committed"),
    "default_transaction_read_only": ("on", "off"),
    "statement_timeout": ("1ms", "0"),
    "idle_in_transaction_session_timeout": ("1ms", "0"),
    "idle_session_timeout": ("1ms", "0"),
    "client_encoding": ("LATIN1", "UTF8"),
    "standard_conforming_strings": ("off", "on"),
    "quote_all_identifiers": ("on", "off"),
    "exit_on_error": ("on", "off"),
    "search_path": ("nowhere", "public"),
}


@pytest.fixture
def unusual(monkeypatch):
    """Gives servers these settings. The test's own sessions keep the defaults."""
    options = " ".join(f"-c {name}={default}" for name, (_, default) in UNUSUAL.items())
    monkeypatch.setattr(psycopg2, "connect", functools.partial(psycopg2.connect, options=options))

    def apply(*nodes):  # noqa: F811
        for node in nodes:
            with open(node.path("postgresql.conf"), "a") as f:
                f.writelines(f"{name} = '{value}'\n" for name, (value, _) in UNUSUAL.items())
                f.write("bytea_output = escape\n")
            node.run("SELECT pg_reload_conf()")
            wait_for(lambda: node.server.value("current_setting('bytea_output')") == "escape")

    return apply


@pytest.mark.parametrize("donor", ["primary", pytest.param("standby", marks=pytest.mark.full)])
def test_the_servers_defaults_do_not_reach_our_sessions(nodes, unusual, donor):  # noqa: F811
    old, new = nodes(), nodes()
    source = new if donor == "primary" else nodes()
    serve(old, new)
    fail_over(old, new, "INSERT INTO orders VALUES (777001)")
    if source is not new:
        source.start()
        source.follow(new)
        source.caught_up(new)
    unusual(*{old, new, source})
    check_rewound(old.receive(source, primary=new).done())
    assert "COPY public.orders (v, note) FROM stdin;\n777001\t\\N\n" in saved(old)
    assert 777001 not in old.server.orders()


def test_rows_are_saved_whatever_the_clients_encoding_is(nodes, unusual):  # noqa: F811
    old, new = nodes(), nodes()
    serve(old, new, statements=["CREATE DATABASE shop ENCODING UTF8 TEMPLATE template0"])
    old.run("CREATE TABLE notes (note text)", database="shop")
    new.caught_up(old)
    new.stop_following()
    old.run("INSERT INTO notes VALUES ('5 \u20ac')", database="shop")
    old.crash()
    new.promote(5)
    unusual(old)
    old.receive(new).done()
    new.psql(saved(old))
    assert new.run("SELECT note FROM notes", database="shop") == [("5 \u20ac",)]


@pytest.mark.full
def test_transaction_timeout_does_not_reach_our_sessions(nodes):  # noqa: F811
    old, new = nodes(), nodes()
    serve(old, new)
    if not new.server.value("current_setting('transaction_timeout', true)"):
        pytest.skip("PostgreSQL has transaction_timeout from version 17 on")
    # A function that the rebuild calls, made as slow as it is on a large database.
    new.caught_up(old)
    old.run("ALTER FUNCTION pg_control_system() RENAME TO quick",
            "CREATE FUNCTION pg_catalog.pg_control_system(OUT system_identifier bigint, OUT catalog_version_no int) LANGUAGE sql AS "
            "'SELECT system_identifier, catalog_version_no FROM quick(), pg_sleep(1)'",
            "ALTER ROLE mha4rdb SET transaction_timeout = '900ms'", "ALTER ROLE mha4rdb_replication SET transaction_timeout = '900ms'")
    fail_over(old, new, "INSERT INTO orders VALUES (777001)")
    old.receive(new).done()
    check_rejoins(old, new)


@pytest.mark.parametrize("place", ["file", pytest.param("command line", marks=pytest.mark.full)])
def test_replay_is_not_resumed_at_a_recovery_target(nodes, place):  # noqa: F811
    """That would end the recovery, and what was received behind the target would not be saved."""
    old, new, ahead = nodes(), nodes(), nodes()
    serve(old, new, ahead)
    ahead.server.stop()
    if place == "file":
        with open(ahead.path("postgresql.conf"), "a") as f:
            f.write("recovery_target_name = 'point'\n")
    else:
        ahead.server.options.append("--recovery_target_name=point")
    ahead.server.start(closed=False)
    ahead.caught_up(old)
    new.caught_up(old)
    new.stop_following()
    old.run("SELECT pg_create_restore_point('point')", "INSERT INTO orders VALUES (777001)")
    wait_for(lambda: ahead.server.value(f"pg_last_wal_receive_lsn() >= '{old.lsn()}' AND pg_get_wal_replay_pause_state() = 'paused'"))
    new.promote(5)
    if place == "command line":
        assert "recovery_target_name" in ahead.receive(new).failed()
        assert ahead.server.value("pg_is_in_recovery()")
        ahead.server.options.clear()
    ahead.receive(new).done()
    assert "777001" in saved(ahead)
    check_rejoins(ahead, new)


def test_the_scripts_override_all_that_the_programs_do():
    """The rebuild may not hand options to the script, whose sessions are a superuser's. So they have a list each."""
    def options(path):
        with open(os.path.join(ROOT, path)) as f:
            return set(re.findall(r"-c (\w+=\w+)", f.read()))

    # single sessions of the dbworker put these timeouts in place of the list's lock_timeout=0
    special = {"plan_cache_mode=force_generic_plan", "lock_timeout=100ms", "lock_timeout=1s"}
    assert options("db/postgres/session.c") - special <= options("packaging/libexec/postgresql-receive")
