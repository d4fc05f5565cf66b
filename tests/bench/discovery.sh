#!/usr/bin/env bash
# Compare the CPU time of DNS queries and of loading the catalog with another build:
# `make bench-discovery BASELINE=DIR`.
#
#   BENCH_PARTS  "dns load"     BENCH_RUNS  5     BENCH_INSTANCES  to load, a multiple of 100 (100000)
set -eu
cd "$(dirname "$0")/../.."
PYTHONPATH=tests/support exec python3 -B tests/bench/discovery.py "${1:?name the directory of the other build with BASELINE=DIR}" \
	"${SYNOD_BIN:-$PWD/build/release}"
