#!/usr/bin/env bash
# Caches, candidates and shared registrations through a learner.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_learners.py
