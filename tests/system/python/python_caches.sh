#!/usr/bin/env bash
# The tree cache against real members, through the Python package.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_caches.py
