#!/usr/bin/env bash
# Conformance of all clients: sessions, unknown outcomes, refused writes and leases.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_{sessions,refusals,leases}.py
