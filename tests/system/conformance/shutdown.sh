#!/usr/bin/env bash
# Conformance of all clients: the order of shutdown, and notifications.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_{shutdown,notifications}.py
