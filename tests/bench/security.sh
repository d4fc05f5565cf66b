#!/usr/bin/env bash
# What encryption, rules and quotas cost: three ensembles of three members on loopback, measured in turns, and
# load and all on this machine: `make bench-security`.
#
#   BENCH_SECONDS  of each run (5)     BENCH_RUNS  in turns, of which the median is printed (5)
#   TMPDIR         where the members write: a real disk, if the figures are to mean anything
set -u
cd "$(dirname "$0")/../.." || exit 1
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_SECONDS:=5}" "${BENCH_RUNS:=5}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # the open ensemble is the baseline
export PATH=$SYNOD_BIN:$PATH

ensemble_start a b c || exit 1

# closed NAME: an ensemble as `synod init` makes it, and what `web`, who may use /bench and no more, needs.
closed() {
	local dir=$ENSEMBLE_DIR/$1 member
	synod -q init "$dir" --member "a=localhost:$(free_port),b=localhost:$(free_port),c=localhost:$(free_port)" >/dev/null
	for member in a b c; do
		synodd -f "$dir/$member/synod.conf" --http off </dev/null >>"$dir.log" 2>&1 &
		MEMBER_PID[$1-$member]=$!
	done
	synod --credentials "$dir/admin/credentials" status --wait 30 >/dev/null &&
		synod cert --dir "$dir" issue web >/dev/null &&
		synod -q --credentials "$dir/admin/credentials" access grant web all /bench 2>/dev/null
}

# 10,000 rules of 100 others, for 100 paths: as a tree of files, which is quicker than one call for each.
many_rules() {
	local dir=$ENSEMBLE_DIR/rules place
	synod --credentials "$ENSEMBLE_DIR/many/admin/credentials" access grant user0 read /bench/0 2>/dev/null
	for ((path = 0; path < 100; path++)); do
		place=$dir/$(printf %s "/bench/$path" | sha256sum | cut -c1-32)
		mkdir -p "$place"
		printf %s "/bench/$path" >"$place/.synod-data"
		for ((user = 0; user < 100; user++)); do
			printf 'read,write' >"$place/user$user"
		done
	done
	synod -q --credentials "$ENSEMBLE_DIR/many/admin/credentials" import "$dir" /synod/access/rules
}

declare -A AS=(
	[plain]="-e $ENDPOINTS"
	[quota]="-e $ENDPOINTS"
	[tls]="--credentials $ENSEMBLE_DIR/tls/admin/credentials"
	[rule]="--credentials $ENSEMBLE_DIR/tls/web/credentials"
	[many]="--credentials $ENSEMBLE_DIR/many/web/credentials"
)
declare -A PREFIX=([quota]=/limited/bench)

# run WHOM ARGUMENT...: one run, whose first number goes to a file.
run() {
	local whom=$1 as prefix=(--prefix "${PREFIX[$1]:-/bench}")
	shift
	[ "$1" != sessions ] || prefix=()
	read -ra as <<<"${AS[$whom]}"
	synod -q "${as[@]}" bench "$@" "${prefix[@]}" 2>"$ENSEMBLE_DIR/errors" |
		awk 'NR == 1 { gsub(",", ""); print $5 == "opened" ? $7 : $2 }' >>"$ENSEMBLE_DIR/$1-$whom.runs"
	[ ! -s "$ENSEMBLE_DIR/errors" ] || { cat "$ENSEMBLE_DIR/errors" && exit 1; }
}

median() {
	sort -n "$ENSEMBLE_DIR/$1.runs" | awk '{ v[NR] = $1 } END { print v[int((NR + 1) / 2)] }'
}

# line TITLE WHAT WHOM BESIDE
line() {
	awk -v title="$1" -v this="$(median "$2-$3")" -v other="$(median "$2-$4")" \
		'BEGIN { printf "%-52s %10.0f %10.0f  %.2f\n", title, other, this, this / other }'
}

closed tls && closed many && many_rules || exit 1
synod -q -e "$ENDPOINTS" put /limited '' && synod -q -e "$ENDPOINTS" quota set /limited --nodes 1000000 --bytes 10G || exit 1

# peak_kib WHOM: the most that its members have had in memory since `forget_peaks WHOM`.
pids() {
	local member
	for member in a b c; do
		[ "$1" = plain ] && echo "${MEMBER_PID[$member]}" || echo "${MEMBER_PID[$1-$member]}"
	done
}

forget_peaks() {
	local pid
	for pid in $(pids "$1"); do echo 5 >"/proc/$pid/clear_refs"; done
}

peak_kib() {
	local pid
	for pid in $(pids "$1"); do cat "/proc/$pid/status"; done | awk '/^VmHWM/ { sum += $2 } END { print sum }'
}

for whom in plain tls; do
	forget_peaks "$whom"
	before=$(peak_kib "$whom")
	run "$whom" sessions --connections 1000 --rounds 1
	echo "$whom: $((($(peak_kib "$whom") - before) * 1024 / 1000)) bytes for each of 1,000 sessions that open at once"
done
for ((round = 0; round < BENCH_RUNS; round++)); do
	order=(plain tls rule many quota)
	((round % 2 == 0)) || order=(quota many rule tls plain)
	for what in write read; do
		for whom in "${order[@]}"; do
			run "$whom" "$what" --seconds "$BENCH_SECONDS"
		done
	done
	run plain sessions --connections 1000 --rounds 1
	run tls sessions --connections 1000 --rounds 1
done
echo
line 'writes/s: plain text, TLS' write tls plain
line 'linearizable reads/s: plain text, TLS' read tls plain
line '1,000 sessions opened, ms: plain text, TLS' sessions tls plain
line 'writes/s, TLS: the administrator, one of 2 rules' write rule tls
line 'writes/s, TLS: one of 2 rules, of 10,000' write many rule
line 'linearizable reads/s, TLS: of 2 rules, of 10,000' read many rule
line 'writes/s: no quota, a quota' write quota plain
