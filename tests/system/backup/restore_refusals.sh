#!/usr/bin/env bash
# Unusable backups, unfinished or mismatched restores, and a single member that has lost its database.
set -eu
: "${CC:=cc}"
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# start_fails PATTERN [OPTION...]: member a refuses to start.
start_fails() {
	: >"$log"
	member_start a "${@:2}"
	until_true has "$log" 'cannot start'
	ends 1 "${MEMBER_PID[a]}"
	MEMBER_PID[a]=
	has "$log" "$1" || fail "expected '$1' in: $(cat "$log")"
}

# use_data DIRECTORY: member a gets a copy of it as its data directory.
use_data() {
	rm -rf "$data"
	cp -a "$1" "$data"
}

# sql URI STATEMENT [COMMAND...]: prints the result, then runs COMMAND with the connection still open.
sql() {
	python3 -c 'import sqlite3, subprocess, sys
db = sqlite3.connect("file:" + sys.argv[1], uri=True, isolation_level=None)
for row in db.execute(sys.argv[2]):
    print(*row)
sys.exit(subprocess.call(sys.argv[3:]) if sys.argv[3:] else 0)' "$@"
}

# damage_table NAME: changes a byte in the root page of a table of member a.
damage_table() {
	local end
	end=$(sql "$data/namespace.db?immutable=1" \
		"SELECT rootpage * page_size FROM sqlite_schema, pragma_page_size WHERE name = '$1'")
	flip "$data/namespace.db" $((end - 1000))
}

serves_the_value() {
	ensemble_serves "$@" || fail "not serving: $(tail -n 8 "$ENSEMBLE_DIR"/*.log)"
	[ "$(synod -e "$ENDPOINTS" get /key)" = value ] || fail "the value is lost"
}

ensemble_start a
out=$ENSEMBLE_DIR/out data=$ENSEMBLE_DIR/a log=$ENSEMBLE_DIR/a.log
backup=$out/backup
mkdir "$out"
synod -q -e "$ENDPOINTS" put /key value
synod -q -e "$ENDPOINTS" backup "$backup"
member_stop a

# A single member rebuilds a database that does not open from its complete journal.
damage_table meta
member_start a
serves_the_value a
has "$log" 'moving the database aside' || fail "the damage was not reported: $(cat "$log")"
member_stop a

# A directory without promise files is not empty.
rm "$data"/promise*
cp "$data/namespace.db" "$out/before"
start_fails 'already contains a member' --restore "$backup"
cmp "$data/namespace.db" "$out/before"

# Backups that were edited, or are being edited.
rm -r "$data"
for table in backup change; do
	cp "$backup" "$out/edited"
	sql "$out/edited" "DROP TABLE $table"
	exits 1 synod backup --verify "$out/edited" 2>"$out/why"
	has "$out/why" "no such table: $table" || fail "without table $table: $(cat "$out/why")"
	start_fails "no such table: $table" --restore "$out/edited"
done
exits 1 sql "$backup" 'BEGIN EXCLUSIVE' "$SYNOD_BIN/synod" backup --verify "$backup" 2>"$out/locked"
has "$out/locked" 'in use by another program' || fail "a locked backup: $(cat "$out/locked")"

# A backup that the user may not read.  Root reads everything unless it drops its capabilities.
unprivileged=()
[ "$(id -u)" != 0 ] || unprivileged=(setpriv --bounding-set '-dac_override,-dac_read_search')
install -m 0 "$backup" "$out/private"
exits 1 "${unprivileged[@]}" "$SYNOD_BIN/synod" backup --verify "$out/private" 2>"$out/denied"
has "$out/denied" "cannot be read by user $(id -u) (Permission denied)" || fail "unreadable: $(cat "$out/denied")"

# The disk quota is used up: see tests/preload/quota.c.
"$CC" -D_GNU_SOURCE -shared -fPIC -o "$out/quota.so" tests/preload/quota.c -ldl
touch "$data.used-up"
QUOTA_DIRECTORY=$data LD_PRELOAD=$out/quota.so start_fails 'no space left' --restore "$backup"
[ -z "$(find "$data" -name 'namespace.db*')" ] || fail "a partial database stays: $(ls "$data")"

# A clock that is unset, or earlier than the backup, could repeat the fencing tokens of an earlier restore.
"$CC" -D_GNU_SOURCE -DAHEAD_S=-86400 -shared -fPIC -o "$out/behind.so" tests/preload/ahead.c -ldl
"$CC" -D_GNU_SOURCE -DAHEAD_S=$((1000 - EPOCHSECONDS)) -shared -fPIC -o "$out/unset.so" tests/preload/ahead.c -ldl
member_prefix() {
	MEMBER_PREFIX=(env "LD_PRELOAD=${clock:-${LD_PRELOAD:-}}")
}
clock=$out/behind.so start_fails 'clock is earlier than the last write' --restore "$backup"
clock=$out/unset.so start_fails 'clock is not set' --restore "$backup"

# The failed attempts do not block the next one.
member_start a --restore "$backup"
serves_the_value a
member_stop a
mv "$data" "$out/restored"

# The journal of a restored member begins after the backup, so it cannot replace the database.
use_data "$out/restored"
damage_table meta
start_fails 'the journal has been trimmed: .*restore the newest backup'
use_data "$out/restored"
rm "$data"/namespace.db*
start_fails 'the database ends at slot 0: put the current namespace.db back'
cp "$out/restored"/namespace.db* "$data"
member_start a
serves_the_value a
member_stop a

# One of two members is restored and waits for the other.
rm -r "$data"
ensemble_ports a b
member_start a --restore "$backup"
until_true has "$log" 'waiting for a majority'
member_kill a
mv "$data" "$out/unfinished"

use_data "$out/unfinished"
clock=$out/unset.so start_fails 'clock is not set'
rm "$data/restore-vote"
start_fails 'unfinished restore whose file restore-vote is missing or corrupt'
use_data "$out/unfinished"
flip "$data/restore-vote" 0
start_fails 'unfinished restore whose file restore-vote is missing or corrupt'
use_data "$out/unfinished"
rm "$data"/namespace.db*
start_fails 'unfinished restore whose file namespace.db is missing or corrupt'
use_data "$out/unfinished"
ENSEMBLE_PEERS=$ENSEMBLE_PEERS,c=127.0.0.1:$(free_port) start_fails 'was restored with a different peer list'

# With intact files, the restore finishes.
use_data "$out/unfinished"
member_start a
member_start b --restore "$backup"
serves_the_value a b
member_kill a
member_kill b
mv "$data" "$out/first"

# Members from two restores of the same backup refuse each other.
rm -r "${ENSEMBLE_DIR:?}/b"
member_start a --restore "$backup"
member_start b --restore "$backup"
serves_the_value a b
member_kill a
use_data "$out/first"
member_start a
until_true has "$ENSEMBLE_DIR/b.log" 'error=WRONG_DISK'
echo "unusable backups and unfinished or mismatched restores are refused with their cause"
