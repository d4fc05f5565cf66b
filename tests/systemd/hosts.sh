# Hosts that run systemd as PID 1, made of namespaces: sourced, as root of a new mount and network namespace.
# shellcheck shell=bash
#
#     hosts_init DIRECTORY     create the bridge; DIRECTORY will hold the hosts' disks
#     host_create ADDRESS      create a host and boot it
#     host_crash ADDRESS       kill all of its processes
#     host_boot ADDRESS        boot it again
#     on ADDRESS COMMAND...    run a command there as root, in /root
#     hosts_cleanup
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

hosts_init() {
	HOSTS_DIR=$1
	HOSTS_CGROUP=$(own_cgroup)/synod-test-$$
	mkdir "$HOSTS_CGROUP"
	mount -t tmpfs tmpfs "$HOSTS_DIR"
	mount -t tmpfs tmpfs /run
	ip link add bridge0 type bridge
	ip link set bridge0 up
}

host_root() {
	echo "$HOSTS_DIR/$1/root"
}

# In the new host's root directory: remove what would start with it, and what makes installing slow or partial.
strip_host() {
	rm -rf /etc/systemd/system/* /lib/systemd/system/*.wants /lib/systemd/system-generators/* /etc/dpkg/dpkg.cfg.d/* \
		/usr/sbin/policy-rc.d /var/lib/man-db/auto-update /var/lib/apt/lists/* /etc/fstab /var/log/journal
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
		find "$1" -depth -type d -exec rmdir {} + 2>/dev/null && return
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
	wait
	remove_cgroups "$HOSTS_CGROUP"
}
