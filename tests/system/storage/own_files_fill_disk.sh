#!/usr/bin/env bash
# A member whose own journal and WAL fill the volume frees them by itself.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_namespaces --mount
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

failure_context() {
	du -ak "$volume"
	tail -n 15 "$ENSEMBLE_DIR/a.log"
}

# overwrite COUNT: a megabyte each.
overwrite() {
	for _ in $(seq "$1"); do
		until_true setup_synod --timeout 5 put /node --file "$ENSEMBLE_DIR/value"
	done
}

volume=$(mktemp -d "${TMPDIR:-/tmp}/synod-XXXXXX")
mount -t tmpfs -o size=64m none "$volume"
MEMBER_OPTIONS=(--data "$volume/data" --journal-keep 100G --history-bytes 1M --space-reserve-bytes 1M)
ensemble_start a
trap 'ensemble_cleanup; umount "$volume"; rmdir "$volume"' EXIT
export SYNOD_ENDPOINTS=$ENDPOINTS
head -c 1000000 /dev/urandom >"$ENSEMBLE_DIR/value"

# The member starts with no room for a commit, so it must trim its journal without one.
overwrite 20
member_stop a
rm -f "$volume/data/journal/next" # a start removes it, which would make room
fallocate -l $(($(df --output=avail -B1 "$volume" | tail -n 1) - (1 << 20))) "$volume/filler"
member_start a
until_true has "$ENSEMBLE_DIR/a.log" 'cannot commit the database'
until_true has "$ENSEMBLE_DIR/a.log" 'database commits have resumed'

# journal_keep is larger than the volume.  The default reserve, 8 MiB here, must cover the writes between two space checks.
member_stop a
rm "$volume/filler"
member_start a --space-reserve-bytes 0
for _ in {1..70}; do
	overwrite 1
	sleep 0.1
done
