#!/usr/bin/env bash
# A follower's disk is put back to an earlier state while the leader it had is away and the third member
# was restarted: that one must know better, though the follower never told it anything.
set -u
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# member_ends NAME: by itself, with status 1.
member_ends() {
	local status=0
	until_true eval "! member_runs $1"
	wait "${MEMBER_PID[$1]}" || status=$?
	MEMBER_PID[$1]=
	[ "$status" = 1 ] || fail "$1 ended with status $status"
}

# has_written_news NAME: its file of what disks have held is another than last time, under writes.
has_written_news() {
	synod put /key value >/dev/null
	! cmp -s "$ENSEMBLE_DIR/$1/pledges" "$ENSEMBLE_DIR/before"
}

ensemble_start a b c || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
leader=$(ensemble_leader)
others=()
for name in a b c; do
	[ "$name" = "$leader" ] || others+=("$name")
done
older=${others[0]} third=${others[1]}

member_stop "$older" || fail "$older did not stop"
cp -r "$ENSEMBLE_DIR/$older" "$ENSEMBLE_DIR/copy"
member_start "$older"
ensemble_agrees 30 || fail "$older did not come back"
# The first news may have been on their way before that.
for _ in 1 2 3; do
	cp "$ENSEMBLE_DIR/$third/pledges" "$ENSEMBLE_DIR/before"
	until_true has_written_news "$third"
done
synod put /key last >/dev/null || fail "no write"

for name in a b c; do
	member_kill "$name"
done
mv "$ENSEMBLE_DIR/$older" "$ENSEMBLE_DIR/newest"
mv "$ENSEMBLE_DIR/copy" "$ENSEMBLE_DIR/$older"
member_start "$third"
member_start "$older"
member_ends "$older"
reason="the disk of member $older was rolled back to an earlier state"
grep -q "stopping: $reason.*DAMAGE" "$ENSEMBLE_DIR/$older.log" ||
	fail "no reason: $(tail -n 3 "$ENSEMBLE_DIR/$older.log")"
exits 7 synod status >/dev/null # one member is no quorum

# Once it was told, nobody need be there to tell it again.
member_start "$older"
member_ends "$older"
grep -q "cannot start: $reason" "$ENSEMBLE_DIR/$older.log" ||
	fail "it started again: $(tail -n 3 "$ENSEMBLE_DIR/$older.log")"

# The others go on without it, and with it once it has the newest copy.
member_start "$leader"
until_true synod status
[ "$(synod get /key)" = last ] || fail "the last value is lost"
rm -r "${ENSEMBLE_DIR:?}/$older"
mv "$ENSEMBLE_DIR/newest" "$ENSEMBLE_DIR/$older"
member_start "$older"
ensemble_agrees 30 || fail "$older is kept out with the newest copy: $(tail -n 3 "$ENSEMBLE_DIR/$older.log")"
