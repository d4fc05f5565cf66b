#!/usr/bin/env bash
# Another program fills a Btrfs volume, where even an overwrite needs space.  The members on it keep running, through a
# failover too, and resume when there is space.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool mkfs.btrfs btrfs-progs
need_namespaces --mount
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

failure_context() { tail -n 15 "$ENSEMBLE_DIR"/?.log; }

# Like a log file, the filler also takes the space that the members give up.
fill_until_paused() {
	local size name
	for size in 16M 1M 64K 4K; do
		while fallocate -o "$(stat -c %s "$filler")" -l $size "$filler"; do :; done
	done
	setup_synod --timeout 1 delete /missing || true
	for name in a b; do
		member_runs $name || return 0
		grep -e 'writes are paused' -e 'journal writes have resumed' "$ENSEMBLE_DIR/$name.log" | tail -n 1 | grep paused || return
	done
}

base=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
trap 'umount -lq "$base/volume" || true; rm -rf "$base"' EXIT
mkdir "$base/volume"
truncate -s 300M "$base/image"
mkfs.btrfs -q "$base/image" >/dev/null
mount -o loop "$base/image" "$base/volume" || skip "cannot mount a Btrfs image"
filler=$base/volume/filler
touch "$filler"
MEMBER_OPTIONS=(--space-reserve-bytes 4M)
MEMBER_EXTRA=([a]="--data $base/volume/a" [b]="--data $base/volume/b")
ensemble_start a b c
trap 'ensemble_cleanup; umount -l "$base/volume"; rm -rf "$base"' EXIT
export SYNOD_ENDPOINTS=$ENDPOINTS
setup_synod -q put /before kept

until_true fill_until_paused
member_kill c
setup_synod --timeout 2 delete /missing 2>/dev/null || true
rm "$filler"
sync -f "$base/volume"
for name in a b; do
	member_runs $name || fail "member $name has stopped"
done
until_true setup_synod --timeout 5 put /after kept

for name in a b; do
	member_kill $name
	member_start $name
done
member_start c
ensemble_agrees 60 || fail "the members do not agree"
[ "$(setup_synod get /before) $(setup_synod get /after)" = "kept kept" ] || fail "a write is lost"
! grep corrupt "$ENSEMBLE_DIR"/?.log || fail "a file is corrupt"
