#!/usr/bin/env bash
# Conformance of all clients: sessions, unknown outcomes and leases.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_{sessions,leases}.py
