#!/usr/bin/env bash
# Runs the README's commands on a fresh Debian 12 that has only make and git: in a debootstrap directory, with an empty
# environment, no terminal and no git history.  Needs root.  DEBIAN_MIRROR replaces debootstrap's default mirror.
set -eu -o pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

# The mounts and processes end with these namespaces, before the directory is removed.
if [ $# = 0 ]; then
	namespaces=(unshare --mount --pid --mount-proc --fork --kill-child)
	"${namespaces[@]}" true 2>/dev/null || skip "debootstrap needs root and namespaces"
	place=$(mktemp -d)
	trap 'rm -rf --one-file-system "$place"' EXIT
	"${namespaces[@]}" bash tests/install/minimal.sh "$place"
	exit
fi
root=$1/root
PATH=$PATH:/usr/sbin:/sbin
enter=(setsid --wait chroot "$root" env -i -C /synod)

online() {
	"${enter[@]}" "$@" </dev/null 2>&1 | sed '/^  \(CC\|LD\|AR\) /d'
}

# step TITLE COMMAND...: with loopback as the only network.
step() {
	local start=$SECONDS enter=(unshare --net sh -c 'ip link set lo up && exec "$@"' sh "${enter[@]}")
	printf '\n== %s\n' "$1"
	online "${@:2}"
	printf '== %s: passed in %s s\n' "$1" $((SECONDS - start))
}

# assert_absent TARGET PATTERN: no installed package matches.
assert_absent() {
	grep -E "^Package: ($2)" "$root/var/lib/dpkg/status" || return 0
	echo "make $1 has installed these packages, which it must not need"
	exit 1
}

debootstrap --variant=minbase --include=make,git bookworm "$root" ${DEBIAN_MIRROR:+"$DEBIAN_MIRROR"} >"$1/log" 2>&1 ||
	{ cat "$1/log"; exit 1; }
# What a container runtime provides.
cp /etc/hosts "$root/etc/hosts"
mount -t proc proc "$root/proc"
mount -t tmpfs tmpfs "$root/dev/shm"
mount -t devpts -o newinstance,ptmxmode=666 devpts "$root/dev/pts"
mkdir "$root/synod"
git ls-files -z | tar -c --null -T - | tar -x -C "$root/synod"

online make deps-build
step "make demo" make demo
assert_absent demo 'libcmocka|python|jq'

online make deps-test
online make clean
step "make check, from a clean tree" make check
assert_absent check 'openjdk|chromium|nodejs'

capabilities=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+net_raw,+sys_chroot
step "make check, with a default container's capabilities" setpriv --inh-caps=-all --bounding-set="$capabilities" make check

# The kernel refuses user namespaces inside a chroot.
chown -R 65534:65534 "$root/synod"
step "make check, without root and namespaces" setpriv --reuid=65534 --regid=65534 --clear-groups make check

online apt-get purge -y -qq --auto-remove libcmocka-dev python3 jq >/dev/null
online make package
assert_absent package 'libcmocka|python|jq|openjdk'
echo "minimal system: passed"
