#!/usr/bin/env bash
# The guide's recipes for gunicorn, FastAPI with uvicorn, and Celery, with the real servers under load.
set -eu
# shellcheck source=tests/support/pytest.sh
. tests/support/pytest.sh
need_namespaces --net # the recipes listen on all addresses
ip link set lo up
PATH=$(realpath "$SYNOD_BIN"):$(realpath "$SYNOD_BIN/../python-servers/bin"):$PATH run_pytest tests/python/test_servers.py
