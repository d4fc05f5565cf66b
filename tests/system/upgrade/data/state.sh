# The state in tests/data, and the queries that read it: sourced by the generators.
# shellcheck shell=bash
# shellcheck disable=SC2154 # the variables belong to the generator and to member.sh
#
# write_level_N stores what became possible at that feature level, and queries_level_N prints the queries for it.
# Nothing may expire by the calendar, and a query must give the same result when it is repeated.

WEEK_S=604800
export SYNOD_CLIENT_NAME=generator # the default has the name of this host
clients=()
trap 'kill_own TERM "${clients[@]}"; ensemble_cleanup' EXIT

# start_client COMMAND ARGUMENT...: its session outlasts any test.
start_client() {
	"$SYNOD_BIN/synod" -q --timeout 5 "$1" --session-timeout 3600 "${@:2}" >>"$ENSEMBLE_DIR/clients.log" 2>&1 &
	clients+=($!)
}

# each_level PREFIX: calls PREFIX_0 up to the function for $level.
each_level() {
	local number
	for number in $(seq 0 "$level"); do "$1_$number"; done
}

write_level_0() {
	local value
	synod -q put /sessions --no-data
	for value in 100 200 300; do synod -q put -p /app/config/limit "$value"; done
	printf 'binary \0\001\377 data' | synod -q put /app/binary
	seq 5000 | synod -q put /large
	synod -q put /app/ünïcödé 'naïve ☃'
	synod -q put /app/empty ''
	synod -q put /app/none --no-data
	for value in 1 2 3; do synod -q create -p -s /queue/job- "$value"; done
	synod -q delete /queue/job-0000000002 # the counter is now ahead of the names
	synod -q put /app/ttl expires --ttl "$WEEK_S"
	synod -q txn <<<'put /app/first 1 ; put /app/second 2 ; delete /app/first'
	synod -q create /app/container --container
	synod -q put /app/container/child 'keeps its parent'
	lease=$(synod lease grant "$WEEK_S")
	synod -q put /app/leased 'not renewed' --lease "$lease"
}

queries_level_0() {
	cat <<-'END'
		synod --json ls -l /app
		for name in config/limit binary ünïcödé empty none ttl second container/child; do synod --json get /app/$name; done
		synod get /large | cksum
		synod --json stat /queue
		synod --json lease ls | jq -c 'map(select(.timeout_ms == 604800000))'
	END
}

write_level_1() {
	local revoked session
	synod -q user token admin >"$token"
	use_token
	synod -q access grant admin admin /
	synod -q access enable
	synod -q user add ann <<<'correct horse'
	synod -q role add readers ann
	synod -q access grant readers read,watch /app
	synod -q access grant ann none /app/config
	revoked=$(synod -q user token ann revoked)
	synod -q user revoke -- "$revoked"
	synod -q put /revoked-token -- "$revoked"
	synod -q quota set /app --nodes 100 --bytes 100000
	synod -q member add l 127.0.0.1:7411 --learner
	http "locks/locks/leased?lease=$lease" -X PUT -d holder
	http "locks/locks/leased?lease=$(synod lease grant "$WEEK_S")&wait=0.01" -X PUT -d waiter
	http 'kv/kv/flagged?flags=42' -X PUT -d 'with flags'
	session=$(http session/create -X PUT -d '{"Name": "holder", "TTL": "24h"}' | jq -r .ID)
	http "kv/kv/locked?acquire=$session" -X PUT -d held
	http agent/service/register -X PUT -d '{"Name": "db", "ID": "db1", "Address": "192.0.2.1", "Port": 5001,
		"Tags": ["primary"], "Meta": {"engine": "sql"}, "Check": {"TTL": "24h", "Status": "passing"}}'
	http catalog/register -X PUT -d '{"Node": "external", "Address": "192.0.2.2",
		"Service": {"Service": "db", "ID": "db2", "Port": 5002}}'
}

# These omit what upgrades change on purpose: a Consul registration of 0.2.0 is rewritten and gets another node and
# lease, and a session lists serfHealth only if that check can end it.
queries_level_1() {
	cat <<-'END'
		synod --json access show
		synod --json user ls
		synod --json access check ann /app/config
		env -u SYNOD_TOKEN SYNOD_USER=ann SYNOD_PASSWORD='correct horse' synod get /app/second
		(SYNOD_TOKEN=$(synod get /revoked-token) http tree/app/second -w '%{http_code}' 2>/dev/null || true)
		synod --json quota
		synod --json member list | jq -c 'map(del(.matched, .lag))'
		synod --json locks /locks/leased
		synod --json resolve db --all | jq -c 'map(del(.owner, .modified))'
		http 'kv/kv/?recurse'
		http session/list | jq -c 'map(del(.NodeChecks))'
		http catalog/service/db | jq -c 'map([.ServiceID, .ServiceAddress, .ServicePort, .ServiceTags, .ServiceMeta]) | sort'
	END
}

write_level_2() {
	synod -q create -p --acl world:anyone:ra /acl/protected secret
	synod -q acl set /acl/protected 'ip:192.0.2.0/24:r,world:anyone:a'
	synod -q put -p "/long/$(printf 'n%.0s' {1..300})" 'a long name'
	synod -q settings set container_linger_ms 5000
	synod -q service add jobs --id reported --address 192.0.2.3 --port 80 --check ttl:24h
	synod -q service report jobs reported warning --reason 'disk 91% full'
	synod -q service add jobs --id probed --address 127.0.0.1 --port 7400 --check tcp:127.0.0.1:7400 --check-interval 1 \
		--fall 100
	until_true eval 'synod resolve jobs | grep probed'
	synod -q service drain jobs probed --reason 'kernel upgrade'
	synod -q service brake jobs 75
	http 'kv/kv/!lock' -X PUT -d 'an escaped key'
	http tree/queue/job- -H 'Idempotency-Key: first' -d once
}

queries_level_2() {
	cat <<-'END'
		synod --json acl get /acl/protected
		synod --json dump /long
		synod --json settings | jq -c '.[] | select(.name == "container_linger_ms")'
		synod --json service show jobs
		http tree/queue/job- -H 'Idempotency-Key: first' -d once
	END
}

write_level_3() {
	local source=(synod -q -e 127.0.0.1:7420)
	synod -q put /locks/leased 'a value at the path of a lock'
	synod -q create --acl x509:CN=ann:r,world:anyone:a /acl/certified 'for ann'
	http agent/check/register -X PUT -d '{"Name": "disk", "TTL": "24h", "Status": "passing"}'
	# An import preserves the Stat, and raises the revision.
	member_spawn source "$SYNOD_BIN/synodd" --data "$ENSEMBLE_DIR/source" --name source --zookeeper 127.0.0.1:2182 \
		--peers source=127.0.0.1:7421 --clients 127.0.0.1:7420
	SYNOD_TOKEN='' "${source[@]}" put /imported first
	SYNOD_TOKEN='' "${source[@]}" put /imported second
	ZOOKEEPER=127.0.0.1:2182 until_true zookeeper_stat /imported
	XDG_STATE_HOME=$ENSEMBLE_DIR synod -q import --from-zookeeper 127.0.0.1:2182 /imported
	member_kill source
}

queries_level_3() {
	cat <<-'END'
		synod get /locks/leased
		synod --json acl get /acl/certified
		http agent/checks
		http catalog/service/db
		http session/list
		zookeeper_stat /imported
	END
}

CURATOR_RECORD='{"name":"curated","address":"192.0.2.6","port":80,"serviceType":"DYNAMIC","registrationTimeUTC":1}'

write_level_4() {
	local name holder
	synod -q service add cache --id drained --address 192.0.2.5 --port 80 --check ttl:24h --initial-status passing
	synod -q host drain 192.0.2.5 --reason 'new disk'
	http agent/service/register -X PUT --interface 127.0.0.2 -H 'X-Synod-Machine: web-1 first-boot' \
		-d '{"Name": "proxied", "Port": 80, "Check": {"TTL": "24h", "Status": "passing"}}'
	# The drain of Curator's instance outlives an update, and is stored apart after a delete.
	for name in updated deleted; do
		synod -q put -p "/services/curated/$name" "$CURATOR_RECORD"
		synod -q service drain curated "$name" --reason 'bad build'
	done
	synod -q put /services/curated/updated "$CURATOR_RECORD"
	synod -q delete /services/curated/deleted
	# A lock's delay follows a revocation, and outlives the lock's node.
	holder=$(synod lease grant "$WEEK_S")
	for name in revoked deleted; do http "locks/delayed/$name?lease=$holder&delay=600" -X PUT -d holder; done
	synod -q delete -r /delayed/deleted
	synod -q lease revoke "$holder"
}

# The list of hosts omits the instances that were registered from another host: 0.5.0 did not count them.
# It also omits the agent's host, which falls silent.
queries_level_4() {
	cat <<-'END'
		synod --json host list | jq -c 'map(select(.host != "192.0.2.1" and .host != "agent-1") | del(select(.host == "a").instances))'
		synod --json resolve cache --all
		synod --json dump /services/proxied
		synod get /services/curated/updated
		synod --json dump /synod/drains
		for name in revoked deleted free; do synod -q lock --wait 0 /delayed/$name -- echo granted 2>/dev/null || echo "status $?"; done
	END
}

write_level_5() {
	local holder body
	synod -q create --acl sasl:kafka:rwa,world:anyone:a /acl/kerberized 'for kafka'
	synod -q member move l 127.0.0.1:7412
	holder=$(synod lease grant "$WEEK_S")
	http "locks/delayed/!lock/deleted?lease=$holder&delay=600" -X PUT -d holder
	synod -q delete -r '/delayed/!lock'
	start_agent
	for body in '"ID": "plain", "Port": 1, "Tags": ["blue"], "Meta": {"rack": "r1"}' \
		'"ID": "reported", "Port": 2, "Check": {"TTL": "720h", "Status": "passing", "Notes": "by the program"}' \
		'"ID": "probed", "Port": 3, "Check": {"TCP": "127.0.0.1:7400", "Interval": "1s"}'; do
		HTTP=$AGENT http agent/service/register -X PUT -d "{\"Name\": \"local\", $body}"
	done
	HTTP=$AGENT http agent/check/register -X PUT -d '{"Name": "memory", "TTL": "24h", "Status": "passing"}'
	synod -q host drain agent-1 --reason 'new kernel'
	member_stop agent
}

queries_level_5() {
	cat <<-'END'
		synod --json acl get /acl/kerberized
		synod -q lock --wait 0 '/delayed/!lock/deleted' -- echo granted 2>/dev/null || echo "status $?"
		http catalog/node/agent-1 | jq -c 'del(.. | .ModifyIndex?)'
		http health/node/agent-1 | jq -c 'map(select(.CheckID == "_node_maintenance") | .Notes)'
	END
}

# A second agent publishes the address of the drained host.  The first one stores a registration during an outage.
write_level_6() {
	agent=$agent-2 start_agent agent-2 127.0.0.4
	HTTP=$AGENT http agent/service/register -X PUT -d '{"Name": "shared", "Address": "127.0.0.3", "Port": 4}'
	member_stop agent
	start_agent
	member_stop a
	HTTP=$AGENT http agent/service/register -X PUT -d '{"Name": "undelivered", "Port": 5}'
	member_stop agent
	start "$level"
}

queries_level_6() {
	cat <<-'END'
		http health/service/shared | jq -c 'map({node: .Node.Node, checks: (.Checks | map(.CheckID) - ["serfHealth"])})'
	END
}

# A session outlives the token that opened it.
write_level_7() {
	local rotated session
	rotated=$(synod -q user token admin rotated)
	session=$(SYNOD_TOKEN=$rotated http session/create -X PUT -d '{"Name": "rotated", "TTL": "24h"}' | jq -r .ID)
	SYNOD_TOKEN=$rotated http "kv/kv/rotated?acquire=$session" -X PUT -d held
	synod -q user revoke -- "$rotated"
}

queries_level_7() {
	echo 'http kv/kv/rotated'
}

# The last client leaves one item released, and one claimed by a session that outlasts it.
write_level_8() {
	synod -q put -p /consul/kv/services/web/password s3cret
	synod -q put /consul/kv/services/web/port 80
	synod -q access grant ann read /consul/kv/services/web
	synod -q access grant ann none /consul/kv/services/web/password
	start_client register crashed --id one --address 192.0.2.7 --port 80
	synod resolve crashed --wait 60
	synod -q service drain crashed one --reason 'bad host'
	kill_own KILL "${clients[-1]}"
	synod -q session end "$(synod --json stat /services/crashed/one | jq -r .stat.owner)"
	SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=$SYNOD_BIN/../../client/python python3 - <<-'END'
		import os, synod
		client = synod.Client(session_timeout=3600)
		client.counter("/recipes/counter").add(41)
		queue = client.queue("/recipes/queue")
		for name in "taken", "claimed", "released", "waiting":
		    queue.put(name)
		queue.take()
		claimed = queue.claim()
		queue.claim().release()
		os._exit(0)
	END
}

queries_level_8() {
	cat <<-'END'
		for name in password port; do synod --json access check ann /consul/kv/services/web/$name; done
		synod --json dump /recipes | jq -c '{path, data, kind: .stat.kind}'
	END
}

queries_agent() {
	cat <<-'END'
		HTTP=$AGENT http agent/services | jq -c 'map_values({Service, Port, Tags, Meta})'
		HTTP=$AGENT http agent/checks | jq -c 'map_values({Name, ServiceID, Type, Notes})'
		http catalog/node/agent-1 | jq -c '.Node | {ID, Address}'
		http catalog/service/undelivered | jq -c 'map(.ServicePort)'
	END
}

# hold COUNT COMMAND PATH [OPTION...]: a session becomes contender number COUNT.
hold() {
	start_client "${@:2}" -- sleep 3600
	until_true eval "synod --json locks $3 | jq -e '.[0].contenders | length == $1'"
}

write_sessions() {
	hold 1 lock /sessions/exclusive --value holder
	hold 2 lock /sessions/exclusive --value waiter
	hold 1 lock /sessions/shared --shared --value reader
	hold 1 lock /sessions/semaphore --holders 2 --value worker
	hold 1 elect /sessions/election --value leader
	start_client register web --id web1 --address 192.0.2.4 --port 8080 --zone east --tag blue --meta rack=r1 --weight 7
	synod resolve web --wait 60
}

# A restore ends the sessions and the change history.
queries_directory() {
	cat <<-'END'
		synod stat /app/config/limit
		synod --json locks /sessions
		synod --json resolve web --all
		synod --json log -r /app
		synod --json log -r /app | jq -c '[.. | .revision? | numbers]'
	END
}

queries_backup() {
	echo "synod --json locks /sessions | jq -c '[.[].contenders[]]'"
}

# put_each PARENT VALUE SEQ-ARGUMENT...: one transaction.
put_each() {
	seq -f "put $1/%05g $2" "${@:3}" | synod -q txn
}

# Ends with a large subtree delete and, from level 2 on, the scattered writes to 10,000 nodes that fill the write buffer.
write_before_kill() {
	local first
	synod -q txn <<<'create /bulk ; create /doomed'
	for first in {1..1500..125}; do put_each /doomed x "$first" $((first + 124)); done
	if [ "$level" -ge 2 ]; then
		for first in {1..10000..1000}; do put_each /bulk "$(printf %0100d 0)" "$first" $((first + 999)); done
		for first in {1..20}; do
			put_each /bulk "$(printf %0100d 1)" "$first" 40 10000
			sleep 0.1 # in one commit, the writes of several rounds would not count as scattered
		done
	fi
	synod -q txn <<<'delete -r /doomed ; create /doomed ; put /doomed/00007 new'
}

queries_killed() {
	cat <<-'END'
		synod --json ls -l /bulk | grep -Eo '"(version|modified)":[0-9]+|^\[' | cksum
		synod --json ls -l /doomed
		synod get /last
	END
}
