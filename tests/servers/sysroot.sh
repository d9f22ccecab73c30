#!/bin/sh
# sysroot.sh [--alone] SUITE ARCHITECTURE DIRECTORY PACKAGE...: unpacks these packages of a Debian suite into DIRECTORY, with all that they
# need unless --alone is given. They come from the same archive as the machine's other packages, and its dpkg learns nothing of them:
# ask `dpkg-query --admindir=DIRECTORY/var/lib/dpkg`.
set -eu

fetch="--no-install-recommends --download-only install"
if [ "$1" = --alone ]; then
    fetch=download
    shift
fi
suite=$1
architecture=$2
final=$(realpath -m "$3")
shift 3
# The folder appears whole or not at all.
root=$final.new
apt=$root/apt
rm -rf "$root"
mkdir -p "$apt/lists/partial" "$apt/cache/archives/partial" "$root/usr/lib" "$root/var/lib/dpkg/info"
ln -s usr/lib "$root/lib"

# shellcheck disable=SC2016  # apt's own variables
archive=$(apt-get indextargets --format '$(REPO_URI) $(COMPONENT)' 'Created-By: Packages' |
    awk '$2 == "main" && $1 ~ /\/debian\/?$/ { print $1; exit }')
[ -n "$archive" ] || { echo "sysroot.sh: no Debian archive among this machine's package sources" >&2; exit 1; }
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $archive $suite main" >"$apt/sources.list"
: >"$apt/status"
own_apt() {
    apt-get -q -y -o "Dir::Etc::sourcelist=$apt/sources.list" -o Dir::Etc::sourceparts=- \
        -o "Dir::State=$apt" -o "Dir::State::lists=$apt/lists" -o "Dir::State::status=$apt/status" -o "Dir::Cache=$apt/cache" \
        -o "APT::Architecture=$architecture" -o "APT::Architectures=$architecture" \
        -o APT::Sandbox::User=root -o Acquire::Languages=none -o Acquire::Retries=3 "$@"
}
# shellcheck disable=SC2086  # words
(cd "$apt/cache/archives" && own_apt update && own_apt $fetch "$@") >"$apt/log" 2>&1 || { cat "$apt/log" >&2; exit 1; }
for package in "$apt"/cache/archives/*.deb; do
    dpkg-deb --fsys-tarfile "$package" | tar -xv --no-same-owner --keep-directory-symlink -C "$root" >"$apt/files"
    sed 's|^\./$|/.|; s|^\.||; s|/$||' "$apt/files" >"$root/var/lib/dpkg/info/$(dpkg-deb --field "$package" Package).list"
    { dpkg-deb --field "$package" && printf 'Status: install ok unpacked\n\n'; } >>"$root/var/lib/dpkg/status"
done
rm -rf "$apt"
# An absolute link would lead to this machine's own files.
find "$root" -type l -lname '/*' | while read -r link; do
    ln -sfn "$final$(readlink "$link")" "$link"
done
rm -rf "$final"
mv "$root" "$final"
