#!/usr/bin/env bash
# The names and signatures of the Python package: both APIs agree, and programs for 0.2.0 keep working.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_interface.py
