"""The gate's status page: what a browser gets, what it shows while things happen, and what those who watch cost."""

import json
import os
import re
import socket
import subprocess
import time

import pytest

from bed import wire
from bed.browser import Browser, program
from bed.host import wait_for
from bed.sites import layout
from steps import kill_database
from test_gate import PORT, answer, cluster_with_gates, code, dial
from test_history import begin

STREAMS_MAX = 16
HTML = b"GET %s HTTP/1.1\r\nHost: x\r\nAccept: text/html,*/*;q=0.8\r\nConnection: close\r\n\r\n"


def watch(host, room=None):
    """A browser's question for events. `room`: so little is kept for who does not read it."""
    connection = wire.socket_in(host.pid, socket.AF_INET)
    if room:
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, room)
    connection.settimeout(5)
    connection.connect(("127.0.0.1", PORT))
    connection.sendall(b"GET /events HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n\r\n")
    return connection


class Events:
    """What comes after the header, one at a time; comments are counted."""

    def __init__(self, host):
        self.connection, self.rest, self.comments = watch(host), b"", 0
        self.header = self.until(b"\r\n\r\n")

    def until(self, end):
        while end not in self.rest:
            part = self.connection.recv(65536)
            if not part:
                return None
            self.rest += part
        text, self.rest = self.rest.split(end, 1)
        return text.decode()

    def next(self):
        """None: the stream has ended."""
        while (text := self.until(b"\n\n")) is not None:
            if not text.startswith(":"):
                return json.loads(text.split("\ndata: ", 1)[1])
            self.comments += 1
        return None

    def wait(self, what, condition, timeout_s=30):
        return wait_for(what, lambda: next((event for event in [self.next()] if condition(event)), None), timeout_s, 0)


def resident_kb(host):
    with open("/proc/%d/status" % host.processes("mha4rdb-gate")[0]) as f:
        return int(re.search(r"VmRSS:\s+(\d+)", f.read()).group(1))


@pytest.mark.full
def test_who_watches_is_in_nobodys_way(make_cluster):
    cluster = cluster_with_gates(make_cluster)
    cluster.begin()
    primary = cluster.primary()
    replica = cluster.other(primary)

    # "/" is a health check for browsers, too
    for node, status in ((primary, b"200"), (replica, b"503")):
        head, page = answer(dial(node.host), HTML % b"/").split(b"\r\n\r\n", 1)
        assert head.startswith(b"HTTP/1.1 %s " % status) and page.startswith(b"<!doctype html>")
        assert answer(dial(node.host), HTML % b"/ui").split(b"\r\n\r\n", 1)[1] == page
        for line in (b"X-Content-Type-Options: nosniff", b"X-Frame-Options: DENY", b"Content-Security-Policy: default-src 'none'; "):
            assert b"\r\n" + line in head, head

    events = Events(replica.host)
    assert "text/event-stream" in events.header and "Content-Length" not in events.header
    first = events.next()
    assert (first["self"], first["primary"]["node"], first["page"]["silent_ms"]) == (replica.name, primary.name, None)

    # what `mhactl check` finds comes while somebody looks, and everybody on the host may ask for it
    primary.server.query("SET GLOBAL slave_net_timeout = 3600")
    found = events.wait("the findings come", lambda event: event["page"]["check"])["page"]["check"]
    public = [primary.host.program("mhactl"), "-s", os.path.join(primary.host.dir, "agent-run/observe.sock"), "-o", "json", "check"]
    asked = json.loads(subprocess.run(public, capture_output=True, text=True).stdout)
    assert found["error"] is None and set(asked) < set(found)
    assert "slave_net_timeout" in [finding["subject"] for finding in asked["findings"]]

    # those who read nothing are dropped, and meanwhile the others come back for each event
    mute = [watch(replica.host, room=1024) for _ in range(STREAMS_MAX - 1)]
    wait_for("there is no room", lambda: Events(replica.host).until(b"\0") is None, 10)
    begun = time.monotonic()
    assert code(replica.host, "/replica") == 200 and time.monotonic() - begun < 1
    assert events.next()["cluster"] == first["cluster"]

    def has_room():
        late = Events(replica.host)
        return late.next() and late.next() and late

    late = wait_for("there is room again", has_room, 90, 1)
    assert late.next() and events.next() and events.comments > 0
    for connection in mute:
        connection.close()
    assert cluster.run.variant == "san" or resident_kb(replica.host) <= 8192

    # an agent that does not answer is news
    replica.host.stop("agent")
    events.wait("its silence is reported", lambda event: event["page"]["silent_ms"])
    replica.host.start("agent")
    events.wait("it is heard again", lambda event: event["page"]["silent_ms"] is None)
    cluster.wait_in_sync(60)
    assert cluster.judge() == []


# The lowest contrast of any text with what is behind it; WCAG 2.2 asks for 4.5.
CONTRAST = """(() => {
  const parts = (text) => text.match(/[\\d.]+/g).map(Number);
  const light = (rgb) => rgb.slice(0, 3).map((c) => c / 255).map((c) => c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4)
    .reduce((sum, c, i) => sum + c * [0.2126, 0.7152, 0.0722][i], 0);
  const behind = (e) => {
    const rgb = parts(getComputedStyle(e).backgroundColor);
    return rgb[3] === 0 && e.parentElement ? behind(e.parentElement) : rgb;
  };
  const hasText = (e) => e.offsetParent && [...e.childNodes].some((n) => n.nodeType === 3 && n.data.trim());
  const texts = [...document.querySelectorAll("body *")].filter(hasText);
  const pairs = texts.map((e) => [light(parts(getComputedStyle(e).color)), light(behind(e))].sort((a, b) => b - a));
  return Math.min(...pairs.map(([a, b]) => (a + 0.05) / (b + 0.05)));
})()"""
SENTENCES = """window.seen = [];
window.sentence = document.querySelector("#sentence");
new MutationObserver(() => seen.push(sentence.textContent)).observe(sentence, {childList: true});"""
EVIL = "<script>document.title=1</script>"


@pytest.fixture
def browser(run):
    if not program():
        pytest.skip("there is no Chromium; `sudo make full-deps` installs it")
    made = []

    def start(host):
        made.append(Browser(os.path.join(run.dir, "browser"), host.enter()))
        return made[-1]

    yield start
    for each in made:
        each.close()


@pytest.mark.full
def test_a_browser_shows_what_happens(make_cluster, browser):
    cluster = cluster_with_gates(make_cluster)
    first = begin(cluster)
    second = cluster.other(first)
    screen = browser(cluster.client)

    def shows(name):
        return screen.text("#sentence").startswith("Clients can write. %s has been the primary since " % name)

    screen.open("http://%s:%d/ui" % (second.host.address, PORT))
    wait_for("it shows the primary", lambda: shows(first.name), 20)
    screen.value(SENTENCES)

    by = dict(os.environ, SUDO_USER=EVIL)
    command = [first.host.program("mhactl"), "-s", first.control, "switchover"]
    assert subprocess.run(command, env=by, capture_output=True).returncode == 0
    wait_for("it shows the new one", lambda: shows(second.name), 10)
    wait_for("it shows who did it", lambda: "Started by " + EVIL in screen.text("#changes"), 10)
    assert screen.value("document.scripts.length") == 1 and screen.value("document.title") != "1"

    cluster.wait_in_sync(60)
    kill_database(second)
    new = cluster.wait_primary(30)
    cluster.wait_acknowledged(wire.now_ns())
    wait_for("it shows who serves now", lambda: shows(new.name), 10)
    assert "Clients cannot write." in screen.value("seen"), screen.value("seen")  # and `seen` is there: nothing was loaded again
    cluster.wait_in_sync(60)

    # a finding, with its remedy to be copied by keyboard
    cluster.primary().server.query("SET GLOBAL slave_net_timeout = 3600")
    wait_for("it shows the finding", lambda: "slave_net_timeout" in screen.text("#findings"), 60, 0.2)
    screen.value("document.querySelector('#findings button').focus()")
    for kind in ("keyDown", "keyUp"):
        screen.call("Input.dispatchKeyEvent", type=kind, key="Enter", code="Enter", windowsVirtualKeyCode=13, text="\r")
    wait_for("it is copied", lambda: screen.text("#findings button") == "Copied", 5)

    for remedy, pasted in (("echo x >>file   (as root)", True), ("bring db1 back", False)):
        assert screen.value("buildRemedy({remedy: '%s', subject: 's'})[0].className == 'command'" % remedy) == pasted
    standby = "{name: 'n', role: 'replica', findings: [], database: {version: 'PostgreSQL 15.20'}}"
    assert screen.value("memberOf({page: {members: {}}, asides: []}, %s).version" % standby) == "15.20"

    # a fatal one is seen without scrolling, and so is who is in maintenance
    replica = cluster.other(cluster.primary())
    assert screen.value("document.querySelector('#now').className") == "good"
    replica.server.query("SET GLOBAL sync_binlog = 0")
    wait_for("the top says so", lambda: "One finding below is fatal" in screen.text("#now"), 60, 0.2)
    assert screen.value("document.querySelector('#now').className") == "warn"
    replica.server.query("SET GLOBAL sync_binlog = 1")
    assert cluster.mhactl("maintenance", replica.name, "on", "--reason", "<b>new</b> disks", node=replica).returncode == 0
    wait_for("it shows the maintenance", lambda: "mhactl maintenance %s off" % replica.name in screen.text("#members"), 10)
    assert "reason: <b>new</b> disks" in screen.text("#members")
    assert cluster.mhactl("priority", replica.name, "5", node=replica).returncode == 0
    wait_for("it shows the priority", lambda: "priority 5" in screen.text("#members"), 10)

    for dark in (False, True):
        for width, height, phone in ((360, 740, True), (1280, 800, False)):
            screen.look(width, height, dark, phone)
            assert screen.value("document.documentElement.scrollWidth") <= width
            assert screen.value(CONTRAST) >= 4.5
    assert screen.errors == []

    # silence is shown, and ends by itself
    second.host.stop("gate")
    wait_for("it says so", lambda: screen.text("#sentence") == "No response from %s." % second.name, 15)
    assert screen.value("document.body.className") == "old"
    assert screen.value(CONTRAST) >= 4.5
    second.host.start("gate")
    wait_for("it is back", lambda: shows(cluster.primary().name), 20)
    assert screen.value("seen.length") > 0

    # a primary whose host is dead is not shown as a second one that takes writes
    assert cluster.mhactl("maintenance", replica.name, "off", node=replica).returncode == 0
    cluster.wait_in_sync(60)
    old = cluster.primary()
    screen.open("http://%s:%d/ui" % (replica.host.address, PORT))
    wait_for("it shows the primary", lambda: shows(old.name), 20)
    old.power_off()
    wait_for("it shows the new one", lambda: shows(replica.name), 30)
    assert screen.text("#members").count("read-write") == 1 and "unreachable" in screen.text("#members")
    old.power_on()
    assert cluster.judge() == []


@pytest.mark.full
def test_a_browser_groups_the_members_by_site(make_cluster, browser):
    cluster = cluster_with_gates(make_cluster, delay_ms=0, **layout(east="db1 db3 arb", west="db2", distant="west"))
    cluster.begin(writer=False)
    primary = cluster.primary()
    neighbour = next(node for node in primary.site.data if node is not primary)
    screen = browser(cluster.client)
    screen.open("http://%s:%d/ui" % (primary.host.address, PORT))
    wait_for("it shows what the distant site lacks", lambda: (screen.text("#far") or "").startswith("west lacks "), 30)
    assert screen.value("[...document.querySelectorAll('#members th')].map((cell) => cell.firstChild.textContent)") == [
        "east", primary.name, neighbour.name, "arb", "west (distant)", "db2"]
    assert "If west fails: nothing changes for clients." in screen.text("#next") and not screen.errors
