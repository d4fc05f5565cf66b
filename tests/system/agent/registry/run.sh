# Runs a driver of this folder against an ensemble with TLS and access control: sourced, not run.
# shellcheck shell=bash

# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
PATH=$PATH:/usr/sbin:$PWD/build/ci/consul/bin
need_tool consul "consul, from conda-forge"
need_module grpc python3-grpcio
# shellcheck source=tests/support/hosts.sh
. tests/support/hosts.sh
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh

restore() {
	local name
	for name in "$@"; do
		member_kill "$name"
		rm -r "${ENSEMBLE_DIR:?}/$name"
	done
	for name in "$@"; do
		member_start "$name" --restore "$ENSEMBLE_DIR/backup.db"
	done
	ensemble_agrees 60
}

# start_member NAME [DIRECTORY]: with the programs in DIRECTORY, or those of this tree.
start_member() {
	SYNOD_BIN=${2:-$SYNOD_BIN} member_start "$1"
}

signal_member() {
	kill_own "$1" "${MEMBER_PID[$2]}"
}

# run_driver FILE MEMBER...: each line that the driver prints is a command for this shell.  PHASE selects cases.
run_driver() {
	local step driver
	ENSEMBLE_GATEWAYS=yes MEMBER_OPTIONS=(--tls-passwords on --check-networks 10.77.0.8/29)
	SYNOD_BIN=${MEMBERS_BIN:-$SYNOD_BIN} ensemble_start "${@:2}"
	export SYNOD_ENDPOINTS=$ENDPOINTS
	exec 5< <(drive "tests/system/agent/registry/$1" "${PHASE:-}")
	driver=$!
	while read -ra step <&5; do
		"${step[@]}" 5<&-
		touch "$ENSEMBLE_DIR/done"
	done
	wait "$driver" || {
		tail -n 25 "$ENSEMBLE_DIR"/*.log
		return 1
	}
}
