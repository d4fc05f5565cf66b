#!/usr/bin/env bash
# Runs each of the README's commands on its own fresh Debian that has only make: in a debootstrap directory, with an empty
# environment and no git history.  Only apt-get has a network.  Needs root.
#
#     minimal.sh SUITE root         as root, without a terminal
#     minimal.sh SUITE sudo         as a user that types a password for sudo, under nice
#     minimal.sh SUITE container    `make package` and `make check` with a default container's capabilities
#
# DEBIAN_MIRROR replaces debootstrap's default mirror.
set -eu -o pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
suite=$1 account=$2
[[ $account =~ ^(root|sudo|container)$ ]] || fail "unknown account '$account': use root, sudo or container"

# The mounts and processes end with these namespaces, before the directory is removed.
if [ $# = 2 ]; then
	namespaces=(unshare --mount --pid --mount-proc --fork --kill-child)
	"${namespaces[@]}" true 2>/dev/null || skip "debootstrap needs root and namespaces"
	place=$(mktemp -d)
	trap 'rm -rf --one-file-system "$place"' EXIT
	"${namespaces[@]}" bash tests/packaging/install/minimal.sh "$@" "$place"
	exit
fi
place=$3 password=$SRANDOM$SRANDOM
PATH=$PATH:/usr/sbin:/sbin

create_image() {
	local image=$place/image packages=make
	[ "$account" != sudo ] || packages+=,sudo
	debootstrap --variant=minbase --include="$packages" "$suite" "$image" ${DEBIAN_MIRROR:+"$DEBIAN_MIRROR"} >"$place/log" 2>&1 ||
		fail "$(cat "$place/log")"
	rm -r "$image"/var/lib/apt/lists/*
	echo "127.0.0.1 localhost $HOSTNAME" >"$image/etc/hosts"
	# Process 1 is this script.
	printf '#!/bin/sh\nexec nsenter --net=/proc/1/ns/net /usr/bin/apt-get "$@"\n' >"$image/usr/local/bin/apt-get"
	chmod +x "$image/usr/local/bin/apt-get"
	mkdir "$image/synod"
	git ls-files -z | tar -c --null -T - | tar -x -C "$image/synod"
	[ "$account" != sudo ] ||
		chroot "$image" sh -ec "useradd -m -G sudo user; echo user:$password | chpasswd; chown -R user: /synod"
}

# new_system NAME: a copy of the image in $root, with the mounts that a container runtime provides.
new_system() {
	root=$place/$1
	cp -a "$place/image" "$root"
	mount -t proc proc "$root/proc"
	mount -t tmpfs tmpfs "$root/dev/shm"
	mount -t devpts -o newinstance,ptmxmode=666 devpts "$root/dev/pts"
}

inside() {
	unshare --net sh -c 'ip link set lo up && exec "$@"' sh setsid --wait chroot "$root" env -i -C /synod "$@" 2>&1 |
		tee "$root.log" | sed -u '/^  \(CC\|LD\|AR\) /d'
}

make_as_root() {
	inside make "$1" </dev/null
}

# The kernel refuses user namespaces inside a chroot, so this user has no namespaces.
make_as_sudo() {
	local keyboard
	mkfifo "$root.keyboard"
	exec {keyboard}<>"$root.keyboard"
	{
		until grep -qs 'password for user' "$root.log"; do sleep 0.2; done
		echo "$password"
	} >&"$keyboard" &
	inside setpriv --reuid=user --regid=user --init-groups --reset-env script -qec "nice make $1" /dev/null <&"$keyboard"
	sed '/password for user/q' "$root.log" | grep '^Installing .* libnng-dev' >/dev/null || fail "no list before the password prompt"
}

# Without CAP_SYS_ADMIN apt-get cannot reach the network, so the packages are installed first.
make_as_container() {
	local capabilities=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+net_raw,+sys_chroot
	inside sh -c "make deps-${1/check/test} && setpriv --inh-caps=-all --bounding-set=$capabilities make $1" </dev/null
}

# run TARGET PATTERN: it installs packages once, and none that matches.
run() {
	local title="make $1 on $suite ($account)" start
	new_system "$1"
	start=$SECONDS
	printf '\n== %s\n' "$title"
	"make_as_$account" "$1"
	[ "$(grep -c '^Installing ' "$root.log")" = 1 ] || fail "make $1 did not install its packages in one step"
	! grep -E "^Package: ($2)" "$root/var/lib/dpkg/status" || fail "make $1 must not need these packages"
	! grep -e 'warning: ' -e '^make.*No such file' "$root.log" || fail "make $1 printed warnings"
	printf '== %s: passed in %s s\n' "$title" $((SECONDS - start))
}

create_image
if [ "$account" = container ]; then
	run package 'libcmocka|python|jq|openjdk'
else
	run demo 'libcmocka|jq|openjdk'
fi
run check 'openjdk|chromium|nodejs'
