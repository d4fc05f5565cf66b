#!/usr/bin/env bash
# Conformance of all clients with members of the latest release: round trips, locks and registration.
# test: suite=nightly
export RELEASED_MEMBERS='a b c'
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_{round_trips,lock_watch,limits,registration}.py
