#!/bin/sh
# survey.sh CLUSTER: what this host has, as lines of "KEY VALUE"; last its status. It changes nothing.
set -u
export LC_ALL=C PATH="$PATH:/usr/sbin:/usr/bin"
cluster=$1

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
