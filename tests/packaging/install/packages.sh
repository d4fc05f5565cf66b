#!/usr/bin/env bash
# The Debian packages on a machine that has never seen this source: install them with dpkg, build programs
# against them, run the server, remove everything, and upgrade from earlier packages.  The machine is this one under
# an overlay, which nothing gets through to, in a network of its own.
set -eu
cd "$(dirname "$0")/../../.."
: "${MAKE_PROGRAM:=make}" "${BUILD:=$PWD/build}"
unset MAKEFLAGS MAKELEVEL MFLAGS
place=$(mktemp -d)
trap 'rm -rf "$place"' EXIT

skip() {
	echo "packages: skipped: $*"
	exit 0
}

fail() {
	echo "$*"
	exit 1
}
export -f fail

# Within the machine.  What a user does, in order.
use_packages() {
	set -x
	local pid deb names=()
	ip link set lo up
	rm -f /etc/dpkg/dpkg.cfg.d/* # images of containers leave out what people read, and answer dpkg's questions
	rm -f /var/lib/man-db/auto-update # it would index all pages after each installation
	dpkg -i /packages/*.deb
	cd /root
	man -w 1 synod && man -w 8 synodd && man -w 5 synod.conf && man -w 3 synod_put
	man -w 8 synodd-setup synod-agent
	[ "$(dpkg -L synod | grep -cE '/(bin/synod-nginx|man1/synod-nginx.1.gz)$')" = 2 ]
	synod-nginx 2>&1 | grep usage
	test -s /usr/share/doc/synod/operating/deployment.md
	test -s /usr/share/doc/synod/haproxy/consul.cfg
	systemd-analyze verify --man=no /lib/systemd/system/synod{d.service,-agent.service,-backup.*} 2>/root/findings
	! grep synod /root/findings || fail "systemd does not understand the units"
	[ "$(stat -c %U /var/lib/synod /var/log/synod | xargs)" = 'synod synod' ]
	synodd -n -f /etc/synod.conf

	# shellcheck disable=SC2046 # words are meant
	cc /usr/share/doc/synod/examples/c/quickstart.c $(pkg-config --cflags --libs synod) -o shared
	# shellcheck disable=SC2046
	cc -static-libgcc /usr/share/doc/synod/examples/c/quickstart.c $(pkg-config --cflags synod) -Wl,-Bstatic -lsynod \
		-Wl,-Bdynamic $(pkg-config --libs-only-l --static synod | sed 's/-lsynod//') -pthread -o static
	# shellcheck disable=SC2046
	c++ -std=c++23 /usr/share/doc/synod/examples/cpp/quickstart_cpp.cc $(pkg-config --cflags --libs synod) -o cpp
	ldd shared | grep -q 'libsynod\.so\.1 => /' || fail "not linked with the package's library"

	synodd -f /etc/synod.conf --data /var/lib/synod --log-file /root/log &
	pid=$!
	synod status --wait 30
	./shared 127.0.0.1:7400
	./static 127.0.0.1:7400
	./cpp 127.0.0.1:7400
	python3 /usr/share/doc/synod/examples/python/quickstart.py
	python3 -c 'import synod.aio, synod.testing
with synod.testing.Ensemble() as ensemble:
    ensemble.client().put("/a")'
	! dpkg-query -W -f '${Depends}\n' '*synod*' | grep '(= ' || fail "upgrading one package would remove another"
	[ ! -L /usr/lib/python3/dist-packages/synod/_native/libsynod.so.1 ]
	! dpkg -L libsynod-dev | grep '\.cmake$' | xargs grep 'libsynod\.so\.[0-9]*\.' || fail "CMake needs one exact version"
	synod get /quickstart/greeting | grep hello
	kill -TERM "$pid"
	wait "$pid"

	echo "# mine" >>/etc/synod.conf
	for deb in /packages/*.deb; do names+=("$(dpkg-deb -f "$deb" Package)"); done
	dpkg -r "${names[@]}"
	grep '^# mine' /etc/synod.conf
	dpkg -P synod-server synod-agent
}
export -f use_packages

# install_earlier PACKAGE FILE: up to 0.9.0, the file was a conffile, and its text differed from the present one.
install_earlier() {
	local tree=/tmp/$1
	mkdir -p "$tree/DEBIAN" "$tree${2%/*}"
	echo "# earlier" >"$tree$2"
	echo "$2" >"$tree/DEBIAN/conffiles"
	printf '%s\n' "Package: $1" 'Version: 0.9.0' 'Architecture: all' 'Maintainer: test' 'Description: earlier' >"$tree/DEBIAN/control"
	dpkg-deb -b "$tree" "$tree.deb"
	dpkg -i "$tree.deb"
}

# check_upgrades PACKAGE FILE: standard input is empty, so a question fails the installation.
check_upgrades() {
	local change before
	for change in 'true' "echo '# mine' >>$2" "rm $2"; do
		install_earlier "$@"
		sh -c "$change"
		before=$(cat "$2" 2>&1) || true
		dpkg -i /packages/"$1"_*.deb
		[ "$(cat "$2" 2>&1)" = "$before" ] || fail "the upgrade changed $2 after: $change"
		install_earlier "$@"
		[ "$change" = "rm $2" ] || [ "$(cat "$2")" = "$before" ] || fail "the rollback changed $2 after: $change"
		dpkg -P "$1"
	done

	echo "# provisioned" >"$2"
	dpkg -i /packages/"$1"_*.deb
	[ "$(cat "$2")" = "# provisioned" ] || fail "the first installation changed $2"
	dpkg -P "$1"
	dpkg -i /packages/"$1"_*.deb
	cmp "$2" "/usr/share/$1"/*
	dpkg -P "$1"
}

upgrade_packages() {
	local deb
	for deb in /packages/*.deb; do
		! dpkg-deb -I "$deb" conffiles 2>/dev/null || fail "an upgrade of $deb could ask about these files"
	done
	dpkg -i /packages/synod_*.deb
	check_upgrades synod-server /etc/synod.conf
	check_upgrades synod-agent /etc/default/synod-agent
	dpkg -P synod
	rm -r /var/lib/synod-service # an upgrade records that this member has data
}
export -f install_earlier check_upgrades upgrade_packages

# As root of a mount namespace: the machine below $place/root, its changes in $place/layer/changes.
make_machine() {
	local hidden
	mount -t tmpfs tmpfs "$place/layer"
	mkdir "$place/layer/changes" "$place/layer/work"
	mount -t overlay overlay -o "lowerdir=/,upperdir=$place/layer/changes,workdir=$place/layer/work" "$place/root"
	for hidden in /proc /dev; do
		mount --rbind "$hidden" "$place/root$hidden"
	done
	for hidden in /run /tmp "$PWD" "$BUILD"; do
		mkdir -p "$place/root$hidden"
		mount -t tmpfs tmpfs "$place/root$hidden"
	done
	mkdir -p "$place/root/packages"
	mount --bind "$BUILD/package" "$place/root/packages"
	{
		declare -f fail use_packages install_earlier check_upgrades upgrade_packages
		echo 'use_packages; upgrade_packages </dev/null'
	} >"$place/root/root/use"
	env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8 chroot "$place/root" bash -eu /root/use
	# Whiteouts, which are character devices, stand for what was deleted.
	find "$place/layer/changes" -name '*synod*' ! -type c -printf '/%P\n' >"$place/left"
}

[ "$(id -u)" = 0 ] || skip "only root can install packages"
unshare -mn true 2>/dev/null || skip "no namespaces here"
"$MAKE_PROGRAM" "BUILD=$BUILD" package >"$place/log" 2>&1 || { cat "$place/log"; exit 1; }
mkdir "$place/root" "$place/layer"
export place BUILD
export -f make_machine
unshare -mn bash -euc make_machine >"$place/log" 2>&1 || { cat "$place/log"; exit 1; }
[ "$(cat "$place/left")" = /var/lib/synod ] || fail "removal left: $(cat "$place/left")"
echo "packages: passed"
bash tests/packaging/systemd/run.sh "$BUILD/package" || [ $? = 77 ]
