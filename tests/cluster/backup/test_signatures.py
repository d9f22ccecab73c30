"""Somebody writes to the repository who knows only its public key; and what somebody finds who has the key."""

import json
import os
import pathlib
import shutil
import subprocess

import pytest

from bed.backup import SERVICE, Backups


def begin(make_cluster, kind, full_days=None, **layout):
    cluster = make_cluster(kind=kind, profile="wan", **layout)
    backups = Backups(cluster, verify_days=0, full_days=full_days)
    primary = cluster.begin(writer=False)
    primary.server.query("CREATE TABLE shop.item (name VARCHAR(40) PRIMARY KEY)")
    backups.wait_all_sign()
    backups.begin()
    return backups, primary


def decrypt(backups, *paths):
    return subprocess.check_output(["age", "-d", "-i", backups.key], input=b"".join(pathlib.Path(path).read_bytes() for path in paths))


def unpack(backups, *paths):
    return subprocess.check_output(["zstd", "-qcd"], input=decrypt(backups, *paths))


def forge(backups, path):
    """The same content, which is the best that a forger could hope for, without the signature."""
    plain = decrypt(backups, path)
    size = int.from_bytes(plain[4:8], "little")
    head = b"".join(line for line in plain[8:8 + size].splitlines(True) if b"signature" not in line)
    recipient = json.loads(pathlib.Path(backups.files("owner/*.json")[0]).read_text())["public_key"]
    pathlib.Path(path).write_bytes(subprocess.check_output(
        ["age", "-r", recipient], input=plain[:4] + len(head).to_bytes(4, "little") + head + plain[8 + size:]))


def strip(path):
    lines = pathlib.Path(path).read_text().splitlines(True)
    pathlib.Path(path).write_text("".join(line for line in lines if '"signature"' not in line))


@pytest.mark.parametrize("full_days", [0, None])
@pytest.mark.parametrize("kind", ["mariadb"])
def test_nothing_forged_is_restored(make_cluster, full_days, kind):
    backups, primary = begin(make_cluster, kind, full_days, data=("db1",), arbiter=None)
    primary.server.query("INSERT INTO shop.item VALUES ('kept')")
    backups.wait_archived()
    primary.host.stop(SERVICE)
    listed = json.loads(backups.mhactl("backup", "list", "-o", "json").stdout)
    assert listed["signed_only"] and not listed["lines"][0]["copies"][0]["unsigned"]
    shutil.copytree(backups.folder, backups.folder + ".whole")

    # A link shows nothing of its target.
    link = pathlib.Path(backups.files("line-*/copy/*")[0], "failed.20360101T030000Z.000000.txt")
    link.symlink_to(primary.host.file("etc/private", "canary\n"))
    said = backups.mhactl("backup", "list", check=False)
    assert "canary" not in said.stdout + said.stderr
    link.unlink()

    def refused(*options):
        directory = backups.new_directory()
        result = backups.mhactl("restore", "--to", "latest", "--into", directory, *options, check=False)
        assert result.returncode == 1 and "forged" in result.stderr, result.stdout + result.stderr
        assert not (os.path.exists(directory) and os.listdir(directory))
        return result.stderr

    def script_refuses():
        directory, result = backups.by_hand(stopped=True)
        assert result.returncode == 1 and "forged" in result.stderr, result.stderr
        assert not [path for path in pathlib.Path(directory).rglob("*") if path.is_file()]

    of_the_copy = backups.files("line-*/copy/*/base.0000") or [*backups.files("line-*/copy/*/files"), backups.parts()[0]]
    for path in backups.pieces()[-1], *of_the_copy:
        forge(backups, path)
        refused()
        script_refuses()
        shutil.copy(path.replace(backups.folder, backups.folder + ".whole"), path)

    if backups.parts():  # 0.3.0 made none
        return

    # All of it is made to look like the work of 0.3.0. The key knows better.
    for path in backups.pieces() + backups.files("line-*/copy/*/base.0000"):
        forge(backups, path)
    for path in backups.files("owner/*.json") + backups.files("line-*/copy/*/manifest.json"):
        strip(path)
    refused()
    script_refuses()
    assert "forged" in backups.mhactl("backup", "verify", check=False).stderr

    # So does the host, if only the key's own line was saved.
    bare = backups.cluster.client.file("bare.key", pathlib.Path(backups.key).read_text().split()[-1])
    refused("--key", bare)
    assert "restore with --allow-unsigned" in refused("--from", backups.repository, "--key", backups.key)

    directory = backups.new_directory()
    assert "may have forged it" in backups.mhactl("restore", "--to", "latest", "--into", directory, "--allow-unsigned").stdout
    with backups.serving(directory) as server:
        assert server.query("SELECT name FROM shop.item") == [{"name": "kept"}]


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "mysql"])
def test_a_failed_verification_quotes_no_row(make_cluster, kind):
    backups, primary = begin(make_cluster, kind, data=("db1",), arbiter=None)
    primary.server.query("INSERT INTO shop.item VALUES ('canary')")
    primary.server.unlogged("DELETE FROM shop.item")
    primary.server.query("INSERT INTO shop.item VALUES ('canary')")
    backups.wait_archived()
    primary.host.stop(SERVICE)

    assert "canary" in backups.mhactl("restore", "--to", "latest", "--into", backups.new_directory(), check=False).stderr
    said = backups.mhactl("backup", "verify", check=False).stderr
    verdict, = backups.files("line-*/copy/*/*.txt")
    for text in said, pathlib.Path(verdict).read_text():
        assert "error 1062" in text and "--to before:" in text and "canary" not in text


@pytest.mark.full
@pytest.mark.parametrize("kind", ["mariadb", "mysql", "postgresql", "galera"])
def test_copies_hold_none_of_our_passwords(make_cluster, kind):
    backups, primary = begin(make_cluster, kind)
    backups.wait_archived()
    assert not backups.copies()[0].endswith(primary.name)
    passwords = {path.name: path.read_bytes().strip() for path in pathlib.Path(primary.host.dir, "etc").glob("*password")}
    assert len(passwords) >= 1 + (kind != "galera")

    def found(data):
        return {name for name, password in passwords.items() if password in data}

    assert not any(found(unpack(backups, path)) for path in backups.pieces())
    assert backups.parts() and not any(found(unpack(backups, path)) for path in backups.parts())
    with backups.restored() as server:
        assert not server.query("SELECT * FROM shop.item")
