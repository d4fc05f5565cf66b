#!/usr/bin/env bash
# Who takes part: what status, the log and the list of members say while members come and go.
set -u
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

synod() {
	"$SYNOD_BIN/synod" "$@"
}

# says PATTERN: status has such a line.
says() {
	synod status 2>&1 | grep -q "$1"
}

# knows_what_all_hold ADDRESS: how much of the log each of the three members has.
knows_what_all_hold() {
	[ "$(synod -e "$1" member list --json | grep -o '"matched":[1-9]' | wc -l)" = 3 ]
}

ensemble_start a b c || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
leader=$(ensemble_leader)
followers=()
for name in a b c; do
	[ "$name" = "$leader" ] || followers+=("$name")
done

# A follower knows only of itself, so the leader is asked.
until_true knows_what_all_hold "${MEMBER_CLIENTS[${followers[0]}]}"

# On a terminal of 80 columns no line is longer.
script -qec "stty cols 80; '$SYNOD_BIN/synod' --color never --timeout 30 status" /dev/null </dev/null | tr -d '\r' >"$ENSEMBLE_DIR/table"
grep -q '^3 of 3 members reachable' "$ENSEMBLE_DIR/table" || fail "no status: $(cat "$ENSEMBLE_DIR/table")"
[ "$(awk '{ print length }' "$ENSEMBLE_DIR/table" | sort -n | tail -n 1)" -le 80 ] ||
	fail "wider than 80: $(cat "$ENSEMBLE_DIR/table")"

# A member whose disk was lost answers, but the others refuse it: it does not count.
lost=${followers[1]}
member_kill "$lost"
rm -rf "${ENSEMBLE_DIR:?}/$lost"
member_start "$lost"
until_true says "$lost.* is not participating"
until_true says '; 1 not participating; 0 more may fail;'

# Without a quorum the command fails, and the member that is left says so in its log, as it does
# when it is over.
member_kill "$leader"
last=${followers[0]}
until_true grep -q 'no leader with a quorum' "$ENSEMBLE_DIR/$last.log"
exits 7 synod status >/dev/null
# A command that first asks for the user's permissions also waits for the election.
synod -e "${MEMBER_CLIENTS[$last]}" --timeout 120 access grant ann read /app &
granting=$!
exits 7 synod -e "${MEMBER_CLIENTS[$last]}" --timeout 3 access grant bob read /app
member_start "$leader"
wait "$granting" || fail "access grant did not wait for a leader"
until_true grep -q 'contact with a leader restored' "$ENSEMBLE_DIR/$last.log"
until_true says '; 1 not participating; 0 more may fail;'
