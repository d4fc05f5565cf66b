#!/usr/bin/env bash
# The Python package: locks, elections, candidates, observers, and their examples.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_locks.py tests/python/test_elections.py
