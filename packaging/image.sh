#!/bin/bash
# image.sh NAME:TAG VERSION FOLDER ARCHITECTURE... writes FOLDER/mha4rdb.tar from the layers that image.layers.sh has put in each
# FOLDER/ARCHITECTURE. It is an OCI archive, with Docker's manifest.json for the first architecture. Run it by `make image`.
# The same input gives the same archive.
set -euo pipefail
shopt -s inherit_errexit
export LC_ALL=C
umask 022

image=$1 version=$2 out=$3
architectures=("${@:4}")
blobs=$out/layout/blobs/sha256

digest() { sha256sum | cut -d' ' -f1; }

# add_blob TYPE FILE [DIGEST] prints the fields of the blob's descriptor.
add_blob() {
	local sum=${3:-$(digest <"$2")}

	ln -f "$2" "$blobs/$sum"
	printf '"mediaType": "application/vnd.oci.image.%s", "digest": "sha256:%s", "size": %s' "$1" "$sum" "$(stat -c %s "$2")"
}

# add_image ARCHITECTURE prints the fields of its manifest's descriptor.
add_image() {
	local folder=$out/$1 platform="\"os\": \"linux\", \"architecture\": \"${1/ppc64el/ppc64le}\"" debian ours

	read -ra debian <"$folder/debian.digests"
	read -ra ours <"$folder/ours.digests"
	cat >"$folder/config.json" <<-END
		{$platform,
		 "config": {"User": "999:999", "Env": ["PATH=/mha4rdb/bin"], "Entrypoint": ["/mha4rdb/bin/mha4rdb-kube"],
		            "Labels": {"org.opencontainers.image.title": "mha4rdb", "org.opencontainers.image.version": "$version"}},
		 "rootfs": {"type": "layers", "diff_ids": ["sha256:${debian[0]}", "sha256:${ours[0]}"]}}
	END
	cat >"$folder/manifest.json" <<-END
		{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.manifest.v1+json",
		 "config": {$(add_blob config.v1+json "$folder/config.json")},
		 "layers": [{$(add_blob layer.v1.tar+gzip "$folder/debian.tar.gz" "${debian[1]}")},
		            {$(add_blob layer.v1.tar+gzip "$folder/ours.tar.gz" "${ours[1]}")}]}
	END
	[ -e "$out/layout/manifest.json" ] || cat >"$out/layout/manifest.json" <<-END
		[{"Config": "blobs/sha256/$(digest <"$folder/config.json")", "RepoTags": ["$image"],
		  "Layers": ["blobs/sha256/${debian[1]}", "blobs/sha256/${ours[1]}"]}]
	END
	echo "$(add_blob manifest.v1+json "$folder/manifest.json"), \"platform\": {$platform}"
}

rm -rf "$out/layout"
mkdir -p "$blobs"
manifests=''
for architecture in "${architectures[@]}"; do
	named=$(add_image "$architecture")
	manifests+="${manifests:+, }{$named}"
done
# A name stands for one descriptor, so several images need an index of their own.
if [ ${#architectures[@]} -gt 1 ]; then
	echo "{\"schemaVersion\": 2, \"mediaType\": \"application/vnd.oci.image.index.v1+json\", \"manifests\": [$manifests]}" >"$out/layout/all.json"
	named=$(add_blob index.v1+json "$out/layout/all.json")
fi
cat >"$out/layout/index.json" <<-END
	{"schemaVersion": 2,
	 "manifests": [{$named,
	                "annotations": {"io.containerd.image.name": "$image", "org.opencontainers.image.ref.name": "$image"}}]}
END
echo '{"imageLayoutVersion": "1.0.0"}' >"$out/layout/oci-layout"
tar --create --sort=name --mtime=@0 --owner=0 --group=0 --numeric-owner --mode=g-s --directory "$out/layout" oci-layout index.json manifest.json blobs \
	>"$out/mha4rdb.tar.new"
mv "$out/mha4rdb.tar.new" "$out/mha4rdb.tar"
rm -r "$out/layout"
echo "$image ${architectures[*]/ppc64el/ppc64le}" >"$out/made"
echo "  IMAGE $out/mha4rdb.tar: $image for ${architectures[*]}, $(du -m --apparent-size "$out/mha4rdb.tar" | cut -f1) MB"
