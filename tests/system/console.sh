#!/usr/bin/env bash
# The console, in a browser.  Without one on this machine there is nothing to see; .ci/run installs it.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # the browser has no client certificate

browser=$(command -v chromium-headless-shell chromium chromium-browser google-chrome | head -n 1)
[ -n "$browser" ] || need_tool chromium
http=127.0.0.1:$(free_port)
MEMBER_OPTIONS=(--http "$http")
ensemble_start one
export SYNOD_ENDPOINTS=$ENDPOINTS
python3 tests/programs/console.py "$browser" "http://$http" "$SYNOD_BIN/synod" "${PICTURES:-}"
