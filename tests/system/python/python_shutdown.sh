#!/usr/bin/env bash
# The Python package: closing while work runs.  Also the programs for SIGTERM in the guides for C and Python.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
EXAMPLE_CFLAGS=${SANITIZER_FLAGS[*]} run_pytest tests/python/test_shutdown.py
