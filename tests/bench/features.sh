#!/usr/bin/env bash
# The cost of each feature at three sizes: `make bench-features`.  Each file in features/areas has the jobs of one area,
# which get a new member.  features/harness.py explains how to write a job.  Reports each measurement on standard
# error, and prints a Markdown table.
#
#   BENCH_AREAS  names of files in features/areas, without .py (all)
#   BENCH_ROWS   a regular expression that selects rows by their title, "JOB, INTERFACE" (all)
#   BASELINE     measure the programs in this directory, such as ../other/build/release, and the libraries of its checkout
#   TMPDIR       where the member writes (/dev/shm)
set -eu -o pipefail
cd "$(dirname "$0")/../.."
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_namespaces --net # so that all bytes on loopback belong to the job
SYNOD_BIN=$(realpath -e "${BASELINE:-${SYNOD_BIN:-build/release}}")
BENCH_SOURCE=$PWD
[ -z "${BASELINE:-}" ] || BENCH_SOURCE=$(realpath -e "$SYNOD_BIN/../..")
export BENCH_SOURCE TMPDIR=${TMPDIR:-/dev/shm}
ENSEMBLE_SECURE=no # TLS would add the same cost to each feature
ENSEMBLE_GATEWAYS=yes ENSEMBLE_ZOOKEEPER=yes
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

# measure AREA: prints one line of JSON for each row.
measure() (
	ensemble_start a >&2 || exit
	SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=$BENCH_SOURCE/client/python:tests/bench/features:$PYTHONPATH \
		drive "tests/bench/features/areas/$1.py"
)

measure_all() {
	local area status=0
	for area in ${BENCH_AREAS:-$(basename -s .py tests/bench/features/areas/*.py)}; do
		measure "$area" || status=1
	done
	return "$status"
}

ip link set lo up
ulimit -n "$(ulimit -Hn)"
measure_all | python3 -B tests/bench/features/table.py
