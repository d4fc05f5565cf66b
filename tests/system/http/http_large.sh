#!/usr/bin/env bash
# Many nodes behind the HTTP door: small requests are answered meanwhile, and few locks are found among them.
set -eu
# shellcheck source=tests/support/ensemble.sh
. tests/support/ensemble.sh
ENSEMBLE_SECURE=no # it observes the order of responses on plain sockets

http=127.0.0.1:$(free_port)
MEMBER_OPTIONS=(--http "$http")
ensemble_start a
export SYNOD_ENDPOINTS=$ENDPOINTS

python3 - "$http" <<'END_OF_NODES'
import http.client, json, sys
door = http.client.HTTPConnection(sys.argv[1], timeout=60)
for first in range(0, 10100, 100):
    door.request("POST", "/v1/txn", json.dumps({"then": [
        {"op": "create", "path": f"/far/many/d{i}/below", "data": "x", "parents": True} for i in range(first, first + 100)]}))
    answer = door.getresponse()
    text = answer.read()
    assert answer.status == 200, text
END_OF_NODES

# Folders beyond number are no locks.  They come level by level, as from the command.
for path in /locks/b-c /locks/b/c /far/many/d77/lock /locks/a; do
	"$SYNOD_BIN/synod" lock "$path" -- true
done
"$SYNOD_BIN/synod" locks --json >"$ENSEMBLE_DIR/locks"
python3 - "$http" "$ENSEMBLE_DIR/locks" <<'END_OF_LOCKS'
import json, sys, urllib.request
locks = json.load(urllib.request.urlopen(f"http://{sys.argv[1]}/v1/locks"))
assert [lock["lock"] for lock in locks] == ["/far/many/d77/lock", "/locks/a", "/locks/b/c", "/locks/b-c"], locks
assert locks == json.load(open(sys.argv[2])), locks
END_OF_LOCKS

# A watch that begins with a large state: others are answered before that is written, and no change behind it is missed.
python3 - "$http" <<'END_OF_WATCH'
import http.client, json, select, socket, sys
door = http.client.HTTPConnection(sys.argv[1], timeout=60)
host, port = sys.argv[1].split(":")
def ask(method, path, status):
    door.request(method, "/v1/tree" + path, "x" if method == "PUT" else None)
    answer = door.getresponse()
    text = answer.read()
    assert answer.status == status, (path, text)
def events(lines):
    """Each with its id; None: there is none."""
    number = None
    for line in lines:
        if line.startswith(b"id: "):
            number = int(line[4:])
        elif line.startswith(b"data: "):
            yield number, json.loads(line[6:])
            number = None
def follow(path, made):
    with socket.create_connection((host, int(port)), timeout=60) as watch:
        watch.sendall(f"GET /v1/watch{path}&initial HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
        head = b""
        while not head.endswith(b"\r\n\r\n"):
            head += watch.recv(1)
        assert head.startswith(b"HTTP/1.1 200") and b"text/event-stream" in head, head
        for _ in range(2):
            ask("GET", "/far", 204)
        if select.select([watch], [], [], 0)[0]:
            return None  # the state was written before, or this program was late
        for name in made:
            ask("PUT", name, 201)
        seen, missing, last = set(), set(made), 0
        for number, event in events(watch.makefile("rb")):
            assert "error" not in event, event
            paths = [one["path"] for one in event.get("nodes", []) + event.get("changes", [])]
            assert seen.isdisjoint(paths), "told twice"
            assert event["more"] == (number is None) and event["revision"] >= last, event["revision"]
            last = event["revision"]
            seen.update(paths)
            missing.difference_update(paths)
            if not event["more"] and not missing:
                return seen
def overtake(path, made):
    for _ in range(20):
        if seen := follow(path, made):
            return seen
    sys.exit(f"{path}: the state is always written before")
seen = overtake("/far/many?recurse", [f"/far/many/d{i}/new" for i in range(5)])
assert len(seen) == 1 + 2 * 10100 + 1 + 5, len(seen)
seen = overtake("/far/many?children", [f"/far/many/new{i}" for i in range(5)])
assert len(seen) == 1 + 10100 + 5, len(seen)
seen = overtake("/?recurse", ["/new"])  # it is seen to be large only once it has come
assert len(seen) > 20000, len(seen)
END_OF_WATCH

# A prefix selects its keys among many siblings, whether the event loop or a worker builds the response.
python3 - "$http" <<'END_OF_KEYS'
import http.client, json, sys
client = http.client.HTTPConnection(sys.argv[1], timeout=60)
for prefix, count in (("far/many/d777", 11), ("far/many/d2", 1112), ("far/many/x", 0), ("far/many/a", 0), ("nothing", 0)):
    client.request("GET", f"/v1/kv/{prefix}?keys")
    response = client.getresponse()
    assert len(json.loads(response.read() or "[]")) == count and response.status == (200 if count else 404), prefix
END_OF_KEYS
