#!/bin/bash
# image.sh NAME:TAG VERSION FOLDER PROGRAM... writes FOLDER/mha4rdb.tar, an OCI archive with Docker's manifest.json. Run it by `make image`.
#
# /mha4rdb is copied into the user's database container, whose C library may be older than ours, so the programs bring their own loader and
# libraries. No environment variable points to these, so the server and its tools never load them.
# The first layer holds Debian's files and is rebuilt only when they change; the second holds ours. The same input gives the same archive.
set -euo pipefail
shopt -s nullglob inherit_errexit
export LC_ALL=C
umask 022

image=$1 version=$2 out=$3
programs=("${@:4}")
certificates=/etc/ssl/certs/ca-certificates.crt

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
	local to=$1 package packages

	mapfile -t packages < <(realpath "${@:2}" | sed 'p; s|^/usr||' | { xargs dpkg-query --search 2>/dev/null || true; } |
		sed '/^diversion /d; s/: .*//' | sort -u)
	packages+=(ca-certificates)
	for package in "${packages[@]}"; do
		install -D -m 644 "/usr/share/doc/${package%:*}/copyright" "$to/${package%:*}/copyright"
	done
	cp -r /usr/share/common-licenses "$to"
	{
		echo "This image contains files from these Debian packages, changed only in their loader and library paths."
		echo "Each is followed by its source packages, which https://snapshot.debian.org/ keeps, with their licences."
		dpkg-query --show --showformat='\n${Package}: ${source:Package} (= ${source:Version}) ${Built-Using}\n' "${packages[@]}"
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
	local guard

	install -D -s -t "$1/mha4rdb/bin" "${programs[@]}"
	relocate "$1"/mha4rdb/bin/*
	install -D -t "$1/mha4rdb/libexec" packaging/libexec/{mariadb-*,mysql*,postgresql-before-start,postgresql-receive}
	mv "$1"/mha4rdb/bin/{mariadb-trim-binlog,mha4rdb-galera} "$1/mha4rdb/libexec"
	install -D -m 644 -t "$1/mha4rdb/samples" packaging/samples/*
	install -D -s -t "$1/mha4rdb/lib/mariadb" "${programs[0]%/*}/mha4rdb_guard.so"
	for guard in build/guard/*/mha4rdb_guard.so; do
		install -D -s "$guard" "$1/mha4rdb/lib/postgresql/${guard#build/guard/}"
	done
	install -D -m 644 -t "$1/licenses/mha4rdb" LICENSE
	mkdir "$1/etc"
	echo 'mha4rdb:x:999:999::/nonexistent:/bin/false' >"$1/etc/passwd"
	echo 'mha4rdb:x:999:' >"$1/etc/group"
}

archive() { tar --create --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --mode=g-s --directory "$@"; }

# make_layer NAME writes NAME.tar.gz, and NAME.digests with its digests before and after compression.
make_layer() {
	local layer=$out/$1

	rm -rf "$layer" "$layer".*
	"fill_$1" "$layer"
	archive "$layer" . >"$layer.tar"
	gzip -n -4 --keep "$layer.tar"
	echo "$(digest <"$layer.tar") $(digest <"$layer.tar.gz")" >"$layer.digests"
	rm -r "$layer" "$layer.tar"
}

# add_blob TYPE FILE [DIGEST] prints the fields of the blob's descriptor.
add_blob() {
	local sum=${3:-$(digest <"$2")}

	ln "$2" "$out/layout/blobs/sha256/$sum"
	printf '"mediaType": "application/vnd.oci.image.%s", "digest": "sha256:%s", "size": %s' "$1" "$sum" "$(stat -c %s "$2")"
}

make_archive() {
	local debian ours architecture

	read -ra debian <"$out/debian.digests"
	read -ra ours <"$out/ours.digests"
	architecture=$(dpkg --print-architecture | sed 's/ppc64el/ppc64le/')
	rm -rf "$out/layout"
	mkdir -p "$out/layout/blobs/sha256"
	cat >"$out/config.json" <<-END
		{"os": "linux", "architecture": "$architecture",
		 "config": {"User": "999:999", "Env": ["PATH=/mha4rdb/bin"], "Entrypoint": ["/mha4rdb/bin/mha4rdb-kube"],
		            "Labels": {"org.opencontainers.image.title": "mha4rdb", "org.opencontainers.image.version": "$version"}},
		 "rootfs": {"type": "layers", "diff_ids": ["sha256:${debian[0]}", "sha256:${ours[0]}"]}}
	END
	cat >"$out/manifest.json" <<-END
		{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
		 "config": {$(add_blob config.v1+json "$out/config.json")},
		 "layers": [{$(add_blob layer.v1.tar+gzip "$out/debian.tar.gz" "${debian[1]}")},
		            {$(add_blob layer.v1.tar+gzip "$out/ours.tar.gz" "${ours[1]}")}]}
	END
	cat >"$out/layout/index.json" <<-END
		{"schemaVersion": 2,
		 "manifests": [{$(add_blob manifest.v1+json "$out/manifest.json"),
		                "annotations": {"io.containerd.image.name": "$image", "org.opencontainers.image.ref.name": "$image"}}]}
	END
	cat >"$out/layout/manifest.json" <<-END
		[{"Config": "blobs/sha256/$(digest <"$out/config.json")", "RepoTags": ["$image"],
		  "Layers": ["blobs/sha256/${debian[1]}", "blobs/sha256/${ours[1]}"]}]
	END
	echo '{"imageLayoutVersion": "1.0.0"}' >"$out/layout/oci-layout"
	archive "$out/layout" oci-layout index.json manifest.json blobs >"$out/mha4rdb.tar.new"
	mv "$out/mha4rdb.tar.new" "$out/mha4rdb.tar"
	rm -r "$out/layout" "$out"/{config,manifest}.json
}

[[ $image =~ ^[a-z0-9][a-z0-9._:-]*/[a-z0-9._/-]+:[A-Za-z0-9_][A-Za-z0-9._-]*$ ]] ||
	fail "\"$image\" is not REGISTRY/NAME:TAG; write it like IMAGE=registry.example.com/mha4rdb:$version"
command -v dpkg-query >/dev/null || fail "the image is made from Debian's packages; build it on Debian"
tools=(/usr/bin/{age,age-keygen,rclone,zstd})
# MySQL's default authentication, which MariaDB's client library loads as a plugin.
plugin=/usr/lib/$(gcc -print-multiarch)/libmariadb3/plugin/caching_sha2_password.so
for file in /usr/bin/patchelf "${tools[@]}" "$plugin" $certificates; do
	[ -e "$file" ] || fail "$file is missing; run: sudo make image-deps"
done

loader=$(patchelf --print-interpreter "${programs[0]}")
mapfile -t libraries < <({
	ldd "${programs[@]}" "${tools[@]}" "$plugin" | sed -n 's|^\t[^/]*\(/[^ ]*\) (0x.*|\1|p'
	gcc -print-file-name=libgcc_s.so.1 # glibc loads it to end a thread
} | awk -F/ '!seen[$NF]++' | sort)

mkdir -p "$out"
inputs=$({ cat "$0" && stat -L -c '%n %s %Y' "${tools[@]}" "${libraries[@]}" "$plugin" $certificates; } | digest)
if [ ! -e "$out/debian.$inputs" ]; then
	make_layer debian
	touch "$out/debian.$inputs"
fi
make_layer ours
make_archive
echo "  IMAGE $out/mha4rdb.tar: $image, $(du -m --apparent-size "$out/mha4rdb.tar" | cut -f1) MB"
