#!/usr/bin/env bash
# Conformance of all clients: outages, restores and new credentials.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_outages.py
