# The steps of a held upgrade and its rollback on the state of the life-cycle matrix.  Sourced after lifecycle.sh.
# shellcheck shell=bash
# shellcheck disable=SC2154,SC2034,SC2004 # the variables belong to the script and to lifecycle.sh
#
# The script calls use_release, starts the members and sets `out`.

need_tool jq jq

# The commands of the current version, also while SYNOD_BIN names the release.
new_synod() {
	"$CURRENT/synod" "$@"
}

# upgrade_is LEVEL HELD [BLOCKERS]
upgrade_is() {
	new_synod --json upgrade | jq -e ".level == $1 and .held == $2 and .blockers == \"${3:-}\""
}

# Many scattered writes at a high rate: they go to the write buffer and to held history.
write_heavily() {
	setup_synod -q bench write --prefix /bench --nodes 10000 --size 100 --seconds 1 --warmup 0 >/dev/null
	state write_bulk 4
	state delete_bulk
}

# agent HOST MEMBER PATH [CURL OPTION...]: a request to Consul's agent API from 127.0.0.HOST.
agent() {
	member_curl "$2" admin "/v1/agent/$3" -f --retry 20 -X PUT --interface "127.0.0.$1" "${@:4}"
}

passing_hosts_are() {
	[ "$(member_curl c admin '/v1/health/service/held?passing' -f | jq -r '.[].Service.Address' | sort | xargs)" = "$1" ]
}

# Three Consul hosts register.  The first is then in maintenance, and so is the service of the third.
register_hosts() {
	local host
	for host in 21 22 23; do
		agent $host a service/register \
			-d '{"Name": "held", "Address": "127.0.0.'$host'", "Port": 80, "Check": {"TTL": "1h", "Status": "passing"}}'
	done
	agent 21 a 'maintenance?enable=true'
	agent 23 a 'service/maintenance/held?enable=true'
	until_true passing_hosts_are 127.0.0.22
}

swap_maintenance() {
	local host
	until_true passing_hosts_are 127.0.0.22
	agent 21 b 'maintenance?enable=false'
	agent 22 b 'maintenance?enable=true'
	agent 23 b 'service/maintenance/held?enable=false'
	until_true passing_hosts_are '127.0.0.21 127.0.0.23'
	agent 22 c 'maintenance?enable=false'
	agent 23 c check/fail/service:held
	until_true passing_hosts_are '127.0.0.21 127.0.0.22'
	for host in 21 22 23; do
		agent $host c service/deregister/held
	done
	until_true passing_hosts_are ''
	new_synod -q delete -r /services/held
}

# A rolling downgrade.  The first member is killed, so the release must also recover what the new version left unfinished.
roll_back() {
	local name
	new_synod dump /bench >"$out/before"
	[ -s "$out/before" ] || fail "the heavy writes have left no data"
	SYNOD_BIN=$OLD_BIN
	for name in "$@"; do
		new_synod -q put /unfinished "$name"
		if [ "$name" = "$1" ]; then kill_members "$name"; else stop_members "$name"; fi
		start_members "$name"
		agree
		[ "$(member_version "$name")" = "$OLD_VERSION" ] || fail "$name does not run $OLD_VERSION"
	done
	for name in "$@"; do
		new_synod -e "${MEMBER_CLIENTS[$name]}" dump /bench | cmp - "$out/before" || fail "$name has other data"
		new_synod --json status | jq -e ".members[] | select(.name == \"$name\") | .software == \"synod $OLD_VERSION\""
	done >/dev/null
	! grep -i 'corrupt\|rebuild' "$ENSEMBLE_DIR"/*.log || fail "a member could not read its data"
}
