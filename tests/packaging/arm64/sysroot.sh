#!/usr/bin/env bash
# Unpacks Debian's arm64 packages and their dependencies into a directory.  The host's packages do not change.
#
#     sysroot.sh DIRECTORY PACKAGE...
set -eu
root=${1:?usage: $0 DIRECTORY PACKAGE...}
shift
state=$(mktemp -d)
trap 'rm -rf "$state"' EXIT
chmod 755 "$state" # apt downloads as the user _apt
mkdir -p "$root" "$state/lists/partial" "$state/archives/partial"
touch "$state/status"

apt_arm64() {
	apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o Acquire::Languages=none \
		-o Dir::State="$state" -o Dir::State::status="$state/status" -o Dir::Cache="$state" "$@"
}

echo "  APT  for arm64: $*"
apt_arm64 update
apt_arm64 install -y --download-only --no-install-recommends "$@"
for package in "$state"/archives/*.deb; do
	dpkg-deb -x "$package" "$root"
done
# Packages for a merged /usr expect this link.
[ -e "$root/lib" ] || ln -s usr/lib "$root/lib"
# An absolute link would lead to the host's files.
find "$root" -type l -lname '/*' | while read -r link; do
	ln -sfnr "$root$(readlink "$link")" "$link"
done
