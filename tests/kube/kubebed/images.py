"""Stand-ins for the official images: their set of tools, paths, settings, locale and stop signal, the user 999, and nothing of this project.

To save time, packages are unpacked but not configured, and layers are not compressed.
"""

import hashlib
import inspect
import json
import re
import shutil
import tarfile

from . import run, tools
from systems import mirror

PATH = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
DEBIAN = "base-files bash dash coreutils diffutils findutils grep gzip hostname libc-bin mawk sed tar tzdata util-linux"
ORACLE_LINUX = "base-files bash coreutils findutils gawk grep gzip sed tar tzdata"  # no util-linux, diffutils, procps, hostname or dash
NAMES = {"mariadb": "localhost/mariadb:11.8", "mysql": "localhost/mysql:8.4", "postgresql": "localhost/postgres:17",
         "alpine": "localhost/postgres:17-alpine", "postgresql15": "localhost/postgres:15-bookworm"}
LEFT_OUT = "./dev/* ./usr/share/doc ./usr/share/man ./usr/share/locale ./var/cache/* ./opt/mysql/include *.a libLLVM* libz3* llvmjit* bitcode"
OCI = "application/vnd.oci.image."


def _pack(folder, config):
    """Turns folder/root into the OCI archive folder/image.tar."""
    layout, part = folder / "layout", folder / "part"
    (layout / "blobs/sha256").mkdir(parents=True)

    def blob(kind, document=None):
        if document:
            part.write_text(json.dumps(document))
        with open(part, "rb") as f:
            digest = hashlib.file_digest(f, "sha256").hexdigest()
        return {"mediaType": OCI + kind, "digest": "sha256:" + digest, "size": part.rename(layout / "blobs/sha256" / digest).stat().st_size}

    run("tar", "-C", folder / "root", "--numeric-owner", *("--exclude=" + pattern for pattern in LEFT_OUT.split()), "-cf", part, ".")
    layer = blob("layer.v1.tar")
    image = blob("config.v1+json", {"architecture": run("dpkg", "--print-architecture").strip(), "os": "linux", "config": config,
                                    "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}})
    manifest = blob("manifest.v1+json", {"schemaVersion": 2, "config": image, "layers": [layer]})
    (layout / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [manifest]}))
    (layout / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
    run("tar", "-C", layout, "-cf", folder / "image.tar", "oci-layout", "index.json", "blobs")
    shutil.rmtree(layout)
    shutil.rmtree(folder / "root")


def pause():
    def fill(folder):
        (folder / "root").mkdir(parents=True)
        shutil.copy(tools.debian() / "usr/bin/catatonit", folder / "root")
        _pack(folder, {"Entrypoint": ["/catatonit", "-P"], "User": "65535"})
    return tools.cached("pause", "catatonit", fill) / "image.tar"


def _link(root, name, target):
    (root / name).unlink(missing_ok=True)
    (root / name).symlink_to(target)


def _unpack(root, suite, packages, user):
    root.mkdir(parents=True)
    run("mmdebstrap", "--variant=extract", "--include=" + packages, suite, root, "deb %s %s main" % (mirror("MIRROR", "Debian"), suite))
    (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\n%s:x:999:999::/nonexistent:/bin/sh\n" % user)
    (root / "etc/group").write_text("root:x:0:\n%s:x:999:\n" % user)
    (root / "etc/nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files dns\n")
    _link(root, "usr/bin/awk", "gawk" if (root / "usr/bin/gawk").exists() else "mawk")
    run("rm", "-df", root / "var/run")
    _link(root, "var/run", "/run")


def _like_mysql(root):
    """Like the official image, this has an older C library than our programs need, and no mysqlbinlog."""
    _unpack(root, "bullseye", ORACLE_LINUX, "mysql")
    _link(root, "bin/sh", "bash")
    (root / "etc/nsswitch.conf").write_text("passwd: sss files systemd\ngroup: sss files systemd\nhosts: files dns myhostname\n")
    tools.from_conda(root / "opt/mysql", "--relocate-prefix", "/opt/mysql", "mysql-server=8.4", "mysql-client=8.4")
    for program in (root / "opt/mysql/bin").iterdir():
        if program.name in "mysqld mysql mysqladmin mysqldump my_print_defaults mysql_tzinfo_to_sql".split():
            program.chmod(0o755)  # `mhactl check` runs no program that a group may write
            _link(root, "usr/%s/%s" % ("sbin" if program.name == "mysqld" else "bin", program.name), "/opt/mysql/bin/" + program.name)
        else:
            program.unlink()
    _link(root, "usr/lib/plugin", "/opt/mysql/lib/plugin")  # the server takes /usr for its base
    _link(root, "usr/share/mysql", "/opt/mysql/share/mysql")
    for folder in ("etc/mysql/conf.d", "var/lib/mysql", "var/lib/mysql-files", "run/mysqld"):
        (root / folder).mkdir(parents=True, exist_ok=True)
    (root / "etc/my.cnf").write_text(
        "[mysqld]\nuser=mysql\ndatadir=/var/lib/mysql\nsocket=/var/run/mysqld/mysqld.sock\npid-file=/var/run/mysqld/mysqld.pid\n"
        "secure-file-priv=/var/lib/mysql-files\nskip-name-resolve\nhost-cache-size=0\n"
        "[client]\nsocket=/var/run/mysqld/mysqld.sock\n!includedir /etc/mysql/conf.d/\n")
    return {"Env": [PATH], "Volumes": {"/var/lib/mysql": {}}}


def _like_mariadb(root):
    _unpack(root, "trixie", DEBIAN + " mariadb-server mariadb-backup socat", "mysql")
    _link(root, "etc/mysql/my.cnf", "mariadb.cnf")
    for name in [*root.glob("usr/*bin/mysql*"), *root.glob("usr/bin/mariabackup")]:  # since 11.0 the image has no -compat packages
        name.unlink()
    for options in (root / "etc/mysql/mariadb.conf.d").glob("*.cnf"):
        options.write_text(re.sub(r"(?m)^(?=bind-address|log|user\s)", "#", options.read_text()))
    (root / "etc/mysql/mariadb.conf.d/05-names.cnf").write_text("[mariadb]\nskip-name-resolve\nhost-cache-size=0\n")
    return {"Env": [PATH, "LANG=C.UTF-8"], "Volumes": {"/var/lib/mysql": {}}}


def _like_postgres(root):
    _unpack(root, "trixie", DEBIAN + " locales postgresql-17", "postgres")
    (root / "usr/lib/locale").mkdir(exist_ok=True)
    run("chroot", root, "localedef", "-i", "en_US", "-f", "UTF-8", "en_US.UTF-8")
    shutil.rmtree(root / "usr/share/i18n")
    return {"Env": [PATH + ":/usr/lib/postgresql/17/bin", "LANG=en_US.utf8", "PGDATA=/var/lib/postgresql/data"], "StopSignal": "SIGINT",
            "Volumes": {"/var/lib/postgresql/data": {}}}


def _like_postgres15(root):
    """Its initdb takes no settings."""
    _unpack(root, "bookworm", DEBIAN + " postgresql-15", "postgres")
    return {"Env": [PATH + ":/usr/lib/postgresql/15/bin", "LANG=C.UTF-8"], "StopSignal": "SIGINT"}


def _like_alpine(root):
    """Only its BusyBox, for which it is refused."""
    _unpack(root, "trixie", "base-files busybox-static", "postgres")
    for applet in set(run("chroot", root, "/usr/bin/busybox", "--list").split()) - {"busybox"}:
        _link(root, "usr/bin/" + applet, "busybox")
    return {"Env": [PATH]}


def server(name):
    """One of NAMES."""
    make = {"mariadb": _like_mariadb, "mysql": _like_mysql, "postgresql": _like_postgres, "alpine": _like_alpine,
            "postgresql15": _like_postgres15}[name]
    recipe = repr((DEBIAN, ORACLE_LINUX, LEFT_OUT, inspect.getsource(_unpack), inspect.getsource(make)))
    return tools.cached(name, hashlib.sha256(recipe.encode()).hexdigest(), lambda folder: _pack(folder, make(folder / "root"))) / "image.tar"


def fingerprint(archive):
    """Changes whenever the contents of that OCI archive do."""
    with tarfile.open(archive) as tar:
        index = next(member for member in tar if member.name in ("index.json", "./index.json"))
        return hashlib.sha256(tar.extractfile(index).read()).hexdigest()[:12]
