#!/usr/bin/env bash
# A rolling restart: whichever member is stopped in good order, clients of all members go on writing.  An
# election timeout is ten seconds and more here, so that waiting for one shows as a gap.
set -eu
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
MEMBER_OPTIONS=(--election-timeout-min-ms 10000 --election-timeout-max-ms 15000)
GAP_MS=5000

failure_context() { tail -n 10 "$ENSEMBLE_DIR"/*.log "$ENSEMBLE_DIR"/gap.*; }

ensemble_start a b c
writers=()
for name in a b c; do
	"$SYNOD_BIN/synod" -e "${MEMBER_CLIENTS[$name]}" --json bench gap --seconds 600 --record "$ENSEMBLE_DIR/written.$name" \
		>"$ENSEMBLE_DIR/gap.$name" 2>&1 &
	writers+=("$!")
done

# goes_on NAME: its client has written something more.
goes_on() {
	local before
	before=$(stat -c %s "$ENSEMBLE_DIR/written.$1" 2>/dev/null || echo 0)
	for _ in {1..600}; do
		[ "$(stat -c %s "$ENSEMBLE_DIR/written.$1" 2>/dev/null || echo 0)" = "$before" ] || return 0
		sleep 0.1
	done
	fail "the client that began at $1 writes no more"
}

handed_over=0
for name in a b c "$(ensemble_leader)" "$(ensemble_leader)"; do
	leader=$(ensemble_leader)
	member_stop "$name" || fail "$name did not stop"
	# It goes when the next leader has all that it needs, and not before.
	if [ "$leader" = "$name" ]; then
		handed_over=$((handed_over + 1))
		grep -q 'leadership transferred to another member' "$ENSEMBLE_DIR/$name.log" || fail "$name did not hand over"
		[ "$(grep -c 'leadership transferred to another member' "$ENSEMBLE_DIR/$name.log")" = "$(grep -c 'transferring leadership' "$ENSEMBLE_DIR/$name.log")" ] ||
			fail "$name did not wait for its successor"
	fi
	for client in a b c; do goes_on "$client"; done
	member_start "$name"
	ensemble_agrees 60 || fail "the members do not agree after the restart of $name"
done
[ "$handed_over" -gt 0 ] || fail "no leader was stopped"

kill -INT "${writers[@]}"
wait "${writers[@]}" || fail "a client failed"
for name in a b c; do
	longest=$(sed -n 's/.*"longest_gap_ms": *\([0-9]*\).*/\1/p' "$ENSEMBLE_DIR/gap.$name")
	[ "${longest:-$GAP_MS}" -lt "$GAP_MS" ] || fail "a client could not write for ${longest:-?} ms"
	"$SYNOD_BIN/synod" -e "$ENDPOINTS" bench gap --check "$ENSEMBLE_DIR/written.$name" >/dev/null ||
		fail "what was acknowledged is lost"
done
