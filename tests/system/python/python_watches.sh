#!/usr/bin/env bash
# The Python package: watches and one-shot watches.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_watches.py
