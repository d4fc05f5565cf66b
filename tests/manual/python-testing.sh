# Runs the code blocks of docs/using/python-testing.md; see harness.sh.
# shellcheck shell=bash

export SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=$TOP/client/python PYTHONPYCACHEPREFIX=$SYNOD_BIN/pycache

take 'A temporary ensemble'
"${SYNOD_PYTHON[@]}" -c "$BLOCK" >>"$OUTPUT" 2>&1

take pytest
echo "$BLOCK" >test_program.py
# Only Debian's interpreter has pytest.
PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 "${SYNOD_PYTHON[@]/#python3//usr/bin/python3}" -m pytest -p synod.testing.plugin \
	test_program.py >>"$OUTPUT" 2>&1
printed ' 1 passed'
