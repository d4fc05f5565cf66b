#!/usr/bin/env bash
# Conformance of all clients and the shell: 10,000 jobs through kills, freezes and a failover.
# test: suite=nightly subject=cli run=early
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_jobs.py
