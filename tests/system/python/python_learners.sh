#!/usr/bin/env bash
# Caches, candidates and shared registrations through a learner; planned moves and their arguments.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_learners.py tests/python/test_placement.py
