#!/usr/bin/env bash
# A follower's disk is rolled back to an earlier copy while the leader is down.  The third member must detect that, although
# it has restarted, and has learned the follower's high-water mark only through the leader.
set -u
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# member_ends NAME: waits until the member exits by itself, with status 1.
member_ends() {
	local status=0
	until_true eval "! member_runs $1"
	wait "${MEMBER_PID[$1]}" || status=$?
	MEMBER_PID[$1]=
	[ "$status" = 1 ] || fail "$1 ended with status $status"
}

# has_saved_marks NAME: makes a write, and is true if the member's file of high-water marks differs from the copy "before".
has_saved_marks() {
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
# The first updates of the file may have marks that were sent before the copy was made.
for _ in 1 2 3; do
	cp "$ENSEMBLE_DIR/$third/pledges" "$ENSEMBLE_DIR/before"
	until_true has_saved_marks "$third"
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

# The member has recorded the rollback, so the next start fails before it contacts another member.
member_start "$older"
member_ends "$older"
grep -q "cannot start: $reason" "$ENSEMBLE_DIR/$older.log" ||
	fail "it started again: $(tail -n 3 "$ENSEMBLE_DIR/$older.log")"

# The other two continue without it.  It returns once its newest data directory is back.
member_start "$leader"
until_true synod status
[ "$(synod get /key)" = last ] || fail "the last value is lost"
rm -r "${ENSEMBLE_DIR:?}/$older"
mv "$ENSEMBLE_DIR/newest" "$ENSEMBLE_DIR/$older"
member_start "$older"
ensemble_agrees 30 || fail "$older is kept out with the newest copy: $(tail -n 3 "$ENSEMBLE_DIR/$older.log")"
