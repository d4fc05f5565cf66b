#!/usr/bin/env bash
# Measure catalog, health and DNS requests on one member with many instances: `make bench-catalog`.
#
#   BENCH_INSTANCES  a multiple of 100 (100000)     SYNOD_BIN  the build
set -eu
cd "$(dirname "$0")/../.."
: "${SYNOD_BIN:=$PWD/build/release}" "${BENCH_INSTANCES:=100000}"
ENSEMBLE_GATEWAYS=yes ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # the published results are those of an open ensemble

ensemble_start a
python3 -B tests/bench/catalog.py "${MEMBER_HTTP[a]}" "${MEMBER_DNS[a]##*:}" "${MEMBER_PID[a]}" "$BENCH_INSTANCES"
