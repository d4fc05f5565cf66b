#!/usr/bin/env bash
# The Python package: resolvers, retries and the administration of services.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_resolver.py
