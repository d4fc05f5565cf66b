#!/usr/bin/env bash
# One of the first members is removed and revoked, and returns under its name by following what the commands print.
set -eu
ENSEMBLE_STEADY=no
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
has "$out/advice" 'c/synod.conf .* former member, because it has a peers setting.*synod cert issue --member c=127.0.0.1:' ||
	fail "$(cat "$out/advice")"
read -ra words <<<"$command"
exits 2 "$SYNOD_BIN/synodd" "${words[@]:1}" -n 2>"$out/refused"
has "$out/refused" 'to join, remove the peers setting'

rm -r "$out/c"
synod --timeout 60 cert issue --member "c=${MEMBER_CLIENTS[c]}" >/dev/null
MEMBER_JOIN[c]=$command
member_start c
is_voter() {
	synod --json member list | jq -e '.[] | select(.name == "c") | .state == "voter" and .reachable'
}
until_true is_voter

# advice_for HOST: what `member add` says about the directory of a member that had joined.
advice_for() {
	synod --timeout 60 member add d "$1:$(free_port)" --learner 2>"$out/advice" >/dev/null
	synod -q --timeout 60 member remove d
}
synod -q cert issue --member d=127.0.0.1:9 >/dev/null
advice_for 127.0.0.1
! has "$out/advice" 'cert issue' || fail "$(cat "$out/advice")"
advice_for 127.0.0.2
has "$out/advice" 'for another host: replace it with .synod cert issue --member d=127.0.0.2:' || fail "$(cat "$out/advice")"
synod -q --timeout 60 cert revoke d >/dev/null
advice_for 127.0.0.1
has "$out/advice" 'is revoked: replace it with .synod cert issue --member d=' || fail "$(cat "$out/advice")"
