#!/usr/bin/env bash
# Through random histories of faults, repairs, drains, leader changes and a restore, every interface agrees with
# fleet/model.py.  The ensemble has a learner, which runs checks and serves programs and lookups.
#
# HISTORY_SEEDS="1 2 3" selects the histories, and HISTORY_CYCLES their length.  Each seed runs two at once, on separate
# ensembles: the second is short, because its Consul registrations fall silent only 30 s after their proxy's last heartbeat.
# test: suite=nightly run=alone needs=go-modules
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
# shellcheck source=tests/system/discovery/fleet/steps.sh
. tests/system/discovery/fleet/steps.sh

if [ -n "${HISTORY:-}" ]; then
	start_deployment d
	run_driver histories.py
	stop_members
	exit
fi

# run_history ARGUMENT...: runs this script in another network.
run_history() {
	HISTORY=$* SCRIPT_IN_NAMESPACES='' bash "$0" 2>&1 | sed -u "s/^/[$*] /"
	return "${PIPESTATUS[0]}"
}

need_proxy
ensemble_prepare
if have_tool go "Go 1.27"; then
	# shellcheck source=tests/support/go.sh
	. tests/support/go.sh
	export FLEET_GO=$ENSEMBLE_DIR/go-resolver
	go_build "$FLEET_GO" tests/system/discovery/fleet/resolver.go
fi
for seed in ${HISTORY_SEEDS:-9}; do
	run_history "$seed" 1 heartbeats &
	run_history "$seed" "${HISTORY_CYCLES:-3}"
	wait $!
done
