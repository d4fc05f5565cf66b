#!/usr/bin/env bash
# What one client may take: refused with the limit's name, nothing lost where the library repeats, a user with
# limits of his own, and connections that say nothing, or never end their handshake, in nobody's way.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh
ensemble_prepare
base=$ENSEMBLE_DIR
PATH=$SYNOD_BIN:$PATH

start() {
	member_spawn a synodd -f "$base/ensemble/a/synod.conf" --http off "$@"
	synod status --wait 30 >/dev/null
}

holds() {
	synod lock "/held/$1" -- sleep 600 >"$base/$1.out" 2>&1 &
	MEMBER_PID[$1]=$!
}

has_locks() {
	[ "$(synod ls -q /held 2>/dev/null | wc -l)" = "$1" ]
}

refused_session() {
	! synod --timeout 5 put /x x >"$base/refused" 2>&1 && grep -q 'limit_sessions' "$base/refused"
}

set -x
port=$(free_port)
synod init "$base/ensemble" --member "a=127.0.0.1:$port" >/dev/null
export SYNOD_CREDENTIALS=$base/ensemble/admin/credentials

# Requests: slower, and none of them lost.
start --limit-requests 300
synod bench write --outstanding 64 --connections 4 --nodes 50 --seconds 3 --warmup 0 --json >"$base/bench"
python3 - "$base/bench" <<'END'
import json, sys
result = json.load(open(sys.argv[1]))
assert result["errors"] == 0, result
assert 10 < result["ops_per_second"] < 900, result
END
member_stop a

# Sessions; and a user who may have fewer.
start --limit-sessions 50
until_true synod put -pq /synod/access/limits/ann 'session=2'
until_true grep -q "ignoring the invalid limits of user ann" "$base/a.log"
until_true synod put -pq /synod/access/limits/admin 'sessions=2'
holds one
holds two
until_true has_locks 2
until_true refused_session
synod get / >/dev/null # which needs none
member_stop a
for name in "${!MEMBER_PID[@]}"; do
	kill_own TERM "${MEMBER_PID[$name]}"
done
wait
MEMBER_PID=()

# Connections that say nothing, or begin a handshake and leave it at that: others are served meanwhile, and they
# are closed.
start --connections-max 200
python3 - "$port" "$SYNOD_BIN/synod" <<'END'
import socket, subprocess, sys, time

def connect(begin):
    made = socket.create_connection(("127.0.0.1", int(sys.argv[1])))
    made.settimeout(60)
    made.sendall(begin)
    return made

# The start of a record that never comes whole.
begin = time.monotonic()
crowd = [connect(begin) for begin in [b"", b"\x16\x03\x01\x02\x00\x01"] * 150]
subprocess.run([sys.argv[2], "--timeout", "20", "get", "/"], check=True, stdout=subprocess.DEVNULL)
if time.monotonic() - begin < 4: # there was room before their time was over
    crowd[-1].setblocking(False)
    try:
        sys.exit(f"the last one was turned away: {crowd[-1].recv(4096)}")
    except BlockingIOError:
        crowd[-1].settimeout(60)
for silent in crowd:
    try:
        while silent.recv(4096):
            pass
    except ConnectionResetError:
        pass
END
member_stop a
