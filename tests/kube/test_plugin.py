"""kubectl mha4rdb, as kubectl finds it on the PATH."""

import os
import pty
import re
import signal
import subprocess
from pathlib import Path

import pymysql
import pytest

from kubebed import REPOSITORY, run, wait_for

pytestmark = pytest.mark.full


def command(kube, *arguments):
    return kube.enter("sh", "-c", 'PATH=$0/client:$PATH exec kubectl mha4rdb "$@"', REPOSITORY, *arguments)


@pytest.mark.parametrize("arguments, status, text", [
    ("--help", 0, "usage:"),
    ("status", 2, "usage:"),
    ("status shop -n", 2, "-n needs a value"),
    ("switchover --to shop-1 shop", 2, "after the cluster's name"),
    ("member shop remove shop-1", 2, "spec.replicas"),
    ("backup shop off", 2, "spec.backup"),
    ("restore shop --to latest --over", 2, "spec.restore"),
    ("status missing", 3, "kubectl get mha4rdb -A"),
    ("report missing", 3, "kubectl get mha4rdb -A"),
])
def test_mistakes(kube, arguments, status, text):
    kube.define_resources()
    result = run(*command(kube, *arguments.split()), check=False)
    assert text in result.stdout + result.stderr and result.returncode == status


def test_every_verb_with_and_without_a_primary(kube, space):
    def plugin(verb, *arguments, **options):
        return run(*command(kube, verb, "shop", "-n", space.name, *arguments), **options)

    db = space.start("mariadb", replicas=2)
    old, (new,) = db.primary(), db.replicas()
    assert old + " serves" in plugin("status")
    plugin("switchover", "--to", new)
    db.verify()
    assert db.primary() == new and new in plugin("history")
    assert plugin("sql", "--", "-n", "-Ne", "SELECT @@hostname, 'a  $b *'") == new + "\ta  $b *\n"
    assert plugin("sql", "--pod", old, "-N", input="SELECT @@hostname;") == old + "\n"
    assert plugin("sql", "-e", "nonsense", check=False).returncode == 1

    account = db.account()
    with subprocess.Popen(command(kube, "forward", "shop", "0", "--namespace=" + space.name), stdout=subprocess.PIPE, text=True) as forward:
        try:
            port = int(re.search(r"127.0.0.1:(\d+)", forward.stdout.readline())[1])
            with kube.network(), pymysql.connect(host="127.0.0.1", port=port, user=account["username"], password=account["password"]) as link:
                assert link.cursor().execute("SELECT 1 FROM DUAL WHERE @@hostname = %s", [new]) == 1
        finally:
            forward.terminate()

    stopped = space.send(signal.SIGSTOP, db.processes("shop-arbiter-0", "mha4rdb-arbiter") + db.processes(new, "mha4rdb-agent"))
    try:
        wait_for("the quorum is lost", lambda: not db.gate(db.address(old), "/readiness"), 60, 0.2)
        status = plugin("status", check=False)
        assert status.returncode == 1 and re.search(old + " .* this one", status.stdout), status
        report = plugin("report")
    finally:
        space.send(signal.SIGCONT, stopped)
    for part in ("kind: DatabaseCluster", "kind: StatefulSet", "NewPrimary", "this one", "==== shop-arbiter-0: log"):
        assert part in report
    assert not [secret for secret in (account["password"], *space.secret("shop-mha4rdb").values()) if secret.split()[-1] in report]
    db.verify()


def test_a_prompt_on_mariadb_does_not_write_on_the_old_primary(kube, space):
    """MariaDB lets root write on a read-only server, and its client reconnects by default."""
    def enter(statement):
        shown = b""
        os.write(terminal, statement.encode() + b"\r")
        while not re.search(rb"Query OK|ERROR 2006", shown):
            shown += os.read(terminal, 4096)
        return shown.decode()

    db = space.start("mariadb")
    old, (terminal, line) = db.primary(), pty.openpty()
    with subprocess.Popen(command(kube, "sql", "shop", "-n", space.name, "app"), stdin=line, stdout=line, stderr=line) as prompt:
        try:
            assert "Query OK" in enter("INSERT INTO writes VALUES (-1);")
            db.mhactl("switchover")
            db.primary(but=old)
            for key in (-2, -3):
                assert "Query OK" not in enter("INSERT INTO writes VALUES (%d);" % key)
        finally:
            prompt.kill()
            os.close(terminal)
            os.close(line)
    db.verify()
    assert {key for key in db.keys(db.address(old)) if key < 0} == {-1}


def test_sql_on_postgresql_which_has_the_guard_if_the_image_does(kube, space):
    def plugin(verb, *arguments):
        return run(*command(kube, verb, "shop", "-n", space.name, *arguments))

    space.start("postgresql", replicas=1)
    user, major, guarded = plugin("sql", "-Atc", "SELECT current_user, current_setting('server_version_num')::int / 10000, "
                                  "current_setting('mha4rdb_guard.exempt_role', true) IS NOT NULL").strip().split("|")
    built = Path(REPOSITORY, "build/guard", major).exists()
    assert (user, guarded == "t", "mha4rdb_guard" not in plugin("check")) == ("postgres", built, built)
