#!/usr/bin/env bash
# Conformance of all clients: queues and counters.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_queues.py
