#!/bin/sh
# repository.sh PACKAGES OUTPUT [KEY]: makes OUTPUT a dnf repository of the packages in the folders below PACKAGES. They and the index are signed.
# KEY names a secret key in the caller's keyring. Without it, one is generated in OUTPUT-key and reused from then on.
set -eu
umask 022

packages=$1
output=$(realpath -m "$2")
key=${3:-}
new=$output.new
algorithm=rsa3072
# shellcheck source=packaging/signing-key.sh
. "${0%/*}/../signing-key.sh"

if gpg --with-colons --list-secret-keys "$key" | awk -F: '($1 == "sec" || $1 == "ssb") && $12 ~ /s/ && $4 != 1' | grep -q .; then
	echo "repository: the key $key does not sign with RSA, which the rpm of Red Hat 9 needs; make one: gpg --quick-generate-key NAME $algorithm sign" >&2
	exit 1
fi

# Built next to the old repository, which a failure leaves intact.
rm -rf "$new"
install -d "$new"
install -m 644 "$packages"/*/*.rpm "$new"
# Red Hat 9 refuses SHA-1.
said=$(rpmsign --define "__gpg $(command -v gpg)" --define "_gpg_name $key" --define "_gpg_digest_algo sha256" --addsign "$new"/*.rpm 2>&1) ||
	{ echo "$said" >&2 && exit 1; }
createrepo_c --quiet --no-database "$new"
gpg --quiet --local-user "$key" --digest-algo SHA256 --armor --detach-sign "$new/repodata/repomd.xml"
gpg --armor --export-options export-minimal --export "$key" >"$new/RPM-GPG-KEY-mha4rdb"
cat >"$new/mha4rdb.repo" <<-END
	[mha4rdb]
	name=mha4rdb
	baseurl=file:///srv/mha4rdb
	gpgcheck=1
	repo_gpgcheck=1
	gpgkey=file:///etc/pki/rpm-gpg/RPM-GPG-KEY-mha4rdb
END
rm -rf "$output"
mv "$new" "$output"
