#!/usr/bin/env bash
# Conformance of all clients: when they leave a member.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_failover.py
