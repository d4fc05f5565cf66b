# Runs the code blocks of docs/using/rolling-deployments.md while a caller sends requests; see harness.sh.
# The functions here replace systemd and the kubelet.  Host or pod N uses port 808N.
# shellcheck shell=bash

start_single_member
touch health
declare -A servers=() sidecars=()
server='python3 -m http.server -b 127.0.0.1'

# start_server N COMMAND
start_server() {
	eval "exec ${2//8080/808$1}" >>servers.log 2>&1 &
	servers[$1]=$!
}

# Signals only the main process, as KillMode=mixed does.
stop_server() {
	kill "${servers[$1]}"
	exits 143 wait "${servers[$1]}"
}

# ssh root@web-N systemctl restart web
ssh() {
	stop_server "${1#*-}"
	start_server "${1#*-}" "${exec_start//%H/${1#*@}}"
}

# without_failed_requests COMMAND...
without_failed_requests() {
	: >calls
	python3 -u "$TOP/tests/manual/caller.py" >>calls 2>&1 &
	local caller=$!
	eventually test -s calls
	"$@"
	touch stop
	wait "$caller" || fail "a request failed: $(tail -n 3 calls)"
	rm stop
}

take 'With systemd' "s,/usr/local/bin/web --port,$server,"
grep -qx KillMode=mixed <<<"$BLOCK"
exec_start=$(sed -n '/^ExecStart=/ { N; s/^ExecStart=//p }' <<<"$BLOCK")
for n in 1 2; do
	start_server "$n" "${exec_start//%H/web-$n}"
	expect ":808$n" synod resolve web --meta "host=web-$n" --wait 60
done
without_failed_requests run 'With systemd'
kill "${servers[@]}"
for n in 1 2; do exits 143 wait "${servers[$n]}"; done

# pod_command N PROGRAM: prints the Deployment's command that starts with PROGRAM, for pod N.
pod_command() {
	sed -n "s/.*command: \[\($2,.*\)\].*/\1/p" <<<"$deployment" |
		sed -E "s/,//g; s/8080/808$1/g; s/[$]\(POD_IP\)/127.0.0.1/; s/[$]\(?POD_NAME\)?/web-$1/" | grep . || echo false
}

start_pod() {
	eval "exec $(pod_command "$1" synod)" >>servers.log 2>&1 &
	sidecars[$1]=$!
	start_server "$1" "$server 8080"
	eventually eval "$(pod_command "$1" sh)"
}

replace_pod() {
	start_pod 2
	kill "${sidecars[1]}"
	eval "$(pod_command 1 sleep)"
	stop_server 1
	wait "${sidecars[1]}"
}

take 'With Kubernetes'
deployment=$BLOCK
start_pod 1
without_failed_requests replace_pod

exec_start="$server 8080"
start_server 1 "$exec_start"
synod service add web --id web-1 --address 127.0.0.1 --port 8081 --meta host=web-1 \
	--check http://127.0.0.1:8081/health --check-interval 1
expect web-1 synod resolve web --meta host=web-1 --wait 60
without_failed_requests run 'With checks run by the ensemble' s/web-1:8080/127.0.0.1:8081/
