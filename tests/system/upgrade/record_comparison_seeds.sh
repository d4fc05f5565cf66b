#!/usr/bin/env bash
# record_comparison.sh with more seeds.
# test: suite=nightly subject=discovery,consul needs=releases omit=asan
SEED=${SEED:-5} ROUNDS=${ROUNDS:-20} exec bash tests/system/upgrade/record_comparison.sh
