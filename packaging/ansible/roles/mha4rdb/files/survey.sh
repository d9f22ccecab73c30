#!/bin/sh
# survey.sh CLUSTER [SERVER]: what this host has, as lines of "KEY VALUE"; last its status. It changes nothing.
set -u
export LC_ALL=C PATH="$PATH:/usr/sbin:/usr/bin"
cluster=$1

# members_in KEY FILE: "KEY CLUSTER NODE" for each cluster in that configuration. The program that reads it may be old, or removed.
members_in() {
	sed 's/#.*//; s,//.*,,' "$2" 2>/dev/null | grep -aoE '[{}]|\<(cluster|node)[[:space:]]*[=:][[:space:]]*"[^"]*"' | awk -F '"' -v key="$1" -v depth=0 '
		function end() { if (cluster[depth] != "") print key, cluster[depth], node[depth]; cluster[depth] = node[depth] = "" }
		/^[{]/ { depth++ }
		/^[}]/ { end(); depth-- }
		/^cluster/ { cluster[depth] = $2 }
		/^node/ { node[depth] = $2 }
		END { end() }'
}

echo "user $(id -u)"
echo "hostname $(uname -n)"
ip -o address 2>/dev/null | awk '{ sub("/.*", "", $4); print "address", $4 }'

if command -v apt-get >/dev/null; then
	echo "manager apt"
	# shellcheck disable=SC2016
	dpkg-query -W -f '${db:Status-Status} ${Package}\n' '*mha4rdb*' 2>/dev/null | awk '$1 !~ /^(not-installed|config-files)$/ { print "package", $2 }'
elif command -v dnf >/dev/null; then
	echo "manager dnf"
	rpm -qa --qf 'package %{NAME}\n' '*mha4rdb*'
fi

for server in /usr/sbin/mariadbd /usr/libexec/mariadbd /usr/sbin/mysqld /usr/libexec/mysqld; do
	[ -x $server ] || continue
	case $($server --no-defaults --version) in
	*MariaDB*) echo "server mariadb" ;;
	*) echo "server mysql" ;;
	esac
done
for server in /usr/lib/postgresql/*/bin/postgres /usr/pgsql-*/bin/postgres /usr/bin/postgres; do
	[ ! -x "$server" ] || "$server" --version | awk '{ print "server postgresql"; print "major", int($3) }'
done
for tool in mariadb-backup garbd; do
	! command -v $tool >/dev/null || echo "tool $tool"
done
! command -v mhactl >/dev/null || mhactl --version
! grep -qs '^/usr/sbin/mysqld ' /sys/kernel/security/apparmor/profiles || [ ! -e /etc/apparmor.d/usr.sbin.mysqld ] || echo "confined mysql"

# "data 1" if the server has a user's data, "data 0" if not, and nothing if it cannot be asked. mhactl is not there yet.
case ${2:-} in
mariadb | galera | mysql)
	client=mariadb
	[ "$2" != mysql ] || client=mysql
	timeout 30 $client --host=localhost --protocol=socket --local-infile=0 --loose-disable-ssl-verify-server-cert -BNe "SELECT CONCAT('data ',
		EXISTS (SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'test') OR
		EXISTS (SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT LIKE '#mysql50#%' AND
			SCHEMA_NAME NOT IN ('mysql', 'sys', 'test', 'mha4rdb', 'information_schema', 'performance_schema')))"
	;;
postgresql)
	timeout 30 runuser -u postgres -- env -i --chdir=/ PATH="$PATH" PGOPTIONS=-csearch_path=pg_catalog psql -XAtqw -d postgres -c "SELECT 'data ' || (
		EXISTS (SELECT FROM pg_database WHERE datname NOT IN ('postgres', 'template0', 'template1')) OR
		EXISTS (SELECT FROM pg_class WHERE oid >= 16384 AND relkind IN ('r', 'p', 'm') AND relnamespace::regnamespace::text <> 'mha4rdb'))::int"
	;;
esac </dev/null 2>/dev/null

# Any sign of a cluster counts, also where its programs are stopped or removed.
agent=
if [ -e /etc/mha4rdb/agent.conf ] || [ -e /var/lib/mha4rdb/agent/identity ]; then
	agent=$(sed -n 's/^[[:space:]]*cluster[[:space:]]*[=:][[:space:]]*"\([^"]*\)".*/\1/p' /etc/mha4rdb/agent.conf 2>/dev/null)
	echo "agent ${agent:=$cluster}"
fi
arbiter=
if [ -e "/var/lib/mha4rdb/arbiter/$cluster" ] || tr -d ' \t' 2>/dev/null </etc/mha4rdb/arbiter.conf | grep -qF "cluster=\"$cluster\""; then
	arbiter=$cluster
	echo "arbiter $cluster"
fi
[ ! -e "/etc/mha4rdb/$cluster.key" ] || echo "key $cluster"
members_in agent_as /etc/mha4rdb/agent.conf
members_in arbiter_as /etc/mha4rdb/arbiter.conf
systemctl list-units --plain --no-legend --state=active,activating 'mha4rdb-jobs*.service' | awk '{ print "queue", $1 }'

# These still run a program that a package has replaced.
for unit in arbiter vipd agent gate remote hooks; do
	pid=$(systemctl show --property MainPID --value mha4rdb-$unit.service)
	case $(readlink "/proc/$pid/exe") in
	*' (deleted)') echo "stale mha4rdb-$unit" ;;
	esac
done

echo "status"
if [ "$agent" = "$cluster" ] || [ -n "$arbiter" ]; then
	mhactl status --cluster "$cluster" --wait 10 >/dev/null 2>&1 # an election may be under way
	mhactl -o json status --cluster "$cluster" 2>/dev/null
fi
exit 0
