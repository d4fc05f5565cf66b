#!/usr/bin/env bash
# The Python package: registrations, local checks, and instances that the ensemble checks.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_registration.py
