"""`make coverage-check`: covered.py and coverage.mk on a sample, whose processes end as ours do."""

import re
import shutil
import subprocess
import sys

import pytest

import covered

MAKEFILE = """
VARIANT = san
BUILD = build/san
PYTHON = %s
CHECK_MAKE = $(MAKE)
CLANG = clang-22
include tests/coverage.mk
.PHONY: programs guard build/san/mha4rdb-kube build/san/liblibrary.a
.SECONDARY:
programs: build/san/one/main build/san/two/main
build/san/%%.o: %%.c
\tmkdir -p $(@D) && $(CC) $(ALL_CFLAGS) -I. -MMD -c $< -o $@
build/san/%%/main: build/san/%%/main.o
\t$(CC) $< -o $@
test: programs
\tumask 077 && build/san/one/main
build/san/three/main.o: ALL_CFLAGS += -DCHECKED
image: three/main.c build/san/three/main
\tmkdir -p build/release/three && $(CC) $(ALL_CFLAGS) -MMD -c $< -o build/release/three/main.o && $(CC) build/release/three/main.o -o build/packaged
\tcp build/packaged build/patched && patchelf --set-interpreter /usr$$(patchelf --print-interpreter build/packaged) build/patched
\tbuild/san/three/main varies && build/packaged && build/patched in image
""" % sys.executable
ONE = """#include <signal.h>
#include <unistd.h>
#include <sys/wait.h>
#include "one/shared.h"
static void never(void) {}
static void same_name(void) {}
static void after_exec(void) {}
static void after_fork(void) {}
int main(int argc, char **argv)
{
    if (argc > 2)
        never();
    if (argc == 2) {
        after_exec();
        raise(SIGKILL);
    }
    if (fork() == 0) {
        after_fork();
        if (chdir("build/san/one") == 0 && setuid(4711) == 0)
            execle("./main", "main", "again", NULL, (char *[]){NULL});
        return 1;
    }
    same_name();
    in_both();
    return wait(NULL) < 0;
}
"""
TWO = '#include "one/shared.h"\nstatic void same_name(void) {}\nint main(void) { same_name(); in_both(); }\n'
THREE = """static void never(void) {}
static void varies(int count)
{
#ifdef CHECKED
    while (count > 9 && count < 99)
#else
    if (count > 9)
#endif
        never();
}
static void in_image(void) {}
char room[1 << 20];
int main(int argc, char **argv)
{
    if (argc == 2)
        varies(argc);
    if (argc == 3)
        in_image();
}
"""


@pytest.fixture
def make(tmp_path):
    files = {"Makefile": MAKEFILE, "one/main.c": ONE, "two/main.c": TWO, "three/main.c": THREE,
             "one/shared.h": "static inline void in_both(void) {}\nstatic inline void in_neither(void) {}\n",
             **{name: (covered.ROOT / name).read_text() for name in ("tests/covered.py", "tests/coverage.mk")}}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    yield lambda *arguments: subprocess.run(["make", "-s", *arguments], cwd=tmp_path, env={"PATH": "/usr/sbin:/usr/bin"}, umask=0o022,
                                            capture_output=True, text=True)
    shutil.rmtree((tmp_path / "build/coverage/build/counters").read_text())


def told(done):
    """(file -> the functions that have not run, the lines of the folder `one` that have)"""
    assert done.returncode == 0, done.stdout + done.stderr
    return dict(re.findall(r"(?m)^  (\S+): (.*)", done.stdout)), int(re.search(r"(?m)^one +\d+ +(\d+)", done.stdout)[1])


def test_what_has_run_is_collected_and_outlives_a_change(make, tmp_path):
    assert "make check-full COVERAGE=1" in make("coverage").stderr
    unreached = {"one/main.c": "never", "one/shared.h": "in_neither", "two/main.c": "main same_name"}
    found, lines = told(make("coverage", "OF=test"))
    assert found == unreached and lines > 15
    assert not (tmp_path / "build/san").exists() and not (tmp_path / "build/counters").exists()

    (tmp_path / "one/main.c").write_text("void added(void) {}\n" + ONE)
    unreached["one/main.c"] = "added never"
    changed = make("coverage")
    assert told(changed) == (unreached, 1) and "changed since a run: 1." in changed.stdout
    assert told(make("coverage", "OF=test")) == (unreached, lines)


def test_every_form_of_a_program_counts(make):
    """The variants compile a function differently, and the image has its programs patched."""
    found, _lines = told(make("coverage", "OF=image"))
    assert found.get("three/main.c") == "never"
