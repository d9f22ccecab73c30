"""What stands in the way of a switchover is named to the operator who asks for it, with the remedy; the primary takes writes all the while."""

import contextlib
import json
import threading

import pymysql
import pytest

from bed import host as hosts
from bed import wire
from bed.host import wait_for
from bed.server import REPLICATION_PASSWORD, insist

KINDS = [pytest.param({"kind": kind}, id=kind, marks=marks) for kind, marks in (("mariadb", ()), ("mysql", pytest.mark.full))]
RIGHT = {"mariadb": "REPLICATION MASTER ADMIN", "mysql": "SYSTEM_USER"}


@pytest.fixture
def cluster(request, make_cluster):
    return make_cluster(**request.param)


def look(cluster, replica, asked):
    """(exit status, findings) of the look before a switchover."""
    result = cluster.mhactl("-o", "json", "switchover", "--check", "--to", replica.name, node=asked)
    assert result.returncode in (0, 1) and result.stdout, result
    told = json.loads(result.stdout)
    return result.returncode, told.get("findings") or [], told.get("error") or ""


def checked(cluster, asked):
    result = cluster.mhactl("-o", "json", "check", node=asked)
    assert result.returncode in (0, 1), result
    return json.loads(result.stdout)["findings"]


def paste_of(node):
    """The remedy as it stands, up to the explanation behind it."""
    return lambda finding: insist(node.server.query, *[s.strip() for s in finding["remedy"].split("   ")[0].split(";") if s.strip()])


# Each makes one obstacle, and yields the subject of its finding (None: found only once writes are stopped), words that must be said,
# whether it is fatal, and what removes it.


@contextlib.contextmanager
def a_missing_right(primary, replica):
    right = RIGHT[primary.server.KIND]
    insist(replica.server.unlogged, "REVOKE %s ON *.* FROM 'mha4rdb'@'localhost'" % right)
    yield "grants", [replica.name, "lacks " + right, "GRANT %s ON *.* TO" % right], True, paste_of(replica)


@contextlib.contextmanager
def a_missing_schema(primary, replica):
    insist(replica.server.unlogged, "REVOKE ALL PRIVILEGES ON mha4rdb.* FROM 'mha4rdb'@'localhost'")
    yield "grants", [replica.name, "no schema mha4rdb", "GRANT ALL ON mha4rdb.*"], True, paste_of(replica)


@contextlib.contextmanager
def a_replicas_account(primary, replica):
    """By which the old primary would come: without it nobody would acknowledge."""
    user = primary.server.replication_user(primary.host.name)
    account = "'%s'@'%s%%'" % (user, hosts.NETWORK)
    insist(replica.server.unlogged, "ALTER USER %s IDENTIFIED BY 'another'" % account)
    yield "replication_user", [user, replica.host.address, "compare the account on that server"], True, lambda _finding: (
        insist(replica.server.unlogged, "ALTER USER %s IDENTIFIED BY '%s'" % (account, REPLICATION_PASSWORD)))


@contextlib.contextmanager
def a_lock_of_a_backup(primary, replica):
    with contextlib.closing(primary.server.connect(timeout_s=60)) as backup:
        backup.cursor().execute("FLUSH TABLES WITH READ LOCK")
        yield "locks", ["connection %d of root@" % backup.thread_id(), "FLUSH TABLES WITH READ LOCK", "KILL %d" % backup.thread_id()], True, paste_of(primary)


@contextlib.contextmanager
def a_stopped_applier(primary, replica):
    replica.server.stop_applier()
    yield "replication", [replica.name, "applier"], True, lambda _finding: replica.server.start_applier()


@contextlib.contextmanager
def an_open_transaction(primary, replica):
    """A switchover would end it: the operator may have that, and is told."""
    with contextlib.closing(primary.server.connect_app(60)) as session:
        session.begin()
        with session.cursor() as cursor:
            cursor.execute("INSERT INTO shop.writes SELECT -7, @@server_id, 0")
        yield "transactions", ["connection %d of app@" % session.thread_id(), "(idle)", "KILL %d" % session.thread_id()], False, paste_of(primary)


@contextlib.contextmanager
def a_long_statement(primary, replica):
    """Too young to be named beforehand: the writes are not stopped for longer than --timeout, and who held that up is named."""
    number = []

    def run():
        with contextlib.suppress(pymysql.err.MySQLError), contextlib.closing(primary.server.connect_app(60)) as session:
            number.append(session.thread_id())
            session.cursor().execute("INSERT INTO shop.writes SELECT -5, @@server_id, SLEEP(50)")

    thread = threading.Thread(target=run)
    thread.start()
    wait_for("it runs", lambda: any("SLEEP(50)" in (s["INFO"] or "") and s["USER"] == "app" for s in primary.server.sessions()))

    def end(_finding):
        primary.server.query("KILL %d" % number[0])
        thread.join(20)

    yield None, ["writes could not be stopped in time", "app@localhost (connection %d, " % number[0], "KILL %d" % number[0], "INSERT"], True, end


REASONS = [a_missing_right, a_missing_schema, a_replicas_account, a_lock_of_a_backup, a_stopped_applier, an_open_transaction, a_long_statement]


@pytest.mark.full
@pytest.mark.parametrize("cluster", KINDS, indirect=True)
def test_each_reason_is_named_with_its_remedy(cluster):
    primary = cluster.begin()
    replica = cluster.other(primary)
    for reason in REASONS:
        print(reason.__name__)
        wait_for("nothing is in the way of it", lambda: look(cluster, replica, primary)[0] == 0, 30)
        with reason(primary, replica) as (subject, words, fatal, remove):
            found = None
            if subject:
                def named():
                    _status, findings, error = look(cluster, replica, primary)
                    mine = [f for f in findings if f["subject"] == subject]
                    texts = [" ".join([f["node"], f["problem"], f["remedy"]]) for f in mine] + [error]
                    return [(mine or [None])[0]] if any(all(w in text for w in words) for text in texts) else None
                found = wait_for("%s is named" % reason.__name__, named, 20)[0]
                for asked in cluster.data:
                    status, findings, error = look(cluster, replica, asked)
                    assert status == (1 if fatal else 0), (reason, findings, error)
            if fatal:
                event = wire.now_ns()
                refused = cluster.mhactl("switchover", "--to", replica.name, "--timeout", "1500", node=replica)
                said = refused.stdout + refused.stderr
                assert refused.returncode == 1 and all(w in said for w in words), (reason, said)
                assert cluster.primary() is primary and not primary.server.closed()
                if subject not in (None, "locks"):  # nothing was touched, the writer has not waited
                    closed = [why for time, why in cluster.sights().refusals[primary.name] if time >= event and why == "error 1290"]
                    assert closed == [], (reason, closed)
                    cluster.wait_acknowledged(wire.now_ns(), 10)
            if subject and not found:
                found = wait_for("the check has a remedy", lambda: [f for f in checked(cluster, primary) if f["subject"] == subject and f["fatal"]], 20)[0]
            remove(found)
            cluster.wait_acknowledged(wire.now_ns(), 10)
            assert cluster.primary() is primary
        if subject:
            wait_for("it is in the way no more", lambda: not [f for f in look(cluster, replica, primary)[1] if f["subject"] == subject], 30)
    done = cluster.mhactl("switchover", "--to", replica.name, node=primary)
    assert done.returncode == 0, done.stdout + done.stderr
    wait_for("it has moved", lambda: cluster.primary() is replica, 20)
    cluster.wait_acknowledged(wire.now_ns(), 20)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []
