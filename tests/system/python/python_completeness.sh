#!/usr/bin/env bash
# The coverage of the C interface in the Python package.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_completeness.py
