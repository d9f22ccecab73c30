"""The real dbworker and opengauss-ctl on stand-ins for openGauss. They show that both keep to what standin/ models, and no more."""

import itertools
import subprocess

import psycopg2
import pytest
from clients import wait_for
from dbworker import Refused
from opengauss_server import GaussWorker, Servers, Writer
from sql_server import AGENT_PASSWORD
from standin import files
from test_login import is_refused, write_password

full = pytest.mark.full


@pytest.fixture
def servers(request):
    kind = getattr(request, "param", "opengauss")
    made = Servers(2, host="0:0::1", standin_spin_s=0.02) if kind == "ipv6" else Servers(3, kind, standin_spin_s=0.02)
    yield made
    made.remove()


@pytest.fixture
def node(request, servers):
    made = request.node.workers = []

    def make(number, start=True):
        if start:
            servers[number - 1].start()
        made.append(GaussWorker(servers[number - 1]))
        if start:
            made[-1].up()
        return made[-1]

    yield make
    for worker in made:
        worker.end()


@pytest.fixture
def primary(node):
    first = node(1)
    first.open(3)
    return first


@pytest.fixture
def pair(primary, node):
    second = node(2)
    second.follow(primary.server, 3)
    assert rule(primary, 3, "n2")["acks_enforced"]
    return primary, second


def rule(worker, epoch, *names, acks=1):
    return worker.ask("set_commit_rule", epoch=epoch, acks=acks, names=list(names))["observation"]


def promote(worker, epoch):
    worker.lease(epoch, 600)
    return worker.ask("promote", epoch=epoch, acks=0, node="test")["observation"]


def take_over(worker, epoch):
    worker.ask("freeze", term=epoch)
    worker.ask("drain")
    return worker.open(epoch)


def history(seen):
    return {int(epoch): int(lsn.replace("/", ""), 16) for epoch, lsn in (item.split("@") for item in seen["received"].split(","))}


def findings(worker, **more):
    return {(f["name"], f["subject"], bool(f["fatal"])) for f in worker.ask("check", **more)["findings"]}


def busy(server):
    writer = Writer(server, itertools.count())
    wait_for(lambda: len(writer.told) > 20)
    return writer


# ---- closed and open ----

@pytest.mark.parametrize("servers", ["opengauss", "vastbase"], indirect=True)
def test_a_server_starts_closed_is_opened_and_ends_with_its_lease(node, servers):
    worker = node(1)
    seen = worker.fresh()
    assert seen["read_only"] and seen["foreign"] and not seen["empty"] and seen["version"].lower().startswith(servers.kind + " 6.0.0")
    assert findings(worker) == {("kind-untried", "server", False)}
    with pytest.raises(psycopg2.errors.ReadOnlySqlTransaction):
        worker.server.query("INSERT INTO orders VALUES (0)")
    worker.lease(3, 600)
    with pytest.raises(Refused, match="promote first"):
        worker.ask("open", epoch=3)
    seen = promote(worker, 3)
    assert seen["read_only"] and not seen["open"] and seen["written_epoch"] == 3 and list(history(seen)) == [0, 3]
    writer = Writer(worker.server, itertools.count())
    assert writer.waits() and not writer.told
    assert worker.ask("open", epoch=3)["observation"]["open"]
    wait_for(lambda: writer.told)
    worker.lease(3, 0.2)
    worker.wait(lambda o: o["fenced"])
    writer.join(10)
    assert writer.error and not worker.server.runs()


def test_a_server_whose_commits_do_not_wait_is_never_opened(node, servers):
    servers[0].configure(standin_commits_wait="off")
    worker = node(1)
    with pytest.raises(Refused, match="does not honour synchronous_standby_names"):
        promote(worker, 3)
    with pytest.raises(Refused):
        worker.ask("open", epoch=3)


@full
def test_a_server_that_was_started_without_a_role_is_refused(node, servers):
    servers[0].ctl("start")
    worker = node(1, start=False)
    assert not worker.up()["read_only"]
    with pytest.raises(Refused, match="role is Normal"):
        promote(worker, 3)
    assert ("boots-writable", "role", True) in findings(worker)


@full
def test_a_pending_server_counts_as_down(node, servers):
    servers[0].ctl("start", "-M", "pending")
    worker = node(1, start=False)
    worker.wait(lambda o: o["state"] == "DB_DOWN" and "pending mode" in o["trouble"])
    servers[0].ctl("notify", "-M", "standby")
    assert worker.up()["read_only"]


@full
def test_a_serving_primary_is_taken_over_and_can_be_closed_without_its_end(node, servers):
    servers[0].configure(synchronous_standby_names="")
    servers[0].ctl("start", "-M", "primary")
    worker = node(1, start=False)
    writer = busy(servers[0])
    assert worker.open(3)["written_epoch"] == 3 and not writer.error
    assert worker.ask("close", timeout_us=5000000)["observation"]["read_only"]
    assert writer.waits()


# ---- the commit rule ----

def test_a_rule_is_not_in_force_while_an_older_statement_runs(primary, node):
    node(2).follow(primary.server, 3)
    writer = Writer(primary.server, [1], before="SELECT standin_await('go'); ")
    wait_for(lambda: primary.server.query(f"SELECT 1 FROM pg_stat_activity WHERE state = 'active' AND pid = {writer.pid}"))
    with pytest.raises(Refused, match="1 statement"):
        rule(primary, 3, "n2")
    assert not primary.fresh()["acks_enforced"]
    files.write(primary.server.data, "go", "")
    assert rule(primary, 3, "n2")["acks_enforced"]


@full
def test_a_standby_is_withdrawn_only_once_its_walsender_knows(pair):
    first, _ = pair
    first.server.alter("standin_senders_reload", "off")
    asked = first.send("set_commit_rule", epoch=3, acks=1, names=["n3"])
    first.wait(lambda o: o["acknowledgers"] == ["n3"])
    assert not first.fresh()["acks_enforced"] and not first.answered(asked)
    first.server.alter("standin_senders_reload", "on")
    assert first.answer(asked)["observation"]["acks_enforced"]
    assert Writer(first.server, [1]).waits()


@full
def test_most_available_sync_is_noticed_and_switched_off(pair):
    first, second = pair
    first.server.alter("most_available_sync", "on")
    first.wait(lambda o: not o["acks_enforced"])
    assert ("setting", "most_available_sync", True) in findings(first)
    assert rule(first, 3, "n2")["acks_enforced"]
    second.server.kill()
    assert Writer(first.server, [1]).waits()


@full
def test_commits_never_wait_for_two(primary):
    with pytest.raises(Refused, match="more than one standby"):
        rule(primary, 3, "n2", "n3", acks=2)


# ---- standbys ----

def test_a_freeze_ends_the_acknowledgements_at_once_and_is_done_when_all_is_replayed(pair):
    first, second = pair
    second.server.alter("standin_replay", "off")
    first.server.query("INSERT INTO orders VALUES (1)")
    asked = second.send("freeze", term=4)
    wait_for(lambda: not first.server.query("SELECT pid FROM pg_stat_get_wal_senders()"))
    writer = Writer(first.server, [2])
    assert writer.waits() and not second.fresh()["frozen_term"] and not second.answered(asked)
    second.server.alter("standin_replay", "on")
    second.answer(asked)
    second.wait(lambda o: o["frozen_term"] == 4 and o["drained"])
    second.open(4)
    assert second.server.orders() == {1} and not writer.told


@full
def test_a_standby_does_not_go_back_to_its_source_after_a_restart(pair):
    first, second = pair
    second.server.kill()
    writer = Writer(first.server, [1])
    second.server.start()
    seen = second.up()
    assert not seen["source"] and not seen["receiving"] and writer.waits()
    second.follow(first.server, 3)
    writer.join(10)
    assert writer.told == [1]


@full
def test_a_promotion_that_may_still_come_is_ended_with_the_server(pair):
    first, second = pair
    second.server.alter("standin_promotes", "off")
    second.lease(4, 600)
    asked = second.send("promote", epoch=4, acks=0, node="test")
    with pytest.raises(Refused, match="not become the primary"):
        second.answer(asked, 30)
    with pytest.raises(Refused):
        second.ask("follow", host=first.server.host, port=first.server.port, epoch=5)
    wait_for(lambda: not second.server.runs())
    second.server.configure(standin_promotes="on")
    second.server.start()
    second.up()
    second.follow(first.server, 5)
    late = subprocess.run(second.server.command("promote"), shell=True, capture_output=True, text=True)
    assert late.returncode == 1 and "is not promoted" in late.stderr and second.server.role() == "Standby"


# ---- changes of the primary ----

def test_a_switchover_under_load_loses_nothing_and_the_old_primary_follows_as_it_is(pair):
    first, second = pair
    writer = busy(first.server)
    with pytest.raises(Refused, match="n3 does not receive"):
        first.ask("close", timeout_us=5000000, target="n3")
    first.ask("close", timeout_us=20000000, target="n2", timeout=30)
    writer.join(10)
    theirs = history(take_over(second, 4))
    assert second.server.orders() >= set(writer.told)
    first.server.start()
    assert history(first.up()) == {0: theirs[0], 3: theirs[3]}
    first.follow(second.server, 4)
    first.wait(lambda o: o["written_epoch"] == 4)


@full
def test_a_tail_that_nobody_acknowledged_shows_in_the_position(pair):
    """It is longer than the new primary's WAL, and on the same timeline."""
    first, second = pair
    second.ask("freeze", term=4)
    first.server.query("SET synchronous_commit = local" + "; INSERT INTO orders VALUES (1)" * 200)
    first.server.kill()
    theirs = history(second.open(4))
    first.server.start()
    mine = history(first.up())
    assert mine[3] > theirs[4] > theirs[3] and 4 not in mine
    first.ask("follow", host=second.server.host, port=second.server.port, epoch=4)
    first.wait(lambda o: "gs_ctl build" in o["trouble"] and not o["receiving"])


@full
def test_a_primary_that_has_restarted_is_not_promoted_twice_for_one_epoch(primary):
    primary.server.kill()
    primary.server.start()
    primary.up()
    with pytest.raises(Refused, match="cannot begin epoch 3"):
        promote(primary, 3)
    assert list(history(primary.open(4))) == [0, 3, 4]


@full
def test_a_position_keeps_the_newest_epochs(primary):
    for epoch in range(4, 44):
        seen = promote(primary, epoch)
    assert list(history(seen)) == list(range(11, 44))


@full
def test_records_from_a_dump_are_refused(primary):
    primary.server.query("INSERT INTO mha4rdb.epoch VALUES (9, 'other', '5/0')")
    primary.wait(lambda o: "do not fit" in o["trouble"])


# ---- preflight ----

@full
@pytest.mark.parametrize("name, value", [("application_name", "n3"), ("synchronous_commit", "local"), ("fsync", "off"),
                                         ("sync_config_strategy", "all_node"), ("enable_thread_pool", "on"), ("recovery_max_workers", "4")])
def test_a_setting_that_breaks_the_promise_is_named_and_refused(node, servers, name, value):
    servers[1].configure(**{name: value})
    worker = node(2)
    assert findings(worker) == {("kind-untried", "server", False), ("setting", name, True)}
    with pytest.raises(Refused, match=name):
        worker.ask("follow", host=servers[0].host, port=servers[0].port, epoch=3)
    with pytest.raises(Refused, match=name):
        promote(worker, 3)
    assert servers[1].role() == "Standby"


@pytest.mark.parametrize("role", ["standby", pytest.param("primary", marks=full)])
def test_a_first_channel_that_a_standby_cannot_read_is_named(node, servers, role):
    words = files.settings(servers[0].data)["replconninfo1"].split()
    servers[0].configure(replconninfo1=" ".join(reversed(words)))
    if role == "standby":
        servers[0].start()
    else:
        servers[0].ctl("start", "-M", "primary")
    worker = node(1, start=False)
    worker.wait(lambda o: o["state"] == "DB_UP" if role == "primary" else "replconninfo1" in o["trouble"])
    assert findings(worker) == {("kind-untried", "server", False), ("setting", "replconninfo1", True)}


def test_a_server_starts_closed_without_gs_guc(servers):
    """After gs_install that takes only the names of its own installation, so the stand-in has none."""
    servers[0].configure(synchronous_standby_names="")
    before = files.settings(servers[0].data)
    servers[0].start()
    assert servers[0].role() == "Standby"
    assert files.settings(servers[0].data) == {**before, "synchronous_standby_names": "ANY 1 (mha4rdb_closed)"}


@full
@pytest.mark.parametrize("servers", ["ipv6"], indirect=True)
def test_a_source_on_ipv6_in_another_spelling(primary, node):
    second = node(2)
    second.ask("follow", host="::1", port=primary.server.port, epoch=3)
    assert rule(primary, 3, "n2")["acks_enforced"]
    wait_for(lambda: second.ask("follow", host="::1", port=primary.server.port, epoch=3)["observation"]["receiving"])


@full
def test_a_source_without_a_channel_is_named_and_refused(node, servers):
    servers[1].configure(replconninfo2="")
    worker = node(2)
    with pytest.raises(Refused, match="0 of the server's replconninfo"):
        worker.ask("follow", host=servers[2].host, port=servers[2].port, epoch=3)


@full
@pytest.mark.parametrize("setting, more, finding, remedy", [("2", {}, "account-refused", "password_encryption_type = 1"),
                                                            ("1", {"schema": False}, "schema-missing", "accounts-opengauss.sql")])
def test_accounts_that_do_not_do_are_explained(node, servers, setting, more, finding, remedy):
    servers[0].configure(password_encryption_type=setting)
    servers[0].make_accounts(**more)
    servers[0].start()
    worker = node(1, start=False)
    worker.wait(lambda o: o["state"] == "DB_REFUSED" and remedy in o["trouble"])
    assert finding in {name for name, _, fatal in findings(worker) if fatal}


@full
def test_sessions_are_renewed_once_the_account_is_accepted_again(primary):
    """An old session keeps the rights that the account had when it began."""
    def probes():
        return {row[0] for row in primary.server.query("SELECT pid FROM pg_stat_activity WHERE application_name = 'mha4rdb probe'")}

    write_password(primary, "mistyped")
    assert primary.wait(is_refused, 20)["open"]
    old = probes()
    assert old
    write_password(primary, AGENT_PASSWORD)
    primary.wait(lambda o: not is_refused(o), 20)
    wait_for(lambda: old.isdisjoint(probes()))
    assert primary.fresh()["open"]
