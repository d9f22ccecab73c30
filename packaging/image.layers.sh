#!/bin/bash
# image.layers.sh FOLDER SYSROOT CROSS GUARDS PROGRAM... writes one architecture's two layers to FOLDER, for image.sh. For this machine's own,
# SYSROOT and the prefix CROSS are empty. GUARDS has those for PostgreSQL. Run it by `make image`.
#
# /mha4rdb is copied into the user's database container, whose C library may be older than ours, so the programs bring their own loader and
# libraries. No environment variable points to these, so the server and its tools never load them.
# The first layer holds Debian's files and is rebuilt only when they change; the second holds ours.
set -euo pipefail
shopt -s nullglob inherit_errexit
export LC_ALL=C
umask 022

out=$1 root=$2 cross=$3 guards=$4
programs=("${@:5}")
certificates=/etc/ssl/certs/ca-certificates.crt # this machine's, for each architecture

fail() {
	echo "make image: $*" >&2
	exit 1
}

digest() { sha256sum | cut -d' ' -f1; }

# Unlike RUNPATH, RPATH also applies to the libraries' own dependencies. patchelf 0.14 can corrupt a file if it makes both changes at once.
relocate() {
	patchelf --set-interpreter "/mha4rdb/lib/${loader##*/}" "$@"
	patchelf --force-rpath --set-rpath /mha4rdb/lib "$@"
}

# copy_licences FOLDER FILE...: dpkg may know a file by its path without /usr.
copy_licences() {
	local to=$1 known=--admindir=$root/var/lib/dpkg package packages

	mapfile -t packages < <(realpath --relative-to="$root/" "${@:2}" | sed 's|^|/|p; s|^/usr||' | { xargs dpkg-query "$known" --search 2>/dev/null || true; } |
		sed '/^diversion /d; s/: .*//' | sort -u)
	packages+=(ca-certificates)
	for package in "${packages[@]}"; do
		install -D -m 644 "$root/usr/share/doc/${package%:*}/copyright" "$to/${package%:*}/copyright"
	done
	cp -r /usr/share/common-licenses "$to"
	{
		echo "This image contains files from these Debian packages, changed only in their loader and library paths."
		echo "Each is followed by its source packages, which https://snapshot.debian.org/ keeps, with their licences."
		dpkg-query "$known" --show --showformat='\n${Package}: ${source:Package} (= ${source:Version}) ${Built-Using}\n' "${packages[@]}"
	} >"$to/README"
}

fill_debian() {
	install -D -t "$1/mha4rdb/bin" "${tools[@]}"
	relocate "$1"/mha4rdb/bin/*
	install -D -t "$1/mha4rdb/lib" "${libraries[@]}"
	install -D -t "$1/mha4rdb/lib/plugin" "$plugin"
	install -m 644 $certificates "$1/mha4rdb"
	copy_licences "$1/licenses" "${tools[@]}" "${libraries[@]}" "$plugin"
}

fill_ours() {
	local strip=(install -D -s "--strip-program=${cross}strip") guard

	"${strip[@]}" -t "$1/mha4rdb/bin" "${programs[@]}"
	relocate "$1"/mha4rdb/bin/*
	install -D -t "$1/mha4rdb/libexec" packaging/libexec/{mariadb-*,mysql*,postgresql-before-start,postgresql-receive}
	mv "$1"/mha4rdb/bin/{mariadb-trim-binlog,mha4rdb-galera} "$1/mha4rdb/libexec"
	install -D -m 644 -t "$1/mha4rdb/samples" packaging/samples/*
	"${strip[@]}" -t "$1/mha4rdb/lib/mariadb" "${programs[0]%/*}/mha4rdb_guard.so"
	for guard in "$guards"/*/mha4rdb_guard.so; do
		"${strip[@]}" "$guard" "$1/mha4rdb/lib/postgresql/${guard#"$guards"/}"
	done
	install -D -m 644 -t "$1/licenses/mha4rdb" LICENSE
	mkdir "$1/etc"
	echo 'mha4rdb:x:999:999::/nonexistent:/bin/false' >"$1/etc/passwd"
	echo 'mha4rdb:x:999:' >"$1/etc/group"
}

# make_layer NAME writes NAME.tar.gz, and NAME.digests with its digests before and after compression.
make_layer() {
	local layer=$out/$1

	rm -rf "$layer" "$layer".*
	"fill_$1" "$layer"
	tar --create --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --mode=g-s --directory "$layer" . >"$layer.tar"
	gzip -n -4 --keep "$layer.tar"
	echo "$(digest <"$layer.tar") $(digest <"$layer.tar.gz")" >"$layer.digests"
	rm -r "$layer" "$layer.tar"
}

# find_library NAME
find_library() {
	local path

	for path in "$root"{,/usr}"/lib/$triplet/$1"; do
		[ ! -e "$path" ] || { echo "$path" && return; }
	done
	fail "$1 is not in $root/usr/lib/$triplet"
}

# add_needed FILE... adds what they load to `libraries`. ldd cannot do that for another architecture.
add_needed() {
	local name path new=()

	for name in $(readelf --dynamic "$@" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p' | sort -u); do
		[[ "${libraries[*]} " != *"/$name "* ]] || continue
		path=$(find_library "$name")
		libraries+=("$path") new+=("$path")
	done
	[ ${#new[@]} = 0 ] || add_needed "${new[@]}"
}

triplet=$("${cross}gcc" -print-multiarch)
tools=("$root"/usr/bin/{age,age-keygen,rclone,zstd})
# MySQL's default authentication, which MariaDB's client library loads as a plugin.
plugin=$root/usr/lib/$triplet/libmariadb3/plugin/caching_sha2_password.so
for file in /usr/bin/patchelf "${tools[@]}" "$plugin" $certificates; do
	[ -e "$file" ] || fail "$file is missing; run: sudo make image-deps"
done

loader=$(patchelf --print-interpreter "${programs[0]}")
libraries=("$(find_library libgcc_s.so.1)") # glibc loads it to end a thread
add_needed "${programs[@]}" "${tools[@]}" "$plugin"

mkdir -p "$out"
inputs=$({ cat "$0" && stat -L -c '%n %s %Y' "${tools[@]}" "${libraries[@]}" "$plugin" $certificates; } | digest)
if [ ! -e "$out/debian.$inputs" ]; then
	make_layer debian
	touch "$out/debian.$inputs"
fi
make_layer ours
