#!/usr/bin/env bash
# synod.testing: temporary ensembles and the pytest plugin.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_testing.py
