#!/usr/bin/env bash
# Life-cycle matrix: full disks.  Each member has a small file system of its own.
# test: suite=nightly subject=storage
set -eu
if [ "${1:-}" != --in-mount-namespace ]; then
	for options in --mount "--mount --map-root-user"; do
		# shellcheck disable=SC2086 # options are words
		! unshare $options mount -t tmpfs none /mnt 2>/dev/null || exec unshare $options bash "$0" --in-mount-namespace
	done
	# shellcheck source=tests/support/skip.sh
	. tests/support/skip.sh
	skip "this user cannot mount a tmpfs in a mount namespace"
fi
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh

# fill NAME MIB: leaves so much space free.
fill() {
	local free
	free=$(df --output=avail -B1 "$ENSEMBLE_DIR/$1" | tail -n 1)
	fallocate -l $((free - ($2 << 20))) "$ENSEMBLE_DIR/$1/filler"
}

unmount() {
	local name
	for name in a b c l; do
		umount --lazy "$ENSEMBLE_DIR/$name" || true
	done
}

MEMBER_OPTIONS+=(--space-reserve-bytes 8M)
lifecycle_start
stop_members a b c l
trap 'unmount; lifecycle_cleanup' EXIT
for name in a b c l; do
	mv "$ENSEMBLE_DIR/$name" "$ENSEMBLE_DIR/moving"
	mkdir "$ENSEMBLE_DIR/$name"
	mount -t tmpfs -o size=80m none "$ENSEMBLE_DIR/$name"
	cp -a "$ENSEMBLE_DIR/moving/." "$ENSEMBLE_DIR/$name"
	rm -r "$ENSEMBLE_DIR/moving"
done
start_members a b c l
agree
state prepare_full_disk

# Members refuse growth below twice the reserve.
event "all disks filling up"
for name in a b c l; do
	fill "$name" 12
done
state growth_is_refused
state safety_writes
agree
state check_reads

EVENT="freeing the space"
rm "$ENSEMBLE_DIR"/*/filler
state growth_resumes
check

# The others go on writing more than the member has held back for itself.
leader=$(ensemble_leader)
event "the leader's disk filling up completely"
head -c 80M /dev/zero >"$ENSEMBLE_DIR/$leader/filler" 2>/dev/null || true
state write_bulk 10
state delete_bulk
rm "$ENSEMBLE_DIR/$leader/filler"
check "$leader"

lifecycle_end
