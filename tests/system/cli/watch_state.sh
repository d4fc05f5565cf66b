#!/usr/bin/env bash
# `synod watch --initial` shows one whole state, although its connection breaks halfway and a node is deleted meanwhile.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

ensemble_start a || fail "no member"
export SYNOD_ENDPOINTS=$ENDPOINTS SYNOD_BIN
for number in {10..29}; do
	head -c 400000 /dev/zero | setup_synod -q put -p "/app/$number" -
done
PYTHONPATH=tests/support python3 -B tests/system/cli/watch_state.py
