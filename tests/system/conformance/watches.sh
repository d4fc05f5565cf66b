#!/usr/bin/env bash
# Conformance of all clients: watches and watch limits.
# test: suite=nightly
exec bash tests/conformance/run.sh tests/conformance/scenarios/test_{watches,limits}.py
