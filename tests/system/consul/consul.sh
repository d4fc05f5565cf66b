#!/usr/bin/env bash
# Consul's API: python-consul, as it is, works on a member of three.
# test: suite=nightly
set -eu
# shellcheck source=tests/support/skip.sh
. tests/support/skip.sh
need_module consul python3-consul
ENSEMBLE_STEADY=no
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # it observes blocking queries on plain sockets; lifecycle_*.sh use Consul with TLS

http=127.0.0.1:$(free_port)
MEMBER_OPTIONS=(--http off)
ensemble_start a b c
member_stop a
MEMBER_OPTIONS=(--http "$http")
member_start a
ensemble_agrees 30
export SYNOD_ENDPOINTS=$ENDPOINTS
/usr/bin/python3 tests/system/consul/consul_client.py "$http" "$SYNOD_BIN/synod" # where Debian's packages are

# More wait for the same key than there may be watches; one of them leaves, and the others are told.
python3 - "$http" <<'END'
import resource, socket, sys, urllib.request
most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
host, port = sys.argv[1].split(":")
def put(value):
    urllib.request.urlopen(urllib.request.Request(f"http://{sys.argv[1]}/v1/kv/crowd", value, method="PUT")).read()
put(b"before")
index = urllib.request.urlopen(f"http://{sys.argv[1]}/v1/kv/crowd").headers["X-Consul-Index"]
waiting = [socket.create_connection((host, int(port))) for _ in range(min(5100, most - 50))]
for one in waiting:
    one.sendall(f"GET /v1/kv/crowd?index={index}&wait=5m HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
waiting.pop().close()
put(b"after")
for one in waiting:
    answer = one.recv(10000)
    assert answer.startswith(b"HTTP/1.1 200") and b"YWZ0ZXI=" in answer, answer
END

# Small requests are answered while a large answer is made.
python3 - "$http" <<'END'
import http.client, json, re, select, sys
door, other = (http.client.HTTPConnection(sys.argv[1], timeout=60) for _ in range(2))
def ask(method, path, body=None):
    door.request(method, path, body)
    answer = door.getresponse()
    text = answer.read()
    assert answer.status == 200, (path, answer.status, text)
    return text
record = json.dumps({"address": "10.0.0.1", "port": 80, "tags": ["blue"]})
for first in range(0, 20000, 100):
    ask("POST", "/v1/txn", json.dumps({"then": [
        {"op": "create", "path": f"/services/many/i{i}", "data": record, "parents": True}
        for i in range(first, first + 100)]}))
def is_overtaken(path):
    other.request("GET", "/v1/" + path)
    for _ in range(2):
        ask("GET", "/v1/kv/crowd")
    was_answered = select.select([other.sock], [], [], 0)[0]
    names = set(re.findall(rb'"(?:/services/many/|service:)?(i[0-9]+)"', other.getresponse().read()))
    assert len(names) == 20000, (path, len(names))
    return not was_answered
for path in ("health/state/any", "catalog/service/many", "services/many", "sd/many", "tree/services/many/?stat&limit=0",
             "tree/services?recurse", "log/services?recurse&limit=0"):
    # Where small requests wait for it this is never so; where they do not, this program itself may have been late.
    assert any(is_overtaken(path) for _ in range(20)), f"{path} is always answered before"
END

# A stopping member allows one second for responses, which a slow machine needs for so many instances.
"$SYNOD_BIN/synod" -q delete -r /services/many

# A member that stops answers those who wait for a change.  The index of the whole catalog would not be stable: it
# rises when a service is removed, a minute after its last instance.
curl -fsS -X PUT -d '{"Name": "stays", "Port": 80}' "http://$http/v1/agent/service/register"
python3 - "$http" "${MEMBER_PID[a]}" <<'END'
import http.client, os, signal, sys
def begin(path):
    door = http.client.HTTPConnection(sys.argv[1], timeout=60)
    door.request("GET", path)
    return door
indexes = {path: begin("/v1/" + path).getresponse().headers["X-Consul-Index"]
           for path in ("kv/x?", "kv/x?recurse&", "catalog/service/stays?")}
waiting = {begin(f"/v1/{path}index={index}&wait=5m"): index for path, index in indexes.items()}
for _ in range(2):  # whoever asked before is waiting then
    assert begin("/livez").getresponse().status == 200
os.kill(int(sys.argv[2]), signal.SIGTERM)
for connection, index in waiting.items():
    answer = connection.getresponse()
    found = answer.headers["X-Consul-Index"]  # that of a missing key rises with any write
    assert found == index or (answer.status == 404 and int(found) > int(index)), (answer.status, answer.read())
END
wait "${MEMBER_PID[a]}"
MEMBER_PID[a]=
