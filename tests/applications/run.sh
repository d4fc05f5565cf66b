#!/usr/bin/env bash
# Run one real Consul client program against one server, in its own network and process namespaces.
#
#     SYNOD_BIN=build/release tests/applications/run.sh PROGRAM SERVER
#
# PROGRAM  patroni, vault, opentofu, nomad, traefik, spring or go; its executables must be in PATH
#          or agents: five programs on several hosts, each with an agent (secured or consul)
#          or agent_faults: Vault and Nomad with an agent, while members hang or are down (secured)
#          or agent_https: Vault with an agent's HTTPS and default token (secured)
# SERVER   open      three members without TLS or access control
#          secured   three members with both; the program's token has only the permissions that it needs
#          proxied   the same through the shipped HAProxy configuration
#          consul    a real Consul from PATH, as a control
set -eu
program=$1 server=$2
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh

if [ -z "${APPLICATION_IS_ISOLATED:-}" ]; then
	isolate=(unshare --net --pid --fork --kill-child --mount-proc)
	"${isolate[@]}" true 2>/dev/null || { fail_in_ci "cannot create namespaces"; skip "creating namespaces needs root"; }
	APPLICATION_IS_ISOLATED=yes exec "${isolate[@]}" bash "$0" "$@"
fi
ip link set lo up
unset http_proxy https_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY TF_CLI_CONFIG_FILE
export PYTHONPATH=$PWD/tests/support${PYTHONPATH:+:$PYTHONPATH}

case $program in
patroni) need_tool patroni "patroni postgresql" ;;
opentofu) need_tool tofu opentofu ;;
spring) need_tool java "Java 25" ;;
go) need_tool consul-go-client "make check-applications" ;;
agents) need_tool consul-template "make check-agent-applications" ;;
agent_https) need_tool vault ;;
agent_faults) need_tool vault && need_tool nomad ;;
*) need_tool "$program" ;;
esac

add_hosts() {
	[ "$server" = proxied ] || [[ $program == agent* ]] || return 0
	SCRIPT_IN_NAMESPACES=$0
	# shellcheck source=tests/support/hosts.sh
	. tests/support/hosts.sh
}

arguments=()
if [ "$server" = consul ]; then
	need_tool consul
	add_hosts
else
	ENSEMBLE_STEADY=no
	# shellcheck source=tests/support/ensemble.sh
	. tests/support/ensemble.sh
	ENSEMBLE_GATEWAYS=yes
	if [ "$server" = open ]; then
		ENSEMBLE_SECURE=no # the secured run covers the other case
	else
		MEMBER_OPTIONS=(--tls-passwords on)
	fi
	[ "$server" != proxied ] || need_tool haproxy
	add_hosts
	ensemble_start a b c
	export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH
	arguments=(--members "${MEMBER_HTTP[a]}" "${MEMBER_HTTP[b]}" "${MEMBER_HTTP[c]}")
	[ "$server" = open ] || arguments+=(--ca "$ENSEMBLE_PKI/admin/members.crt")
	[ "$server" != proxied ] || arguments+=(--proxied "${MEMBER_PID[a]}")
fi
# Debian's Python has the PostgreSQL driver.
check=(/usr/bin/python3 -B "tests/applications/check_$program.py" "${arguments[@]}")
[ "$server" != consul ] || { "${check[@]}"; exit; }

# failures.py writes a request to descriptor 3, and waits for a line on its input.
serve_failures() {
	local request name
	while read -r request; do
		case $request in
		kill-leader)
			name=$(ensemble_leader)
			member_kill "$name"
			ensemble_leader >/dev/null
			member_start "$name"
			;;
		stop-all) for name in a b c; do member_kill "$name"; done ;;
		start-all) for name in a b c; do member_start "$name"; done ;;
		restart-*)
			member_stop "${request#restart-}"
			member_start "${request#restart-}"
			;;
		kill-*) member_kill "${request#kill-}" ;;
		start-*) member_start "${request#start-}" ;;
		freeze-*) kill -STOP "${MEMBER_PID[${request#freeze-}]}" ;;
		thaw-*) kill -CONT "${MEMBER_PID[${request#thaw-}]}" ;;
		esac
		[[ $request == kill-? || $request == freeze-? || $request == stop-all ]] || ensemble_agrees 120
		echo >&4
	done
}

mkfifo "$ENSEMBLE_DIR"/{requests,responses}
"${check[@]}" 3>"$ENSEMBLE_DIR/requests" <"$ENSEMBLE_DIR/responses" &
test=$!
serve_failures <"$ENSEMBLE_DIR/requests" 4>"$ENSEMBLE_DIR/responses"
wait "$test"
