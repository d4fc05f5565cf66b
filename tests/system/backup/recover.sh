#!/usr/bin/env bash
# Two of three members are gone for good: the third becomes a new ensemble, with everything that it had, after
# it was made certain that the others are gone, and clients of before go on there.
# test: suite=gate-asan
set -eu
# --recover runs here with --data alone, and as another user; recover_learner.sh covers a secured ensemble.
ENSEMBLE_SECURE=no
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

failure_context() { tail -n 20 "$ENSEMBLE_DIR"/said "$ENSEMBLE_DIR"/*.log; }

# recover STATUS WORDS OPTION...: on the directory of a.
recover() {
	local expected=$1 words=$2 status=0
	shift 2
	"$SYNOD_BIN/synodd" --recover --data "$ENSEMBLE_DIR/a" "$@" </dev/null >"$ENSEMBLE_DIR/said" 2>&1 || status=$?
	[ "$status" = "$expected" ] || fail "--recover $* ended with $status"
	grep -q -- "$words" "$ENSEMBLE_DIR/said" || fail "--recover $* does not say: $words"
}

token() {
	"$SYNOD_BIN/synod" -e "$ENDPOINTS" lock /lock -- sh -c "echo \$SYNOD_LOCK_TOKEN"
}

ensemble_start a b c
"$SYNOD_BIN/synod" -e "$ENDPOINTS" bench gap --seconds 1 --record "$ENSEMBLE_DIR/written" >/dev/null
before=$(token)
"$SYNOD_BIN/synod" -e "$ENDPOINTS" watch /later >"$ENSEMBLE_DIR/watched" 2>/dev/null &
watch=$!
ensemble_agrees 30 || fail "the members do not agree"
recover 1 'the data directory is in use by another synodd' --yes

# One is gone, which an ensemble bears: there is nothing to recover.
member_kill a
member_kill c
rm -r "$ENSEMBLE_DIR/c"
recover 1 'form a majority, so no recovery is needed' --yes

member_kill b
recover 0 'What would be lost' -n
recover 1 'add --yes'
[ ! -e "$ENSEMBLE_DIR/a/before-recovery" ] || fail "it did not ask"
# Done by root, it is for the user whom the directory belongs to, also in a place that is closed to that user.
chown -R 1234:1234 "$ENSEMBLE_DIR/a" 2>/dev/null || true
recover 0 'Member a is now a new ensemble of one' --yes
[ -z "$(find "$ENSEMBLE_DIR/a" ! -uid "$(stat -c %u "$ENSEMBLE_DIR/a")")" ] || fail "files belong to another user"
recover 1 'already an ensemble of one' --yes

# Broken off before the new member was whole: what is there is no new directory for a start, and goes on.
mv "$ENSEMBLE_DIR/a/before-recovery/recovered.db" "$ENSEMBLE_DIR/a"
rm "$ENSEMBLE_DIR"/a/promise.*
member_start a
! wait "${MEMBER_PID[a]}" || fail "a member started on half a recovery"
grep -q 'a recovery was interrupted' "$ENSEMBLE_DIR/a.log" || fail "no word about the recovery"
recover 0 'of this directory was interrupted' -n
recover 0 'Member a is now a new ensemble of one' --yes

# The configuration still names all three.
member_start a
"$SYNOD_BIN/synod" -e "$ENDPOINTS" bench gap --check "$ENSEMBLE_DIR/written" >/dev/null || fail "a write is lost"
after=$(token)
[ "$after" -gt "$before" ] || fail "token $after after $before"
"$SYNOD_BIN/synod" -e "$ENDPOINTS" set /later x >/dev/null
for _ in {1..300}; do
	! grep -q /later "$ENSEMBLE_DIR/watched" || break
	sleep 0.1
done
grep -q /later "$ENSEMBLE_DIR/watched" || fail "a watch of before does not find the new ensemble"
kill "$watch"

# One that was not gone after all is refused, and says why.
member_start b
for _ in {1..300}; do
	! grep -q 'refused by a member: .*cluster id mismatch' "$ENSEMBLE_DIR/b.log" || break
	sleep 0.1
done
grep -q 'refused by a member: .*cluster id mismatch' "$ENSEMBLE_DIR/b.log" || fail "the old member is not refused"
