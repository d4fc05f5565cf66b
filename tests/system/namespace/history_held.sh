#!/usr/bin/env bash
# A member that is killed under load rebuilds its recent change history from the journal.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

REBUILT='rebuilt the recent change history'

# True if the last commit before the kill had held history.
is_rebuilt_after_kill() {
	synod -q -e "$ENDPOINTS" bench write --nodes 10 --size 4000 --outstanding 16 --connections 1 --seconds 0.2 --warmup 0 || return
	sleep 1 # commits are 400 ms apart; another round follows if none was made
	member_kill c
	member_start c
	ensemble_agrees 90 && has "$ENSEMBLE_DIR/c.log" "$REBUILT"
}

histories_are_equal() {
	local name
	for name in a b c; do
		synod -e "${MEMBER_CLIENTS[$name]}" log -r /bench --json >"$ENSEMBLE_DIR/$name.history" || return
	done
	[ -s "$ENSEMBLE_DIR/a.history" ] && cmp "$ENSEMBLE_DIR"/{a,b}.history && cmp "$ENSEMBLE_DIR"/{a,c}.history
}

MEMBER_OPTIONS+=(--history-changes 100)
ensemble_start a b c
until_true is_rebuilt_after_kill
until_true histories_are_equal

# A clean stop leaves a database that needs no journal.
member_stop c
mv "$ENSEMBLE_DIR/c.log" "$ENSEMBLE_DIR/c.before"
member_start c
until_true histories_are_equal
! has "$ENSEMBLE_DIR/c.log" "$REBUILT" || fail "a clean stop has left held history"

# The database of a killed member can be recovered, although the tool does not rebuild its history.
until_true is_rebuilt_after_kill
for name in a b c; do member_kill "$name"; done
"$SYNOD_BIN/synodd" --recover --yes --data "$ENSEMBLE_DIR/c" >"$ENSEMBLE_DIR/recover.log" 2>&1 || fail "--recover failed"
member_start c
until_true synod -e "${MEMBER_CLIENTS[c]}" put /after recovery
synod -e "${MEMBER_CLIENTS[c]}" log -r / | grep -q /after || fail "the recovered member has no history"
