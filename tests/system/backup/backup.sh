#!/usr/bin/env bash
# A backup while the leader dies under load; the ensemble that is restored from it; and what is refused.
# test: suite=nightly run=early
set -eu
ENSEMBLE_SECURE=yes
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# does_not_restore PATTERN FILE DIRECTORY: names what was wrong, with the next step, and ends with 1.
does_not_restore() {
	member_command a
	exits 1 "${MEMBER_COMMAND[@]}" --restore "$2" --data "$3" 2>"$out/refused"
	grep -q -e "$1" "$out/refused" || fail "not '$1' but $(cat "$out/refused")"
}

has_lines() {
	[ "$(wc -l <"$1")" -ge "$2" ]
}

until_false() {
	until_true eval "! $*"
}

stop_all() {
	local name
	for name in a b c; do
		[ -z "${MEMBER_PID[$name]}" ] || member_kill "$name"
		rm -rf "${ENSEMBLE_DIR:?}/$name"
	done
}

ensemble_start a b c
out=$ENSEMBLE_DIR/out
mkdir "$out"
spawned=()
trap 'kill_own TERM "${spawned[@]}"; ensemble_cleanup' EXIT
export SYNOD_ENDPOINTS=$ENDPOINTS

# Something of everything.
synod set -p /app/config one >/dev/null
synod set /app/config two >/dev/null
synod create -ps /queue/job- x >/dev/null
lease=$(synod lease grant 600)
synod set --lease "$lease" /leased x >/dev/null
spawn watch watch -r /told
spawned+=("$pid")
spawn lock lock /locks/k -- sleep 600
lock=$pid
spawned+=("$pid")
until_true synod ls /locks/k/0000000000
head -c 900000 /dev/urandom >"$out/large"
for i in {1..20}; do
	setup_synod set -p "/large/$i" --file "$out/large" >/dev/null
done

# Every write that was acknowledged before the backup began is in it.
spawn load bench gap --seconds 600 --record "$out/record"
load=$pid
spawned+=("$pid")
until_true has_lines "$out/record" 100
cp "$out/record" "$out/acknowledged"
spawn backing backup "$out/backup"
backup=$pid
leader=$(ensemble_leader)
member_kill "$leader"
wait "$backup" || fail "no backup: $(cat "$out/backing")"
synod backup --verify "$out/backup" >"$out/verified"
grep -q '^whole: ' "$out/verified" || fail "$(cat "$out/verified")"
kill -INT "$load"
wait "$load" || true
member_start "$leader"
ensemble_agrees 30 || fail "the ensemble does not come back"

# At rest all members have the same backup, and its state hash is theirs.
for name in a b c; do
	synod -e "${MEMBER_CLIENTS[$name]}" backup "$out/of-$name" --json >"$out/$name.json"
done
hash=$(grep -o '"state_hash":"[0-9a-f]*"' "$out/a.json")
for name in b c; do
	grep -q "$hash" "$out/$name.json" || fail "another state: $(cat "$out/$name.json")"
done
refuses 1 'File exists' backup "$out/backup"
exits 0 synod -q backup --force "$out/of-a"
[ -z "$(find "$out" -name '*.part')" ] || fail "what was unfinished stays"
touch "$out/text"
exits 1 synod backup --verify "$out/text" 2>/dev/null

# A file that cannot be written whole is not there.
(
	trap '' XFSZ
	ulimit -f 4000
	exits 1 synod backup "$out/cut" 2>"$out/full"
)
grep -q 'File too large' "$out/full" || fail "$(cat "$out/full")"
[ -z "$(find "$out" -name 'cut*')" ] || fail "half a backup"

# Nor on a disk that is full, where the system lets this test have a small one.
backup_to_small_disk() {
	mount -t tmpfs -o size=2m none "$out/small" || { skip_part "cannot mount a tmpfs"; return; }
	! "$SYNOD_BIN/synod" backup "$out/small/cut" 2>"$out/full" || return
	grep -q 'No space left' "$out/full" && grep -q 'free some disk space' "$out/full" && [ -z "$(ls -A "$out/small")" ]
}
mkdir "$out/small"
export out
export -f backup_to_small_disk skip_part
if have_namespaces "a full disk" --mount; then
	unshare --mount bash -c backup_to_small_disk || fail "a full disk: $(cat "$out/full")"
fi

# What cannot be restored is refused, and leaves nothing in the way.
does_not_restore 'already contains a member\|another synodd' "$out/backup" "$ENSEMBLE_DIR/a"
head -c 1000000 "$out/backup" >"$out/short"
does_not_restore 'truncated' "$out/short" "$out/new"
does_not_restore 'no such file' "$out/none" "$out/new"
does_not_restore 'is not a backup' "$out/large" "$out/new"
does_not_restore 'is not a regular file' "$out" "$out/new"
! grep -q 'correct the setting' "$out/refused" || fail "a setting is not what was wrong"

# The old ensemble is gone; a new one begins with the backup on each member.
revision=$(grep -o 'revision [0-9]*' "$out/verified")
stop_all
for name in a b c; do
	member_start "$name" --restore "$out/backup"
done
ensemble_agrees 30 || fail "no ensemble is restored: $(tail -n 5 "$ENSEMBLE_DIR"/*.log)"
synod bench gap --check "$out/acknowledged" >"$out/checked" || fail "writes are lost: $(cat "$out/checked")"
[ "$(synod get /app/config)" = two ] || fail "/app/config is not what it was"
[ "$(synod create -s /queue/job- x)" = /queue/job-0000000001 ] || fail "a counter went back"
[ -z "$(synod ls /locks/k)" ] || fail "a session's node is still there"
synod get /leased >/dev/null || fail "the lease is gone"
[ "$(synod set /later x | awk '{ print $2 }')" -gt "${revision#revision }" ] || fail "revisions went back"
ends 6 "$lock" # its client was told
synod set /told x >/dev/null
until_true has "$out/watch" '/told 0 "x"' # as a change, or as the present state

# The same members can be restarted; --restore is for new directories.
member_kill a
does_not_restore 'omit --restore' "$out/backup" "$ENSEMBLE_DIR/a"
member_start a
ensemble_agrees 30 || fail "a restored member does not start again"

# Its journal does not have what came with the backup: that comes from another member.
member_stop b
rm "$ENSEMBLE_DIR"/b/namespace.db*
member_start b
ensemble_agrees 30 || fail "a lost database does not come back: $(tail -n 5 "$ENSEMBLE_DIR/b.log")"
until_true has "$ENSEMBLE_DIR/b.log" 'installed the snapshot' # and not from its journal

# Members that did not begin with the same backup do not take each other for their own.
stop_all
member_start a --restore "$out/backup"
member_start b --restore "$out/of-b"
member_start c
until_true has "$ENSEMBLE_DIR/a.log" 'not restored from the same backup'
exits 7 synod --timeout 1 get /app/config >/dev/null 2>&1
echo "backups are whole, and what is restored goes on from them"
