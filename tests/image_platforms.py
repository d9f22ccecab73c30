"""The image for amd64 and arm64, which `make image-platforms` makes on amd64. qemu-user runs what is for arm64."""

import hashlib
import json
import subprocess
import tarfile
from pathlib import Path

import pytest

BUILD = Path(__file__).resolve().parent.parent / "build"
MACHINES = {"amd64": 62, "arm64": 183}  # as ELF numbers them


def run(*command, check=True):
    return subprocess.run([str(word) for word in command], text=True, capture_output=True, check=check, stdin=subprocess.DEVNULL, timeout=120)


@pytest.fixture(scope="module")
def roots(tmp_path_factory):
    """{architecture: its files}, as a runtime finds them."""
    with tarfile.open(BUILD / "image-platforms/mha4rdb.tar") as archive:
        def blob(descriptor):
            found = archive.extractfile("blobs/" + descriptor["digest"].replace(":", "/"))
            data = found.read()
            assert ("sha256:" + hashlib.sha256(data).hexdigest(), len(data)) == (descriptor["digest"], descriptor["size"])
            found.seek(0)
            return found

        (named,), found = json.load(archive.extractfile("index.json"))["manifests"], {}
        for descriptor in json.load(blob(named))["manifests"]:
            manifest, architecture = json.load(blob(descriptor)), descriptor["platform"]["architecture"]
            assert json.load(blob(manifest["config"]))["architecture"] == architecture
            found[architecture] = tmp_path_factory.mktemp(architecture)
            for layer in manifest["layers"]:
                with tarfile.open(fileobj=blob(layer)) as files:
                    files.extractall(found[architecture])
    assert set(found) == set(MACHINES)
    return found


def binaries(root):
    return sorted(path for path in root.rglob("*") if path.is_file() and path.read_bytes()[:4] == b"\x7fELF")


def emulate(root, *command, **options):
    return run("qemu-aarch64", "-L", root, *command, **options)


def test_both_have_the_same_files_each_for_its_machine(roots):
    def ours(root):
        return {str(path.relative_to(root)) for path in root.glob("mha4rdb/**/*") if path.parent != root / "mha4rdb/lib"}

    assert ours(roots["arm64"]) == ours(roots["amd64"])
    for architecture, root in roots.items():
        assert {path.read_bytes()[18] for path in binaries(root)} == {MACHINES[architecture]}
        for package in ("libc6", "libmariadb3", "rclone", "age", "zstd", "ca-certificates"):
            assert (root / "licenses" / package / "copyright").exists() and "\n%s: " % package in (root / "licenses/README").read_text()


def test_each_program_for_arm64_starts(roots):
    root, printed = roots["arm64"], {}
    for path in binaries(root / "mha4rdb/bin") + binaries(root / "mha4rdb/libexec"):
        result = emulate(root, "-E", "LD_BIND_NOW=1", path, "--version", check=False)
        refusal = "--version cannot be opened" if path.name == "mariadb-trim-binlog" else "usage: "
        assert result.returncode == 0 or (result.returncode in (1, 2) and refusal in result.stderr), result
        printed[path.name] = result.stdout
    assert "arm64" in printed["rclone"] and printed["age"] and printed["zstd"] and printed["mhactl"] and printed["mha4rdb-kube"]
    assert "AGE-SECRET-KEY" in emulate(root, root / "mha4rdb/bin/age-keygen").stdout


def test_the_guards_and_the_plugin_for_arm64_find_their_libraries(roots):
    root = roots["arm64"]
    modules = list(root.glob("mha4rdb/lib/*/**/*.so"))
    assert {path.relative_to(root / "mha4rdb/lib").parts[0] for path in modules} == {"mariadb", "postgresql", "plugin"}
    for path in modules:
        assert "not found" not in emulate(root, root / "mha4rdb/lib/ld-linux-aarch64.so.1", "--library-path", "/mha4rdb/lib", "--list", path).stdout


def test_the_headers_of_amd64_give_the_guard_that_those_of_arm64_give(tmp_path):
    (own,) = BUILD.glob("sysroot-arm64-postgresql/usr/include/postgresql/*/server")
    for name, headers in {"own": own, "borrowed": Path("/usr/include/postgresql", own.parent.name, "server")}.items():
        assert ("aarch64" in (headers / "pg_config.h").read_text()) == (name == "own")
        run("clang-22", "--target=aarch64-linux-gnu", "--sysroot", BUILD / "sysroot-arm64", "-std=gnu23", "-O2", "-fPIC", "-D_GNU_SOURCE",
            '-DMHA_VERSION="0"', "-isystem", headers, "-c", BUILD.parent / "db/postgres/guard/mha4rdb_guard.c", "-o", tmp_path / name)
    assert (tmp_path / "own").read_bytes() == (tmp_path / "borrowed").read_bytes()
