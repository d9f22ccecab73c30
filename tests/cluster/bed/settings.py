"""Configuration files of the programs, as an operator would write them for these hosts."""

import os
import sys

from . import galera, mysql, network, postgresql
from .host import NETWORK  # noqa: F401
from .mysql import prefix as mysql_prefix
from .server import AGENT_PASSWORD, AGENT_USER, REPLICATION_PASSWORD

VIP = network.DEFAULT.vips[0]  # of a cluster that chooses no network; see Cluster.vip
PORT = 7420
REBUILD_PORT = 7421

NODE = '    {{ name = "{0}"; address = "{1}:%d"; {2}}}' % PORT

AGENT_CONF = """cluster = "{cluster}";
node = "{node}";
{site}key_file = "{dir}/etc/cluster.key";
data_dir = "{dir}/agent";
control_socket = "{dir}/agent-run/agent.sock";
log_level = "{log_level}";
profile = "{profile}";
nodes = (
{nodes}
);
vip = {{ address = "{vip}"; socket = "{dir}/vipd-run/vipd.sock"; {vip_more}}};
{agent_extra}database = {{
    kind = "{kind}";
    socket = "{database_socket}";
    host = "{address}";
    port = {port};
    user = "{user}";
    password_file = "{dir}/etc/db.password";
{replication}    start = "{hostctl} {dir}/ctl start";
{start_to_follow}    stop = "{hostctl} {dir}/ctl stop";
    kill = "{hostctl} {dir}/ctl kill";
{database_extra}}};
"""

REPLICATION = """    replication_user = "{user}";
    replication_password_file = "{dir}/etc/replication.password";
    replication_tls = {tls};
"""

ARBITER_CONF = """listen = "{address}:%d";
data_dir = "{dir}/arbiter";
control_socket = "{dir}/arbiter-run/arbiter.sock";
log_level = "{log_level}";
clusters = (
    {{
        cluster = "{cluster}";
        node = "{node}";
{site}        key_file = "{dir}/etc/cluster.key";
        profile = "{profile}";
        nodes = (
{nodes}
        );
    }}
);
""" % PORT

# A MariaDB server's files are its user's: both commands run as that, on the other side of a socket.
REBUILD = """rebuild = {{
    donate = "{rebuild} connect {dir}/rebuild/donate.sock";
    receive = "{rebuild} connect {dir}/rebuild/receive.sock";
    port = %d;
}};
""" % REBUILD_PORT

POSTGRESQL_REBUILD = """rebuild = {{
    receive = "{rebuild} connect {dir}/rebuild/receive.sock";
}};
"""

MYSQL_REBUILD = """rebuild = {{
    mysqlbinlog = "{mysql}/bin/mysqlbinlog";
}};
"""

VIPD_CONF = """socket = "{dir}/vipd-run/vipd.sock";
peer_user = "{agent}";
{run_as}log_level = "{log_level}";
addresses = ( {vipd_addresses} );
"""


def node_list(cluster, names=None, as_arbiter=None):
    """For a file's `nodes`: all, or those of these names."""
    return ",\n".join(NODE.format(n.name, network.bracketed(n.host.address), "arbiter = true; " if n.arbiter or n.name == as_arbiter else "")
                      for n in cluster.nodes.values() if not names or n.name in names)


def environments(cluster, node, uid):
    """Of the programs, and of the member among them: (env, member_env)."""
    host, run = node.host, cluster.run
    env = {}
    if node.clock:
        env.update(node.clock.environment())
    if run.variant == "san":
        os.chmod(os.path.join(host.dir, "log"), 0o1777)
        env.update(ASAN_OPTIONS="log_path=%s/log/sanitizer:detect_leaks=0:abort_on_error=0%s"
                   % (host.dir, ":verify_asan_link_order=0" * bool(node.clock)),
                   UBSAN_OPTIONS="log_path=%s/log/sanitizer:print_stacktrace=1" % host.dir)
        # Without a CA of ours, MariaDB's library reads all of the system's for each TLS login. Sanitized and under load, that takes seconds.
        env["SSL_CERT_FILE"] = os.devnull
    if cluster.kind == "mysql":  # mysqlbinlog: what a node has alone is saved with it
        env["PATH"] = "%s:/usr/sbin:/usr/bin:/sbin:/bin" % os.path.join(mysql_prefix(), "bin")
    if cluster.kind == "galera":
        env["PATH"] = galera.search_path(run)
    member_env = dict(env)
    if cluster.powercut:
        member_env.update(LD_PRELOAD=run.program("tests/cluster/powercut.so"), POWERCUT_DELAY_US="20000",
                          POWERCUT_DIR=host.directory("undo", uid),
                          ASAN_OPTIONS=env.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
    return env, member_env


def trace_setting(cluster, node, uid):
    """The line of its configuration, with a directory of its own: its data directory is looked at by tests."""
    if not cluster.trace:
        return ""
    node.host.directory("trace", uid, 0o700)
    return 'trace = "%s";\n' % cluster.trace_path(node)


def vip_more(cluster):
    lists = ["%s = [%s]; " % (key, ", ".join('"%s"' % address for address in addresses))
             for key, addresses in (("additional", cluster.additional), ("readers", cluster.readers)) if addresses]
    return "".join(lists) + cluster.vip_extra


def vipd_addresses(cluster):
    return ", ".join('{ address = "%s"; interface = "%s"; }' % place for place in cluster.places.values())


def values(cluster, node):
    host, users, server = node.host, cluster.run.users, cluster.data[0].server
    hostctl = cluster.run.program("tests/cluster/hostctl")
    tls, verifying = ("true", '    replication_ca_file = "%s/etc/ca.pem";\n' % host.dir) if cluster.authority else ("false", "")
    return {"cluster": "shop", "node": node.name, "dir": host.dir, "log_level": cluster.log_level, "profile": cluster.profile,
            "nodes": node_list(cluster, node.lists), "vip": cluster.vip, "address": host.address, "user": AGENT_USER,
            "site": node.site.settings() if node.site and cluster.sites_told else "",
            "vip_more": vip_more(cluster), "vipd_addresses": vipd_addresses(cluster),
            "replication": "" if cluster.kind == "galera" else REPLICATION.format(user=server.REPLICATION_USER, dir=host.dir, tls=tls),
            "database_extra": verifying + cluster.database_extra, "agent_extra": cluster.agent_extra,
            "kind": cluster.kind, "database_socket": node.server.socket if node.server else "",
            "hostctl": hostctl, "agent": users.agent, "port": server.PORT,
            "start_to_follow": '    start_to_follow = "%s %s/ctl start-follow";\n' % (hostctl, host.dir) * (".follow" in server.MODES),
            "run_as": 'run_as = "%d";\n' % users.vipd if users.separate else ""}


def mend_nodes(cluster, node, names):
    """These, from its agent's next start on."""
    path = os.path.join(node.host.dir, "etc/agent.conf")
    with open(path) as f:
        text = f.read()
    begin = text.index("nodes = (\n") + len("nodes = (\n")
    with open(path, "w") as f:
        f.write(text[:begin] + node_list(cluster, names) + text[text.index("\n);", begin):])


def socket_unit(node, name, command, env=None):
    """As the packages' socket units start a command of a rebuild: for each connection, as the server's user."""
    host, run = node.host, node.host.run
    spawner = run.copy(os.path.join(os.path.dirname(os.path.abspath(__file__)), "spawner.py"))
    socket = os.path.join(host.directory("rebuild", run.users.database), name + ".sock")
    host.service(name, [sys.executable, spawner, socket, *command], run.users.database, env=env)
    node.helpers.append(name)


def configure_rebuild(cluster, node):
    """Returns what goes into agent.conf."""
    host, server = node.host, node.server
    if cluster.kind == "galera":  # its rebuild is a state transfer
        return ""
    if cluster.kind == "mysql":
        return MYSQL_REBUILD.format(mysql=mysql.prefix())
    if cluster.kind == "postgresql":  # the bed's users have no names, which psql would take for the role's
        socket_unit(node, "receive", postgresql.not_as_root(cluster.run) + [
            "/bin/bash", host.program("postgresql-receive"), "--over-socket", "--datadir=" + server.datadir,
            "--bindir=" + os.path.join(postgresql.prefix(), "bin")], env={"PGUSER": postgresql.SUPERUSER})
        return POSTGRESQL_REBUILD.format(rebuild=host.program("mha4rdb-rebuild"), dir=host.dir)
    for name, options in (("donate", ["--user=root", "--socket=" + server.socket]), ("receive", ["--datadir=" + server.datadir])):
        socket_unit(node, name, ["/bin/sh", host.program("mariadb-" + name), "--over-socket", *options])
    return REBUILD.format(rebuild=host.program("mha4rdb-rebuild"), dir=host.dir)


def new_authority():
    from authority import Authority  # mysql.py has put its folder on the path; other users of the bed need no cryptography
    return Authority()


def certify(cluster, node, **options):
    """Writes its server's key and certificate, for the next start or reload. `options`: those of Authority.issue."""
    pem = cluster.authority.issue(node.host.address, node.name, *cluster.places, common_name=node.name, **options)
    return node.host.file("etc/server.pem", pem, cluster.run.users.database, 0o600)


def configure(cluster, node):
    """Writes a node's files and says how its programs are started."""
    host, users = node.host, cluster.run.users
    uid = users.arbiter if node.arbiter else users.agent
    host.file("etc/cluster.key", cluster.arbiter_key if node.arbiter else cluster.key, uid, 0o600)
    env, member_env = environments(cluster, node, uid)
    if node.arbiter:
        host.directory("arbiter", uid, 0o700)
        host.directory("arbiter-run", uid)
        text = ARBITER_CONF.format(**{**values(cluster, node), "address": network.bracketed(host.address)})
        path = host.file("etc/arbiter.conf", trace_setting(cluster, node, uid) + text)
        host.service("arbiter", [host.program("mha4rdb-arbiter"), "-c", path], uid, env=member_env, first=True)
        return
    if cluster.authority:
        node.server.present(certify(cluster, node), host.file("etc/ca.pem", cluster.authority.pem))
    host.directory("agent", uid, 0o700)
    host.directory("agent-run", uid)
    host.directory("vipd-run", users.vipd)
    host.file("etc/db.password", AGENT_PASSWORD + "\n", uid, 0o600)
    host.file("etc/replication.password", REPLICATION_PASSWORD + "\n", uid, 0o600)
    path = host.file("etc/agent.conf", trace_setting(cluster, node, uid) + configure_rebuild(cluster, node) +
                     AGENT_CONF.format(**values(cluster, node)))
    host.service("agent", [host.program("mha4rdb-agent"), "-c", path], uid, env=member_env, first=True)
    path = host.file("etc/vipd.conf", VIPD_CONF.format(**values(cluster, node)))
    # started by root, as its unit does; it goes on as its own user with two capabilities
    host.service("vipd", [host.program("mha4rdb-vipd"), "-c", path], env=env, first=True)
