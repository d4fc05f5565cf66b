#!/usr/bin/env bash
# Conformance of all clients: tree caches.
# test: suite=nightly omit=asan,coverage
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_caches.py
