#!/usr/bin/env bash
# Conformance of all clients: writes through a slow link.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_uploads.py
