"""What programs meet at the HTTP door of a member: python3 http_door.py HOST:PORT SYNOD"""
import functools
import gzip
import http.client
import json
import socket
import subprocess
import sys
import threading
import time

import http_description
from waiting import wait_until

ADDRESS = sys.argv[1]
SYNOD = sys.argv[2]
MEMBER = sys.argv[3]  # where clients reach the member of this door
HOST, PORT = ADDRESS.rsplit(":", 1)
DESCRIPTION = None  # that every answer is held to


def ask(method, path, body=None, headers=None, connection=None):
    door = connection or http.client.HTTPConnection(HOST, int(PORT), timeout=120)
    door.request(method, path, body=body, headers=headers or {})
    answer = door.getresponse()
    data = answer.read()
    if connection is None:
        door.close()
    if DESCRIPTION:
        DESCRIPTION.check(method, path, answer.status, answer.headers, data)
    return answer.status, answer.headers, data


until = functools.partial(wait_until, seconds=60)


def ask_json(method, path, body=None, headers=None):
    status, _, data = ask(method, path, body, headers)
    return status, json.loads(data)


def say(text, seconds=5):
    """TEXT as it is, and everything that comes back until the other side closes, or says nothing more for SECONDS."""
    with socket.create_connection((HOST, int(PORT)), timeout=120) as door:
        door.sendall(text if isinstance(text, bytes) else text.encode())
        answer = b""
        try:
            while piece := door.recv(65536):
                answer += piece
                door.settimeout(seconds)
        except socket.timeout:
            pass
        return answer.decode("latin-1")


def command(*words, data=None):
    return subprocess.run([SYNOD, *words], input=data, stdout=subprocess.PIPE, check=True).stdout


def check_tree():
    assert ask("PUT", "/v1/tree/a", b"hello")[0] == 201
    status, headers, data = ask("GET", "/v1/tree/a")
    assert (status, data) == (200, b"hello"), (status, data)
    assert headers["Content-Type"] == "text/plain; charset=utf-8"
    tag = headers["ETag"]
    assert ask("GET", "/v1/tree/a", headers={"If-None-Match": tag})[0] == 304
    assert ask("PUT", "/v1/tree/a", b"two", {"If-Match": tag})[0] == 200
    assert ask_json("PUT", "/v1/tree/a", b"three", {"If-Match": tag}) == (412, {
        "error": "CONFLICT", "message": "a condition failed", "hint": "read the node again, and retry if the change still applies"})
    assert ask("PUT", "/v1/tree/a", b"", {"If-None-Match": "*"})[0] == 412
    assert command("get", "/a") == b"two"

    # A node that is made anew does not get the tag of the old one.
    tag = ask("GET", "/v1/tree/a")[1]["ETag"]
    command("delete", "/a")
    command("set", "/a", "two")
    assert ask("PUT", "/v1/tree/a", b"x", {"If-Match": tag})[0] == 412

    every_byte = bytes(range(256)) * 4096
    assert ask("PUT", "/v1/tree/bytes", every_byte)[0] == 201
    status, headers, data = ask("GET", "/v1/tree/bytes")
    assert data == every_byte and headers["Content-Type"] == "application/octet-stream"
    assert ask("PUT", "/v1/tree/bytes", every_byte + b"x")[0] == 413
    assert ask("PUT", "/v1/tree/bytes", every_byte * 5)[0] == 413
    assert ask("PUT", "/v1/tree/empty", b"")[0] == 201
    assert ask("GET", "/v1/tree/empty")[0] == 200
    command("create", "/none")
    assert ask("GET", "/v1/tree/none")[0] == 204

    assert ask("PUT", "/v1/tree/deep/er", b"x")[0] == 409
    assert ask("PUT", "/v1/tree/deep/er?parents", b"x")[0] == 201
    strange = "/%2e%25 %C3%A9%22%3C%F0%9F%98%80%3Fx%23"
    assert ask("PUT", "/v1/tree" + strange.replace(" ", "%20"), b"ok")[0] == 201
    assert command("get", "/.% é\"<😀?x#") == b"ok"
    for path in ("/v1/tree//x", "/v1/tree/..", "/v1/tree/%00x", "/v1/tree/%zz", "/v1/tree/%ff", "/v1/tree/a%0a"):
        assert ask("GET", path)[0] == 400, path
    assert ask("PUT", "/v1/tree/synod/x", b"")[0] == 403
    assert ask("GET", "/v1/tree/nowhere")[0] == 404
    assert b"use `parents`" in ask("PUT", "/v1/tree/no/parent", b"x")[2]


def check_listings():
    for name in "cab":
        command("set", "-p", "/list/" + name, name)
    status, listing = ask_json("GET", "/v1/tree/list/?data&limit=2")
    assert [(child["name"], child["data"]) for child in listing["children"]] == [("a", "a"), ("b", "b")]
    assert listing["more"]
    assert [child["name"] for child in ask_json("GET", "/v1/tree/list?list&after=b")[1]["children"]] == ["c"]
    # The same words as the command line has.
    assert ask_json("GET", "/v1/tree/list?stat")[1] == json.loads(command("stat", "--json", "/list"))
    nodes = ask_json("GET", "/v1/tree/list?recurse&data")[1]["nodes"]
    dump = [json.loads(line) for line in command("dump", "--json", "/list").splitlines()]
    assert nodes == dump, (nodes, dump)
    changes = ask_json("GET", "/v1/log/list?recurse&data")[1]["changes"]
    log = [json.loads(line) for line in command("log", "-r", "--json", "/list").splitlines()]
    assert [change["path"] for change in changes] == [change["path"] for change in log]
    assert ask_json("DELETE", "/v1/tree/list?recurse")[1]["deleted"] == 4

    path = ask_json("POST", "/v1/tree/queue/?parents", b"job")[1]["path"]
    status, headers, _ = ask("POST", "/v1/tree/queue/", b"job")
    assert status == 201 and headers["Location"] == "/v1/tree/queue/0000000001", headers["Location"]
    assert ask("GET", headers["Location"])[2] == b"job" and path == "/queue/0000000000"


def check_large():
    """Six bytes stand for each of the data: more than a connection may have unread at a time."""
    for name in "abcdef":
        assert ask("PUT", "/v1/tree/huge/" + name + "?parents", b"\1" * (1 << 20))[0] == 201
    with socket.create_connection((HOST, int(PORT)), timeout=120) as leaving:
        leaving.sendall(b"GET /v1/tree/huge?recurse&data HTTP/1.1\r\nHost: localhost\r\n\r\n")
        assert leaving.recv(1 << 20).startswith(b"HTTP/1.1 200")
    door = http.client.HTTPConnection(HOST, int(PORT), timeout=120)
    door.request("GET", "/v1/tree/huge?recurse&data")
    nodes = json.loads(door.getresponse().read())["nodes"]
    assert [node["data"] for node in nodes[1:]] == ["\1" * (1 << 20)] * 6
    assert ask("GET", "/v1/tree/huge/a", connection=door)[2] == b"\1" * (1 << 20)  # the connection goes on
    door.close()
    assert ask_json("DELETE", "/v1/tree/huge?recurse")[1]["deleted"] == 7


def check_keys():
    """A request that is repeated with its key counts once."""
    key = {"Idempotency-Key": "4711 \u00e4"}
    first = ask("POST", "/v1/tree/orders/?parents", b"one", key)
    again = ask("POST", "/v1/tree/orders/?parents", b"one", key)
    assert first[0] == again[0] == 201 and first[2] == again[2], (first, again)
    assert first[1]["Location"] == again[1]["Location"]
    other = ask("POST", "/v1/tree/orders/", b"two", {"Idempotency-Key": "4712"})
    assert other[0] == 201 and other[2] != first[2]
    assert len(ask_json("GET", "/v1/tree/orders/")[1]["children"]) == 2
    # What has failed may be tried again.
    assert ask("POST", "/v1/tree/elsewhere/", b"", key)[0] == 409
    assert ask("POST", "/v1/tree/elsewhere/?parents", b"", key)[0] == 201


def check_transactions():
    body = {"if": [{"path": "/txn", "exists": False}],
            "then": [{"op": "put", "path": "/txn", "data": "1"}, {"op": "get", "path": "/txn"}],
            "else": [{"op": "delete", "path": "/txn"}]}
    status, answer = ask_json("POST", "/v1/txn", json.dumps(body))
    assert status == 200 and answer["branch"] == "then" and answer["results"][1]["data"] == "1"
    status, answer = ask_json("POST", "/v1/txn", json.dumps(body))
    assert answer["branch"] == "else" and answer["results"][0]["deleted"] == 1
    versions = [{"path": "/a", "version": "> 0"}, {"path": "/a", "version": 0}]
    for condition, branch in zip(versions, ("else", "then")):
        assert ask_json("POST", "/v1/txn", json.dumps({"if": [condition]}))[1]["branch"] == branch
    status, answer = ask_json("POST", "/v1/txn", json.dumps(
        {"then": [{"op": "put", "path": "/half", "data": ""}, {"op": "set", "path": "/nowhere", "data": ""}]}))
    assert status == 404 and "operation 2 of then" in answer["message"], answer
    assert ask("GET", "/v1/tree/half")[0] == 404
    for wrong in ("", "[]", "{", '{"then":[{"op":"fly","path":"/a"}]}', '{"then":[{"op":"get"}]}', '{"than":[]}',
                  '{"if":[{"path":"/a","version":1.5}]}', '{"if":[{"path":"/a","version":1e300}]}',
                  '{"if":[{"version":1}]}', '{"then":[],"then":[]}', "[" * 100000,
                  '{"then":[{"op":"put","path":"/a","data_base64":"*"}]}', b'{"a":"\xff"}',
                  '{"then":[{"op":"put","path":"/cut\\u0000off"}]}', '{"then":[{"op":"put","path":"/cut"}]} {}'):
        assert ask("POST", "/v1/txn", wrong)[0] == 400, wrong
    assert ask("GET", "/v1/tree/cut")[0] == 404
    # Everybody else waits while it is read.
    begun = time.monotonic()
    assert ask("POST", "/v1/txn", "{%s}" % ",".join('"%x":0' % i for i in range(400000)))[0] == 400
    assert time.monotonic() - begun < 20


def check_watch():
    """Events with ids, from which a browser goes on."""
    def follow(path, headers, until):
        door = http.client.HTTPConnection(HOST, int(PORT), timeout=120)
        door.request("GET", path, headers=headers)
        answer = door.getresponse()
        assert answer.headers["Content-Type"] == "text/event-stream"
        assert answer.headers["X-Accel-Buffering"] == "no"  # for nginx
        seen, number = [], None
        while not until(seen):
            line = answer.readline().decode().rstrip("\n")
            if line.startswith("id: "):
                number = line[4:]
            elif line.startswith("data: "):
                seen.append(json.loads(line[6:]))
        door.close()
        return seen, number

    command("set", "-p", "/watched/a", "0")
    writer = threading.Thread(target=lambda: [command("set", "/watched/a", str(i)) for i in range(1, 4)])
    data = lambda seen: [change["data"] for event in seen for change in event.get("changes", [])]

    def has_seen_two(seen):
        if seen and not writer.ident:  # the state, and nothing was written before
            writer.start()
        return "2" in data(seen)

    seen, number = follow("/v1/watch/watched?recurse&data&initial", {}, has_seen_two)
    writer.join()
    assert [node["path"] for node in seen[0]["nodes"]] == ["/watched", "/watched/a"]
    seen, _ = follow("/v1/watch/watched?recurse&data&initial", {"Last-Event-ID": number},
                     lambda seen: "3" in data(seen))
    assert data(seen) == ["3"] or data(seen)[0] not in ("0", "1"), seen


def check_services():
    program = subprocess.Popen([SYNOD, "register", "web", "--port", "8080", "--tag", "blue", "--zone", "z"],
                               stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        for _ in range(300):
            targets = ask_json("GET", "/v1/sd/web")[1]
            if targets:
                break
            time.sleep(0.1)
        assert targets[0]["targets"][0].endswith(":8080") and targets[0]["labels"]["__meta_synod_tags"] == ",blue,"
        assert ask_json("GET", "/v1/services/web")[1]["instances"][0]["zone"] == "z"
        assert ask_json("GET", "/v1/services/web?tag=red")[1]["instances"] == []
        assert ask_json("GET", "/v1/services/web?tag=blue&tag=red")[1]["instances"] == []
        assert {"name": "web", "instances": 1} in ask_json("GET", "/v1/services")[1]["services"]
    finally:
        program.terminate()
        program.wait()
    assert ask("GET", "/v1/services/no%20name")[0] == 400


def check_leases():
    status, lease = ask_json("POST", "/v1/leases?ttl=5")
    assert status == 201 and lease["ttl_ms"] == 5000
    at = "/v1/leases/%d" % lease["id"]
    assert ask("PUT", "/v1/tree/leased?lease=%d" % lease["id"], b"x")[0] == 201
    began = time.monotonic()
    while time.monotonic() < began + 8:  # longer than it lives by itself
        assert ask_json("PUT", at + "?ttl=5")[1]["remaining_ms"] > 0
        time.sleep(0.5)
    assert ask("GET", "/v1/tree/leased")[0] == 200
    assert ask_json("GET", "/v1/sessions/%d" % lease["id"])[1]["nodes"] == ["/leased"]
    assert lease["id"] in [owner["id"] for owner in ask_json("GET", "/v1/sessions")[1]]
    assert ask_json("DELETE", at)[1]["deleted"] == 1
    assert ask("GET", "/v1/tree/leased")[0] == 404 and ask("PUT", at + "?ttl=5")[0] == 404
    assert ask("POST", "/v1/leases?ttl=x")[0] == 400 and ask("DELETE", "/v1/leases/x")[0] == 404


def grant(ttl):
    return ask_json("POST", "/v1/leases?ttl=%d" % ttl)[1]["id"]


def check_locks():
    """Leases take turns, whichever connection names them."""
    first, second = grant(60), grant(5)
    at = "/v1/locks/turns/one?lease=%d"
    status, held = ask_json("PUT", at % first, b"me")
    assert status == 200 and held["token"] > 0 and held["contender"] == "/turns/one/0000000000", held
    assert ask_json("PUT", at % first + "&wait=0") == (200, held)  # as if the first answer had been lost
    assert ask_json("PUT", at % second + "&wait=0")[0] == 423
    assert len(ask_json("GET", "/v1/locks/turns/one")[1]["contenders"]) == 1
    status, waits = ask_json("PUT", at % second + "&wait=0.1")
    assert status == 202 and waits["token"] == 0 and waits["ahead"] == 1, waits

    # Who waits is told at once, and its lease lives meanwhile.
    told = []
    waiter = threading.Thread(target=lambda: told.append(ask_json("PUT", at % second)))
    waiter.start()
    time.sleep(8)  # longer than the lease lives by itself
    contenders = ask_json("GET", "/v1/locks/turns/one")[1]["contenders"]
    assert [(each["holds"], each["value"], each["session"]) for each in contenders] == [
        (True, "me", first), (False, None, second)], contenders
    guarded = "/v1/tree/guarded?lock=/turns/one&token=%d"
    assert ask("PUT", guarded % held["token"], b"1")[0] == 201
    status, back = ask_json("DELETE", at % first + "&token=%d" % held["token"])
    assert status == 200 and back["token"] == held["token"], back
    waiter.join()
    status, next_one = told[0]
    assert status == 200 and next_one["token"] > held["token"], told
    assert ask_json("PUT", guarded % held["token"], b"2")[1]["error"] == "FENCED"
    assert ask("PUT", guarded % next_one["token"], b"3")[0] == 200
    assert ask("DELETE", at % first)[0] == 409

    # The lock is free when the lease has ended, and who waits with one that ends is told so.
    waiter = threading.Thread(target=lambda: told.append(ask_json("PUT", at % first)))
    waiter.start()
    while len(ask_json("GET", "/v1/locks/turns/one")[1]["contenders"]) < 2:
        time.sleep(0.05)
    ask("DELETE", "/v1/leases/%d" % first)
    waiter.join()
    assert told[1][0] == 404 and told[1][1]["error"] == "NO_LEASE", told
    assert ask("PUT", at % first)[0] == 404
    ask("DELETE", "/v1/leases/%d" % second)
    assert ask_json("GET", "/v1/locks/turns/one")[1]["contenders"] == []

    third = grant(60)
    for wrong in ("", "lease=0", "lease=x", "lease=99999999999999999999", "wait=601&lease=%d" % third,
                  "wait=1e3&lease=%d" % third, "holders=0&lease=%d" % third, "holders=4294967297&lease=%d" % third,
                  "shared&holders=2&lease=%d" % third, "delay=601&lease=%d" % third):
        assert ask("PUT", "/v1/locks/turns/two?" + wrong)[0] == 400, wrong
    assert ask("PUT", at % third)[0] == 200
    assert ask("PUT", "/v1/locks/turns?lease=%d" % third)[0] == 409 and ask("GET", "/v1/locks/turns")[0] == 409
    assert ask("GET", "/v1/locks/turns/two")[0] == 404
    assert ask("DELETE", at % third)[0] == 200
    assert ask("PUT", "/v1/locks/turns?lease=%d" % third)[0] == 200
    ask("DELETE", "/v1/leases/%d" % third)


def check_ensemble():
    listed = json.loads(command("member", "list", "--json"))
    until(lambda: [member["reachable"] for member in ask_json("GET", "/v1/status")[1]["members"]] == [True] * len(listed))
    assert [member["name"] for member in ask_json("GET", "/v1/members")[1]] == [member["name"] for member in listed]
    command("quota", "set", '/of "web"', "--nodes", "9")
    text = ask("GET", "/metrics")[2].decode()
    assert '\nsynod_quota_nodes_max{path="/of \\"web\\""} 9\n' in text, text
    assert "\nsynod_up 1\n" in text and "\nsynod_member_applied " in text and text.endswith("# EOF\n")
    program = subprocess.Popen([SYNOD, "lock", "/locks/held", "--", "sleep", "60"])
    try:
        for _ in range(300):
            locks = ask_json("GET", "/v1/locks")[1]
            if any(lock["lock"] == "/locks/held" for lock in locks):
                break
            time.sleep(0.1)
        shown = json.loads(command("locks", "--json"))
        for lock in locks + shown:
            for contender in lock["contenders"]:
                del contender["age_ms"]
        assert locks == shown, locks
    finally:
        program.terminate()
        program.wait()


def check_figures():
    """Requests are counted by what they were, and by how they ended."""
    def figures():
        lines = ask("GET", "/metrics")[2].decode().splitlines()
        return {line.rsplit(" ", 1)[0]: float(line.rsplit(" ", 1)[1]) for line in lines if line[0] != "#"}

    ask("GET", "/v1/tree/missing")
    before = figures()
    for _ in range(3):
        assert ask("GET", "/v1/tree/missing")[0] == 404
    subprocess.run([SYNOD, "-e", "%s" % MEMBER, "get", "/missing"], stderr=subprocess.DEVNULL, check=False)
    after = figures()
    door = 'door="http",operation="GET /v1/tree"'
    native = 'door="native",operation="GET"'
    for name, least in (("synod_request_errors_total{%s,error=\"404\"}" % door, 3),
                        ("synod_request_errors_total{%s,error=\"NOT_FOUND\"}" % native, 4),
                        ("synod_request_duration_seconds_count{%s}" % door, 3),
                        ("synod_request_duration_seconds_bucket{%s,le=\"+Inf\"}" % door, 3)):
        assert after[name] - before[name] >= least, (name, before[name], after[name])


def check_crowd_at_readiness():
    """Who asks without end whether a write is possible makes few of them."""
    def applied():
        return max(member.get("applied", 0) for member in ask_json("GET", "/v1/status")[1]["members"])

    def crowd_makes_few():  # if all are ready, and ask at once: a busy machine may see to it that they do not
        doors = [socket.create_connection((HOST, int(PORT)), timeout=120) for _ in range(200)]
        before = applied()
        for door in doors:
            door.sendall(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\n\r\n")
        answers = [door.recv(1000) for door in doors]
        for door in doors:
            door.close()
        return all(answer.startswith(b"HTTP/1.1 200") for answer in answers) and applied() - before < 100

    until(crowd_makes_few)


def check_manners():
    """What only the protocol knows."""
    command("set", "-p", "/kept/below", "x")
    for wrong in ("recurse=no", "recurse=2", "if_version=1.0", "if_version=", "if_version=-1", "recurse&recurse",
                  "if_version=18446744073709551616"):
        assert ask("DELETE", "/v1/tree/kept?" + wrong)[0] == 400, wrong
    assert ask("DELETE", "/v1/tree/kept?recurse=false")[0] == 409
    assert ask("DELETE", "/v1/tree/kept", headers={"If-Match": "*", "If-None-Match": "*"})[0] == 400
    assert "is given twice" in say("DELETE /v1/tree/kept/below HTTP/1.1\r\nHost: localhost\r\nIf-Match: \"1\"\r\n"
                                   "if-match: *\r\nConnection: close\r\n\r\n")
    assert command("get", "/kept/below") == b"x"
    assert ask("DELETE", "/v1/tree/kept?recurse=true")[0] == 200
    assert ask("GET", "/livez")[0] == 200
    until(lambda: ask("GET", "/readyz?verbose")[0] == 200)
    check_crowd_at_readiness()
    for path in ("/livez", "/v1/services", "/v1/locks", "/v1/sessions", "/v1/members"):
        assert say("GET %s/ HTTP/1.0\r\n\r\n" % path).startswith("HTTP/1.1 200"), path
    assert ask("GET", "/nowhere")[0] == 404 and ask("PUT", "/livez")[1]["Allow"] == "GET, HEAD, OPTIONS"
    assert say("OPTIONS / HTTP/1.0\r\n\r\n").startswith("HTTP/1.1 204 ")  # how HAProxy asks who lives
    for path, methods in (("/v1/tree/a", "GET, HEAD, PUT, POST, DELETE, OPTIONS"), ("/v1/kv/a", "GET, HEAD, PUT, DELETE, OPTIONS"),
                          ("/v1/watch/a", "GET, OPTIONS"), ("*", "GET, HEAD, OPTIONS")):
        status, headers, _ = ask("OPTIONS", path)
        assert (status, headers["Allow"]) == (204, methods), (path, status, headers["Allow"])
    assert ask("HEAD", "/v1/kv/a")[0] == 200
    packed = {"Content-Encoding": "gzip"}
    assert ask("PUT", "/v1/tree/packed", gzip.compress(b"x"), packed)[0] == 415 and ask("GET", "/v1/tree/packed")[0] == 404
    assert ask("PUT", "/v1/kv/packed", gzip.compress(b"x"), packed)[0] == 415
    assert ask("PUT", "/v1/tree/plain", b"x", {"Content-Encoding": "identity"})[0] == 201
    status, _, data = ask("GET", "/v1/tree/a?recurce")
    assert status == 400 and b"recurce" in data and b"recurse" in data
    assert ask("GET", "/livez", headers={"Host": "evil.example:7480"})[0] == 421
    machine = socket.gethostname()
    for host, status in ((machine, 200), (machine + ".evil.example", 421), ("synod.example.com:443", 200)):
        assert ask("GET", "/livez", headers={"Host": host})[0] == status, host
    behind_proxy = {"Host": "synod.example.com", "Origin": "https://synod.example.com"}
    assert ask("PUT", "/v1/tree/proxied", b"x", behind_proxy)[0] == 201
    assert ask("GET", "/livez", headers={"Host": "localhost:1", "Origin": "http://evil.example"})[0] == 403
    assert ask("GET", "/livez", headers={"Host": "localhost:1", "Origin": "http://localhost:1"})[0] == 200
    status, headers, data = ask("HEAD", "/v1/tree/a")
    assert status == 200 and data == b"" and headers["Content-Length"] == "3"

    # Several on one connection, one behind the other, a body in chunks among them.
    answer = say("\r\n".join((
        "PUT /v1/tree/piped HTTP/1.1", "Host: localhost", "Transfer-Encoding: chunked", "", "3", "one", "0", "", "") + (
        "GET /v1/tree/piped HTTP/1.1", "Host: localhost", "", "") + (
        "GET /livez HTTP/1.1", "Host: localhost", "Connection: close", "", "")))
    assert answer.count("HTTP/1.1 20") == 3 and "\r\n\r\noneHTTP/1.1" in answer and answer.endswith("ok\n"), answer
    assert say("PUT /v1/tree/x HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\nExpect: 100-continue\r\n\r\n", 1
               ) == "HTTP/1.1 100 Continue\r\n\r\n"

    for text, status in (("GET / HTTP/1.1\r\nHost : a\r\n\r\n", 400), ("GET /\n\n\r\n\r\n", 400),
                         ("GET / HTTP/2.0\r\n\r\n", 505), ("GET /" + "x" * 20000, 431),
                         ("PUT /v1/tree/x HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\nz", 400),
                         ("\x16\x03\x01\x02\x00\x01\x00\r\n\r\n", 400)):
        answer = say(text)
        assert answer.startswith("HTTP/1.1 %d " % status), (text[:50], answer)
        assert "Connection: close" in answer


def check_crowd():
    """Who waits does not hold up the others, and goes without a trace."""
    waiting = []
    for _ in range(500):
        door = socket.create_connection((HOST, int(PORT)))
        door.sendall(b"GET /v1/watch/crowd HTTP/1.1\r\nHost: localhost\r\n\r\n")
        waiting.append(door)
    for door in waiting:
        assert door.recv(4096).startswith(b"HTTP/1.1 200")
    assert ask("PUT", "/v1/tree/crowd", b"now")[0] == 201
    for door in waiting:
        answer = b""
        while b"event: changes" not in answer:
            piece = door.recv(4096)
            assert piece
            answer += piece
    for door in waiting:
        door.close()
    assert ask("GET", "/v1/tree/crowd")[2] == b"now"


def begin_slowly():
    """Who sends a byte now and then is told in the end, and has nothing done.  To be waited for."""
    begun, answers = time.monotonic(), []

    def trickle(text, more):
        with socket.create_connection((HOST, int(PORT)), timeout=1) as door:
            door.sendall(text)
            while time.monotonic() - begun < 60:
                try:
                    answers.append(door.recv(4096))
                    return
                except socket.timeout:
                    door.sendall(more)

    put = b"PUT /v1/tree/slow HTTP/1.1\r\nHost: localhost\r\n"
    threads = [threading.Thread(target=trickle, args=words) for words in (
        (put, b"X: y\r\n"), (put + b"Content-Length: 100\r\n\r\n", b"a"),
        (put + b"Transfer-Encoding: chunked\r\n\r\n", b"1\r\na\r\n"))]
    future, others, late = [], [], []

    def begin_after_a_pause():  # idle time does not count against the request that follows
        with socket.create_connection((HOST, int(PORT)), timeout=120) as door:
            time.sleep(31)
            door.sendall(b"GET /livez HTTP/1.1\r\n")
            time.sleep(1.5)
            door.sendall(b"Host: localhost\r\n\r\n")
            late.append(door.makefile("rb").readline())

    def read_beside():  # until the future is given up; a member refuses it once before
        while not future:
            since = time.monotonic() - begun
            ask("GET", "/v1/tree/")
            others.append((since, bool(future)))
            time.sleep(0.05)

    threads.append(threading.Thread(target=lambda: future.append(ask_json("GET", "/v1/tree?min_revision=999999999"))))
    threads.append(threading.Thread(target=read_beside))
    threads.append(threading.Thread(target=begin_after_a_pause))
    for thread in threads:
        thread.start()

    def end():
        for thread in threads:
            thread.join()
        assert future[0][0] == 503 and "has min_revision" in future[0][1]["message"], future
        assert any(since > 6 and not is_after for since, is_after in others), others[-3:]
        assert len(answers) == 3 and all(answer.startswith(b"HTTP/1.1 408") for answer in answers), answers
        assert ask("GET", "/v1/tree/slow")[0] == 404
        assert late == [b"HTTP/1.1 200 OK\r\n"], late
    return end


end_slowly = begin_slowly()
DESCRIPTION = http_description.Description(ask("GET", "/v1/openapi.json")[2])
for check in (check_tree, check_listings, check_large, check_keys, check_transactions, check_watch, check_services, check_leases,
              check_locks, check_ensemble, check_figures, check_manners, check_crowd):
    check()
    print(check.__name__, "ok", flush=True)
end_slowly()
