#!/usr/bin/env bash
# Heavy operations on three members: `make bench-operations`.  Prints medians and ranges.
#
#   BENCH_PARTS    pause: the longest wait of small requests beside each load of `synod bench pause`
#                  data: disk use, restart, backup and a new member with BENCH_NODES nodes (1000000)
#                  versions (not by default): the longest write beside a listing, an old read and rollbacks of
#                  BENCH_VERSIONED nodes (100000)
#   BENCH_SECONDS  of each load (5)     BENCH_RUNS  (5)
#   TMPDIR         where the members write: use a real disk
set -eu -o pipefail
cd "$(dirname "$0")/../.."
: "${BENCH_PARTS:=pause data}" "${BENCH_SECONDS:=5}" "${BENCH_RUNS:=5}" "${BENCH_NODES:=1000000}" "${BENCH_VERSIONED:=100000}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/bench/statistics.sh
. tests/bench/statistics.sh
ENSEMBLE_SECURE=no # 10,000 handshakes would measure OpenSSL

synod() { "$SYNOD_BIN/synod" -q -e "$ENDPOINTS" "$@"; }

# longest_ms LOAD writes|reads
longest_ms() {
	jq ".loads[] | select(.load == \"$1\").$2.max_us / 1000 | round" "$ENSEMBLE_DIR/pauses" | median_and_range
}

part_pause() {
	local load run
	for ((run = 0; run < BENCH_RUNS; run++)); do
		synod bench pause --seconds "$BENCH_SECONDS" --json
	done >"$ENSEMBLE_DIR/pauses"
	for load in $(jq -rs '.[0].loads[].load' "$ENSEMBLE_DIR/pauses"); do
		printf '%-10s write %-20s read %s\n' "$load" "$(longest_ms "$load" writes) ms" "$(longest_ms "$load" reads) ms"
	done
}

# timed FUNCTION: appends its duration in milliseconds to the file of that name.
timed() {
	local start_us=${EPOCHREALTIME//[.,]/}
	"$1" >/dev/null
	echo $(((${EPOCHREALTIME//[.,]/} - start_us) / 1000)) >>"$ENSEMBLE_DIR/$1.ms"
}

restart() {
	local name
	for name in a b c; do member_start "$name"; done
	synod put /restarted yes
}

backup() { synod backup --force "$ENSEMBLE_DIR/backup"; }

# await_slot MEMBER SLOT
await_slot() {
	local deadline=$((SECONDS + 300))
	until synod status --json | jq -e --arg name "$1" --argjson slot "$2" 'any(.members[]; .name == $name and .applied >= $slot)'; do
		[ "$SECONDS" -lt "$deadline" ] || return 1
		sleep 0.1
	done
}

join() {
	local slot
	slot=$(synod status --json | jq '[.members[].applied] | max')
	member_join "$learner" "$(synod member add "$learner" "127.0.0.1:$(free_port)" --learner)"
	ENDPOINTS=${MEMBER_CLIENTS[$learner]} await_slot "$learner" "$slot"
}

part_data() {
	local run name learner existing=()
	for ((run = 0; run < BENCH_RUNS; run++)); do
		synod bench write "${existing[@]}" --nodes "$BENCH_NODES" --seconds "$BENCH_SECONDS" --warmup 0 >/dev/null
		existing=(--existing) learner=learner-$run
		for name in a b c; do member_kill "$name"; done
		timed restart
		timed backup
		timed join
		synod member remove "$learner" >/dev/null
	done
	for name in restart backup join; do
		echo "$name: $(median_and_range <"$ENSEMBLE_DIR/$name.ms") ms"
	done
	echo "data directory: $(du -sm "$ENSEMBLE_DIR"/[abc] | cut -f 1 | median_and_range) MiB"
	echo "backup file: $(du -m "$ENSEMBLE_DIR/backup" | cut -f 1) MiB"
}

part_versions() {
	ensemble_leader >/dev/null
	BENCH_RUNS=$BENCH_RUNS BENCH_VERSIONED=$BENCH_VERSIONED drive_with_library tests/bench/version_pauses.py
}

ulimit -n "$(ulimit -Hn)"
for part in $BENCH_PARTS; do
	(
		ensemble_start a b c
		"part_$part"
	)
done
