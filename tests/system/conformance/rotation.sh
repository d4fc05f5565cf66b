#!/usr/bin/env bash
# Conformance of all clients: sessions whose token is replaced.
# test: suite=nightly subject=access
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_rotation.py
