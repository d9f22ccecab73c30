#!/usr/bin/python3
"""Guards the layout that CONTRIBUTING.md describes: no program includes another, and no symbol is defined twice.

    layout.py BUILD

A symbol that two archives define would be chosen by the order in which they are linked."""

import pathlib
import re
import sys

from circles import read_symbols

# Each folder, and the libraries that it may include.
USES = {
    "common": (),
    "db": ("common",),
    "agent": ("common", "db"),
    "dbworker": ("common", "db"),
    "rebuild": ("common", "db"),
    "backup": ("common", "db"),
    "arbiter": ("common", "db"),
    "vipd": ("common",),
    "gate": ("common",),
    "galera": ("common", "db"),
    "hooks": ("common",),
    "jobs": ("common",),
    "kube": ("common", "db"),
    "client": ("common", "db"),
}

# The files that may start a process by themselves. All others use common/base/run.h, or child_fork.
STARTS_PROCESSES = {
    "common/base/child.c",
    "common/base/run.c",
    "agent/dbworker.c",  # these two speak to their child over a socket
    "jobs/run/launches.c",
    "jobs/run/supervisor.c",  # it ends all descendants within a lease
    "dbworker/worker_kill_command.c",  # the last rung of the fence
    "kube/pod/server.c",  # the keeper outlives its parent
    "vipd/privileges.c",
}


def sources(pattern: str) -> list[pathlib.Path]:
    return sorted(path for folder in USES for path in pathlib.Path(folder).rglob(pattern))


def wrong_includes() -> list[str]:
    found = []
    for path in sources("*.[ch]"):
        own = path.parts[0]
        for header in re.findall(r'(?m)^#include "([^"]+)"', path.read_text()):
            folder = header.split("/")[0]
            if folder in (*USES, "tests", "..") and folder not in (own, *USES[own]):
                found.append(f"{path} includes {header}; move what both need to common/ or db/")
    return found


def wrong_process_starts() -> list[str]:
    call = re.compile(r"\b(child_start|v?fork|posix_spawnp?|popen|system)\((?![23]\))")
    starting = {str(path) for path in sources("*.c") if call.search(path.read_text())}
    return ([f"{path} starts a process by itself; use common/base/run.h" for path in sorted(starting - STARTS_PROCESSES)] +
            [f"{path} starts no process; take it out of STARTS_PROCESSES" for path in sorted(STARTS_PROCESSES - starting)])


# The files that may rename or walk a tree with nftw, and why common/base/file.h does not serve them.
RENAMERS = {
    "common/base/file.c": "it is the one way",
    "common/store/files_posix.c": "the store decides when to sync, and is tested on a simulated disk",
    "backup/repository/directory.c": "it streams to a share, and follows no link anywhere in a path",
    "backup/restore/kept.c": "the rename is its commit, even if the sync then fails",
    "backup/mysql/restore.c": "it moves a whole data directory's entries, and syncs once",
    "jobs/desk/audit.c": "the event loop must not wait for a sync",
}


def private_renames() -> list[str]:
    call = re.compile(r"(?<![\w>.])(?:rename(?:at2?)?|nftw)\((?!\d\))")
    callers = {str(path) for path in sources("*.[ch]") if call.search(path.read_text())}
    return ([f"{path} calls rename or nftw; use common/base/file.h" for path in sorted(callers - set(RENAMERS))] +
            [f"{path} no longer renames; remove it from RENAMERS in tests/layout.py" for path in sorted(set(RENAMERS) - callers)])


def health_comparisons() -> list[str]:
    """Programs decide by the cause of a member's health. Only node_health.c reads the text."""
    compares = re.compile(r'\b(?:str\w*(?:cmp|str)|memcmp|object_is)\([^;&|?{]*(?:\bhealth\b(?!"|->(?!text))|_health\(|member, "health")'
                          r'|\bnode_health_(?:reads|mentions)\([^,;]*,\s*["A-Z]')
    return [f"{path} compares a health text; ask node_health_cause() of common/status/node_health.h" for path in sources("*.[ch]")
            if str(path) != "common/status/node_health.c" and compares.search(path.read_text())]


# These may only fall. What differs between servers belongs in db/profile.c, db/kind.c or a server's own folder, and new logic in C.
SERVER_TESTS = 117
LIBEXEC_LINES = 2033


def risen_counts() -> list[str]:
    test = re.compile(r"[!=]= (?:&db_|CATALOGUE_)(?:mariadb|galera|mysql|postgresql)\b"
                      r"|(?:kind|engine|profile)->(?:galera|mariadb)\b|galera\.on\b", re.I)
    general = [path for path in sources("*.[ch]") if not {"db", "mysql", "postgres", "galera"} & set(path.parts)]
    tests = sum(len(test.findall(path.read_text())) for path in general)
    lines = sum(path.read_text().count("\n") for path in pathlib.Path("packaging/libexec").iterdir())
    counts = (("SERVER_TESTS", SERVER_TESTS, tests, "tests of the kind of server outside the servers' folders"),
              ("LIBEXEC_LINES", LIBEXEC_LINES, lines, "lines in packaging/libexec"))
    return [f"there are {count} {what}; " + (f"{most} is the most" if count > most else f"lower {name} in tests/layout.py")
            for name, most, count, what in counts if count != most]


# The ways of passing an error up that TRY has replaced (common/base/error.h).
RETIRED_FORMS = {
    "return err->code after a call": r"err\)(?: != ERR_OK)?\)+ return err->code;",
    "?: between error codes": r"\b(?:code|err\)+) \?:",
    "a variable that is only passed up": r"[;{}] (?:enum error_code )?code = (?![^;]*\bcode\b)[^;]*; "
                                         r"(?:if \((?:code != ERR_OK|code)\) |(?:if \((?:code == ERR_OK|!code)\) code = [^;]*; )+)return code;",
}


def retired_error_forms() -> list[str]:
    texts = {path: " ".join(re.sub(r"(?s)/\*.*?\*/", "", path.read_text()).split()) for path in sources("*.c")}
    return [f"{path} has {form}; use TRY: {match[0][:80]}"
            for path, text in texts.items() for form, pattern in RETIRED_FORMS.items() for match in re.finditer(pattern, text)]


def struct_tags() -> list[str]:
    """Ubuntu 22.04 and Red Hat 9 have protobuf-c 1.3, whose tags begin with an underscore."""
    return [f"{path} names a generated type by its tag; use the typedef"
            for path in sources("*.[ch]") if re.search(r"\b(?:struct|enum) _?Mha__", path.read_text())]


# Terms of the field, and a constructor named after its type.
ONE_WORD_NAMES = {"get32", "get64", "hmac", "put32", "put64", "span"}


def one_word_functions() -> list[str]:
    static = re.compile(r"(?m)^(?:__attribute__\(\(.*\)\)\s)?static\b(?:__attribute__\(\(.*\)\)|[^;={}()])*?\b([a-z0-9]+)\(")
    return [f"{path}: the static function {name} needs a name that says what it acts on"
            for path in sources("*.[ch]") for name in sorted(set(static.findall(path.read_text())) - ONE_WORD_NAMES)]


# Words that identifiers no longer have, and what to write instead.
RETIRED_WORDS = {
    r"obstacles?|mistakes?|suspicions?": "trouble or why_not",
    r"seats?": "instance or member",
    r"(?<=_)(?<!at_)most$|most_(?:us|ms|s|bytes)": "max",
}
# As they are spelt in a message, a configuration key, a trace or the library's header.
RELEASED = re.compile(r"(?:report|readers)->obstacle|(?:\w+->)?(?:reader_obstacle|(?:takeover|lag|reader_lag)_most_[mu]s)")


def retired_words() -> list[str]:
    prose = re.compile(r"""/\*.*?\*/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])'""", re.S)
    found = []
    for path in sources("*.[ch]"):
        names = set(re.findall(r"\w+", RELEASED.sub(" ", prose.sub(" ", path.read_text()))))
        found += [f"{path} has {name}; write {instead}" for words, instead in RETIRED_WORDS.items()
                  for name in sorted(filter(re.compile(rf"(?<![a-z])(?:{words})(?![a-z])", re.I).search, names))]
    return found


# The files that put quotes around a %s, and why common/base/quote.h does not serve them.
QUOTERS = {
    **dict.fromkeys(("backup/mysql/replay.c", "db/mysql/query.c", "rebuild/mysql/copy_mariadb.c", "rebuild/mysql/save_log.c"),
                    "positions that position_format has written, which can be longer than QUOTED takes"),
    **dict.fromkeys(("client/setup/carry/settings.c", "db/opengauss/gauss_check.c", "db/postgres/check_settings.c"), "prose"),
    "backup/mysql/needs.c": "it looks a word up in a list",
    "client/ctl/ctl_completion.c": "our own verbs and options",
    "client/setup/from_backup.c": "it compares with what an earlier attempt has noted",
    "db/opengauss/gauss_rule.c": "the server's own time",
    "rebuild/mysql/reader.c": "hexadecimal digits",
}


def hand_made_quotes() -> list[str]:
    """Double quotes and backticks are also prose, so those count only after a keyword, or as part of a longer name."""
    value = r"%[.*\d]*s"
    quoted = re.compile(rf"""'{value}'|(?:\b[A-Z]{{2,}} |[@.])(?:`{value}`|\\"{value}\\")|`{value}`[@.][`'%a-z]""")
    quoting = {str(path) for path in sources("*.[ch]") if quoted.search(re.sub(r'"\s*\n\s*"', "", path.read_text()))}
    return ([f"{path} puts quotes around a %s; use common/base/quote.h" for path in sorted(quoting - set(QUOTERS))] +
            [f"{path} no longer quotes; remove it from QUOTERS in tests/layout.py" for path in sorted(set(QUOTERS) - quoting)])


# Where a path stands in a command unquoted, and why.
BARE_PATHS = {
    "client/ctl/ctl_setup.c": "its options are quoted one by one",
    "client/lib/key.c": "the application's own path; the library has no quote.c",
    "common/status/backup.c": "it leaves out a name that a shell would change",
}


def bare_paths() -> list[str]:
    """A statement that puts what looks like a path behind a command or an option, and quotes nothing."""
    string = r'"(?:\\.|[^"\\])*"'
    command = re.compile(r"\b(?:ch(?:mod|own|grp) \S+|rm|mv|s?cp|mkdir|touch|sha256sum|backup init)(?: -\S+)* %s")
    bare = set()
    for path in sources("*.c"):
        text = re.sub(rf"({string})|/\*.*?\*/|'(?:\\.|[^'\\])'", r"\1", path.read_text(), flags=re.S)
        for statement in re.findall(rf'(?:{string}|[^";{{}}])+', text):
            code = re.sub(string, "", statement)
            if (command.search(re.sub(r'"\s+"', "", statement)) and re.search("path|file|dir|repository", code) and
                    not re.search("PASTED|QUOTED", code)):
                bare.add(str(path))
    return [f"{path} puts a path into a command; use PASTED(SHELL, ...)" for path in sorted(bare - set(BARE_PATHS))]


# Where a connection to a server may be opened, or a client's TLS option named. That of backup/ is to a socket of its own host.
DIALLERS = {"db/peer_tls.c", "db/peer_tls.h", "db/mysql/connection.c", "db/postgres/session.c", "backup/mysql/scratch.c"}


def own_connections() -> list[str]:
    words = re.compile(r"mysql_real_connect|PQconnect(?:db|Start)|MYSQL_OPT_SSL|(?:MASTER|SOURCE)_SSL|ssl-?mode|sslrootcert|ssl-ca|clone_ssl_ca =")
    return [f"{path} has {match[0]}; connect by db/mysql/connection.h or db/postgres/session.h, and take TLS options from db/peer_tls.h"
            for path in sources("*.[ch]") if path.parts[0] in ("db", "dbworker", "rebuild", "backup") and str(path) not in DIALLERS
            for match in words.finditer(re.sub(r"(?s)/\*.*?\*/", "", path.read_text()))]


def unknown_folders() -> list[str]:
    folders = {path.parts[0] for pattern in ("*/*.c", "*/*/*.c") for path in pathlib.Path().glob(pattern)}
    return [f"{folder}/ is not in USES of tests/layout.py" for folder in sorted(folders - {*USES, "tests", "build"})]


def symbols_defined_twice(objects: list[pathlib.Path]) -> list[str]:
    defined, _ = read_symbols(objects)
    return [f"{name} is defined in {' and '.join(sorted(map(str, paths)))}"
            for name, paths in sorted(defined.items()) if len(paths) > 1 and name != "main" and not name.startswith("__odr_asan")]


def main(build: str) -> int:
    objects = [path for path in (build / source.with_suffix(".o") for source in sources("*.c")) if path.exists()]
    problems = unknown_folders() + wrong_includes() + wrong_process_starts() + symbols_defined_twice(objects)
    problems += private_renames() + health_comparisons() + risen_counts() + one_word_functions() + struct_tags()
    problems += retired_error_forms() + retired_words() + hand_made_quotes() + bare_paths() + own_connections()
    print(*problems, f"layout: objects={len(objects)} problems={len(problems)}", sep="\n")
    return 1 if problems or not objects else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
