#!/usr/bin/env bash
# `synod status --wait` succeeds only when every member that is meant to vote does so, and names the one that does not.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a b c || fail "no ensemble"
export SYNOD_ENDPOINTS=$ENDPOINTS
out=$ENSEMBLE_DIR
failure_context() { cat "$out/status"; }

waits_for() {
	local code=0
	synod status --wait 0.2 >"$out/status" 2>&1 || code=$?
	[ "$code" != 0 ] || fail "the wait has succeeded without $1"
	has "$out/status" "timed out waiting for member $1"
}

command=$(synod -q member add d "127.0.0.1:$(free_port)")
until_true waits_for 'd: it has not joined yet'

# The member joins and exits, so it stays a learner without data, as a successor is during a rejoin.
prepare=$out/prepare
mkdir "$prepare"
printf '#!/bin/sh\nexec "%s" "$@" --prepare\n' "$(realpath "$SYNOD_BIN/synodd")" >"$prepare/synodd"
chmod +x "$prepare/synodd"
SYNOD_BIN=$prepare member_join d "$command"
ends 0 "${MEMBER_PID[d]}"
until_true waits_for 'd: it does not vote'
synod status >"$out/status" || fail "without --wait, a learner is no failure"

member_start d
synod status --wait 60 >"$out/status"
has "$out/status" '4 of 4 members reachable' || fail "the wait has ended early"

member_stop d
until_true waits_for 'd: it does not respond'
