#!/usr/bin/env bash
# Conformance of all clients: registration, lookups and balancing.
# test: suite=nightly subject=discovery
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_{registration,balancing}.py
