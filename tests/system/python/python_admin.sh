#!/usr/bin/env bash
# Administration in the Python package.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_admin.py
