#!/usr/bin/env bash
# Revisions that exceed a response, and the longest and deepest paths, through every interface.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
run_pytest tests/python/test_large_history_and_paths.py
