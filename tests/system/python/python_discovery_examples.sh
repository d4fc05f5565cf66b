#!/usr/bin/env bash
# The Python package: the examples of registration and discovery.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_discovery_examples.py
