#!/usr/bin/env bash
# The HTTP door: what programs send and get, on a member of three; who cannot listen says so.
# test: run=early
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # it tests plain HTTP, partly with raw sockets; http_tls.sh has HTTPS
# shellcheck source=tests/support/cli.sh
. tests/support/cli.sh

http=127.0.0.1:$(free_port)
MEMBER_OPTIONS=(--http off --slow-request-ms 1)
ensemble_start a b c
member_stop a
MEMBER_OPTIONS=(--http "$http" --http-name synod.example.com --slow-request-ms 1 --audit "$ENSEMBLE_DIR/a.audit" --audit-writes on)
member_start a
ensemble_agrees 30
export SYNOD_ENDPOINTS=$ENDPOINTS
python3 tests/system/http/http_door.py "$http" "$SYNOD_BIN/synod" "${ENDPOINTS%%,*}"
python3 tests/system/http/http_description.py "$http" "$SYNOD_BIN/synod"
if have_tool validate-api "@seriousme/openapi-schema-validator from npm"; then
	validate-api docs/openapi.json
fi

# The traceparent of a slow request is in the member's own log, in the leader's, and in the audit trail.  More than a
# millisecond is slow here, and no disk writes a mebibyte in that.
python3 - "$http" "$ENSEMBLE_DIR" <<'END'
import glob, http.client, json, re, sys, time
door = http.client.HTTPConnection(sys.argv[1], timeout=60)
trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
def put(trace):
    door.request("PUT", "/v1/tree/large", b"x" * (1 << 20), {"traceparent": trace})
    answer = door.getresponse()
    answer.read()
    assert answer.status in (200, 201), answer.status
def log(names):
    return "".join(open(name).read() for name in glob.glob(sys.argv[2] + "/" + names))
expected = [("a.log", r"slow HTTP request: /v1/tree/large .* traceparent=" + trace),
            ("a.log", r"slow request: PUT /large .* forwarded=yes traceparent=" + trace),
            ("[bc].log", r"slow request: PUT /large .* \(a member\) .* traceparent=" + trace)]
for _ in range(100):
    put(trace)
    expected = [(names, line) for names, line in expected if not re.search(line, log(names))]
    if not expected:
        break
    time.sleep(0.2)  # there is a line a second
else:
    sys.exit("not in the log: %s" % expected)
def noted():
    return [json.loads(line).get("traceparent") for line in open(sys.argv[2] + "/a.audit") if "/large" in line]
while not noted():  # as the log, it is written a moment later
    time.sleep(0.05)
assert set(noted()) == {trace}, noted()
put(trace.upper())  # malformed: as if there were none
while noted()[-1] is not None:
    time.sleep(0.05)
END
export TRACEPARENT=00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01
"$SYNOD_BIN/synod" -e "${ENDPOINTS%%,*}" put -q /by-command x
SYNOD_LIBRARY=$SYNOD_BIN/libsynod.so.1 PYTHONPATH=client/python PYTHONDONTWRITEBYTECODE=1 \
	"${SYNOD_PYTHON[@]}" - "${ENDPOINTS%%,*}" <<'END'
import os, sys
import synod
with synod.Client(sys.argv[1]) as client:
    with synod.trace(os.environ["TRACEPARENT"]):
        client.put("/by-python", b"x")
    client.put("/by-python/later", b"x")
END
for path in /by-command /by-python; do
	until_true grep -q "\"traceparent\":\"$TRACEPARENT\".*\"$path\"" "$ENSEMBLE_DIR/a.audit"
done
until_true grep -q /by-python/later "$ENSEMBLE_DIR/a.audit"
if grep 'traceparent.*/by-python/later' "$ENSEMBLE_DIR/a.audit"; then fail "the block has ended"; fi

# An address that was asked for and is taken is an error; the one that nobody asked for is not.
status=0
"$SYNOD_BIN/synodd" --data "$ENSEMBLE_DIR/other" --clients 127.0.0.1:0 --listen 127.0.0.1:0 --http "$http" \
	2>"$ENSEMBLE_DIR/other.log" || status=$?
[ "$status" = 1 ]
grep -q "cannot listen for HTTP on $http" "$ENSEMBLE_DIR/other.log"

# Whoever asks at the wrong port is told so.
synod -e "$http" get /a 2>"$ENSEMBLE_DIR/wrong-port" && fail "HTTP was taken for the port for clients"
grep -q "this is an HTTP port: use the member's client port" "$ENSEMBLE_DIR/wrong-port"

# Without a quorum nothing is ready, and everybody is told why.
member_kill b
member_kill c
python3 - "$http" <<'END'
import http.client, json, sys, time
def ask(path):
    door = http.client.HTTPConnection(sys.argv[1], timeout=60)
    door.request("GET", path, headers={"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"})
    answer = door.getresponse()
    return answer.status, answer.read().decode()
assert ask("/livez") == (200, "ok\n")
status, text = ask("/readyz")
assert status == 503 and "not ready" in text, text
assert ask("/v1/tree/a?consistency=local")[0] == 200
status, text = ask("/v1/tree/a?recurse")
assert status == 503 and json.loads(text)["error"] in ("NO_QUORUM", "TIMEOUT"), text
def known_leader():
    door = http.client.HTTPConnection(sys.argv[1], timeout=60)
    door.request("GET", "/v1/kv/a?stale")
    return door.getresponse().headers["X-Consul-KnownLeader"]
def is_stale():
    return json.loads(ask("/v1/services/web")[1])["stale"]
while known_leader() != "false" or not is_stale():
    time.sleep(0.1)
# A stream does not open without an id, from which its client could resume.
try:
    sys.exit(f"the stream has opened: {ask('/v1/watch/a')}")
except ConnectionResetError:
    pass
END
until_true grep 'slow HTTP request: /v1/tree/a took .* status=503 traceparent=00-0af7651916cd43dd8448eb211c80319c-' \
	"$ENSEMBLE_DIR/a.log"
member_stop a

# The name that clients are told is the door's, too.
MEMBER_OPTIONS=(--http "$http" --advertise a.synod.example:7400)
member_start a
until_true curl -fsS -H 'Host: a.synod.example:7480' "http://$http/livez"
[ "$(curl -s -o /dev/null -w '%{http_code}' -H 'Host: b.synod.example:7480' "http://$http/livez")" = 421 ]
