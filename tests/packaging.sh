#!/bin/sh
# What the packages hold: the list of files, units that systemd accepts, manual pages without a warning, the samples that the
# programs accept. Unpacks into a scratch folder and installs nothing. Run after `make deb rpm`, from the top folder.
set -u
# A file that is missing stops it; a check that fails is counted.

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
failures=0

fail() {
	echo "FAILED: $*" >&2
	failures=$((failures + 1))
}

# The one file that a pattern found.
only() {
	if [ $# != 1 ] || [ ! -f "$1" ]; then
		echo "packaging: $*: there must be one such file; run make deb rpm" >&2
		exit 1
	fi
	echo "$1"
}

# same WHAT EXPECTED ACTUAL
same() {
	if ! diff -u "$2" "$3"; then
		fail "$1: the list of files is not the expected one (-: missing, +: unexpected)"
	fi
}

host_files() {
	cat <<-END
		/etc/mha4rdb
		/etc/mha4rdb/scripts
		/usr/lib/systemd/system-generators/mha4rdb-generator
		/usr/lib/systemd/system/mha4rdb-agent.service
		/usr/lib/systemd/system/mha4rdb-backup.service
		/usr/lib/systemd/system/mha4rdb-copy.socket
		/usr/lib/systemd/system/mha4rdb-copy@.service
		/usr/lib/systemd/system/mha4rdb-donate.socket
		/usr/lib/systemd/system/mha4rdb-donate@.service
		/usr/lib/systemd/system/mha4rdb-gate.service
		/usr/lib/systemd/system/mha4rdb-hooks.service
		/usr/lib/systemd/system/mha4rdb-jobs.service
		/usr/lib/systemd/system/mha4rdb-mariadb-follow.service
		/usr/lib/systemd/system/mha4rdb-member.service
		/usr/lib/systemd/system/mha4rdb-receive.socket
		/usr/lib/systemd/system/mha4rdb-receive@.service
		/usr/lib/systemd/system/mha4rdb-remote.service
		/usr/lib/systemd/system/mha4rdb-script.socket
		/usr/lib/systemd/system/mha4rdb-script@.service
		/usr/lib/systemd/system/mha4rdb-server.socket
		/usr/lib/systemd/system/mha4rdb-server@.service
		/usr/lib/systemd/system/mha4rdb-vip.socket
		/usr/lib/systemd/system/mha4rdb-vip@.service
		/usr/lib/systemd/system/mha4rdb-vipd.service
		/usr/lib/sysusers.d/mha4rdb.conf
		/usr/lib/tmpfiles.d/mha4rdb.conf
		/usr/libexec/mha4rdb/galera-after-start
		/usr/libexec/mha4rdb/leave-server
		/usr/libexec/mha4rdb/mariadb-donate
		/usr/libexec/mha4rdb/mariadb-follow
		/usr/libexec/mha4rdb/mariadb-receive
		/usr/libexec/mha4rdb/mariadb-trim-binlog
		/usr/libexec/mha4rdb/member
		/usr/libexec/mha4rdb/mha4rdb-galera
		/usr/libexec/mha4rdb/mysql-donate
		/usr/libexec/mha4rdb/mysqld-before-start
		/usr/libexec/mha4rdb/mysqld-stop
		/usr/libexec/mha4rdb/path/systemctl
		/usr/sbin/mha4rdb-agent
		/usr/sbin/mha4rdb-backup
		/usr/sbin/mha4rdb-dbworker
		/usr/sbin/mha4rdb-gate
		/usr/sbin/mha4rdb-hooks
		/usr/sbin/mha4rdb-rebuild
		/usr/sbin/mha4rdb-vipd
		/usr/share/doc/mha4rdb/CHANGELOG.md
		/usr/share/doc/mha4rdb/LICENSE
		/usr/share/doc/mha4rdb/README.md
		/usr/share/doc/mha4rdb/SECURITY.md
		/usr/share/doc/mha4rdb/copyright
		/usr/share/doc/mha4rdb/monitoring/grafana-dashboard.json
		/usr/share/doc/mha4rdb/monitoring/mha4rdb-rules.yml
		/usr/share/doc/mha4rdb/samples/accounts-galera.sql
		/usr/share/doc/mha4rdb/samples/accounts-mysql.sql
		/usr/share/doc/mha4rdb/samples/accounts.sql
		/usr/share/doc/mha4rdb/samples/agent-galera.conf
		/usr/share/doc/mha4rdb/samples/agent-none.conf
		/usr/share/doc/mha4rdb/samples/agent.conf
		/usr/share/doc/mha4rdb/samples/backup.conf
		/usr/share/doc/mha4rdb/samples/bird.conf
		/usr/share/doc/mha4rdb/samples/galera.cnf
		/usr/share/doc/mha4rdb/samples/gate.conf
		/usr/share/doc/mha4rdb/samples/hooks.conf
		/usr/share/doc/mha4rdb/samples/mariadb.cnf
		/usr/share/doc/mha4rdb/samples/mysql.cnf
		/usr/share/doc/mha4rdb/samples/vipd.conf
		/usr/share/man/man7/mha4rdb-metrics.7.gz
		/usr/share/man/man8/mha4rdb-agent.8.gz
		/usr/share/man/man8/mha4rdb-backup.8.gz
		/usr/share/man/man8/mha4rdb-dbworker.8.gz
		/usr/share/man/man8/mha4rdb-galera.8.gz
		/usr/share/man/man8/mha4rdb-gate.8.gz
		/usr/share/man/man8/mha4rdb-hooks.8.gz
		/usr/share/man/man8/mha4rdb-rebuild.8.gz
		/usr/share/man/man8/mha4rdb-vipd.8.gz
		/usr/share/mha4rdb/apparmor/mysqld
		/usr/share/mha4rdb/samples/accounts-galera.sql
		/usr/share/mha4rdb/samples/accounts-mysql.sql
		/usr/share/mha4rdb/samples/accounts.sql
		/usr/share/mha4rdb/samples/agent-galera.conf
		/usr/share/mha4rdb/samples/agent-none.conf
		/usr/share/mha4rdb/samples/agent.conf
		/usr/share/mha4rdb/samples/backup.conf
		/usr/share/mha4rdb/restore-by-hand.sh
		/usr/share/mha4rdb/samples/bird.conf
		/usr/share/mha4rdb/samples/galera.cnf
		/usr/share/mha4rdb/samples/gate.conf
		/usr/share/mha4rdb/samples/hooks.conf
		/usr/share/mha4rdb/samples/mariadb.cnf
		/usr/share/mha4rdb/samples/mysql.cnf
		/usr/share/mha4rdb/samples/vipd.conf
		/usr/share/mha4rdb/units/galera.service.conf
		/usr/share/mha4rdb/units/server.service.conf
		/usr/share/mha4rdb/units/server.socket.conf
		/usr/share/polkit-1/rules.d/50-mha4rdb.rules
	END
	printf '/usr/share/doc/mha4rdb/%s\n' docs/*.md docs/*.png
}

arbiter_files() {
	cat <<-END
		/etc/mha4rdb
		/usr/lib/systemd/system/mha4rdb-arbiter.service
		/usr/lib/systemd/system/mha4rdb-garbd@.service
		/usr/lib/sysusers.d/mha4rdb-arbiter.conf
		/usr/lib/tmpfiles.d/mha4rdb-arbiter.conf
		/usr/libexec/mha4rdb/garbd-run
		/usr/sbin/mha4rdb-arbiter
		/usr/share/doc/mha4rdb-arbiter/LICENSE
		/usr/share/doc/mha4rdb-arbiter/copyright
		/usr/share/doc/mha4rdb-arbiter/samples/arbiter.conf
		/usr/share/man/man8/mha4rdb-arbiter.8.gz
		/usr/share/mha4rdb/samples/arbiter.conf
	END
}

client_files() {
	cat <<-END
		/usr/bin/kubectl-mha4rdb
		/usr/bin/mhactl
		/usr/lib/systemd/system/mha4rdb-jobs@.service
		/usr/lib/systemd/system/mha4rdb-nodes.path
		/usr/lib/systemd/system/mha4rdb-nodes.service
		/usr/lib/systemd/system/mha4rdb-services.socket
		/usr/lib/systemd/system/mha4rdb-services@.service
		/usr/sbin/mha4rdb-jobs
		/usr/share/bash-completion/completions/mhactl
		/usr/share/doc/mha4rdb-client/LICENSE
		/usr/share/doc/mha4rdb-client/copyright
		/usr/share/doc/mha4rdb-client/samples/jobs.conf
		/usr/share/fish/vendor_completions.d/mhactl.fish
		/usr/share/man/man1/kubectl-mha4rdb.1.gz
		/usr/share/man/man1/mhactl.1.gz
		/usr/share/man/man5/mha4rdb.conf.5.gz
		/usr/share/man/man7/mha4rdb.7.gz
		/usr/share/man/man8/mha4rdb-jobs.8.gz
		/usr/share/man/man8/mha4rdb-kube.8.gz
		/usr/share/mha4rdb/samples/jobs.conf
		/usr/share/zsh/$1/_mhactl
	END
	printf '/usr/lib/firewalld/services/mha4rdb%s.xml\n' '' -galera -gate -jobs -remote
}

# library_files LIBDIR PACKAGE
library_files() {
	cat <<-END
		$1/libmha4rdb.so.1
		$1/libmha4rdb.so.1.0.0
		/usr/share/doc/$2/LICENSE
		/usr/share/doc/$2/copyright
	END
}

library_dev_files() {
	cat <<-END
		$1/libmha4rdb.a
		$1/libmha4rdb.so
		$1/pkgconfig/mha4rdb.pc
		/usr/include/mha4rdb.h
		/usr/share/doc/$2/LICENSE
		/usr/share/doc/$2/copyright
		/usr/share/doc/$2/examples/follow.c
		/usr/share/doc/$2/examples/spread.c
		/usr/share/man/man3/libmha4rdb.3.gz
	END
	sed -n 's/^	\(mha4rdb_[a-z_]*\);$/\/usr\/share\/man\/man3\/\1.3.gz/p' client/lib/mha4rdb.map
}

needrestart=/etc/needrestart/conf.d/mha4rdb.conf
(host_files && printf '/usr/lib64/%s/plugin/mha4rdb_guard.so\n' mariadb mysql) | LC_ALL=C sort >"$work/host"
(host_files && printf '%s\n' "$needrestart" /usr/lib/mysql/plugin/mha4rdb_guard.so) | LC_ALL=C sort >"$work/host-deb"
arbiter_files | LC_ALL=C sort >"$work/arbiter"
client_files vendor-completions | LC_ALL=C sort >"$work/client"
client_files site-functions | LC_ALL=C sort >"$work/client-rpm"

# ---- the Debian packages ----

# check_deb FILE EXPECTED
check_deb() {
	root=$work/$(basename "$1" .deb)
	dpkg-deb -x "$1" "$root" || fail "$1: cannot be unpacked"
	dpkg-deb -e "$1" "$root/DEBIAN" || fail "$1: has no control files"
	(cd "$root" && find . -path ./DEBIAN -prune -o ! -type d -print -o -path './etc/mha4rdb*' -print) |
		sed 's/^\.//' | LC_ALL=C sort >"$work/actual"
	package=$(dpkg-deb -f "$1" Package)
	printf '%s\n' "/usr/share/doc/$package/changelog.gz" "/usr/share/lintian/overrides/$package" | LC_ALL=C sort - "$2" >"$work/expected"
	same "$1" "$work/expected" "$work/actual"
	owners=$(dpkg-deb -c "$1" | awk '{print $2}' | sort -u)
	[ "$owners" = root/root ] || fail "$1: files belong to others than root: $owners"
	loose=$(find "$root" -path "$root/DEBIAN" -prune -o -type f -perm /022 -print)
	[ -z "$loose" ] || fail "$1: writable by others than root: $loose"
	(cd "$root" && md5sum --quiet -c DEBIAN/md5sums) || fail "$1: its checksums are wrong"
	grep -q '^Depends: .*lib\(c6\|mha4rdb1\) ' "$root/DEBIAN/control" || fail "$1: depends on no library"
	for script in "$root"/DEBIAN/p*; do
		[ ! -e "$script" ] || sh -n "$script" || fail "$1: $script"
	done
}

file=$(only build/deb/mha4rdb_[0-9]*.deb) || exit 1
check_deb "$file" "$work/host-deb"
host=$root

# left_alone FILE: the services that needrestart does not restart, by that file
left_alone() {
	# shellcheck disable=SC2016 # Perl's
	perl -e 'do $ARGV[0]; for my $name (qw(mariadb mysql mysqld mha4rdb-agent mha4rdb-vipd ssh)) {
		print "$name " if grep { "$name.service" =~ $_ } keys %{$nrconf{override_rc}} }' "$1"
}

[ "$(left_alone "$host$needrestart")" = "mha4rdb-agent mha4rdb-vipd " ] || fail "$needrestart: names other services than it should"
sed "s|-e '/run/.*'|1|" "$host$needrestart" >"$work/needrestart.conf"
[ "$(left_alone "$work/needrestart.conf")" = "mariadb mysql mysqld mha4rdb-agent mha4rdb-vipd " ] ||
	fail "$needrestart: names other services of a member than it should"
grep -qx "$needrestart" "$host/DEBIAN/conffiles" || fail "$needrestart: is no conffile"
file=$(only build/deb/mha4rdb-arbiter_*.deb) || exit 1
check_deb "$file" "$work/arbiter"
arbiter=$root
file=$(only build/deb/mha4rdb-client_*.deb) || exit 1
check_deb "$file" "$work/client"
client=$root

# ---- the library ----

libdir=/usr/lib/$(dpkg-architecture -qDEB_HOST_MULTIARCH)
library_files "$libdir" libmha4rdb1 | LC_ALL=C sort >"$work/library-deb"
library_dev_files "$libdir" libmha4rdb-dev | LC_ALL=C sort >"$work/library-dev-deb"
library_files /usr/lib64 mha4rdb-libs | LC_ALL=C sort >"$work/library-rpm"
library_dev_files /usr/lib64 mha4rdb-devel | LC_ALL=C sort >"$work/library-dev-rpm"
file=$(only build/deb/libmha4rdb1_*.deb) || exit 1
check_deb "$file" "$work/library-deb"
library=$root
file=$(only build/deb/libmha4rdb-dev_*.deb) || exit 1
check_deb "$file" "$work/library-dev-deb"
library_dev=$root
# Both in one tree, as they are installed. What a distribution's build would make of the symbols is what the package says.
mkdir -p "$work/library/debian"
cp -a "$library/usr" "$library_dev/usr" "$work/library/"
printf 'Source: mha4rdb\n\nPackage: libmha4rdb1\nArchitecture: any\n' >"$work/library/debian/control"
version=$(dpkg-deb -f "$file" Version)
(cd "$work/library" && dpkg-gensymbols -c4 -plibmha4rdb1 -v"$version" -e"$library$libdir/libmha4rdb.so.1" \
	-I"$library/DEBIAN/symbols" -O"$work/symbols") || fail "libmha4rdb1: its symbols file is not what the library has"
export PKG_CONFIG_SYSROOT_DIR="$work/library" PKG_CONFIG_PATH="$work/library$libdir/pkgconfig"
cat >"$work/user.c" <<'END'
#include <mha4rdb.h>
int main(void)
{
	struct mha4rdb *h;
	int refused = mha4rdb_open("nowhere", NULL, &h);
	mha4rdb_close(h);
	return refused != MHA4RDB_EINVAL || mha4rdb_version() != MHA4RDB_VERSION;
}
END
cp "$work/user.c" "$work/user.cc"
warnings="-Wall -Wextra -Werror -pedantic"
# shellcheck disable=SC2046,SC2086 # words
for compile in "gcc -std=c99 user.c" "g++ -std=c++98 user.cc"; do
	(cd "$work" && $compile $warnings -o user $(pkg-config --cflags --libs mha4rdb) && LD_LIBRARY_PATH="$library$libdir" ./user) ||
		fail "libmha4rdb-dev: $compile"
done
# shellcheck disable=SC2046 # words
(cd "$work" && gcc user.c -o user $(pkg-config --cflags mha4rdb) "$library_dev$libdir/libmha4rdb.a" -lprotobuf-c -lssl -lcrypto && ./user) || fail "libmha4rdb.a"
strange=$(nm -g --defined-only "$library_dev$libdir/libmha4rdb.a" | awk 'NF == 3 && $3 !~ /^mha4rdb_/ {print $3}')
[ -z "$strange" ] || fail "libmha4rdb.a: lets out names that are not its own: $strange"
unset PKG_CONFIG_SYSROOT_DIR PKG_CONFIG_PATH

# ---- the units, users and folders ----

if command -v systemd-analyze >/dev/null; then
	# Verified as units of one host. The packages go into one tree, with a server's unit as Debian has it.
	mkdir -p "$work/all" "$work/all/usr/bin"
	cp -a "$host/usr" "$host/etc" "$work/all/"
	cp -a "$arbiter/usr" "$arbiter/etc" "$client/usr" "$work/all/"
	cp -aL /bin/sh "$work/all/usr/bin/true"
	# shellcheck disable=SC2016 # systemd expands it
	printf '[Unit]\nDescription=server\n[Service]\nType=notify\nExecStart=/usr/bin/true $MYSQLD_OPTS\nRestart=on-abnormal\n' \
		>"$work/all/usr/lib/systemd/system/mariadb.service"
	for unit in mysql mysqld; do
		printf '[Unit]\nDescription=server\n[Service]\nType=notify\nExecStart=/usr/bin/true\nRestart=on-failure\n' \
			>"$work/all/usr/lib/systemd/system/$unit.service"
	done

	# The server's units are under the agent where it is enabled, or runs, and nowhere else.
	mkdir -p "$work/etc/multi-user.target.wants" "$work/run"
	# generate FOLDER [AGENT'S FOLDER]: what the generator makes of $work/etc as /etc/systemd/system and $work/run as /run
	generate() {
		as_root=--user\ --map-root-user
		[ "$(id -u)" != 0 ] || as_root=
		mkdir "$1"
		# shellcheck disable=SC2086,SC2016 # words; the inner shell's
		unshare $as_root --mount sh -ec 'mount --bind "$1/etc" /etc/systemd/system; mount --bind "$1/run" /run; PATH=$4:$PATH exec "$2" "$3"' \
			- "$work" "$host/usr/lib/systemd/system-generators/mha4rdb-generator" "$1" "${2:-$host/usr/sbin}" || fail "mha4rdb-generator"
	}
	generate "$work/foreign"
	[ -z "$(ls "$work/foreign")" ] || fail "mha4rdb-generator: changes the units of a server that is no member's"
	: >"$work/run/mha4rdb-member"
	generate "$work/started"
	rm "$work/run/mha4rdb-member"
	ln -s /usr/lib/systemd/system/mha4rdb-agent.service "$work/etc/multi-user.target.wants/"
	generate "$work/enabled"
	diff -r --no-dereference "$work/started" "$work/enabled" || fail "mha4rdb-generator: a started agent is not the same as an enabled one"
	for unit in mariadb.service mysql.service mysqld.service mariadb.socket; do
		dropin=$(readlink "$work/enabled/$unit.d/50-mha4rdb.conf")
		install -D -m 644 "$host$dropin" "$work/all/usr/lib/systemd/system/$unit.d/50-mha4rdb.conf" || fail "mha4rdb-generator: $unit is not under the agent"
	done

	for unit in mha4rdb-copy mha4rdb-donate mha4rdb-receive mha4rdb-script mha4rdb-server; do
		# a template is verified as an instance of it
		said=$(systemd-analyze verify --man=no --recursive-errors=no --root="$work/all" "$unit.socket" "$unit@1.service" 2>&1)
		[ -z "$said" ] || fail "$unit.socket: $said"
	done
	for unit in mha4rdb-agent mha4rdb-backup mha4rdb-jobs mha4rdb-jobs@shop mha4rdb-garbd@shop mha4rdb-member mha4rdb-vipd mha4rdb-gate mha4rdb-remote mha4rdb-hooks mha4rdb-arbiter mha4rdb-mariadb-follow mariadb mysql mysqld; do
		said=$(systemd-analyze verify --man=no --recursive-errors=no --root="$work/all" "$unit.service" 2>&1)
		[ -z "$said" ] || fail "$unit.service: $said"
	done

	# Only on a member of a Galera cluster does the launcher start the server.
	dropin=mariadb.service.d/51-mha4rdb-galera.conf
	[ ! -h "$work/enabled/$dropin" ] || fail "mha4rdb-generator: the launcher starts a server without Galera"
	printf '#!/bin/sh\nexec %s -c %s "$@"\n' "$host/usr/sbin/mha4rdb-agent" "$host/usr/share/mha4rdb/samples/agent-galera.conf" |
		install -D /dev/stdin "$work/galera-agent/mha4rdb-agent"
	generate "$work/galera" "$work/galera-agent"
	install -m 644 "$host$(readlink "$work/galera/$dropin")" "$work/all/usr/lib/systemd/system/$dropin" || fail "mha4rdb-generator: no launcher for Galera"
	said=$(systemd-analyze verify --man=no --recursive-errors=no --root="$work/all" mariadb.service 2>&1)
	[ -z "$said" ] || fail "mariadb.service with Galera: $said"
fi
if command -v systemd-sysusers >/dev/null; then
	mkdir -p "$work/users/etc"
	cp -a "$host/usr" "$work/users/"
	systemd-sysusers --root="$work/users" "$host/usr/lib/sysusers.d/mha4rdb.conf" >"$work/said" 2>&1 ||
		fail "sysusers: $(cat "$work/said")"
	for user in mha4rdb mha4rdb-vipd mha4rdb-gate mha4rdb-remote mha4rdb-hooks; do
		grep -q "^$user:" "$work/users/etc/passwd" || fail "sysusers: user $user is not made"
	done
	for file in "$host/usr/lib/tmpfiles.d/mha4rdb.conf" "$arbiter/usr/lib/tmpfiles.d/mha4rdb-arbiter.conf"; do
		systemd-tmpfiles --create --root="$work/users" "$file" >"$work/said" 2>&1 || [ "$(id -u)" != 0 ] ||
			fail "tmpfiles: $(cat "$work/said")"
	done
fi

# ---- the manual pages ----

for page in "$host"/usr/share/man/man*/*.gz "$arbiter"/usr/share/man/man*/*.gz "$client"/usr/share/man/man*/*.gz "$library_dev"/usr/share/man/man*/*.gz; do
	[ ! -h "$page" ] || continue # by another name
	gzip -t "$page" || fail "$page"
	gzip -dc "$page" >"$work/$(basename "$page" .gz)"
	mandoc -Tlint -W warning "$work/$(basename "$page" .gz)" || fail "$page"
done

# An upgrade by dpkg -i or rpm -U cannot fetch anything, so the tools for backups are only recommended.
! dpkg-deb -f build/deb/mha4rdb_[0-9]*.deb Depends | grep -wE 'zstd|age|rclone' || fail "mha4rdb: depends on a tool that only backups need"
dpkg-deb -f build/deb/mha4rdb_[0-9]*.deb Depends | grep -qw tzdata || fail "mha4rdb: a leader could lack a schedule's time zone"
dpkg-deb -f build/deb/mha4rdb_[0-9]*.deb Recommends | grep -q 'zstd, age' || fail "mha4rdb: does not recommend zstd and age"

# ---- the version ----

version=$(dpkg-deb -f build/deb/mha4rdb_[0-9]*.deb Version)
for program in "$host"/usr/sbin/mha4rdb-agent "$host"/usr/sbin/mha4rdb-rebuild "$host"/usr/sbin/mha4rdb-vipd "$host"/usr/sbin/mha4rdb-gate "$host"/usr/sbin/mha4rdb-hooks "$host"/usr/sbin/mha4rdb-backup "$arbiter"/usr/sbin/* "$client"/usr/*bin/*; do
	[ "$("$program" -V)" = "$(basename "$program") $version" ] || fail "$program says \"$("$program" -V)\", its package is $version"
done
# In a copy: other tests may be using the build.
cp -a build/release "$work/release"
make -s VERSION=9.8.7 BUILD="$work/release" "$work/release/mhactl" >/dev/null
[ "$("$work/release/mhactl" -V)" = "mhactl 9.8.7" ] ||
	fail "programs that were built before keep their old version when it is another one"

# ---- mhactl, and the samples ----

"$client/usr/bin/mhactl" --version >/dev/null || fail "mhactl does not run"

# complete WORD...: what a shell offers for the last of them
complete_words() {
	# shellcheck disable=SC2016 # the inner shell's
	bash -ec '. "$1"; shift; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _mhactl; echo "${COMPREPLY[@]}"' - \
		"$client/usr/share/bash-completion/completions/mhactl" "$@"
}
[ "$(complete_words mhactl sw)" = switchover ] || fail "completion of a verb"
[ "$(complete_words mhactl -o json switchover --c)" = "--candidate --check" ] || fail "completion of a verb's options"
[ "$(complete_words mhactl key derive --role op)" = operator ] || fail "completion of an option's value"
[ "$(complete_words mhactl status --end)" = --endpoints ] || fail "completion of common options"
[ "$(complete_words mhactl --endpoints db1 : 7422 sw)" = switchover ] || fail "completion behind an address, which bash splits"
[ "$(complete_words mhactl key derive -o Makef)" = Makefile ] || fail "completion of a key's file"
[ "$(complete_words mhactl backup find --s)" = "--since --second" ] || fail "completion of a command's options"
[ "$(complete_words mhactl maintenance db1 o)" = "on off" ] || fail "completion of a verb's second word"
[ "$(complete_words mhactl help job ru)" = run ] || fail "completion behind help"
for shell in zsh fish; do
	! command -v $shell >/dev/null || $shell -n "$client"/usr/share/$shell/vendor*/*mhactl* || fail "completion for $shell"
done

"$client/usr/bin/mhactl" key generate -o "$work/shop.key" 2>/dev/null || fail "mhactl key generate"
echo "password one" >"$work/db.password"
echo "password two" >"$work/replication.password"
chmod 640 "$work"/*.password
# mha4rdb-backup and mha4rdb-jobs also read the agent.conf beside their own file.
sed "s|/etc/mha4rdb/|$work/|" "$host/usr/share/mha4rdb/samples/agent.conf" >"$work/agent.conf"
for sample in "$host"/usr/share/doc/mha4rdb/samples/*.conf "$arbiter"/usr/share/doc/mha4rdb-arbiter/samples/*.conf "$client"/usr/share/doc/mha4rdb-client/samples/*.conf; do
	# The samples name an administrator's files and the packages' users: those of this test stand in.
	sed -e "s|/etc/mha4rdb/|$work/|" -e "s|peer_user = \"mha4rdb\"|peer_user = \"$(id -u)\"|" "$sample" >"$work/sample.conf"
	name=$(basename "$sample" .conf)
	[ "$name" != bird ] || continue # tests/cluster/test_bgp.py runs it
	program=$host/usr/sbin/mha4rdb-${name%-*}
	[ "$name" != arbiter ] || program=$arbiter/usr/sbin/mha4rdb-arbiter
	[ "$name" != jobs ] || program=$client/usr/sbin/mha4rdb-jobs
	"$program" -t -c "$work/sample.conf" || fail "$sample: its program does not accept it"
	# What is in force is printed as a file that means the same, without passwords.
	"$program" -T -c "$work/sample.conf" >"$work/shown.conf" || fail "$sample: -T"
	"$program" -T -c "$work/shown.conf" | sed '1d; s/ *# default//' >"$work/again" || fail "$sample: what -T prints is no configuration"
	sed '1d; s/ *# default//' "$work/shown.conf" | diff -u - "$work/again" || fail "$sample: what -T prints means something else"
	grep -q '# default$' "$work/shown.conf" || fail "$sample: -T marks no defaults"
	! grep -e "password one" -e "password two" -f "$work/shop.key" "$work/shown.conf" || fail "$sample: -T prints secrets"
done

# The unit of a MariaDB server may have MySQL's drop-in, too: a stop is left to systemd then.
sleep 60 &
PATH=$host/usr/sbin:$PATH MAINPID=$! "$host/usr/libexec/mha4rdb/mysqld-stop" "$host/usr/share/doc/mha4rdb/samples/agent.conf" || fail "mysqld-stop on MariaDB"
kill $! || fail "mysqld-stop kills a MariaDB server"

# A start that is to follow reaches the server by its unit's MYSQLD_OPTS, and where the unit knows none by a file of its own.
mkdir "$work/stub" "$work/follow"
cat >"$work/stub/systemctl" <<'END'
#!/bin/sh
case $* in
*ActiveState*) echo inactive ;;
*ExecStart*) echo "$unit" ;;
esac
END
chmod 755 "$work/stub/systemctl"
# shellcheck disable=SC2016 # as systemd tells it
for unit in 'mariadbd $MYSQLD_OPTS' mariadbd; do
	PATH=$work/stub:$PATH RUNTIME_DIRECTORY=$work/follow unit=$unit sh "$host/usr/libexec/mha4rdb/mariadb-follow" || fail "mariadb-follow"
	case $(cat "$work/follow/options") in
	MYSQLD_OPTS=*init-rpl-role=SLAVE*) [ "$unit" != mariadbd ] || fail "mariadb-follow: a unit without MYSQLD_OPTS gets them" ;;
	*)
		[ "$unit" = mariadbd ] || fail "mariadb-follow: MYSQLD_OPTS is not set"
		env "$(cat "$work/follow/options")" mariadbd --print-defaults | grep -q "init_rpl_role=SLAVE" || fail "mariadb-follow: the server does not read its file"
		;;
	esac
done

# ---- the RPM packages ----

# check_rpm FILE EXPECTED
check_rpm() {
	# Folders are listed too; only those in /etc count.
	rpm -qp --dbpath "$work/rpmdb" --queryformat '[%{FILEMODES:perms} %{FILEUSERNAME} %{FILENAMES}\n]' "$1" >"$work/listed" ||
		fail "$1: cannot be read"
	awk '$3 ~ /^\/etc\/mha4rdb/ || $1 !~ /^d/ {print $3}' "$work/listed" | LC_ALL=C sort >"$work/actual"
	same "$1" "$2" "$work/actual"
	strange=$(awk '$2 != "root"' "$work/listed")
	[ -z "$strange" ] || fail "$1: files belong to others than root: $strange"
}

if command -v rpm >/dev/null; then
	file=$(only build/rpm/RPMS/*/mha4rdb-libs-*.rpm) || exit 1
	check_rpm "$file" "$work/library-rpm"
	file=$(only build/rpm/RPMS/*/mha4rdb-devel-*.rpm) || exit 1
	check_rpm "$file" "$work/library-dev-rpm"
	file=$(only build/rpm/RPMS/*/mha4rdb-[0-9]*.rpm) || exit 1
	check_rpm "$file" "$work/host"
	file=$(only build/rpm/RPMS/*/mha4rdb-arbiter-*.rpm) || exit 1
	check_rpm "$file" "$work/arbiter"
	file=$(only build/rpm/RPMS/*/mha4rdb-client-*.rpm) || exit 1
	check_rpm "$file" "$work/client-rpm"
fi

if [ "$failures" != 0 ]; then
	echo "packaging: $failures failures" >&2
	exit 1
fi
echo "packaging: all is as expected"
