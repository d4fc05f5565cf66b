#!/usr/bin/env bash
# Stored versions through the REST API and, in a browser, the console's history tab.
#
#     PICTURES=DIRECTORY     also save screenshots: light, dark and narrow
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

CHROMIUM=$(command -v chromium-headless-shell chromium chromium-browser google-chrome | head -n 1)
[ -n "$CHROMIUM" ] || need_tool chromium
ENSEMBLE_GATEWAYS=yes
MEMBER_EXTRA[a]="--tls-passwords on"
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS CHROMIUM
drive tests/system/http/http_versions.py
drive tests/system/http/console_history.py
