#!/usr/bin/env bash
# A browser logs in to the console with a client certificate.  Chromium's headless shell cannot send one.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

need_tool chromium
need_tool pk12util libnss3-tools
ENSEMBLE_GATEWAYS=yes
ensemble_start a
ensemble_user ann read,write /app
drive tests/system/http/console_certificate.py
