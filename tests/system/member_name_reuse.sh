#!/usr/bin/env bash
# One of the first members is removed and revoked, and returns under its name by following what the commands print.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a b c
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
cd "$ENSEMBLE_PKI"

synod -q member remove c
kill_own KILL "${MEMBER_PID[c]}"
synod -q cert revoke c >/dev/null
reports_former_address() {
	synod status >"$out/status" && has "$out/status" "remove ${MEMBER_CLIENTS[c]} from the endpoints"
}
until_true reports_former_address
! has "$out/status" 'members down' || fail "$(cat "$out/status")"

command=$(synod member add c "127.0.0.1:$(free_port)" 2>"$out/advice")
has "$out/advice" 'c/synod.conf is that of a former member: remove its peers setting.*synod cert renew c' ||
	fail "$(cat "$out/advice")"
read -ra words <<<"$command"
exits 2 "$SYNOD_BIN/synodd" "${words[@]:1}" -n 2>"$out/refused"
has "$out/refused" 'to join, remove the peers setting'

sed -i '/^peers/d' c/synod.conf
rm -r "$out/c"
synod cert renew c >/dev/null
MEMBER_JOIN[c]=$command
member_start c
is_voter() {
	synod --json member list | jq -e '.[] | select(.name == "c") | .state == "voter" and .reachable'
}
until_true is_voter
