#!/usr/bin/env bash
# record_comparison.sh with more seeds.
# test: suite=nightly subject=discovery,consul needs=releases omit=asan
set -eu
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
SEED=${SEED:-5} ROUNDS=${ROUNDS:-20} exec bash tests/system/upgrade/record_comparison.sh
