# Hosts that run systemd as PID 1, made of namespaces: sourced, after tests/support/skip.sh.
# shellcheck shell=bash
#
#     hosts_isolate COMMAND... run COMMAND in new namespaces and a new control group, clean up, and exit
#     hosts_are_isolated       true in that COMMAND, which may use the rest
#     hosts_init               create the bridge, or skip the script if this machine cannot boot a host
#     host_create ADDRESS      create a host and boot it
#     host_crash ADDRESS       kill all of its processes
#     host_boot ADDRESS        boot it again
#     on ADDRESS COMMAND...    run a command there as root, in /root
#
# A host's disk is an overlay of this machine's, so nothing is written through.  It starts no unit but the journal,
# has no devices, cannot change kernel settings, and is connected only to the other hosts.

declare -A HOST_INIT=()

# Prints the directory of this process's control group, version 2.
own_cgroup() {
	local mount
	mount=$(findmnt -n -o TARGET -t cgroup2 | head -n 1)
	[ -n "$mount" ] && echo "$mount$(sed -n 's/^0:://p' /proc/self/cgroup)"
}

# COMMAND is PID 1 of its namespace, so every host ends with it, and it ends with this process.
hosts_isolate() {
	local parent namespaces=(unshare --mount --net --pid --mount-proc --fork --kill-child)
	if [ "$(id -u)" != 0 ] || ! "${namespaces[@]}" true 2>/dev/null || ! parent=$(own_cgroup) ||
		! HOSTS_CGROUP=$(mktemp -d "$parent/synod-test-XXXXXX" 2>/dev/null); then
		skip "running systemd needs root, namespaces and a writable control group of version 2"
	fi
	trap hosts_cleanup EXIT
	HOSTS_DIR=$(mktemp -d)
	export HOSTS_CGROUP HOSTS_DIR
	setpriv --pdeathsig KILL "${namespaces[@]}" "$@" &
	wait "$!"
	exit
}

hosts_are_isolated() {
	[ $$ = 1 ] && [ -n "${HOSTS_CGROUP:-}" ]
}

try_host() {
	mount -t tmpfs tmpfs "$HOSTS_DIR"
	mount -t tmpfs tmpfs /run
	ip link add bridge0 type bridge
	ip link set bridge0 up
	host_create 10.0.0.254
	host_crash 10.0.0.254
}

# The trial runs in the background because `set -e` has no effect within a condition.
hosts_init() {
	try_host &
	wait "$!" || skip "this machine cannot boot systemd in namespaces"
}

host_root() {
	echo "$HOSTS_DIR/$1/root"
}

# In the new host's root directory: remove what would start with it, what makes installing slow or partial, and any
# member that this machine has.
strip_host() {
	rm -rf /etc/systemd/system/* /lib/systemd/system/*.wants /lib/systemd/system-generators/* /etc/dpkg/dpkg.cfg.d/* \
		/usr/sbin/policy-rc.d /var/lib/man-db/auto-update /var/lib/apt/lists/* /etc/fstab /var/log/journal \
		/etc/synod /var/{lib,log}/{,private/}synod*
	mkdir /lib/systemd/system/sysinit.target.wants
	ln -s ../systemd-journald.service /lib/systemd/system/sysinit.target.wants/
	tr -d - <<<"$1" >/etc/machine-id
}

host_create() {
	local disk=$HOSTS_DIR/$1 link=host${1##*.}
	mkdir -p "$disk"/{changes,work,root}
	mount -t overlay overlay -o "lowerdir=/,upperdir=$disk/changes,workdir=$disk/work" "$disk/root"
	chroot "$disk/root" bash -euc "$(declare -f strip_host); strip_host $(</proc/sys/kernel/random/uuid)"
	ip netns add "$1"
	ip link add "$link" type veth peer name eth0 netns "$1"
	ip link set "$link" master bridge0 up
	ip -n "$1" address add "$1/24" dev eth0
	ip -n "$1" link set eth0 up
	ip -n "$1" link set lo up
	mkdir "$HOSTS_CGROUP/$1"
	host_boot "$1"
}

# As PID 1 of the host's namespaces.
become_host() {
	local name
	cd "$1" || exit
	mount -t proc proc proc
	mount --bind -o ro proc/sys proc/sys
	mount -t sysfs -o ro sysfs sys
	mount -t cgroup2 cgroup2 sys/fs/cgroup
	for name in dev run tmp; do mount -t tmpfs -o mode=755 tmpfs "$name"; done
	chmod 1777 tmp
	for name in null zero full random urandom tty; do cp -a "/dev/$name" dev/; done
	mkdir dev/pts dev/shm run/old
	mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
	ln -s pts/ptmx dev/ptmx
	pivot_root . run/old
	umount -l /run/old
	mount --make-rshared /
	exec env -i container=other setpriv --bounding-set=-sys_module,-sys_time,-sys_boot,-sys_rawio,-syslog,-audit_control \
		/lib/systemd/systemd --unit=multi-user.target
}

host_boot() {
	local starter deadline=$((SECONDS + 60))
	(
		mkdir "$HOSTS_CGROUP/$1/boot"
		echo "$BASHPID" >"$HOSTS_CGROUP/$1/boot/cgroup.procs"
		exec nsenter "--net=/run/netns/$1" unshare --mount --pid --uts --ipc --cgroup --fork --kill-child \
			bash -euc "$(declare -f become_host); become_host $(host_root "$1")"
	) </dev/null >>"$HOSTS_DIR/$1/console" 2>&1 &
	starter=$!
	until HOST_INIT[$1]=$(pgrep -x -P "$starter" systemd) && on "$1" systemctl -q is-active multi-user.target 2>/dev/null; do
		if [ "$SECONDS" -ge "$deadline" ] || ! kill -0 "$starter"; then
			cat "$HOSTS_DIR/$1/console"
			return 1
		fi
		sleep 0.1
	done
}

on() {
	nsenter --target "${HOST_INIT[$1]}" --mount --pid --uts --ipc --net \
		env -i -C /root PATH=/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LC_ALL=C.UTF-8 "${@:2}"
}

# Control groups can be removed only when their last process has gone.
remove_cgroups() {
	for _ in {1..100}; do
		find "$1" -depth -type d -exec rmdir {} + 2>/dev/null && return 0
		sleep 0.1
	done
	return 1
}

host_crash() {
	kill -KILL "${HOST_INIT[$1]}"
	unset "HOST_INIT[$1]"
	remove_cgroups "$HOSTS_CGROUP/$1/boot"
}

hosts_cleanup() {
	local process
	for process in $(jobs -pr); do kill -KILL "$process" 2>/dev/null || true; done
	remove_cgroups "$HOSTS_CGROUP"
	rmdir "$HOSTS_DIR"
}
