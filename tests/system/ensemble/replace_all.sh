#!/usr/bin/env bash
# All three members are replaced, one after the other, while clients write, watch and lock: nothing that
# they were told is lost, though in the end nobody is left of those that they began with.
# test: suite=nightly
set -u
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/load.sh
. tests/support/load.sh

# has_replaced OLD NEW: the leader has it so.
has_replaced() {
	synod member list | awk -v old="$1" -v new="$2" '
		$1 == old { is_there = 1 }
		$1 == new && $8 == "voter" { votes = 1 }
		END { exit is_there || !votes }'
}

ensemble_start a b c || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
load_start now "$SYNOD_BIN" || fail "no load"

present=(a b c)
for new in d e f; do
	old=${present[0]}
	[ "$old" != b ] || member_kill "$old"
	command=$(synod member replace "$old" "$new" "127.0.0.1:$(free_port)") || fail "$old is not replaced"
	member_join "$new" "$command"
	until_true has_replaced "$old" "$new"
	until_true eval "! member_runs $old"
	MEMBER_PID[$old]=
	present=("${present[@]:1}" "$new")
	ENDPOINTS=
	for name in "${present[@]}"; do
		ENDPOINTS+=${ENDPOINTS:+,}${MEMBER_CLIENTS[$name]}
	done
	SYNOD_ENDPOINTS=$ENDPOINTS
	load_follow
	ensemble_agrees 60 || fail "no agreement after $new: $(synod status)"
	sleep 1 # of load on these three
done
load_end || fail "clients lost something"
