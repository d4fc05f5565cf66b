#!/usr/bin/env bash
# The console changes only what the operator changed, keeps typed text, and reports only what is true.
#
#     PICTURES=DIRECTORY     also save screenshots: light, dark and narrow
#     SEED=NUMBER            other random values for the editor and the differences
#
# test: suite=nightly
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
export SYNOD_ENDPOINTS=$ENDPOINTS CHROMIUM PATH=$SYNOD_BIN:$PATH
drive tests/system/http/console_actions.py
