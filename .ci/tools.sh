#!/usr/bin/env bash
# Installs the optional tools of the tests.  Without one a test skips a part, and with CI=true it fails.
set -eu
cd "$(dirname "$0")/.."
place=$PWD/build/ci
mkdir -p "$place"

tests/install-packages.sh chromium-headless-shell chromium libnss3-tools fonts-dejavu-core fish haproxy nginx-light \
	dnsmasq-base node-typescript musl-tools bsdutils curl git cmake man-db clang-22
command -v systemd-analyze >/dev/null || tests/install-packages.sh systemd
command -v ping >/dev/null || tests/install-packages.sh iputils-ping

# unpack PACKAGE PROGRAM: only this program of a package that would also start a server.
unpack() {
	! command -v "$2" >/dev/null || return 0
	(cd "$place" && apt-get download -qq "$1" && dpkg-deb --fsys-tarfile "$1"_*.deb | tar -x "./usr/bin/$2")
	install "$place/usr/bin/$2" /usr/local/bin/
}
unpack prometheus promtool
unpack etcd-server etcd

if ! command -v validate-api >/dev/null; then
	command -v npm >/dev/null || tests/install-packages.sh npm
	npm install -g --no-audit --no-fund @seriousme/openapi-schema-validator
fi

# Debian has no package of these.
for program in consul actionlint; do
	[ ! -x "$place/$program/bin/$program" ] || continue
	command -v micromamba >/dev/null || { echo "micromamba is missing: it installs $program from conda-forge"; exit 1; }
	micromamba create -y -q -p "$place/$program" --override-channels -c conda-forge "$program"
done
