#!/usr/bin/env bash
# Idle TLS clients use half of the members' CPU quota, and the leader is restarted.  No session expires, all clients return, and
# those of the other members never pass their deadline.  The clients are of the latest release: upgraded members must be enough.
#
#   CLIENTS (2000)
# test: suite=nightly run=alone subject=daemon omit=asan
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool ip iproute2
need_namespaces --net
ip link set lo up
B=$SYNOD_BIN
# shellcheck source=tests/support/released.sh
. tests/support/released.sh
released_build "$LATEST_RELEASE" || skip "the git history does not contain $LATEST_RELEASE"
library=${RELEASED_BIN[$LATEST_RELEASE]}
: "${CLIENTS:=2000}"
BYSTANDERS=30
ulimit -n "$(ulimit -Hn)"

# shellcheck source=tests/support/cpu_quota.sh
. tests/support/cpu_quota.sh

# The CPU time of all members, in microseconds.
used_us() {
	local pid
	for pid in "${MEMBER_PID[@]}"; do cat /proc/"$pid"/task/*/schedstat; done | awk '{ ns += $1 } END { printf "%.0f\n", ns / 1000 }'
}

# start_clients NAME ENDPOINTS COUNT FIRST_NUMBER
declare -A requests=() reports=()
start_clients() {
	local fd
	mkfifo "$ENSEMBLE_DIR/$1".{in,out}
	"$ENSEMBLE_DIR/clients" "$2" "$3" 10000 "$4" <"$ENSEMBLE_DIR/$1.in" >"$ENSEMBLE_DIR/$1.out" &
	exec {fd}>"$ENSEMBLE_DIR/$1.in" && requests[$1]=$fd
	exec {fd}<"$ENSEMBLE_DIR/$1.out" && reports[$1]=$fd
	until_true counters_of "$1" "opened == $3"
}

# counters_of NAME CONDITION
counters_of() {
	echo >&"${requests[$1]}"
	# shellcheck disable=SC2034 # for the condition
	read -r opened failed suspended suspensions overdue expired longest_ms <&"${reports[$1]}"
	(($2))
}

ENSEMBLE_STEADY=no
limited_ensemble_start a b c
"${CC:-cc}" -O1 -std=c11 -D_GNU_SOURCE -I"$RELEASES/$LATEST_RELEASE" -o "$ENSEMBLE_DIR/clients" tests/bench/sessions.c \
	-L"$library" -Wl,-rpath,"$library" -lsynod -pthread
setup_synod -q -e "$ENDPOINTS" put /sessions ''
start_clients fleet "$ENDPOINTS" "$CLIENTS" 0
leader=$(ensemble_leader)
others=$(tr , '\n' <<<"$ENDPOINTS" | grep -vxF "${MEMBER_CLIENTS[$leader]}" | paste -sd ,)
SYNOD_MOVES=off start_clients bystanders "$others" "$BYSTANDERS" "$CLIENTS"

# The quota follows the machine's speed: twice the members' average use in a period of 100 ms.
sleep 7
before_us=$(used_us)
sleep 10
quota_us=$((2 * ($(used_us) - before_us) / 3 / 100))
echo "quota: $quota_us us per 100 ms"
for name in a b c; do echo "$quota_us" >"$(quota_file "$name")"; done

member_stop "$leader"
member_start "$leader"
sleep 20 # two session timeouts
until_true counters_of fleet 'suspended == 0'
echo "$suspensions reconnections, the slowest in $longest_ms ms; $overdue clients passed their deadline; $expired sessions expired"
counters_of fleet 'expired == 0'
counters_of bystanders 'overdue == 0 && expired == 0'
