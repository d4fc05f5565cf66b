#!/usr/bin/env bash
# A killed leader is replaced without an election timeout, with TLS, five voters and two failures in a row.  The timeout
# is longer than a write may take here.
# test: suite=check
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
MEMBER_OPTIONS=(--election-timeout-min-ms 20000 --election-timeout-max-ms 25000 --link-silence-ms 10000)

failure_context() { tail -n 20 "$ENSEMBLE_DIR"/*.log; }

synod() {
	"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" --timeout 18 "$@"
}

ensemble_start a b c d e
kill_own HUP "${MEMBER_PID[@]}"
synod put /before reload
! grep 'lost the leader' "$ENSEMBLE_DIR"/*.log || fail "a live leader was taken for dead"

for round in 1 2; do
	leader=$(ensemble_leader)
	member_kill "$leader"
	synod put "/after-$round" "$leader" || fail "$leader was not replaced"
done
grep -q 'lost the leader' "$ENSEMBLE_DIR"/*.log || fail "no member logged the reason"
[ "$(synod get /before)" = reload ] || fail "a write is lost"
