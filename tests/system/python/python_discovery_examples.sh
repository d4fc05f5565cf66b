#!/usr/bin/env bash
# The Python package: the examples of registration and discovery, also under gunicorn.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
need_module gunicorn gunicorn
run_pytest tests/python/test_discovery_examples.py
