#!/usr/bin/env bash
# Conformance of all clients: the numbers of round trips and writes.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_round_trips.py
