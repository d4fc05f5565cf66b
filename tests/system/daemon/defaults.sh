#!/usr/bin/env bash
# `synodd &` and `synod set /hello world`, with no arguments at all, in a home of their own.
#
# The default ports are fixed: when somebody listens there already, this is only told, not tried.
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
home=$(mktemp -d)
pid=
cleanup() {
	[ -z "$pid" ] || kill -KILL "$pid" 2>/dev/null || true
	rm -rf "$home"
}
trap cleanup EXIT
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
for port in 7400 7401; do
	if port_is_taken "$port"; then
		skip "port $port is taken"
	fi
done

# Root's default is /var/lib/synod, which may hold somebody's data: root gets a directory here.
data=()
[ "$(id -u)" != 0 ] || data=(--data "$home/.local/state/synod")
env -u XDG_STATE_HOME -u SYNOD_ENDPOINTS HOME="$home" "$SYNOD_BIN/synodd" "${data[@]}" 2>"$home/log" &
pid=$!
for _ in {1..100}; do
	grep -q ' started: ' "$home/log" 2>/dev/null && break
	kill -0 "$pid" || { cat "$home/log"; exit 1; }
	sleep 0.1
done
env -u SYNOD_ENDPOINTS "$SYNOD_BIN/synod" set /hello world
[ "$(env -u SYNOD_ENDPOINTS "$SYNOD_BIN/synod" get /hello)" = world ]
[ "$(stat -c %a "$home/.local/state/synod")" = 700 ]
kill -TERM "$pid"
wait "$pid"
pid=
