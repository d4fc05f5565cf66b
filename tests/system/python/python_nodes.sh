#!/usr/bin/env bash
# The Python package: reads, writes and transactions.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_nodes.py
