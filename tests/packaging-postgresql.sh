#!/bin/sh
# What the packages for PostgreSQL hold, that no other brings PostgreSQL along, and which unit is put under the agent. Unpacks into a
# scratch folder and installs nothing. Run after `make deb rpm`, from the top folder.
set -u

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failures=0
as_root=--user\ --map-root-user
[ "$(id -u)" != 0 ] || as_root=
version=$(dpkg-deb -f build/deb/mha4rdb_[0-9]*.deb Version) || exit 1

fail() {
	echo "FAILED: $*" >&2
	failures=$((failures + 1))
}

files() {
	cat <<-END
		/usr/lib/systemd/system-generators/mha4rdb-postgresql-generator
		/usr/lib/systemd/system/mha4rdb-postgresql-receive.socket
		/usr/lib/systemd/system/mha4rdb-postgresql-receive@.service
		/usr/libexec/mha4rdb/opengauss-ctl
		/usr/libexec/mha4rdb/postgresql-before-start
		/usr/libexec/mha4rdb/postgresql-receive
		/usr/libexec/mha4rdb/postgresql-unit
		/usr/sbin/mha4rdb-backup-postgresql
		/usr/sbin/mha4rdb-dbworker-postgresql
		/usr/sbin/mha4rdb-rebuild-postgresql
		/usr/share/doc/mha4rdb-postgresql/LICENSE
		/usr/share/doc/mha4rdb-postgresql/copyright
		/usr/share/man/man7/mha4rdb-postgresql.7.gz
		/usr/share/mha4rdb/units/postgresql.service.conf
		/usr/share/polkit-1/rules.d/50-mha4rdb-postgresql.rules
	END
	for folder in /usr/share/doc/mha4rdb-postgresql /usr/share/mha4rdb; do
		printf "$folder/samples/%s\n" accounts-postgresql.sql agent-postgresql.conf pg_hba.conf postgresql.conf \
			accounts-opengauss.sql agent-opengauss.conf \
			mha4rdb-opengauss.service mha4rdb-opengauss-promote.service opengauss.conf
	done
}

guard_files() {
	printf '%s\n' "/usr/lib/postgresql/$1/lib/mha4rdb_guard.so" "/usr/share/doc/mha4rdb-postgresql-$1-guard/LICENSE" \
		"/usr/share/doc/mha4rdb-postgresql-$1-guard/copyright"
}

# holds PACKAGE: both of its forms have the files on the standard input, and no others
holds() {
	LC_ALL=C sort >"$work/expected"
	printf '%s\n' "/usr/share/doc/$1/changelog.gz" "/usr/share/lintian/overrides/$1" | LC_ALL=C sort - "$work/expected" >"$work/expected-deb"
	dpkg-deb -c build/deb/"$1"_*.deb | awk '$1 !~ /^d/ {print substr($6, 2)}' | LC_ALL=C sort | diff -u "$work/expected-deb" - || return
	command -v rpm >/dev/null || return 0
	rpm -qp --dbpath "$work/rpmdb" --queryformat '[%{FILEMODES:perms} %{FILENAMES}\n]' build/rpm/RPMS/*/"$1-$version"-*.rpm |
		awk '$1 !~ /^d/ {print $2}' | LC_ALL=C sort | diff -u "$work/expected" -
}

files | holds mha4rdb-postgresql || fail "mha4rdb-postgresql: its files (-: missing, +: unexpected)"
guard_files 15 | holds mha4rdb-postgresql-15-guard || fail "mha4rdb-postgresql-15-guard: its files (-: missing, +: unexpected)"

# ---- only this package needs PostgreSQL's client library, and none its server ----

dpkg-deb -f build/deb/mha4rdb-postgresql_*.deb Depends | grep -q libpq5 || fail "mha4rdb-postgresql: does not depend on libpq"
for package in mha4rdb mha4rdb-arbiter mha4rdb-client; do
	! dpkg-deb -f build/deb/"$package"_[0-9]*.deb Depends Recommends | grep -E 'libpq|[ ,]postgresql' || fail "$package: brings PostgreSQL along"
done

# ---- the sample, and the unit that it names ----

root=$work/root
for package in mha4rdb mha4rdb-client mha4rdb-postgresql; do
	dpkg-deb -x build/deb/"$package"_[0-9]*.deb "$root" || fail "$package: cannot be unpacked"
done
sample=$root/usr/share/mha4rdb/samples/agent-postgresql.conf
"$root/usr/bin/mhactl" key generate -o "$work/shop.key" 2>/dev/null
(umask 027 && echo one >"$work/db.password" && echo two >"$work/replication.password")
sed "s|/etc/mha4rdb/|$work/|" "$sample" >"$work/sample.conf"
"$root/usr/sbin/mha4rdb-agent" -t -c "$work/sample.conf" || fail "$sample: the agent does not accept it"

# generated AGENT.CONF MEMBER: the units that both generators change on a host with that file, whose agent runs if MEMBER is "member"
generated() {
	rm -rf "$work/host" && mkdir -p "$work/host/etc/mha4rdb" "$work/host/run" "$work/host/output"
	cp "$1" "$work/host/etc/mha4rdb/agent.conf"
	[ "$2" != member ] || : >"$work/host/run/mha4rdb-member"
	# shellcheck disable=SC2086,SC2016 # words; the inner shell's
	unshare $as_root --mount sh -ec 'mount --bind "$1/usr/libexec" /usr/libexec; mount --bind "$2/run" /run; mount --bind "$2/etc" /etc
		for generator in "$1"/usr/lib/systemd/system-generators/*; do PATH=$1/usr/sbin:$PATH "$generator" "$2/output"; done
		cd "$2/output"; ls' - "$root" "$work/host" || echo "a generator has failed"
}

[ -z "$(generated "$sample" stranger)" ] || fail "a unit is changed on a host that is no member"
for unit in postgresql@15-main postgresql@17-my-shop.2 postgresql postgresql-16; do
	for suffix in .service ""; do
		sed "s/postgresql@15-main.service/$unit$suffix/g" "$sample" >"$work/agent.conf"
		said=$(generated "$work/agent.conf" member)
		[ "$said" = "$unit.service.d" ] || fail "with $unit$suffix in agent.conf, under the agent are: $said"
	done
done
! generated "$root/usr/share/mha4rdb/samples/agent.conf" member | grep postgresql || fail "a member with MariaDB has PostgreSQL under its agent"
for kind in opengauss vastbase; do
	sed "s/kind = \"opengauss\"/kind = \"$kind\"/" "$root/usr/share/mha4rdb/samples/agent-opengauss.conf" >"$work/agent.conf"
	! generated "$work/agent.conf" member | grep -e mariadb -e mysql || fail "a member with $kind has MariaDB under its agent"
done

# ---- the step before a start, as Red Hat's units run it, and Debian's ----

mkdir -p "$work/data/pg_wal" && echo 15 >"$work/data/PG_VERSION"
# Root may own no data directory, so the script is made to see another user.
PGDATA=$work/data unshare --map-user=1 "$root/usr/libexec/mha4rdb/postgresql-unit" before-start postgresql-15.service || fail "before-start with PGDATA"
[ -e "$work/data/standby.signal" ] || fail "before-start with PGDATA makes no standby"
rm "$work/data/standby.signal"
mkdir -p "$work/postgresql/15/my-shop"
echo "data_directory = '$work/data'" >"$work/postgresql/15/my-shop/postgresql.conf"
# shellcheck disable=SC2086,SC2016 # words; the inner shell's
unshare $as_root --mount sh -ec 'mount --bind "$1" /etc/postgresql; unshare --map-user=1 "$2" before-start postgresql@15-my-shop.service' \
	- "$work/postgresql" "$root/usr/libexec/mha4rdb/postgresql-unit" || fail "before-start on Debian"
[ -e "$work/data/standby.signal" ] || fail "before-start on Debian makes no standby"
# Debian's postgresql.service is no server: it starts all of them.
! env -u PGDATA "$root/usr/libexec/mha4rdb/postgresql-unit" before-start postgresql.service 2>/dev/null || fail "before-start without a data directory"

if command -v systemd-analyze >/dev/null; then
	units=$root/usr/lib/systemd/system
	printf '[Unit]\nDescription=server\n[Service]\nType=notify\nExecStart=/usr/bin/mhactl\n' >"$units/postgresql.service"
	install -D -m 644 "$root/usr/share/mha4rdb/units/postgresql.service.conf" "$units/postgresql.service.d/50-mha4rdb.conf"
	said=$(systemd-analyze verify --man=no --recursive-errors=no --root="$root" postgresql.service mha4rdb-postgresql-receive.socket \
		mha4rdb-postgresql-receive@1.service 2>&1)
	[ -z "$said" ] || fail "units: $said"
fi

if [ "$failures" != 0 ]; then
	echo "packaging, PostgreSQL: $failures failures" >&2
	exit 1
fi
echo "packaging, PostgreSQL: all is as expected"
