#!/usr/bin/env bash
# Collects the packages of a build, and writes their checksums.  Called by `make artifacts`.
#
#     collect.sh BUILD-DIRECTORY VERSION NEW-DIRECTORY IMAGE-ROOT     the paths are absolute
set -eu -o pipefail
build=$1 version=$2 out=$3 image=$4
seconds=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct)}
group=$(sed -n 's/^maven-group = //p' etc/release/names.conf)

# add_to ARCHIVE OWNER TAR-ARGUMENT...
add_to() {
	tar -rf "$out/$1.tar" --sort=name --mtime="@$seconds" --numeric-owner --owner="$2" --group="$2" "${@:3}"
}

add_java() (
	add_to "synod-jars-$version" 0 -C "$build/java" jars
	# The other libraries have Synod's licence.
	add_to "synod-jars-$version" 0 --transform 's,.*/,,;s,^,jars/,' LICENSE client/java/licenses/pcollections.txt
	cd "$build/java/repository"
	add_to "synod-maven-$version" 0 "${group//.//}"/synod-*/"$version"/*.{jar,pom}
)

# As in the Dockerfile, a new volume gets the owner of /data.
add_image() {
	local name
	name=synod-image-$version-$(dpkg --print-architecture)
	add_to "$name" 0 -C "$image" .
	mkdir -m 755 "$out/data"
	add_to "$name" 65532 -C "$out" ./data
	rmdir "$out/data"
}

mkdir "$out"
cp "$build/synod-$version.tar.gz" "$build"/package/*.deb "$build"/wheel/*.whl "$build"/typescript/*.tgz "$out"
add_java
add_image
cd "$out"
gzip -n ./*.tar
sums=$(sha256sum -- *)
tee SHA256SUMS <<<"$sums"
