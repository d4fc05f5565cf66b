#!/usr/bin/env bash
# Run one real Consul client program against one server, in its own network and process namespaces.
#
#     SYNOD_BIN=build/release tests/applications/run.sh PROGRAM SERVER
#
# PROGRAM  patroni, vault, opentofu, nomad or traefik; its executables must be in PATH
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

case $program in
patroni) need_tool patroni "patroni postgresql" ;;
opentofu) need_tool tofu opentofu ;;
*) need_tool "$program" ;;
esac
arguments=()
if [ "$server" = consul ]; then
	need_tool consul
else
	# shellcheck source=tests/support/ensemble.sh
	. tests/support/ensemble.sh
	ENSEMBLE_GATEWAYS=yes
	if [ "$server" = open ]; then
		ENSEMBLE_SECURE=no # the secured run covers the other case
	else
		MEMBER_OPTIONS=(--tls-passwords on)
	fi
	if [ "$server" = proxied ]; then
		need_tool haproxy
		SCRIPT_IN_NAMESPACES=$0
		# shellcheck source=tests/support/hosts.sh
		. tests/support/hosts.sh
	fi
	ensemble_start a b c
	export SYNOD_ENDPOINTS=$ENDPOINTS PATH=$SYNOD_BIN:$PATH
	arguments=(--members "${MEMBER_HTTP[a]}" "${MEMBER_HTTP[b]}" "${MEMBER_HTTP[c]}")
	[ "$server" = open ] || arguments+=(--ca "$ENSEMBLE_PKI/admin/members.crt")
	[ "$server" != proxied ] || arguments+=(--proxied "${MEMBER_PID[a]}")
fi
# Debian's Python has the PostgreSQL driver.
/usr/bin/python3 -B "tests/applications/check_$program.py" "${arguments[@]}"
