"""What the role is to do, from the inventory and from what files/survey.sh found. Pure.

Only what takes a view of the whole inventory is decided here; mhactl judges the rest.
"""

import collections
import ipaddress
import json
import re

# And the server that a host must have for it.
SERVERS = {"mariadb": "mariadb", "galera": "mariadb", "mysql": "mysql", "postgresql": "postgresql", "none": None}
OF_CLUSTER = ("cluster", "server", "vip", "reader_vip", "arbiter", "setup_options")
OF_RUN = ("group", "upgrade", "wait_s", "repository", "repository_key")
OF_HOST = ("node", "address", "site", "distant", "site_vip", "replaces", "host_options", "packages")
LISTS = ("setup_options", "host_options", "packages")
NAME = re.compile(r"(?!\.\.?$)[A-Za-z0-9_.-]{1,63}")
FIRST_RELEASE = (0, 4)  # whose mhactl reports changes, and reads a code from standard input
JOINABLE_RELEASE = (0, 3)  # docs/upgrades.md: an older cluster is upgraded before it gets a database host
DATA = ("is empty", "cannot be asked by root", "has data")
TRUTH = {"true": True, "yes": True, "1": True, "false": False, "no": False, "0": False}


def ours(variables):
    return {name[len("mha4rdb_"):]: variables[name] for name in variables if name.startswith("mha4rdb_")}


def as_list(value):
    return [str(item) for item in value] if isinstance(value, list) else [str(value)] if value else []


def ip_of(text):
    """Without a prefix length; None: it is no address."""
    try:
        return ipaddress.ip_interface(text).ip
    except ValueError:
        return None


def release_of(version):
    return tuple(map(int, re.findall(r"\d+", version)[:2]))


# ---- the inventory ----


def check_values(values):
    for name, value in values.items():
        if name not in OF_CLUSTER + OF_RUN + OF_HOST:
            yield "there is no variable mha4rdb_%s; docs/ansible.md lists them" % name
        elif name in LISTS and not isinstance(value, list):
            yield "mha4rdb_%s must be a list" % name
        elif name in ("cluster", "node", "site", "replaces") and not NAME.fullmatch(str(value)):
            yield 'mha4rdb_%s is "%s": a name has up to 63 letters, digits, "_", "." and "-"' % (name, value)


def check_cluster(play, vips, readers):
    if "cluster" not in play:
        yield "mha4rdb_cluster is missing: give the cluster's name"
    if str(play.get("server")) not in SERVERS:
        yield "mha4rdb_server must be one of: " + ", ".join(SERVERS)
    if not play.get("vip"):
        yield "mha4rdb_vip is missing: give an unused address, or none"
    if readers and not vips:
        yield "mha4rdb_reader_vip needs an address in mha4rdb_vip"
    for address, count in collections.Counter(vips + readers).items():
        if not ip_of(address):
            yield 'the virtual IP "%s" is not an address' % address
        elif count > 1:
            yield "the virtual IP %s is given twice" % address
    if str(play["upgrade"]).lower() not in TRUTH:
        yield "mha4rdb_upgrade must be true or false"
    if not re.fullmatch("[1-9][0-9]{0,3}", str(play["wait_s"])):
        yield "mha4rdb_wait_s must be seconds, from 1 to 9999"
    if bool(play.get("repository")) != bool(play.get("repository_key")):
        yield "mha4rdb_repository and mha4rdb_repository_key go together"


def check_hosts(play, own, hosts, batch):
    """own: what the inventory gives the host whose variables `play` has."""
    arbiter = play.get("arbiter")
    for host in batch:
        if host not in hosts:
            yield "%s is not in the group %s; a play takes one cluster, which mha4rdb_group names" % (host, play["group"])
    if arbiter and str(arbiter) not in hosts:
        yield 'mha4rdb_arbiter is "%s", but must name a host of the group %s' % (arbiter, play["group"])
    if not set(hosts) - {str(arbiter)}:
        yield "the group %s has no database host" % play["group"]
    for name in OF_HOST:
        if play.get(name) != own.get(name):
            yield "mha4rdb_%s belongs to a host: set it in the inventory" % name
    for host, values in hosts.items():
        yield from check_values(values)
        for name in OF_CLUSTER:
            if host != arbiter and name in values and values[name] != play.get(name):
                yield "mha4rdb_%s must be the same on all hosts, but %s has another value" % (name, host)


def is_distant(values):
    return TRUTH.get(str(values.get("distant", False)).lower())


def check_sites(play, hosts, vips):
    """mhactl would refuse most of this too, but only once the cluster has begun."""
    first = {}  # by the site's name in lower case: (its name, whether it is distant), and a database host's addresses
    for host, values in hosts.items():
        site, own = str(values.get("site", "")), as_list(values.get("site_vip"))
        if is_distant(values) is None:
            yield "mha4rdb_distant must be true or false"
        if not site:
            if is_distant(values) or own or any("site" in other for other in hosts.values()):
                yield "%s lacks mha4rdb_site: give it to all hosts, or to none" % host
            continue
        if first.setdefault(site.lower(), (site, is_distant(values))) != (site, is_distant(values)):
            yield "the hosts of the site %s differ in its spelling, or in mha4rdb_distant" % site
        if host == str(play.get("arbiter")):
            if is_distant(values):
                yield "the arbiter %s is there to vote, and cannot be in a distant site" % host
        elif first.setdefault((site, "vip"), own) != own:
            yield "mha4rdb_site_vip must be the same on all database hosts of the site %s" % site
        elif own and not vips:
            yield "mha4rdb_site_vip needs an address in mha4rdb_vip"
        yield from ('the virtual IP "%s" is not an address' % address for address in own if not ip_of(address))


def mha4rdb_inventory(variables, host, hostvars, groups, batch):
    """variables: the role's, as `host` has them. batch: the hosts that may be changed."""
    play = ours(variables)
    hosts = {name: ours(hostvars[name]) for name in groups.get(play["group"], [])}
    vips = [] if play.get("vip") == "none" else as_list(play.get("vip"))
    readers = as_list(play.get("reader_vip"))
    mistakes = [*check_values(play), *check_cluster(play, vips, readers), *check_hosts(play, ours(hostvars[host]), hosts, batch),
                *check_sites(play, hosts, vips)]
    return {"mistakes": list(dict.fromkeys(mistakes)), "cluster": str(play.get("cluster")), "server": play.get("server"),
            "vips": vips, "readers": readers, "arbiter": str(play.get("arbiter") or ""), "setup_options": as_list(play.get("setup_options")),
            "upgrade": TRUTH.get(str(play["upgrade"]).lower()), "batch": list(batch), "names": list(hosts),
            "hosts": {name: {key: values[key] for key in OF_HOST if key in values} for name, values in hosts.items()}}


# ---- the hosts ----


def mha4rdb_survey(result):
    """Each key's values, and "status", which is {} if no program responds."""
    lines, _, status = result["stdout"].replace("\r", "").partition("\nstatus\n")
    keys = "user hostname address manager package server major tool mhactl confined data agent arbiter key agent_as arbiter_as queue stale"
    found = {key: [] for key in keys.split()}
    for key, _, value in (line.partition(" ") for line in lines.splitlines()):
        if key in found:
            found[key].append(value)
    return {**found, "status": json.loads(status) if status.strip() else {}}


def mha4rdb_queue_lacks(result):
    """What the job queue lacks, by the result of `mhactl -o json status`."""
    if not result.get("stdout"):
        return ["a status"]
    jobs = json.loads(result["stdout"]).get("jobs")
    if jobs and jobs["state"] != "serving":
        return ["a leader"]
    return [member["name"] for member in jobs["members"] if not member["connected"]] if jobs else []


def members_of(status):
    """Name -> identity."""
    return {node["name"]: node["id"] for node in status["nodes"]} if status.get("formed") and not status.get("removed") else {}


class Host:
    def __init__(self, name, inventory, found):
        self.name, self.wanted, self.found, self.status = name, inventory["hosts"][name], found, found["status"]
        self.is_arbiter = name == inventory["arbiter"]
        self.is_queue = inventory["server"] == "none" and not self.is_arbiter
        self.in_batch = name in inventory["batch"]
        self.has_traces = inventory["cluster"] in found["agent"] + found["arbiter"] + found["key"]
        self.configured = dict(line.partition(" ")[::2] for line in found["arbiter_as" if self.is_arbiter else "agent_as"])  # cluster -> node
        wanted_node = str(self.wanted.get("node") or found["hostname"][0].split(".")[0])
        self.node = self.status.get("self") or self.configured.get(inventory["cluster"]) or wanted_node
        self.identity = members_of(self.status).get(self.node)  # None: it is not known to be a member
        self.replaces = str(self.wanted.get("replaces", ""))
        self.site_vips = [] if self.is_arbiter else as_list(self.wanted.get("site_vip"))
        self.is_old = any(release_of(version) < FIRST_RELEASE for version in found["mhactl"])

    def runs_before(self, release):
        """Its agent may be older than its packages."""
        running = [node.get("program_version") for node in self.status.get("nodes", []) if node["name"] == self.node]
        return any(release_of(version) < release for version in running + self.found["mhactl"] if version)

    def data(self):
        """An index of DATA."""
        return {"0": 0, "1": 2}.get("".join(self.found["data"]), 1)

    def options(self):
        return ["--node", self.node, *(["--address", str(self.wanted["address"])] if "address" in self.wanted else []),
                *(["--site", str(self.wanted["site"])] if "site" in self.wanted else []),
                *(["--no-database"] if self.is_queue else []), *as_list(self.wanted.get("host_options"))]

    def packages(self, server):
        if "packages" in self.wanted:
            return as_list(self.wanted["packages"])
        apt, tools = self.found["manager"] == ["apt"], self.found["tool"]
        if self.is_arbiter:
            garbd = ["galera-arbitrator-4" if apt else "galera"] if server == "galera" and "garbd" not in tools else []
            return ["mha4rdb-arbiter", "mha4rdb-client", *garbd]
        # What apt recommends includes a server.
        names = ["mha4rdb", "mha4rdb-client", *(["zstd", "age"] if apt and not self.is_queue else [])]
        if server == "postgresql":
            names += ["mha4rdb-postgresql", "mha4rdb-postgresql-%d-guard" % max(map(int, self.found["major"]))]
        if SERVERS[server] == "mariadb" and "mariadb-backup" not in tools:
            names.append("mariadb-backup")
        return names

    def lacks_data(self):
        """As after a join whose copy failed."""
        node, = (node for node in self.status["nodes"] if node["name"] == self.node)
        return bool((node.get("database") or {}).get("empty")) and node["role"] != "primary" and node["health"] != "ok"


def check_host(host, inventory, others):
    name, found, cluster, server = host.name, host.found, inventory["cluster"], inventory["server"]
    if found["user"] != ["0"]:
        yield "the role does not run as root on %s: set become" % name
    if not found["manager"]:
        yield "%s has neither apt nor dnf" % name
    if host.is_arbiter and cluster in found["agent"]:
        yield "%s is a database host of %s, but mha4rdb_arbiter names it" % (name, cluster)
    if not host.is_arbiter and found["arbiter"]:
        yield "%s is the arbiter of %s, but mha4rdb_arbiter does not name it" % (name, cluster)
    elif not host.is_arbiter and found["agent"] not in ([], [cluster]):
        yield "%s belongs to the cluster %s, not to %s" % (name, found["agent"][0], cluster)
    elif not host.is_arbiter and SERVERS[server] and SERVERS[server] not in found["server"]:
        yield "%s has no %s server: install it first, or correct mha4rdb_server" % (name, SERVERS[server])
    shared = sorted(set(host.configured) - {cluster})
    if host.is_arbiter and shared and host.has_traces and host.in_batch and inventory["upgrade"]:
        yield ("%s is also the arbiter of %s, which may need its vote: upgrade it by hand, and leave it out with --limit '!%s'"
               % (name, ", ".join(shared), name))
    if str(host.wanted.get("node", host.node)) != host.node:
        yield "%s is the node %s, and mha4rdb_node cannot rename it" % (name, host.node)
    for other in others:
        if other.node == host.node and other.name < name:
            yield "%s and %s are both the node %s: give one another mha4rdb_node" % (other.name, name, host.node)
        if other.node == host.replaces:
            yield "%s is to replace %s, which is still in the inventory" % (name, other.name)
    addresses = [ip_of(address) for address in found["address"]]
    for vip in inventory["vips"] + inventory["readers"] + host.site_vips:
        if not host.has_traces and ip_of(vip) in addresses:
            yield "the virtual IP %s is an address of %s: give an unused one" % (vip, name)
    address = ip_of(str(host.wanted.get("address")))
    if address and addresses and not host.has_traces and not host.is_arbiter and address not in addresses:
        yield "mha4rdb_address is %s, but %s has no such address" % (address, name)


def check_existing(inventory, hosts, inviter):
    cluster, status, members = inventory["cluster"], inviter.status, members_of(inviter.status)
    vip = (status.get("vip") or {}).get("address")
    wanted = [inventory["vips"], *(as_list(values["site_vip"]) for values in inventory["hosts"].values() if values.get("site_vip"))]
    if ip_of(vip or "") not in [ip_of("".join(addresses[:1])) for addresses in wanted]:
        yield "the virtual IP of %s is %s, and the role does not change it: correct mha4rdb_vip, or see mhactl vip set" % (cluster, vip or "none")
    for key, server, kind in (("galera", "galera", "Galera cluster"), ("no_database", "none", "cluster without a database")):
        if bool(status.get(key)) != (inventory["server"] == server):
            yield "%s is %s %s: correct mha4rdb_server" % (cluster, "a" if status.get(key) else "no", kind)
    for host in hosts:
        if host.status.get("removed"):
            yield "%s has been removed from %s: take it out of the inventory, or run mhactl leave there" % (host.name, cluster)
        elif host.identity and host.identity not in members.values():
            yield "%s and %s are not members of the same cluster, though both call theirs %s" % (host.name, inviter.name, cluster)
        elif host.replaces and not host.has_traces and not {host.replaces, host.node} & set(members):
            yield "%s is to replace %s, but %s has no such member" % (host.name, host.replaces, cluster)


def check_founding(inventory, hosts, founder):
    """A second cluster beside the first would be a second writer: nothing may be left in doubt. Only the founder may have traces, since
    its setup continues what is there."""
    cluster = inventory["cluster"]
    traces = [host.name for host in hosts if host.has_traces]
    missing = [name for name in inventory["names"] if name not in [host.name for host in hosts]]
    if set(traces) - {founder} or (traces and missing):
        yield ("%s exists (on %s), but no database host that can be reached is in touch with a leader, and no second cluster is begun: "
               "see mhactl status there" % (cluster, ", ".join(traces)))
    elif missing:
        yield "%s cannot be reached, and may be a member of %s: a cluster is begun only if all its hosts respond" % (", ".join(missing), cluster)
    elif founder not in inventory["batch"]:
        yield "%s does not exist yet, and its first database host, %s, is not in this run" % (cluster, founder)
    if is_distant(inventory["hosts"][founder]):
        yield "%s would begin the cluster, and is distant: list a host of the main site first" % founder
    for host in hosts:
        if host.replaces and not traces:
            yield "%s is to replace %s, but no host is a member of %s" % (host.name, host.replaces, cluster)


def check_data(hosts, source, is_founder):
    """A join makes a server read-only. If the data are there and not in the cluster, that is probably the server in use."""
    for host in hosts:
        names_server = any(option.startswith("--server") for one in (host, source) for option in one.options())  # the survey asks the default one
        if not (host.is_arbiter or host.has_traces or names_server) and (is_founder or host.in_batch) and host.data() > source.data():
            yield "the server of %s %s, and that of %s %s; a join would make %s read-only: %s" % (
                host.name, DATA[host.data()], source.name, DATA[source.data()], host.name,
                "start the servers, and see that root can log in" if 1 in (host.data(), source.data()) else
                "list the host with your data first" if is_founder else "begin the cluster there, or run mhactl join by hand")


# ---- the plan ----


def setup_arguments(inventory, founder):
    return ["setup", "--cluster", inventory["cluster"], "--yes", *(["--galera"] if inventory["server"] == "galera" else []),
            *(["--vip=" + vip for vip in founder.site_vips or inventory["vips"]] or ["--no-vip"]),
            *("--reader-vip=" + vip for vip in inventory["readers"]), *inventory["setup_options"], *founder.options()]


def join_of(host, members):
    """None: it needs none. A member whose programs are stopped is left alone, since somebody may be working on it."""
    replaces = host.replaces in members and (host.replaces != host.node or not host.has_traces)
    unknown = not host.has_traces or host.node not in members or (host.status and not host.identity)
    if not (replaces or unknown or (host.identity and not host.is_old and host.lacks_data())):
        return None
    kind = ["--arbiter"] if host.is_arbiter else []
    site = ["--distant"] * is_distant(host.wanted) + ["--vip=" + vip for vip in host.site_vips]
    return {"host": host.name, "invite": kind + (["--replace", host.replaces] if replaces else []), "options": kind + site + host.options()}


def upgrade_of(host):
    return {"host": host.name, "manager": host.found["manager"][0], "packages": host.found["package"], "state": "latest",
            "is_arbiter": host.is_arbiter, "queues": host.found["queue"]}


def is_primary(host):
    return (host.status.get("primary") or {}).get("node") == host.node


def mha4rdb_plan(inventory, results):
    """results: of the survey, with each host's name in "item". Nothing may be done if there are "refusals"."""
    unreachable = [result["item"] for result in results if result.get("unreachable")]
    hosts = [Host(result["item"], inventory, mha4rdb_survey(result)) for result in results if not result.get("unreachable")]
    hosts.sort(key=lambda host: host.is_arbiter)
    refusals = [text for host in hosts for text in check_host(host, inventory, [other for other in hosts if other is not host])]
    inviter = max((host for host in hosts if host.identity and host.status["leader"] and not host.is_arbiter), key=is_primary, default=None)
    first = next(name for name in inventory["names"] if name != inventory["arbiter"])
    refusals += check_existing(inventory, hosts, inviter) if inviter else check_founding(inventory, hosts, first)
    if inventory["upgrade"] and unreachable:
        refusals.append("%s cannot be reached, and an upgrade needs all hosts" % ", ".join(unreachable))
    if refusals:
        return {"refusals": refusals}

    founder = None if inviter else next(host for host in hosts if host.name == first)
    members = members_of(inviter.status) if inviter else {}
    joins = {host: join_of(host, members) for host in hosts if host.in_batch and host is not founder}
    new = [host for host in hosts if host is founder or joins.get(host)]
    old = [host for host in hosts if host.in_batch and host.has_traces and inventory["upgrade"] and inviter]
    # The arbiter, the replicas, the primary.
    old.sort(key=lambda host: (not host.is_arbiter, is_primary(host)))
    # Before the joins, unless only they make the cluster redundant.
    early = [host for host in old if host not in new and inviter.status.get("redundant")]
    behind = [host for host in hosts if host.has_traces and not host.is_arbiter and host not in early + new]
    too_old = ", ".join(host.name for host in behind if host.runs_before(JOINABLE_RELEASE))

    refusals += check_data(hosts, inviter or founder, not inviter)
    refusals += ["%s has mha4rdb %s, and the role needs %d.%d there: set mha4rdb_upgrade" % (host.name, host.found["mhactl"][0], *FIRST_RELEASE)
                 for host in new if host.is_old and not inventory["upgrade"]]
    refusals += ["%s can only join once %s run %d.%d or later: set mha4rdb_upgrade, or upgrade by hand if the cluster is not redundant"
                 % (host.name, too_old, *JOINABLE_RELEASE) for host in new if too_old and not host.is_arbiter]
    return {
        "refusals": refusals,
        "warnings": ["%s gets the cluster's key, and so is an admin, because a database host runs a release before %d.%d. After the upgrade, "
                     "run mhactl key rotate." % (host.name, *FIRST_RELEASE)
                     for host in new if host.is_arbiter and any(other.runs_before(FIRST_RELEASE) for other in behind)],
        "unreachable": unreachable,
        "inviter": (inviter or founder).name,
        "installs": [{"host": host.name, "manager": host.found["manager"][0], "packages": host.packages(inventory["server"]),
                      "state": "latest" if host.is_old else "present"} for host in new],
        "confined": [{"host": host.name} for host in new if inventory["server"] in host.found["confined"] and not host.is_arbiter],
        "setups": [{"host": founder.name, "arguments": setup_arguments(inventory, founder),
                    "can_try": "mha4rdb" in founder.found["package"] and not founder.is_old}] if founder else [],
        "upgrades": [upgrade_of(host) for host in early],
        "joins": [join for join in joins.values() if join],
        "late_upgrades": [upgrade_of(host) for host in old if host not in early],
        # Then the cluster must be redundant at the end.
        "completes": (bool(new) and not unreachable and sum(not is_distant(host.wanted) for host in hosts) >= 3
                      and all(host.identity or host in new for host in hosts)),
    }


def mha4rdb_must_switch_over(status, units):
    """Before these units restart on the host whose status that is. A balancer ends the sessions to a primary whose gate is away."""
    needed = {"mha4rdb-agent", "mha4rdb-vipd"} | (set() if status.get("vip") else {"mha4rdb-gate"})
    return bool(needed.intersection(units) and status.get("primary") and status["primary"].get("node") == status["self"])


class FilterModule:
    def filters(self):
        functions = (mha4rdb_inventory, mha4rdb_survey, mha4rdb_queue_lacks, mha4rdb_plan, mha4rdb_must_switch_over)
        return {function.__name__: function for function in functions}
