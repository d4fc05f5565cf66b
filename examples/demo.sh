#!/usr/bin/env bash
# A narrated demonstration of replication and failover: `make demo`.
#
# Starts three members on loopback, imports this machine's files and compares them byte
# by byte, kills the leader during writes, and restarts it.  Exits with a non-zero status
# if any data was lost.
set -u
cd "$(dirname "$0")/.." || exit 1
: "${SYNOD_BIN:=$PWD/build/release}"
export SYNOD_BIN
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # the demo uses the default settings

readonly GAP_SECONDS=8
step=0

if [ -t 1 ]; then
	bold=$(printf '\033[1m') plain=$(printf '\033[0m')
else
	bold='' plain=''
fi

say() {
	step=$((step + 1))
	printf '\n%s%d. %s%s\n' "$bold" "$step" "$1" "$plain"
	shift
	[ $# = 0 ] || printf '   %s\n' "$@"
}

indent() {
	sed 's/^/   | /'
}

fail() {
	printf '\n%sFAILED:%s %s\n' "$bold" "$plain" "$1"
	[ -z "$ENSEMBLE_DIR" ] || tail -n 5 "$ENSEMBLE_DIR"/*.log 2>/dev/null | indent
	exit 1
}

seconds_since() {
	awk -v ns=$(($(date +%s%N) - $1)) 'BEGIN { printf "%.1f", ns / 1e9 }'
}

synod() {
	"$SYNOD_BIN/synod" -e "$ENDPOINTS" "$@"
}

# Prints the name of a follower, which has received its data through replication.
follower() {
	local name leader
	leader=$(ensemble_leader)
	for name in a b c; do
		[ "$name" = "$leader" ] || { echo "$name"; return; }
	done
}

start_three() {
	local started
	say "Start three members: a, b and c." \
		"Each is a process with its own data directory; they replicate with Paxos." \
		"Two members are a quorum, so the ensemble tolerates one failure."
	started=$(date +%s%N)
	ensemble_start a b c || fail "the members did not start"
	leader=$(ensemble_leader)
	echo "   all three are ready after $(seconds_since "$started") s; the leader is $leader:"
	ensemble_status | indent
}

# The files may change during the demo, so it imports and compares a copy.
copy() {
	local files=$ENSEMBLE_DIR/files$1
	mkdir -p "${files%/*}"
	cp -a "$1" "${files%/*}" 2>"$ENSEMBLE_DIR/uncopied" || true
	if [ -s "$ENSEMBLE_DIR/uncopied" ]; then
		echo "   | skipped $(wc -l <"$ENSEMBLE_DIR/uncopied") files that this user cannot read"
	fi
}

# True if the only errors are about files that were skipped because they cannot be stored as nodes.
only_skipped() {
	! grep '^synod: ' "$1" | grep -qv ': not \(imported\|compared\): '
}

load() {
	local status=0
	echo "   synod import $1 $1"
	copy "$1"
	synod import --skip-large --skip-invalid "$ENSEMBLE_DIR/files$1" "$1" >"$ENSEMBLE_DIR/import" 2>&1 || status=$?
	grep -v '^synod: ' "$ENSEMBLE_DIR/import" | indent
	if [ "$status" != 0 ] && ! only_skipped "$ENSEMBLE_DIR/import"; then
		grep '^synod: ' "$ENSEMBLE_DIR/import" | indent
		fail "import of $1"
	fi
}

count_nodes() {
	find "${trees[@]}" -type f -o -type d 2>/dev/null | wc -l
}

load_files() {
	trees=(/etc)
	[ "$(count_nodes)" -ge 3000 ] || trees+=(/usr/share/doc)
	[ "$(count_nodes)" -ge 3000 ] || trees+=(/usr/include)
	say "Import this machine's files (${trees[*]}) into the namespace." \
		"Each directory becomes an empty node, and each file a node with the file's contents." \
		"Each write is acknowledged once a majority has it on disk." \
		"Links, devices and files larger than 1 MiB are skipped and counted."
	local tree
	for tree in "${trees[@]}"; do
		load "$tree"
	done
	ensemble_agrees 60 || fail "the members did not reach the same state"
}

compare_files() {
	local other tree
	other=$(follower)
	say "Read everything back from the follower $other, and compare every byte." \
		"It replicated the data from $(ensemble_leader), and serves these reads from its own database."
	for tree in "${trees[@]}"; do
		"$SYNOD_BIN/synod" -e "${MEMBER_CLIENTS[$other]}" import --compare --consistency local \
			--skip-large --skip-invalid "$ENSEMBLE_DIR/files$tree" "$tree" >"$ENSEMBLE_DIR/compare" 2>&1
		grep -v '^synod: ' "$ENSEMBLE_DIR/compare" | indent
		grep -q ': no differences' "$ENSEMBLE_DIR/compare" ||
			{ indent <"$ENSEMBLE_DIR/compare"; fail "$tree differs from what was imported"; }
		only_skipped "$ENSEMBLE_DIR/compare" || { indent <"$ENSEMBLE_DIR/compare"; fail "comparison of $tree"; }
	done
}

kill_the_leader() {
	local pid
	leader=$(ensemble_leader)
	say "Kill the leader while a client is writing." \
		"The client writes continuously for $GAP_SECONDS s, one write at a time, and records" \
		"every acknowledged write.  After 2 s the leader, $leader, gets SIGKILL."
	synod bench gap --seconds "$GAP_SECONDS" --record "$ENSEMBLE_DIR/acknowledged" \
		>"$ENSEMBLE_DIR/gap" 2>&1 &
	writer=$!
	sleep 2
	pid=${MEMBER_PID[$leader]}
	member_kill "$leader"
	echo "   killed $leader (process $pid)"
	wait "$writer" || { indent <"$ENSEMBLE_DIR/gap"; fail "the writing client failed"; }
	dead=$leader
	leader=$(ensemble_leader)
	if [ -z "$leader" ] || [ "$leader" = "$dead" ]; then
		fail "no new leader was elected"
	fi
	echo "   $leader is the new leader.  The client measured:"
	indent <"$ENSEMBLE_DIR/gap"
}

restart_the_member() {
	local started
	say "Restart $dead." \
		"It replays its journal and fetches the writes that it missed from $leader." \
		"Its state hash must then equal that of the other members."
	started=$(date +%s%N)
	member_start "$dead"
	ensemble_agrees 60 || { ensemble_status | indent; fail "$dead did not catch up"; }
	echo "   caught up after $(seconds_since "$started") s:"
	ensemble_status | indent
	ensemble_status --timeout 30 --json >"$ENSEMBLE_DIR/status" || fail "status"
	hashes=$(sed 's/"state_hash"/\n&/g' "$ENSEMBLE_DIR/status" |
		sed -n 's/^"state_hash"[^0-9a-f]*\([0-9a-f]*\).*/\1/p' | sort -u)
	[ "$(grep -c . <<<"$hashes")" = 1 ] || fail "the state hashes differ: $hashes"
	echo "   all three members have the state hash: $hashes"
}

check_the_writes() {
	say "Verify every acknowledged write by reading it from the restarted member $dead."
	"$SYNOD_BIN/synod" -e "${MEMBER_CLIENTS[$dead]}" bench gap --check "$ENSEMBLE_DIR/acknowledged" \
		>"$ENSEMBLE_DIR/check" 2>&1 || { indent <"$ENSEMBLE_DIR/check"; fail "an acknowledged write is missing"; }
	indent <"$ENSEMBLE_DIR/check"
}

stop_all() {
	local name
	say "Stop the three members, and remove their temporary files from ${ENSEMBLE_DIR%/*}."
	for name in a b c; do
		member_stop "$name" || fail "$name exited with status $?"
	done
}

total=$(date +%s%N)
start_three
load_files
compare_files
kill_the_leader
restart_the_member
check_the_writes
stop_all
printf '\n%sNo acknowledged write was lost.%s  The demo took %s s.\n' \
	"$bold" "$plain" "$(seconds_since "$total")"
