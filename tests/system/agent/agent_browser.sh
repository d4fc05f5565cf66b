#!/usr/bin/env bash
# Node's fetch() gets the agent's default token, and a page in Chromium does not.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_tool node "Node.js 26"
browser=$(command -v chromium-headless-shell chromium chromium-browser google-chrome | head -n 1)
[ -n "$browser" ] || need_tool chromium
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh

ENSEMBLE_GATEWAYS=yes MEMBER_OPTIONS=(--tls-passwords on)
ensemble_start a
CHROMIUM=$browser drive tests/system/agent/agent_browser.py
