#!/usr/bin/env bash
# Life-cycle matrix: the database shrinks after a large delete, and is then backed up and copied to a new member.
# test: suite=nightly subject=storage
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh

database_mib() {
	echo $(($(stat -c %s "$ENSEMBLE_DIR/$1/namespace.db") >> 20))
}

write_filler() {
	setup_synod -q put /filler <"$ENSEMBLE_DIR/filler"
}

# Each commit in the WAL has the number of pages of the database.
wal_has_shrunk() {
	python3 -c 'import sys
wal = open(sys.argv[1], "rb").read()
pages = [int.from_bytes(wal[at + 4:at + 8]) for at in range(32, len(wal), 4120) if wal[at + 8:at + 16] == wal[16:24]]
sys.exit(not any(0 < count < (20 << 20) // 4096 for count in pages))' "$ENSEMBLE_DIR/a/namespace.db-wal"
}

# The file gets shorter at a checkpoint, and only writes bring one about.
has_shrunk() {
	write_filler && [ "$(database_mib a)" -lt 20 ]
}

MEMBER_OPTIONS+=(--history-bytes 2M --journal-keep 1M)
lifecycle_start a
backup=$ENSEMBLE_DIR/backup.db
head -c 200000 /dev/urandom >"$ENSEMBLE_DIR/filler"
state write_bulk 32
stop_members a
start_members a
agree
[ "$(database_mib a)" -ge 30 ] || fail "the database has only $(database_mib a) MiB"

event "a large delete"
state delete_bulk
# At first the WAL still has pages that lie beyond the new end of the database.
until wal_has_shrunk; do
	for _ in 1 2 3 4; do write_filler; done
done
synod -q backup "$backup"
state save shrunk
add_member d voter
check d

event "the truncation of the database file"
until_true has_shrunk
state forget_history
check

event "a restore of the backup of the shrunk database"
kill_members a d l
rm -r "$ENSEMBLE_DIR/a"
member_start a --restore "$backup"
agree
state restored shrunk
check

lifecycle_end
