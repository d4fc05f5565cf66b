#!/usr/bin/env bash
# Conformance of all clients during an upgrade: the relay moves their locks from member a to one of the latest release.
# test: suite=nightly
export RELEASED_MEMBERS='b c'
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_lock_watch.py
