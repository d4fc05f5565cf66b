#!/usr/bin/env bash
# The Python package on Synod beside kazoo on ZooKeeper, three members of each on loopback: `make bench-python`.
# Needs Debian's python3-kazoo.
#
#   BENCH_SECONDS  of each run (5)     BENCH_RUNS  in turns, of which the medians are printed (5)
#   BENCH_WARMUP   seconds of each workload that ZooKeeper runs first, for its JIT compiler (12)
#   TMPDIR         where both write: use a real disk
set -eu -o pipefail
cd "$(dirname "$0")/../.."
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_SECONDS:=5}" "${BENCH_RUNS:=5}" "${BENCH_WARMUP:=12}"
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/bench/reference.sh
. tests/bench/reference.sh
ENSEMBLE_SECURE=no # ZooKeeper runs without TLS too

ensemble_start a b c
client_ports=$(three_ports)
start_zookeeper "$ENSEMBLE_DIR" "$client_ports"
leader=$(leader_port zookeeper "$client_ports")

# Only Debian's Python has kazoo.
SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=client/python /usr/bin/python3 -B tests/bench/python.py \
	"$ENDPOINTS" "127.0.0.1:${client_ports//,/,127.0.0.1:}" "$BENCH_SECONDS" "$BENCH_RUNS" "$BENCH_WARMUP" "127.0.0.1:$leader"
