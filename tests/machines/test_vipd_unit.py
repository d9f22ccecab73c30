"""mha4rdb-vipd.service under systemd: its sandbox leaves vipd what it needs, with a vipd.conf that was written for root."""

from machines import wait_for

CONFIGURATION = """peer_user = "mha4rdb";
run_as = "nobody";
addresses = ( { address = "192.0.2.10/32"; interface = "%s"; }, { address = "2001:db8::10/64"; interface = "lo"; } );
"""
# A VipRequest for a lease of a minute. Perl is what a stock host has.
LEASE = r"""
use Socket;
sub varint { my $n = shift; $n < 128 ? chr $n : chr($n & 127 | 128) . varint($n >> 7) }
open my $uptime, "/proc/uptime"; my $deadline = (int(<$uptime>) + 60) * 1000000;
socket my $vipd, AF_UNIX, SOCK_SEQPACKET, 0;
connect $vipd, pack_sockaddr_un "/run/mha4rdb-vipd/vipd.sock" or die "$!\n";
for (@ARGV) {
    send $vipd, "\x08\x01\x12" . pack("C/a", "\x0a" . pack("C/a", $_) . "\x10\x01\x18" . varint $deadline), 0;
    my $state;
    do { recv $vipd, $state, 4096, 0; length $state or die "closed\n" } until $state =~ /^\x08/;  # an answer has an id
}
"""


def test_it_holds_addresses_in_its_sandbox(hosts):
    host = hosts.add("db1", "mariadb")
    host.write("/etc/mha4rdb/vipd.conf", CONFIGURATION % host.shell("ip -o route show 192.0.2.0/24").split()[2])
    host.shell("chmod 600 /etc/mha4rdb/vipd.conf; systemctl start mha4rdb-vipd")
    assert "Permission denied" in host.try_("runuser", "-u", "nobody", "--", "perl", "-e", LEASE).stdout
    for name, capabilities in (("mha4rdb-vipd", 1 << 12), ("vipd-reset", 1 << 12), ("vipd-agent", 0), ("vipd-clients", 0)):
        status = dict(line.split(":\t", 1) for line in host.shell("cat /proc/$(pgrep -x %s)/status" % name).splitlines() if ":\t" in line)
        assert int(status["CapPrm"], 16) == capabilities and set(status["Uid"].split()) == {host.do("id", "-u", "mha4rdb-vipd").strip()}

    def held():
        return sum(address in host.do("ip", "address") for address in (" 192.0.2.10/", " 2001:db8::10/"))

    for end in ("systemctl kill --kill-whom=main -s KILL mha4rdb-vipd", "kill -KILL $(pgrep -x vipd-agent)", "systemctl restart mha4rdb-vipd"):
        host.do("runuser", "-u", "mha4rdb", "--", "perl", "-e", LEASE, "192.0.2.10", "2001:db8::10")
        wait_for("both addresses are there", lambda: held() == 2, 5, 0.1)
        before = host.do("systemctl", "show", "-p", "InvocationID", "mha4rdb-vipd")
        host.shell(end)
        wait_for("it runs again", lambda: host.do("systemctl", "show", "-p", "InvocationID", "mha4rdb-vipd") != before
                 and host.try_("systemctl", "is-active", "mha4rdb-vipd").returncode == 0, 10, 0.1)
        assert held() == 0
    journal = host.do("journalctl", "-o", "cat", "-u", "mha4rdb-vipd")
    assert "run_as has no effect" in journal and "not restricted" not in journal and "cannot" not in journal
