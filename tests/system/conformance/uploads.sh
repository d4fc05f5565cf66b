#!/usr/bin/env bash
# Conformance of all clients: writes through a slow link.
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_uploads.py
