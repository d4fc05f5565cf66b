#!/usr/bin/env bash
# What the objects of the Python package have in common: interruption, collection, repr and copying.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_objects.py
