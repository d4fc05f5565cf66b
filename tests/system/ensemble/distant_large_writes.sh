#!/usr/bin/env bash
# With default settings, a value of 1 MiB causes no election, closes no link and costs no bystander its lock, at whichever member it
# is written: between members that are 150 ms apart, and then also at 10 Mbit/s.
#
#   ROUND_TRIP_MS (150)    RATES  of each host's link (none 10mbit)
# test: suite=nightly run=alone subject=daemon
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/distant_members.sh
. tests/support/distant_members.sh

ENSEMBLE_STEADY=no
distant_ensemble_start "${ROUND_TRIP_MS:-150}" a b c
export SYNOD_MOVES=off
head -c 1048576 /dev/urandom >"$ENSEMBLE_DIR/value"

holders=()
trap 'kill_own TERM "${holders[@]}"; ensemble_cleanup' EXIT
# They start one after another, so that their keepalives are due at different times.
for holder in {a,b,c}{1,2,3,4}; do
	name=${holder:0:1}
	nsenter --net="/run/netns/$name" "$SYNOD_BIN/synod" -e "${MEMBER_CLIENTS[$name]}" lock "/locks/$holder" -- \
		sh -c "touch '$ENSEMBLE_DIR/holds-$holder' && exec sleep 3600" &
	holders+=($!)
	until_true test -e "$ENSEMBLE_DIR/holds-$holder"
done

disruptions() {
	cat "$ENSEMBLE_DIR"/[abc].log | grep -E ': leading:|lost the connection to member|no leader with a quorum' || true
}

before=$(disruptions)
for rate in ${RATES:-none 10mbit}; do
	for name in a b c; do
		[ "$rate" = none ] || limit_rate "$name" "$rate"
	done
	for name in a b c; do
		sleep 10 # TCP's window shrinks, and the members forget the delays that they have seen
		began=$SECONDS
		on_host "$name" "$SYNOD_BIN/synod" -q -e "${MEMBER_CLIENTS[$name]}" --timeout 60 put /value - <"$ENSEMBLE_DIR/value"
		echo "rate $rate: the write at $name took $((SECONDS - began)) s"
		diff <(echo "$before") <(disruptions)
	done
done
setup_synod -e "$ENDPOINTS" --timeout 60 get /value | cmp -n 1048576 - "$ENSEMBLE_DIR/value"
for holder in "${holders[@]}"; do kill -0 "$holder"; done
