#!/usr/bin/env bash
# Conformance of all clients: one lock, election and service through faults.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_mixed.py
