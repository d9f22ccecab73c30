#!/bin/sh
# apt accepts the repository, and refuses it once any part is changed. Installs nothing. Run after `make deb`, from the top folder.
set -eu

work=$(mktemp -d)
export GNUPGHOME="$work/operator" APT_CONFIG="$work/apt.conf" LC_ALL=C
trap 'gpgconf --kill gpg-agent; rm -rf "$work"' EXIT
chmod 755 "$work"
mkdir -m 700 "$GNUPGHOME"
mkdir -p "$work/apt/etc/apt/apt.conf.d" "$work/apt/etc/apt/preferences.d" "$work/apt/etc/apt/sources.list.d"
printf 'Dir "%s";\nDir::State::status "/dev/null";\n' "$work/apt" >"$APT_CONFIG"
echo "deb [signed-by=$work/trusted.gpg] file:$work/served ./" >"$work/apt/etc/apt/sources.list"

fail() {
	cat "$work/said" >&2
	echo "FAILED: repository: $*" >&2
	exit 1
}

build() {
	sh packaging/deb/repository.sh build/deb "$work/repository" "$@" >"$work/said" 2>&1
}

serve() {
	rm -rf "$work/served"
	cp -a "$work/repository" "$work/served"
}

# Downloads every package, as a host that has not seen the repository before.
download() {
	rm -rf "$work/apt/var" "$work/got"
	mkdir -p "$work/apt/var/lib/apt/lists" "$work/apt/var/cache/apt"
	mkdir -m 777 "$work/got"
	names=$(for file in build/deb/*.deb; do dpkg-deb -f "$file" Package; done | sort -u)
	# shellcheck disable=SC2086 # a list of words
	(cd "$work/got" && apt-get update && apt-get download $names) >"$work/said" 2>&1
}

accepted() {
	download || fail "apt refuses $1"
	! grep -q '^[WE]:' "$work/said" || fail "apt warns about $1"
	for file in build/deb/*.deb; do
		cmp "$file" "$work/got/$(dpkg-deb -f "$file" Package)"_*.deb || fail "$file is not in $1"
	done
}

# refused WHAT REASON
refused() {
	! download || fail "apt accepts $1"
	grep -Eq "$2" "$work/said" || fail "apt refuses $1 for another reason"
	serve
}

(umask 077 && build) || fail "it cannot be built"
cp "$work/repository/mha4rdb.gpg" "$work/trusted.gpg"
[ "$(find "$work/repository" -mindepth 1 ! -name '*.deb' -printf '%P\n' | sort | xargs)" = "InRelease Packages Release mha4rdb.gpg" ] ||
	fail "it has unexpected files"
! gpg --list-packets "$work/trusted.gpg" 2>&1 | grep -q secret || fail "the secret key is published"
serve
accepted "a new repository"

printf changed | dd of="$(echo "$work"/served/mha4rdb_*.deb)" bs=1 seek=100000 conv=notrunc status=none
refused "a changed package" "Hash Sum mismatch"
sed -i 's/^Priority: optional/Priority: required/' "$work/served/Packages"
refused "a changed index" "Hash Sum mismatch"
sed -i 's/^Label: mha4rdb/Label: another/' "$work/served/InRelease"
refused "a changed release file" "BADSIG|manipulated"
rm "$work/served/InRelease"
refused "a repository without its signature" "is not signed"

build || fail "it cannot be rebuilt"
! build "no such key" || fail "a missing key goes unnoticed"
serve
accepted "a rebuilt repository, after a build that failed"

gpg --batch --quiet --passphrase '' --quick-generate-key "The operator's key" ed25519 sign never
build "The operator's key" || fail "it cannot be built with the operator's key"
serve
refused "another key's signature" "NO_PUBKEY|Missing key"
gpg --export >"$work/trusted.gpg"
accepted "the operator's signature"
echo "packaging-repository: all is as expected"
