#!/bin/sh
# repository.sh PACKAGES OUTPUT [KEY]: makes OUTPUT a flat, signed apt repository of the packages in the folder PACKAGES.
# KEY names a secret key in the caller's keyring. Without it, one is generated in OUTPUT-key and reused from then on.
set -eu
umask 022 # apt reads the repository as the user _apt

packages=$1
output=$(realpath -m "$2")
key=${3:-}
new=$output.new

algorithm=ed25519
# shellcheck source=packaging/signing-key.sh
. "${0%/*}/../signing-key.sh"

# Built next to the old repository, which a failure leaves intact.
rm -rf "$new"
install -d "$new"
install -m 644 "$packages"/*.deb "$new"
rm -f "$new"/mha4rdb_postgresql_*.deb # a second name: see build.sh
(
	cd "$new"
	said=$(dpkg-scanpackages --multiversion . 2>&1 >Packages) || { echo "$said" >&2 && exit 1; }
	cat >Release <<-END
		Origin: mha4rdb
		Label: mha4rdb
		Date: $(date -Ru)
		SHA256:
		 $(sha256sum <Packages | cut -d' ' -f1) $(wc -c <Packages) Packages
	END
)
gpg --quiet --local-user "$key" --digest-algo SHA512 --clearsign <"$new/Release" >"$new/InRelease"
gpg --no-armor --export-options export-minimal --export "$key" >"$new/mha4rdb.gpg"
rm -rf "$output"
mv "$new" "$output"
