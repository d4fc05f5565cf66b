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

# A member first makes room by trimming its own files.
fill_until_refused() {
	local name free
	for name in a b c l; do
		free=$(df --output=avail -B1 "$ENSEMBLE_DIR/$name" | tail -n 1)
		[ "$free" -le $((12 << 20)) ] || fallocate -l $((free - (12 << 20))) "$(mktemp "$ENSEMBLE_DIR/$name/filler-XXXXXX")"
	done
	! synod put /resumed x 2>"$ENSEMBLE_DIR/refusal" && has "$ENSEMBLE_DIR/refusal" NO_SPACE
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
	mount -t tmpfs -o size=120m none "$ENSEMBLE_DIR/$name"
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

# Deleted values stay as versions, so only their removal makes room.
event "disks that stored versions fill"
synod -q versions keep /bulk
head -c 1000000 /dev/urandom >"$ENSEMBLE_DIR/value"
for number in {1..20}; do
	until_true synod put -p "/bulk/$number" --file "$ENSEMBLE_DIR/value"
done
synod -q versions forget -r /bulk # drops the change history, which has the values too
state forget_history
until_true fill_until_refused
synod -q delete -r /bulk
synod -q versions keep /bulk --bytes 0 --force
until_true synod put /resumed x
rm "$ENSEMBLE_DIR"/*/filler*
check l

# The others go on writing more than the member has held back for itself.
leader=$(ensemble_leader)
event "the leader's disk filling up completely"
head -c 120M /dev/zero >"$ENSEMBLE_DIR/$leader/filler" 2>/dev/null || true
state write_bulk 10
state delete_bulk
rm "$ENSEMBLE_DIR/$leader/filler"
check "$leader"

lifecycle_end
