#!/usr/bin/env bash
# `make demo`: runs steps.sh in a directory of its own, and stops every process that it has started.
#
#     SYNOD_BIN=DIRECTORY   the build; the demo's files are in DIRECTORY/demo
#     KEEP=1                leave the system running if every check has passed
set -eu -o pipefail

# Drop the user's environment, which may name another ensemble, credentials or a proxy.
if [ "${1:-}" != --isolated ]; then
	exec env -i PATH="/usr/bin:/bin:$PATH" LC_ALL=C SYNOD_BIN="${SYNOD_BIN:-}" KEEP="${KEEP:-}" \
		TERM="${TERM:-dumb}" NO_COLOR="${NO_COLOR:-}" "$BASH" --norc "$0" --isolated </dev/null
fi

cd "$(dirname "$0")/../.."
SYNOD_BIN=$(realpath "${SYNOD_BIN:-build/release}")
# shellcheck source=examples/demo/narration.sh
. examples/demo/narration.sh
# shellcheck source=examples/demo/steps.sh
. examples/demo/steps.sh

# Takes the first directory that no running demo uses.  Every process of this demo inherits the lock.
make_directory() {
	local number=1
	mkdir -p "$SYNOD_BIN/demo"
	while exec 9>"$SYNOD_BIN/demo/$number.lock"; do
		flock --nonblock 9 && break
		[ $? = 1 ] || exit 1
		number=$((number + 1))
	done
	directory=$SYNOD_BIN/demo/$number
	printf -v shown_directory %q "${directory#"$PWD"/}"
	rm -rf "$directory"
	mkdir "$directory"
	cp -r examples/demo/*.py client/python/synod "$directory"
	export HOME=$directory TMPDIR=$directory
}

choose_ports() {
	local first
	first=$(python3 examples/demo/ports.py)
	declare -gA CLIENTS=([a]=127.0.0.1:$((first + 1)) [b]=127.0.0.1:$((first + 2)) [c]=127.0.0.1:$((first + 3)))
	HTTP=([a]=127.0.0.1:$((first + 4)) [b]=127.0.0.1:$((first + 5)) [c]=127.0.0.1:$((first + 6)))
	PEERS=a=127.0.0.1:$((first + 7)),b=127.0.0.1:$((first + 8)),c=127.0.0.1:$((first + 9))
	PORT=([web1]=$((first + 11)) [web2]=$((first + 12)) [web3]=$((first + 13)))
}

# The printed commands work in any shell that has sourced the file "env".
write_settings() {
	local name
	cat >"$directory/env" <<-EOF
		unset \$(env | grep -o '^SYNOD_[A-Z_]*')
		export PATH=${SYNOD_BIN@Q}:"\$PATH" no_proxy=127.0.0.1
		export SYNOD_LIBRARY=${SYNOD_BIN@Q}/libsynod.so
		export SYNOD_ENDPOINTS=${CLIENTS[a]},${CLIENTS[b]},${CLIENTS[c]}
	EOF
	for name in a b c; do
		cat >"$directory/$name.conf" <<-EOF
			name = $name
			data = "data/$name"
			peers = "$PEERS"
			clients = ${CLIENTS[$name]}
			http = ${HTTP[$name]}
			segment_bytes = 4M
		EOF
	done
}

# The logs and programs stay, so that the printed commands can be repeated from an empty state.
clean_up() {
	local pid
	trap '' INT TERM HUP QUIT PIPE
	for pid in $(jobs -pr) $(jobs -ps); do
		kill -KILL "$pid" || true
	done
	wait
	rm -rf "$directory/data"
	mv "$directory/requests" "$directory/requests.log" || true
} 2>/dev/null

leave_running() {
	jobs -pr >pids
	cat <<-EOF

		The system is still running.  It has no access control, so every user of this machine can reach it.
		  Console:  http://${HTTP[a]}/
		  Use it:   cd $shown_directory && . ./env && synod status
		  Examples: make example-python (see examples/README.md)
		  Stop it:  kill \$(cat $(printf %q "$directory/pids"))
	EOF
	trap - EXIT
}

make_directory
choose_ports
write_settings
trap clean_up EXIT
trap 'exit 130' INT TERM HUP QUIT PIPE
[ "$KEEP" != 1 ] || trap '' HUP # the system outlives the terminal

run_steps "$shown_directory"
[ "$KEEP" != 1 ] || restart_applications
conclude
if [ "$KEEP" = 1 ]; then
	leave_running
else
	echo 'To leave the system running and open its web console: make demo KEEP=1'
fi
