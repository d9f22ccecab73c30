"""The dbworker runs a server's program only if no other user could change it, as where a package has installed it. A clone's build folder
may belong to anybody."""

import atexit
import functools
import os
import pathlib
import shutil
import stat
import tempfile


def only_root_may_change(path):
    found = path.stat()
    return found.st_uid == 0 and (not found.st_mode & 0o022 or found.st_mode & stat.S_ISVTX)


@functools.cache
def trusted(program):
    """`program` itself, or a copy that lasts as long as this process. It must find its libraries wherever it lies."""
    real = pathlib.Path(program).resolve()
    if not real.exists() or all(only_root_may_change(path) for path in (real, *real.parents)):
        return program
    folder = tempfile.mkdtemp(prefix="mha-program-", dir="/tmp")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    copy = shutil.copyfile(real, os.path.join(folder, real.name))
    for path in (folder, copy):
        os.chmod(path, 0o755)
    return copy
