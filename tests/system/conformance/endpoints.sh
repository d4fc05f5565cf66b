#!/usr/bin/env bash
# Conformance of all clients: faulty endpoints and malformed frames.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_endpoints.py
