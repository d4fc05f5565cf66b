#!/usr/bin/env bash
# Rows in the write buffer survive a kill, a full disk and a hung disk, as does the held history.
# The rows are part of snapshots, backups and a recovered database.
# test: suite=nightly run=early
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# The buffer needs 10,000 nodes, and commits of 200 rows that change more than 100 pages.
scatter() {
	setup_synod -q bench write --nodes 10000 --size 500 --outstanding 1024 --connections 2 --seconds 0.5 --warmup 0 "$@"
}

# sql FILE STATEMENT
sql() {
	python3 -c 'import sqlite3, sys; print(*sqlite3.connect(sys.argv[1]).execute(sys.argv[2]).fetchone())' "$@"
}

# Reads a copy of the member's database.  That of a running member may be torn, and then the result is false.
has_deferred() {
	rm -f "$out"/namespace.db*
	cp "$ENSEMBLE_DIR/$1"/namespace.db{,-wal} "$out" &&
		[ "$(sql "$out/namespace.db" 'SELECT total(length(records)) > 100000 FROM deferred_log')" = 1 ]
}

# Kills c.  True if all members have deferred rows; otherwise c runs again.
is_killed_with_deferred() {
	ensemble_agrees 60 && scatter --existing && has_deferred a && has_deferred b || return
	member_kill c
	has_deferred c && return
	member_start c
	return 1
}

# list MEMBER FILE: every write stores the same value, so the versions show what is missing.
list() {
	setup_synod -e "${MEMBER_CLIENTS[$1]}" ls -l --json /bench >"$2"
}

# check MEMBER FILE WHEN: the member has the nodes that FILE lists.
check() {
	until_true list "$1" "$out/found"
	cmp "$2" "$out/found" || fail "$1 has other nodes $3"
}

is_journal_trimmed() {
	[ ! -e "$ENSEMBLE_DIR/c/journal/00000001.seg" ] || { scatter --existing && false; }
}

# Starts c on a disk that is full while the file $ENSEMBLE_DIR/c.used-up exists, and hangs while $out/hangs does.
start_on_faulty_disk() {
	QUOTA_DIRECTORY=$ENSEMBLE_DIR/c HANG_FILE=$out/hangs LD_PRELOAD="$out/hang.so $out/quota.so" \
		ASAN_OPTIONS=${ASAN_OPTIONS:-}:verify_asan_link_order=0 member_start c
}

# is_failing_with_buffers FILE: true if the fault has begun while c has deferred rows and held history.
is_failing_with_buffers() {
	ensemble_agrees 60 && scatter --existing && ensemble_agrees 60 || return
	: >"$ENSEMBLE_DIR/c.log"
	echo /namespace.db >"$1"
	has_deferred c && [ "$(sql "$out/namespace.db" 'SELECT count(*) > 0 FROM change_outline')" = 1 ] && return
	rm "$1"
	return 1
}

# begin_fault FILE MESSAGE: the single write leaves most of the held history in place.
begin_fault() {
	until_true is_failing_with_buffers "$1"
	synod -q -e "${MEMBER_CLIENTS[a]}" --timeout 60 put /bench/acknowledged "$2"
	until_true has "$ENSEMBLE_DIR/c.log" "$2"
	until_true list a "$out/expected"
}

save_history() {
	synod -e "${MEMBER_CLIENTS[$1]}" log -r /bench --json >"$out/$1.history"
}

# check_recovered WHEN: a client would leave c for another member if c did not serve yet.
check_recovered() {
	until_true ensemble_agrees 60
	check c "$out/expected" "$1"
	until_true save_history a
	until_true save_history c
	cmp "$out"/{a,c}.history || fail "c has another history $1"
	ensemble_status | grep -q 'state hashes of . agree' || fail "the state hashes do not agree $1"
}

# crash_during_fault FILE
crash_during_fault() {
	local name
	for name in a b c; do member_kill "$name"; done
	rm "$1"
	member_start a
	member_start b
	start_on_faulty_disk
}

# With so short a history, members also hold it in memory.
MEMBER_OPTIONS+=(--write-buffer-bytes 2M --history-changes 100 --segment-bytes 1M --journal-keep 1M)
ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR/out
mkdir "$out"
for library in hang quota; do
	"${CC:-cc}" -D_GNU_SOURCE -shared -fPIC -o "$out/$library.so" "tests/preload/$library.c" -ldl
done
member_stop c
start_on_faulty_disk
until_true scatter

begin_fault "$ENSEMBLE_DIR/c.used-up" 'disk full'
rm "$ENSEMBLE_DIR/c.used-up"
check_recovered "after a full disk"

begin_fault "$ENSEMBLE_DIR/c.used-up" 'disk full'
crash_during_fault "$ENSEMBLE_DIR/c.used-up"
check_recovered "after a kill on a full disk"

begin_fault "$out/hangs" 'database does not respond'
crash_during_fault "$out/hangs"
check_recovered "after a kill on a hung disk"

# The backup is of the database that has had the faults.
until_true is_killed_with_deferred
member_start c
until_true ensemble_agrees 60
until_true synod -q -e "${MEMBER_CLIENTS[c]}" backup --force "$out/backup"
until_true list a "$out/at_backup"
[ "$(grep -o '"version"' "$out/at_backup" | wc -l)" -ge 10000 ] || fail "the listing is incomplete"
check c "$out/at_backup" "after a kill"
synod -q backup --verify "$out/backup"
[ "$(sql "$out/backup" 'SELECT count(*) FROM deferred_log')" = 0 ] || fail "the backup has deferred rows"

until_true is_journal_trimmed
until_true is_killed_with_deferred
mv "$ENSEMBLE_DIR/c.log" "$ENSEMBLE_DIR/c.before"
rm "$ENSEMBLE_DIR"/c/namespace.db*
member_start c
until_true has "$ENSEMBLE_DIR/c.log" 'now using the snapshot'
until_true list a "$out/expected"
check c "$out/expected" "after a snapshot"

# The killed member may lack the last writes, so only the consistency of its rows is checked.
until_true is_killed_with_deferred
member_kill a
member_kill b
"$SYNOD_BIN/synodd" --recover --yes --data "$ENSEMBLE_DIR/c" >"$out/recover.log" 2>&1 || fail "$(cat "$out/recover.log")"
member_start c
until_true synod -q -e "${MEMBER_CLIENTS[c]}" backup --force "$out/recovered"
member_kill c

rm -r "${ENSEMBLE_DIR:?}"/{a,b,c}
for name in a b c; do
	member_start "$name" --restore "$out/backup"
done
check b "$out/at_backup" "after a restore"
