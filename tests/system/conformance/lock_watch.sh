#!/usr/bin/env bash
# Conformance of all clients: the watch that a session's locks share.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_lock_watch.py
