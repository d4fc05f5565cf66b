#!/usr/bin/env bash
# The agent serves only the hosts that its member would serve.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_module dnslib python3-dnslib
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh

# The driver starts the member, which needs the default settings and the agent's host.
ensemble_prepare
drive tests/system/agent/agent_loopback.py || {
	tail -n 8 "$ENSEMBLE_DIR"/*.log
	exit 1
}
