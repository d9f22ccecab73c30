"""Stand-ins for the official images: a server, its user with the number 999, and nothing of this project.

To save time, packages are unpacked but not configured, and layers are not compressed.
"""

import hashlib
import json
import shutil
import tarfile

from . import run, tools
from systems import mirror

BASE = "base-files bash dash coreutils diffutils findutils grep gzip hostname libc-bin mawk sed tar util-linux"
# Debian's release, the user, Debian's packages, conda-forge's, and the server's folder.
RECIPES = {
    "mariadb": ("trixie", "mysql", "mariadb-server mariadb-backup", "", ""),
    # Like the official image, this has an older C library than our programs need, and no mysqlbinlog.
    "mysql": ("bullseye", "mysql", "", "mysql-server=8.4 mysql-client=8.4", ":/opt/mysql/bin"),
    "postgresql": ("trixie", "postgres", "postgresql-17", "", ":/usr/lib/postgresql/17/bin"),
}
NAMES = {"mariadb": "localhost/mariadb:11.8", "mysql": "localhost/mysql:8.4", "postgresql": "localhost/postgres:17"}
LEFT_OUT = ("./dev/* ./usr/share/doc ./usr/share/man ./usr/share/locale ./var/cache/* ./opt/mysql/include ./opt/mysql/bin/mysqlbinlog "
            "*.a libLLVM* libz3* llvmjit* bitcode")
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


def server(engine):
    suite, user, packages, conda, path = RECIPES[engine]

    def fill(folder):
        root = folder / "root"
        root.mkdir(parents=True)
        run("mmdebstrap", "--variant=extract", "--include=%s %s" % (BASE, packages), suite, root,
            "deb %s %s main" % (mirror("MIRROR", "Debian"), suite))
        (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\n%s:x:999:999::/nonexistent:/bin/sh\n" % user)
        (root / "etc/group").write_text("root:x:0:\n%s:x:999:\n" % user)
        (root / "etc/nsswitch.conf").write_text("passwd: files\ngroup: files\nhosts: files dns\n")
        (root / "usr/bin/awk").symlink_to("mawk")
        run("rm", "-df", root / "var/run")
        (root / "var/run").symlink_to("/run")
        if engine == "mariadb":
            (root / "etc/mysql/my.cnf").symlink_to("mariadb.cnf")
        if conda:
            tools.from_conda(root / "opt/mysql", "--relocate-prefix", "/opt/mysql", *conda.split())
            (root / "opt/mysql/bin/mysqld").chmod(0o755)  # `mhactl check` runs no program that a group may write
        _pack(folder, {"Env": ["PATH=/usr/sbin:/usr/bin:/sbin:/bin" + path, "LANG=C.UTF-8"]})
    return tools.cached(engine, repr((BASE, RECIPES[engine], LEFT_OUT)), fill) / "image.tar"


def fingerprint(archive):
    """Changes whenever the contents of that OCI archive do."""
    with tarfile.open(archive) as tar:
        index = next(member for member in tar if member.name in ("index.json", "./index.json"))
        return hashlib.sha256(tar.extractfile(index).read()).hexdigest()[:12]
