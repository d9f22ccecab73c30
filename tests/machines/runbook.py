"""Runs the commands of docs/operations.md as they are printed, each on the hosts that its prompt names.

Only what an operator would copy from the screen is filled in: an invitation's code, and the number of a session.
Where an invitation leaves the site open, the page's own is typed.
"""

import os
import re
import time

from machines import MS, ROOT, VIP, wire

SERVER_NAMES = {"MariaDB": "mariadb", "MySQL": "mysql", "PostgreSQL": "postgresql"}
EXAMPLE_SESSION = "4711"
OPEN_SITE = " --site NAME"


def runbooks(page="docs/operations.md"):
    """Heading -> [(prompt, command)], of the sections that have commands."""
    with open(os.path.join(ROOT, page)) as f:
        _, *parts = re.split(r"(?m)^##+ (.*)\n", f.read())
    found = {title: re.findall(r"(?m)^([\w,]+)# +(.*)$", text) for title, text in zip(parts[::2], parts[1::2])}
    return {title: lines for title, lines in found.items() if lines}


def fill_in(command, screen):
    if "--code" in command:
        printed = [line for line in re.findall(r"mhactl join \S+ --code .*", screen) if ("--arbiter" in line) == ("--arbiter" in command)][-1]
        command = re.sub(r"--code \S+", re.search(r"--code \S+", printed)[0], command)
        shown = command.partition("#")[0]
        if printed.endswith(OPEN_SITE):
            shown = re.sub(r" --site .*", OPEN_SITE, shown)
        assert shown.split() == printed.split(), "the page shows another line than mhactl prints"
    elif EXAMPLE_SESSION in command:
        command = command.replace(EXAMPLE_SESSION, re.search(r"(?m)^ *(\d+)$", screen)[1])
    return command


def follow(hosts, title, before=None, page="docs/operations.md"):
    """Returns what the commands printed, once it is clear that no write was lost. before: {text: what to call before a command that has it}."""
    server = next(host.server for host in hosts.all if host.server)
    screen, begun, pending = "", wire.now_ns(), dict(before or {})
    for prompt, command in runbooks(page)[title]:
        if SERVER_NAMES.get(command.rpartition("# ")[2], server) != server:
            continue
        for text in [text for text in pending if text in command]:
            pending.pop(text)()
        if hosts.balancer and "mhactl setup" in command:
            command = command.replace("--vip " + VIP, "--no-vip")
        if hosts.routed:
            command = re.sub(r"192\.0\.2\.(1[1-4])\b", lambda found: hosts.all[0].address_of(int(found[1])), command)
        for name in prompt.split(","):
            started = time.monotonic()
            screen += hosts[name].shell(fill_in(command, screen))
            print("%5.1f s  %s# %s" % (time.monotonic() - started, name, command), flush=True)
    assert not pending, "no command has %s" % list(pending)
    hosts.assert_nothing_lost()
    first, last = hosts.writes().gap_after(begun)
    print("%s: the application waited %.0f ms at most" % (title, (last - first) / MS), flush=True)
    return screen
