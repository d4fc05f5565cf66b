#!/usr/bin/env bash
# How long small reads and writes wait while a member that was away takes large values in: `make bench-replay`.
#
#   REPLAY_MB      written while it is away (400), in values of 900 KB    BENCH_SECONDS  of each probe (10)
#   TMPDIR         where the members write: a real disk, if the figures are to mean anything
#
# The first table is of clients of the member that comes back, the second of clients of the others.  Nothing
# here passes or fails by time.
set -u
cd "$(dirname "$0")/../.." || exit 1
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_SECONDS:=10}" "${REPLAY_MB:=400}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # the published results are those of an open ensemble

# probe PLACE ENDPOINTS: beside nothing but what the members do by themselves.
probe() {
	"$SYNOD_BIN/synod" -q -e "$2" bench pause --load idle --seconds "$BENCH_SECONDS" --prefix "/$1" \
		>"$ENSEMBLE_DIR/$1" 2>&1
}

# Four values at a time, until so many are written.
fill() {
	local each=$((REPLAY_MB * 1000 / 900 / 4 + 1)) pids=() i k
	head -c 900000 /dev/zero | tr '\0' x >"$ENSEMBLE_DIR/value"
	for i in 1 2 3 4; do
		for ((k = 0; k < each; k++)); do
			"$SYNOD_BIN/synod" -q -e "$OTHERS" put -p "/large/$i/$((k % 20))" -f "$ENSEMBLE_DIR/value" || return
		done &
		pids+=($!)
	done
	for i in "${pids[@]}"; do wait "$i" || return; done
}

ensemble_start a b c || exit 1
OTHERS=${MEMBER_CLIENTS[a]},${MEMBER_CLIENTS[b]}
member_kill c
fill || exit 1
member_start c
probe back "${MEMBER_CLIENTS[c]}" &
back=$!
probe others "$OTHERS" || { cat "$ENSEMBLE_DIR/others"; exit 1; }
wait "$back" || { cat "$ENSEMBLE_DIR/back"; exit 1; }
echo "$REPLAY_MB MB of values of 900 KB to be taken in; clients of the member that comes back:"
cat "$ENSEMBLE_DIR/back"
echo "clients of the others:"
cat "$ENSEMBLE_DIR/others"
"$SYNOD_BIN/synod" -q -e "$ENDPOINTS" status
awk '/^VmHWM/ { printf "the most that the member that came back had in memory: %.0f MiB\n", $2 / 1024 }' "/proc/${MEMBER_PID[c]}/status"
