#!/usr/bin/env bash
# Life-cycle matrix: `synodd --recover` on a voter and on a learner.
# test: suite=nightly subject=backup
set -eu
# shellcheck source=tests/support/lifecycle.sh
. tests/support/lifecycle.sh

# recover NAME: all other members are lost.
recover() {
	local name address
	agree
	address=$(member_field "$1" peer_address)
	state save recovery
	for name in $(running_members); do
		kill_members "$name"
		[ "$name" = "$1" ] || rm -r "${ENSEMBLE_DIR:?}/$name"
	done
	member_command "$1"
	"${MEMBER_COMMAND[@]}" --recover --yes </dev/null >>"$ENSEMBLE_DIR/$1.log" 2>&1 || fail "--recover ended with status $?"
	ENSEMBLE_PEERS=$1=$address
	MEMBER_JOIN[$1]=
	rm -r "$ENSEMBLE_DIR/$1/before-recovery"
	start_members "$1"
	agree
	state restored recovery
}

lifecycle_start
build_level_3_state

# Running clients follow to a new ensemble only at an address that they were started with, so l is recovered twice.
event "the recovery of a learner"
recover l
check

event "growing the recovered ensemble"
add_member d voter
add_member e voter
check

event "the recovery of a voter"
recover l
check

lifecycle_end
