#!/usr/bin/env bash
# The configuration as a user meets it: -n, --help, wrong settings, and their exit statuses.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
# shellcheck source=tests/support/failure.sh
. tests/support/failure.sh
place=$(mktemp -d)
export HOME=$place # the default data directory is below it, except for root
pid=
cleanup() {
	[ -z "$pid" ] || kill -KILL "$pid" 2>/dev/null || true
	rm -rf "$place"
}
trap cleanup EXIT

# expect STATUS PATTERN ARGUMENT...
expect() {
	local wanted=$1 pattern=$2 status=0
	shift 2
	"$SYNOD_BIN/synodd" "$@" >"$place/out" 2>&1 </dev/null || status=$?
	if [ "$status" != "$wanted" ] || ! grep -q -- "$pattern" "$place/out"; then
		echo "synodd $*: status $status (wanted $wanted), without \"$pattern\":"
		cat "$place/out"
		exit 1
	fi
}

expect 0 'valid' -n
expect 0 'valid' -n -f etc/synod.conf
expect 1 'Not a directory' -n --data etc/synod.conf
expect 0 'Examples:' --help
expect 0 'synod [0-9]' --version
expect 2 'unknown option; did you mean --clients' --client-s h:1
expect 2 'needs a value' --name
expect 2 'No such file' -n -f "$place/none"
expect 2 'not a regular file' -n -f "$place"
expect 2 'is not in peers' --name x --peers a=127.0.0.1:1 -n
printf 'name = a\nhart_beat_ms = 3\n' >"$place/conf"
expect 2 "conf:2: unknown setting \"hart_beat_ms\"; did you mean heartbeat_ms" -f "$place/conf"
printf 'heartbeat_ms = 3\n' >"$place/conf"
expect 2 "conf:1: heartbeat_ms: \"3\": must be a whole number from 5 to 10000" -f "$place/conf"
head -c 4096 /dev/urandom >"$place/conf"
expect 2 'conf' -n -f "$place/conf"
printf 'log_level = debug\n' >"$place/conf2"
expect 0 'valid' -n -f "$place/conf2" --heartbeat-ms 20
expect 0 'odd number' -n --name a --peers a=127.0.0.1:1,b=127.0.0.1:2

# Who has no data directory, or cannot write to it, is told what helps.
expect 1 'cannot be created there: choose another --data' --data /proc/none
if have_root "running as another user"; then
	chmod 711 "$place"
	install -m 755 "$SYNOD_BIN/synodd" "$place/synodd"
	mkdir "$place/roots"
	for data in roots none; do
		setpriv --reuid 1234 --regid 1234 --clear-groups "$place/synodd" --data "$place/$data" >"$place/out" 2>&1 &&
			exit 1
		grep -q " -[oR] 1234 $place/$data\$" "$place/out" || {
			echo "a directory of root, and no way out:"
			cat "$place/out"
			exit 1
		}
	done
	mkdir -m 700 "$place/closed"
	setpriv --reuid 1234 --regid 1234 --clear-groups "$place/synodd" --data "$place/closed/none" >"$place/out" 2>&1 &&
		exit 1
	grep -q 'user 1234, which runs synodd, cannot enter a parent of the data directory' "$place/out" || {
		echo "a directory that nobody may enter, and no way in:"
		cat "$place/out"
		exit 1
	}
fi

# A wrong address in peers at the first start is corrected at the next one, as long as nobody was met.
# start PEERS: member a, in the background, until its log says that it has started.
start() {
	"$SYNOD_BIN/synodd" --name a --data "$place/a" --clients 127.0.0.1:0 --listen 127.0.0.1:0 \
		--segment-bytes 1M --peers "$1" 2>"$place/log" &
	pid=$!
	for _ in {1..600}; do
		grep -q ' started: ' "$place/log" 2>/dev/null && return 0
		kill -0 "$pid" || break
		sleep 0.1
	done
	echo "a member with the peers $1 has not started:"
	cat "$place/log"
	exit 1
}
stop() {
	kill -TERM "$pid"
	wait "$pid"
	pid=
}
# logged PATTERN: waits for it.
logged() {
	for _ in {1..600}; do
		! grep -q -- "$1" "$place/log" || return 0
		sleep 0.1
	done
	echo "the log lacks \"$1\":"
	cat "$place/log"
	exit 1
}
wrong=a=127.0.0.1:1,b=127.0.0.1:2,c=127.0.0.1:33
right=a=127.0.0.1:1,b=127.0.0.1:2,c=127.0.0.1:3
start "$wrong"
expect 0 "adopts the corrected peers at startup: $right; previous peers: $wrong" \
	-n --name a --data "$place/a" --peers "$right"
stop
start "$right"
logged "adopts the corrected peers at startup: $right; previous peers: $wrong"
stop
expect 0 '^configuration is valid$' -n --name a --data "$place/a" --peers "$right"
! grep -q warning "$place/out" || { cat "$place/out"; exit 1; }

# A member alone takes part at once: it keeps its list, and says so.
start a=127.0.0.1:1
logged 'adopts the corrected peers'
logged 'leading: '
expect 0 "current: a=127.0.0.1:1; configured: $right" -n --name a --data "$place/a" --peers "$right"
expect 0 'valid, but the data directory was created with a different configuration' -n --name a --data "$place/a" --peers "$right"
expect 1 'belongs to member "a", not "b"' -n --name b --data "$place/a" --peers "$right"
stop
start "$right"
logged "warning .*are ignored: .*current: a=127.0.0.1:1; configured: $right"
logged 'leading: '
stop
