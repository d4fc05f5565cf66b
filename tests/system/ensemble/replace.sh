#!/usr/bin/env bash
# A member has lost its disk: another takes its place, and then the ensemble bears the next failure.
set -u
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

# is_in_state NAME STATE: as the leader has it.
is_in_state() {
	synod member list | awk -v name="$1" -v state="$2" '$1 == name && $8 == state { found = 1 } END { exit !found }'
}

is_gone() {
	synod member list >"$ENSEMBLE_DIR/list" && ! grep -q "^$1 " "$ENSEMBLE_DIR/list"
}

ensemble_start a b c || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
for number in {1..50}; do
	setup_synod put "/before-$number" "$number" >/dev/null || fail "no write"
done

lost=b
member_kill "$lost"
rm -rf "${ENSEMBLE_DIR:?}/$lost"
address=$(synod member list | awk -v name="$lost" '$1 == name { print $4 }')
command=$(synod member replace "$lost" d "$address" 2>"$ENSEMBLE_DIR/advice") || fail "not replaced at the same address"
has "$ENSEMBLE_DIR/advice" "synod cert revoke $lost" || fail "no advice to revoke: $(cat "$ENSEMBLE_DIR/advice")"
is_in_state d 'invited->voter' || fail "not invited: $(synod member list)"
member_join d "$command"
until_true is_in_state d voter
until_true is_gone "$lost"
synod put /after 1 >/dev/null || fail "no write afterwards"

# Whoever has everything, and a vote, can stand in for another one.
member_kill c
[ "$(synod get /before-50)" = 50 ] || fail "no read with a and d"
synod put /last 1 >/dev/null || fail "no write with a and d"
[ "$(synod -e "${MEMBER_CLIENTS[d]}" get --consistency local /before-1)" = 1 ] || fail "d lacks what was before"

# The same command starts it again; the invitation is used up, and not needed.
member_kill d
member_start d
until_true synod put /last 2
member_start c
export SYNOD_ENDPOINTS=${MEMBER_CLIENTS[a]},${MEMBER_CLIENTS[c]},${MEMBER_CLIENTS[d]}
synod status --wait 30 >/dev/null || fail "no agreement: $(synod status)"
