"""Declared databases, accounts and grants, and SQL for the first start, as their clients see them."""

import copy
import json
from pathlib import Path

import pytest
import yaml

from kubebed import ENGINES, REPOSITORY, wait_for
from kubebed.api import Refused, holds
from kubebed.database import SQL_ERRORS
from test_backup import CLAIM, backed_up

pytestmark = pytest.mark.full
EXAMPLE = yaml.safe_load(Path(REPOSITORY, "chart/examples/accounts.yaml").read_text())
ODD, ODD_DATABASE = "O'b \"r`-%", "My_\"d'b`%"
PASSWORDS = ["first 'a\\b\" $$secret", "second-secret"]
MYSQL_SCRIPT = """CREATE TABLE seeds (k INT AUTO_INCREMENT PRIMARY KEY, v VARCHAR(20)) CHARACTER SET utf8mb4;
DELIMITER $$
CREATE PROCEDURE sow() BEGIN INSERT INTO seeds (v) VALUES ('é;😀'); END$$
DELIMITER ;
CREATE EVENT weed ON SCHEDULE EVERY 1 DAY STARTS '2037-01-01' DO DELETE FROM seeds;
CREATE USER by_script IDENTIFIED BY 'x';
GRANT SELECT ON seeds TO reader;
"""
POSTGRESQL_SCRIPT = """CREATE TABLE seeds (k serial PRIMARY KEY, v text);
CREATE INDEX ON seeds USING gin (v gin_trgm_ops);
CREATE PROCEDURE sow() LANGUAGE plpgsql AS $$ BEGIN INSERT INTO seeds (v) VALUES ('é;😀'); END $$;
CREATE ROLE by_script;
GRANT SELECT ON seeds TO reader;
"""


def login(db, **account):
    """The cluster as another account sees it."""
    other = copy.copy(db)
    other._account = {**db.account(), **account}
    return other


def refusal(db, statement="SELECT 1", address=None):
    """The server's message; None if it was allowed."""
    try:
        db.sql(statement, address)
    except SQL_ERRORS as e:
        return str(e)
    return None


def account(name, secret=None, **access):
    grants = [{"database": database, "access": each} for database, each in access.items()]
    return {"name": name, "grants": grants, **({"passwordSecretName": secret, "passwordSecretKey": "db.pass"} if secret else {})}


def start_with_scripts(space, engine, **spec):
    """The second script fails, is corrected, and is then interrupted."""
    postgresql = engine == "postgresql"
    first = "\ufeff" + (POSTGRESQL_SCRIPT if postgresql else MYSQL_SCRIPT).replace("\n", "\r\n")
    db = space.database(engine, initSQL={"configMapName": "schema"}, **spec)
    db.wait_condition("UpToDate", "False", "the ConfigMap schema does not exist", 120)
    space.create("configmaps", {"metadata": {"name": "schema"}, "data": {"2.sql": "CALL sow();\nCALL reap();", "1.sql": first}})
    failed = db.wait_condition("UpToDate", "False", "reap", 90)
    print(failed["message"])
    assert failed["reason"] == "InitSQLFailed" and "2.sql" in failed["message"] and not holds(db.resource(), "Ready")
    space.patch("configmaps", "schema", {"data": {"2.sql": "CALL sow(); SELECT %s(4)" % ("pg_sleep" if postgresql else "SLEEP")}})
    wait_for("it runs again", lambda: space.log("shop-0").count("running spec.initSQL: 2.sql") == 2, 90, 0.5)
    db.kill("shop-0")
    db.wait_condition("Ready", timeout_s=150)
    assert db.sql("SELECT k, v FROM seeds") == [(1, "é;😀")]
    db.sql("ALTER TABLE seeds ADD w INT")
    assert refusal(db, "CREATE USER by_the_application")
    if engine in ("mariadb", "galera"):
        assert db.sql("SELECT DEFINER FROM information_schema.EVENTS") == [("app@%",)]
    return db


@pytest.mark.parametrize("engine", [*ENGINES, "galera"])
def test_declarations_are_applied_and_taken_back(space, engine):
    postgresql = engine == "postgresql"
    # The primary that dies may need a rebuild, which MySQL refuses at a backtick: see mha4rdb-rebuild(8).
    odd = ODD_DATABASE.replace("`", "") if engine == "mysql" else ODD_DATABASE
    databases = [{"name": "app", **({"extensions": ["pg_trgm"]} if postgresql else {})}, {"name": odd, "owner": ODD}]
    db = start_with_scripts(space, engine, databases=databases,
                            accounts=[account("etl", "vault", app="write"), account(ODD),
                                      account("reader", app="read", typo="read", **{odd: "read"})])
    db.write()

    # Two declarations are bad, and the others work.
    message = db.wait_condition("UpToDate", "False", "the Secret vault does not exist", 150)["message"]
    print(message)
    assert "typo" in message
    pods = db.incarnations()
    for pod in db.replicas():
        db.wait_sql("SELECT 1 FROM seeds", db.address(pod))
        assert "read-only" in (refusal(db, "CALL sow()", db.address(pod)) or "it was written")
    reader, owner = login(db, **space.secret("shop-account-reader")), login(db, **space.secret("shop-account-o-b--r"))
    owner.sql("CREATE TABLE later (k INT PRIMARY KEY)")
    owner.sql("INSERT INTO later VALUES (7)")
    assert login(reader, database=odd).sql("SELECT k FROM later") == [(7,)] and reader.keys()
    assert "denied" in refusal(reader, "DELETE FROM writes") and "denied" in refusal(reader, "CREATE TABLE mine (k INT)")
    assert "denied" in refusal(login(owner, database="app"), "SELECT * FROM writes")
    if engine == "mariadb":
        db.wait_condition("Stalled", "True", "vault", 60)

    vault = space.create("secrets", {"metadata": {"name": "vault"}, "stringData": {"db.pass": PASSWORDS[0]}})
    accounts = [account("etl", "vault", app="write"), account(ODD), account("reader", app="read", **{odd: "read"})]
    db.change(accounts=accounts)
    db.wait_condition("UpToDate", timeout_s=60)
    etl = login(db, username="etl", password=PASSWORDS[0])
    etl.sql("INSERT INTO seeds (v) VALUES ('etl')")
    assert refusal(etl, "DROP TABLE seeds") and space.get("secrets", "vault") == vault

    # Only what differs is written.
    old = db.primary()
    seen = len(space.log(old))
    space.patch("secrets", "vault", {"stringData": {"db.pass": PASSWORDS[1]}})
    etl = login(etl, password=PASSWORDS[1])
    etl.wait_sql("SELECT 1", pace_s=1)
    assert refusal(login(etl, password=PASSWORDS[0]))

    # The primary dies in the middle of a change.
    many = [{"name": "d%02d" % i} for i in range(12)]
    db.change(databases=databases[:1] + many, accounts=[account("etl", "vault", app="read", d11="all"), account("reader")])
    log = wait_for("it has begun", lambda: "the database d00" in (log := space.log(old)[seen:]) and log, 60, 0.1)
    db.kill_server(old)
    assert [line.split("done: ")[1] for line in log.splitlines() if "done: " in line][:2] == ["set the password of etl", "create the database d00"]
    db.verify(150)
    login(etl, database="d11").sql("CREATE TABLE mine (k INT PRIMARY KEY)")
    assert "denied" in refusal(etl, "DELETE FROM seeds") and "denied" in refusal(reader, "SELECT * FROM writes")
    assert reader.sql("SELECT COUNT(*) FROM seeds") == [(2,)], "the script's grant was never declared"
    for pod in db.pods():
        wait_for(pod + " has locked it", lambda: any(word in (refusal(owner, address=db.address(pod)) or "") for word in ("locked", "not permitted")),
                 20, 0.5)

    # Nothing is declared any more, and the data stays.
    db.change(databases=None, accounts=None)
    db.wait_condition("UpToDate", timeout_s=60)
    assert refusal(etl) and refusal(reader)
    db.change(accounts=[account("app", **{odd: "read"}), account("etl", "vault", app="all")], databases=[{"name": "d11", "owner": "app"}])
    db.wait_condition("UpToDate", timeout_s=60)
    assert login(db, database=odd).sql("SELECT k FROM later") == [(7,)]

    # An owner can use what others have created, before or since.
    login(db, database="d11").sql("INSERT INTO mine VALUES (1)")
    etl.sql("CREATE TABLE migrated (k SERIAL PRIMARY KEY, v INT)")
    db.sql("INSERT INTO migrated (v) VALUES (1)")
    db.sql("CALL sow()")
    db.sql("DELETE FROM seeds WHERE k = (SELECT k FROM (SELECT MAX(k) AS k FROM seeds) AS last)")
    assert db.incarnations() == pods
    shown = json.dumps([space.list("configmaps"), db.events(), db.resource(), [space.log(pod) for pod in pods]])
    assert not [word for word in ("$$secret", PASSWORDS[1], reader.account()["password"]) if word in shown]

    if engine == "mariadb":
        db.lose_volumes("shop-0")
        db.verify(120)
        assert "initSQL" not in space.log("shop-0")
    for pod in db.pods():
        wait_for(pod + " has applied it all", lambda: db.wait_sql("SELECT COUNT(*) FROM seeds", db.address(pod)) == [(2,)], 30, 0.5)
    db.check_rows()


def test_the_postgresql_example_and_its_restore(space):
    spec = {field: EXAMPLE["spec"][field] for field in ("databases", "accounts", "initSQL")}
    space.shared_claim("backups")
    space.create("secrets", {"metadata": {"name": "etl"}, "stringData": {"password": PASSWORDS[1]}})
    db = space.start("postgresql", replicas=1, backup=CLAIM, **spec)
    db.sql("INSERT INTO customers VALUES (1, 'Ada')")
    login(db, username="etl", password=PASSWORDS[1], database="reports").sql("CREATE TABLE sums AS SELECT 7")
    db.client.stop()
    backed_up(db)

    # It has the same script, and no longer declares etl.
    other = space.database("postgresql", "store", replicas=1, restore={"cluster": "shop", **CLAIM},
                           initSQL=spec["initSQL"], accounts=spec["accounts"][1:])
    other.wait_healthy(120)
    assert other.sql("SELECT name FROM customers") == [("Ada",)] and db.acknowledged() <= other.keys()
    assert "initSQL" not in space.log("store-0")
    assert login(other, **space.secret("store-account-analyst")).sql("SELECT * FROM sums") == [(7,)]
    assert "authentication failed" in refusal(login(other, **space.secret("shop-account-analyst")))
    assert "not permitted" in refusal(login(other, username="etl", password=PASSWORDS[1]))


def test_what_the_schema_refuses(kube):
    kube.define_resources()

    def apply(**spec):
        kube.request("POST", "/apis/mha4rdb.io/v1/namespaces/default/databaseclusters?dryRun=All&fieldValidation=Strict",
                     {**EXAMPLE, "spec": {**EXAMPLE["spec"], "databases": [], **spec}})

    apply(databases=EXAMPLE["spec"]["databases"])
    for words, spec in [
            *(("reserved", {"accounts": [{"name": name}]}) for name in ("root", "Postgres", "mha4rdb_x", "mysql.sys", "pg_monitor", "PUBLIC")),
            *(("reserved", {"databases": [{"name": name}]}) for name in ("mysql", "template1", "mha4rdb")),
            ("reserved", {"accounts": [account("a", sys="read")]}),
            *(("printable ASCII", {"accounts": [{"name": name}]}) for name in ("", "a ", "a\\b", "a\n", "é")),
            ("Duplicate", {"accounts": [{"name": "a"}, {"name": "a"}]}),
            ("an owner must be", {"databases": [{"name": "x", "owner": "nobody"}]}),
            ("keeps its owner", {"databases": [{"name": "app", "owner": "etl"}]}),
            ("NAME-app", {"accounts": [account("app", "vault")]}),
            ("only PostgreSQL", {"engine": "mysql", "image": "mysql:8.4", "databases": [{"name": "x", "extensions": ["y"]}]}),
            ("exactly one", {"initSQL": {}})]:
        with pytest.raises(Refused, match=words):
            apply(**spec)
