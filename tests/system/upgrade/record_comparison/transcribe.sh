#!/usr/bin/env bash
# transcribe.sh FILE: start a member of the build SYNOD_BIN in an empty network namespace, and write its transcript.
set -eu
# TLS would triple the cost of each command, and the records do not depend on it.
ENSEMBLE_SECURE=no ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes ENSEMBLE_HOST=10.77.0.1
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
here=${BASH_SOURCE[0]%/*}

ip link set lo up
ip address add "$ENSEMBLE_HOST/32" dev lo
ip route add local 10.77.0.0/24 dev lo # the clients' source addresses

# The member makes thousands of writes one after the other.
[ ! -w /dev/shm ] || TMPDIR=/dev/shm ensemble_prepare
[ -n "$ENSEMBLE_DIR" ] || ensemble_prepare
programs=$(mktemp -d) # /dev/shm may not allow execution
trap 'rm -rf "$programs"; ensemble_cleanup' EXIT
"${CC:-cc}" -D_GNU_SOURCE -Wall -Wextra -Werror -shared -fPIC -o "$programs/held.so" tests/preload/held_threads.c
"${CC:-cc}" -D_GNU_SOURCE -Wall -Wextra -Werror "${SANITIZER_FLAGS[@]}" -I"$SYNOD_BIN/include" -o "$programs/library" \
	"$here/library.c" "$SYNOD_BIN/libsynod.so" "-Wl,-rpath,$SYNOD_BIN"

member_prefix() {
	MEMBER_PREFIX=(env "LD_PRELOAD=$programs/held.so")
}

ENSEMBLE_PEERS=a=$ENSEMBLE_HOST:7401 ENDPOINTS=$ENSEMBLE_HOST:7400
MEMBER_CLIENTS[a]=$ENDPOINTS MEMBER_HTTP[a]=$ENSEMBLE_HOST:7480 MEMBER_DNS[a]=$ENSEMBLE_HOST:8600
MEMBER_ZOOKEEPER[a]=$ENSEMBLE_HOST:2181
export SYNOD_ENDPOINTS=$ENDPOINTS HELD_THREADS=$ENSEMBLE_DIR/held
# These threads rewrite records at times of their own.
mkdir "$HELD_THREADS"
touch "$HELD_THREADS"/{checker,consul-nodes}
member_start a --segment-bytes 1M --space-reserve-bytes 0
ensemble_serves a
# The migration of old registrations finds none, and ends.
until_true eval "! cat /proc/${MEMBER_PID[a]}/task/*/comm | grep -x consul-migrate"
python3 -B "$here/rounds.py" "$programs/library" "$1" || {
	tail -n 20 "$ENSEMBLE_DIR/a.log"
	exit 1
}
rm -r "$HELD_THREADS"
member_stop a
