#!/usr/bin/env bash
# Queues, barriers and counters in the Python package.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_recipes.py tests/python/test_claims.py
