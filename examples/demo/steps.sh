# The demo's scenario: its commands, and the condition behind each claim.  Sourced by run.sh.
# shellcheck shell=bash
# shellcheck disable=SC2016 # `run` expands the variables in a command after printing it

declare -A HTTP PORT # by name: the HTTP addresses of the members, and the ports of the web servers

# run_steps DIRECTORY
run_steps() {
	step "Start an ensemble of three members"
	run "cd $1 && . ./env"
	start_members
	register_web_servers
	balance_requests
	elect_worker
	fence_frozen_holder
	kill_web_server
	kill_elected_worker
	kill_ensemble_leader
	stop_ensemble
	report
}

start_members() {
	local name
	for name in a b c; do
		start $name "synodd -f $name.conf"
	done
	# Send nothing to these ports until they are known to belong to these members.
	for name in a b c; do
		await_log $name "HTTP on ${HTTP[$name]}"
	done
	check "a, b and c have a leader and the same state" eventually members_agree
}

register_web_servers() {
	step "Register three web servers: two with Synod's library, one through Consul's API"
	start web1 "python3 web.py web1 ${PORT[web1]}"
	start web2 "python3 web.py web2 ${PORT[web2]}"
	start web3 "python3 web.py web3 ${PORT[web3]} --no-register"
	await_log web3 listening
	run "curl -q -fsS -X PUT ${HTTP[a]}/v1/agent/service/register -d '{\"Name\": \"web\", \"ID\": \"web3\",
      \"Port\": ${PORT[web3]}, \"Check\": {\"HTTP\": \"http://127.0.0.1:${PORT[web3]}/\", \"Interval\": \"1s\"}}'"
	await lookups_return web1 web2 web3
	run "synod resolve web"
	check "native and Consul lookups both return all three" eventually lookups_return web1 web2 web3
}

balance_requests() {
	step "Look them up, and balance HTTP requests over them until the end of the demo"
	phase "all running"
	run 'python3 caller.py >>requests 2>caller.log & caller=$!'
	check "each server got 30 of the last 90 requests" eventually is_balanced web1 web2 web3
}

elect_worker() {
	step "Elect one of two workers"
	start alice "python3 worker.py alice"
	start bob "python3 worker.py bob"
	await one_worker_leads
	run "synod locks /leaders/jobs"
	check "$elected does the work, and $standby stands by" eventually has_value /last-job "$elected"
}

fence_frozen_holder() {
	step "Freeze a lock holder until another client has the lock, then let it write"
	start holder "python3 holder.py"
	await_log holder "holding the lock"
	run 'kill -STOP $holder'
	run "synod lock /locks/report --wait 60 -- sh -c 'synod put -q /report fresh --guard \$SYNOD_LOCK:\$SYNOD_LOCK_TOKEN'"
	run 'kill -CONT $holder'
	run 'wait $holder; cat holder.log'
	check "the ensemble refused the former holder's write" printed 'write refused: FENCED'
	check "/report still has the new holder's value" has_value /report fresh
}

kill_web_server() {
	step "Kill a web server"
	phase "web server killed"
	crash web1
	check "lookups no longer return web1" eventually lookups_return web2 web3
	check "web2 and web3 share the requests" eventually is_balanced web2 web3
}

kill_elected_worker() {
	step "Kill the elected worker"
	phase "elected worker killed"
	await one_worker_leads
	crash "$elected"
	check "$standby has taken over the work" eventually has_value /last-job "$standby"
}

kill_ensemble_leader() {
	step "Kill the ensemble's leader while a client increments a counter"
	start counter "python3 counter.py"
	await count_exceeds 20
	await find_leader
	killed_member=$leader
	phase "ensemble leader killed"
	crash "$leader"
	await find_leader
	check "$leader is the new leader" test "$leader" != "$killed_member"
	await count_exceeds $(($(synod get /count) + 20))
	run 'kill $counter; wait $counter; cat counter.log'
	read -r acknowledged _ <counter.log
	run "synod get /count"
	check "no increment was lost or applied twice" printed "$acknowledged"
	await is_balanced web2 web3
}

stop_ensemble() {
	local name survivors=()
	step "Kill the other two members, then restart all three"
	for name in a b c; do
		[ $name = "$killed_member" ] || survivors+=("$name")
	done
	crash "${survivors[@]}"
	phase "all members down"
	check "with no member running, the caller still balances its requests" eventually is_balanced web2 web3
	phase "members restarted"
	start_members
	check "the counter is still $acknowledged" has_value /count "$acknowledged"
	await is_balanced web2 web3
}

report() {
	step "Report what the caller measured"
	run 'kill $caller; python3 report.py <requests'
	check "no request failed" printed 'total +[1-9][0-9]* +[0-9]+ +0 .*'
}

restart_applications() {
	step "Restart the web server, the worker and the caller"
	start web1 "python3 web.py web1 ${PORT[web1]}"
	start "$elected" "python3 worker.py $elected"
	run 'python3 caller.py >/dev/null 2>caller.log & caller=$!'
	check "lookups return all three web servers" eventually lookups_return web1 web2 web3
	check "one worker leads, and the other stands by" eventually one_worker_leads
}

# Starts a row of the report.
phase() {
	echo "# $1" >>requests
}

# is_balanced SERVER...: true if these servers had equal shares of the last 90 requests, all in the current phase.
is_balanced() {
	local recent server
	recent=$(tail -n 90 requests)
	for server in "$@"; do
		[ "$(grep -c "^$server " <<<"$recent")" = $((90 / $#)) ] || return 1
	done
}

# lookups_return SERVER...: true if a native lookup and a Consul lookup both return exactly these.
lookups_return() {
	[ "$(synod resolve web | server_names)" = "$*" ] &&
		[ "$(curl -q -fsS -m 10 "${HTTP[b]}/v1/health/service/web?passing" | server_names)" = "$*" ]
}

server_names() {
	grep -o 'web[0-9]' | sort -u | paste -sd ' '
}

members_agree() {
	local count
	count=$(synod status --wait 5 | grep -cE '^[abc] +(leader|follower) ') && [ "$count" = 3 ]
}

# Sets `leader` to the name of the member that leads.
find_leader() {
	leader=$(synod status | awk '$2 == "leader" { print $1 }') && [[ $leader == [abc] ]]
}

# Sets `elected` and `standby` to the names of the workers.
one_worker_leads() {
	local contenders
	contenders=$(synod locks /leaders/jobs) &&
		elected=$(grep -w holds <<<"$contenders" | grep -owE 'alice|bob') &&
		standby=$(grep -w waits <<<"$contenders" | grep -owE 'alice|bob') &&
		[[ "$elected $standby" =~ ^(alice bob|bob alice)$ ]]
}

has_value() {
	[ "$(synod get "$1")" = "$2" ]
}

count_exceeds() {
	[ "$(synod get /count)" -gt "$1" ]
}
