"""The requests of tests/system/access/acl_interfaces.sh: PHASE DIRECTORY NAME,CLIENTS,HTTP,DNS...

Everything that is protected contains MARK or has an address in 10.66.0.0/16.  The user ann has every permission but
admin, so only ACLs stand in her way.  Without access control she is an anonymous client."""
import base64
import contextlib
import http.client
import json
import os
import re
import socket
import ssl
import struct
import subprocess
import sys

import synod
import web
from waiting import wait_until

MARK = "s3cret"
PRIVATE = [("auth", "", "cdrwa")]
OPEN = [("world", "anyone", "cdrwa")]
DIGEST = "holder:correct horse"
PKI = os.environ["ENSEMBLE_PKI"]
ADMIN = os.environ.get("SYNOD_CREDENTIALS")
if PKI:
    os.environ["SYNOD_CREDENTIALS"] = PKI + "/ann/credentials"

# These responses show a secret to a client that may read it.
REVEALING = """
/v1/tree/app/later /v1/tree/app/?data /v1/tree/app?recurse&data /v1/tree/app/directory/ /v1/tree/services?recurse&data
/v1/tree/consul?recurse&data /v1/log/app?recurse&data /v1/log/app/later?data /v1/log/app/gone?data
/v1/log/app/directory?recurse /v1/log/services?recurse&data
/v1/services/web?all /v1/services/vault?all /v1/sd/web?all /v1/sd/vault?all
/v1/inventory /v1/inventory/web /v1/inventory/vault /v1/hosts
/v1/kv/app/later /v1/kv/app/later?raw /v1/kv/app?recurse /v1/kv/app?keys /v1/kv/app/directory/?keys&separator=/
/v1/catalog/services /v1/catalog/service/web /v1/catalog/service/vault /v1/catalog/service/remote /v1/catalog/nodes
/v1/catalog/node/far /v1/catalog/node-services/far /v1/catalog/node/a
/v1/health/service/web /v1/health/service/vault /v1/health/service/remote /v1/health/checks/web /v1/health/node/a
/v1/health/node/far /v1/health/state/any
/v1/agent/services /v1/agent/checks /v1/agent/service/later /v1/agent/service/safe /v1/agent/health/service/id/later
/v1/agent/health/service/name/web /v1/session/list /v1/session/node/a /v1/session/info/{session}
""".split()
OTHERS = """
/v1/tree/app/born /v1/tree/?recurse&data /v1/log/?recurse&data /v1/kv/?recurse /v1/acl/app/born /v1/services /v1/locks
/v1/locks/app/lock /v1/catalog/services?filter=ServicePort==80 /v1/catalog/service/web?tag=s3cret /v1/sessions /metrics
/v1/health/state/passing /v1/health/service/web?passing /v1/status /v1/permissions /v1/locks?below=/app /v1/quotas/app
/v1/hosts/far /v1/hosts/a /v1/hosts?search=s3cret /metrics/services
""".split()
STREAMS = ["/v1/watch/app?recurse&data&initial", "/v1/watch/app?recurse&data&from={first}",
           "/v1/watch/app?children&data&initial", "/v1/resolve/web"]
NAMES = [("web.service.synod", 1), ("web.service.synod", 33), ("vault.service.synod", 1),
         (MARK + ".web.service.synod", 1)]


def shows_secret(data):
    values = b"".join(map(base64.b64decode, re.findall(rb'"Value": ?"([^"]*)"', data)))
    return any(sign in data + values for sign in (MARK.encode(), b"10.66.", b"10-66-", b"0a42000"))


def record(number, secret=True):
    return json.dumps({"address": f"10.{66 if secret else 1}.0.{number}", "port": 80, "tags": [MARK] if secret else []})


class Member:
    def __init__(self, text):
        self.name, self.clients, self.http, self.dns = text.split(",")
        self.connections = {}

    def connect(self, user):
        if PKI:
            return web.Client(self.http, user).keep_alive()
        return http.client.HTTPConnection(self.http, timeout=120)

    def request(self, method, target, body=None, user="ann"):
        def attempt():
            if user not in self.connections:
                self.connections[user] = self.connect(user)
            try:
                result = web.exchange(self.connections[user], method, target, body)
            except (ConnectionError, ssl.SSLEOFError):  # the member has closed the idle connection
                self.connections.pop(user).close()
                return None
            texts = b"No cluster leader", b"Member overloaded"
            return None if result[0] == 503 or result[2].startswith(texts) else result
        return wait_until(attempt, f"{method} {target} is served")

    def ok(self, method, target, body=None, user="ann"):
        status, _, data = self.request(method, target, body, user)
        assert status // 100 == 2, (method, target, status, data)
        return json.loads(data) if data else None

    def catch_up(self):
        """Some routes and DNS read the member's own state.  A consistent read brings its index up to date."""
        self.request("GET", "/v1/catalog/services?consistent")

    def stream(self, target):
        connection = self.connect("ann")
        connection.request("GET", target)
        response = connection.getresponse()
        assert response.status == 200, (target, response.read())
        return response

    def lookup(self, name, kind):
        labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
        query = struct.pack(">6H", 1, 0, 1, 0, 0, 0) + labels + struct.pack(">BHH", 0, kind, 1)
        with socket.create_connection(web.split_address(self.dns), timeout=120) as connection:
            connection.sendall(struct.pack(">H", len(query)) + query)
            with connection.makefile("rb") as reader:
                return reader.read(struct.unpack(">H", reader.read(2))[0])[len(query):]

    def dns_shows_secret(self, name, kind):
        return bytes([0, 4, 10, 66]) in self.lookup(name, kind)

    def cli(self, *words, digest=""):
        """Return the exit status, the output, and standard error, which has warnings while a member is slow."""
        done = subprocess.run([os.environ["SYNOD_BIN"] + "/synod", "-e", self.clients, "--timeout", "120", *words],
                              capture_output=True, env={**os.environ, "SYNOD_DIGEST": digest}, check=False)
        return done.returncode, done.stdout, done.stderr


def read_until(stream, text):
    data = b""
    while text not in data:
        line = stream.readline()
        assert line, (text, data)
        data += line
    return data


def create_unprotected(holder):
    first = holder.put("/app/later", MARK, parents=True)
    holder.put("/app/gone", MARK)
    holder.put(f"/app/directory/{MARK}", "x", parents=True)
    holder.put("/app/public", "public")
    holder.put("/services/web/public", record(1, secret=False), parents=True)
    for service, name, number in (("web", "later", 1), ("vault", "safe", 2)):
        VOTER.ok("PUT", "/v1/agent/service/register", {
            "Name": service, "ID": name, "Address": f"10.66.0.{number}", "Port": 80, "Tags": [MARK],
            "Check": {"TTL": "1h", "Notes": MARK, "Status": "passing"}})
    VOTER.ok("PUT", "/v1/catalog/register", {
        "Node": "far", "Address": "10.1.0.9", "NodeMeta": {"key": MARK}, "Service": {"Service": "remote"},
        "Check": {"Name": "node", "Notes": MARK, "Status": "passing"}})
    session = VOTER.ok("PUT", "/v1/session/create", {"Name": MARK, "TTL": "1h"})["ID"]
    return {"first": first, "session": session}


def children_with_secret(holder, path):
    return [f"{path}/{child.path}" for child in holder.list(path) if MARK.encode() in (child.data or b"")]


def protect(holder):
    paths = ["/app/later", "/app/gone", "/app/directory", "/services/vault"]
    for parent in ("/services/web", "/services/@nodes"):
        paths += children_with_secret(holder, parent)
    assert len(paths) == 6, paths
    for path in paths:
        holder.set_acl(path, PRIVATE)
    session, = children_with_secret(holder, "/consul/sessions")  # only an administrator may change such a node
    key = DIRECTORY + "/a/access.key"
    assert VOTER.cli("--access-key", key, "acl", "set", session, "auth::cdrwa", digest=DIGEST)[0] == 0
    holder.delete("/app/gone")
    holder.create("/app/born", MARK, acl=PRIVATE)
    holder.create("/services/web/born", record(3), acl=PRIVATE)
    holder.create("/services/web/gone", record(4), acl=PRIVATE)
    holder.delete("/services/web/gone")
    # A record below a protected service is readable by its path, as in ZooKeeper, but must not be listed.
    holder.put("/services/vault/second", record(5))


def check_visible(member, values, user):
    member.catch_up()
    for target in REVEALING:
        data = member.request("GET", target.format(**values), user=user)[2]
        assert shows_secret(data), ("nothing to protect", member.name, user, target, data)


def check_refusals(member, values):
    for method, target, body in (
            ("GET", "/v1/tree/app/born", None), ("GET", "/v1/tree/app/directory/", None),
            ("PUT", "/v1/tree/app/born", "x"), ("PUT", "/v1/tree/app/directory/new", "x"),
            ("DELETE", "/v1/tree/app?recurse", None), ("GET", "/v1/services/vault", None),
            ("GET", "/v1/resolve/vault", None), ("DELETE", "/v1/services/vault/second", None),
            ("PUT", "/v1/services/web/born", {"port": 1}), ("PUT", "/v1/drains/web/born", None),
            ("PUT", "/v1/acl/app/born", {"acl": [{"scheme": "world", "id": "anyone", "permissions": "r"}]}),
            ("POST", "/v1/txn", {"then": [{"op": "get", "path": "/app/born"}]}),
            ("POST", "/v1/txn", {"if": [{"path": "/app/born", "data": MARK}], "then": []}),
            ("PUT", "/v1/kv/app/born", "x"), ("DELETE", "/v1/kv/app?recurse", None),
            ("PUT", "/v1/session/renew/" + values["session"], None)):
        status, _, data = member.request(method, target, body)
        assert status == 403 and not shows_secret(data), (member.name, method, target, status, data)
    for verb in ("get", "get-tree"):
        data = member.request("PUT", "/v1/txn", [{"KV": {"Verb": verb, "Key": "app/born"}}])[2]
        assert not shows_secret(data), (verb, data)


def check_hidden(member, values):
    member.catch_up()
    for target in REVEALING + OTHERS:
        status, _, data = member.request("GET", target.format(**values))
        assert status < 500 and not shows_secret(data), (member.name, target, status, data)
    for name, kind in NAMES:
        assert not member.dns_shows_secret(name, kind), (member.name, name)
    assert b"later" not in member.lookup("1.0.66.10.in-addr.arpa", 12)
    assert bytes([10, 1, 0, 1]) in member.lookup("web.service.synod", 1)
    assert b"10.1.0.1" in member.request("GET", "/v1/health/service/web")[2]
    assert b"app/public" in member.request("GET", "/v1/kv/app?recurse")[2]
    check_refusals(member, values)
    for words in ("dump /", "tree /app", "log -r /app", "resolve web", "service show web"):
        assert not shows_secret(b"".join(member.cli(*words.split())[1:])), (member.name, words)
    assert member.cli("services")[0] == 0 and member.cli("locks")[0] == 0


def check_privileged(member, values):
    assert member.cli("get", "/app/born", digest=DIGEST)[:2] == (0, MARK.encode())
    assert MARK.encode() in member.cli("log", "/app/gone", digest=DIGEST)[1]
    assert member.cli("get", "/app/born", digest="holder:wrong")[0] != 0
    assert member.cli("--access-key", f"{DIRECTORY}/{member.name}/access.key", "get", "/app/born")[1] == MARK.encode()
    if PKI:
        assert member.cli("--credentials", ADMIN, "get", "/app/born")[1] == MARK.encode()
        check_visible(member, values, "admin")


def check_streams(holder, streams, number):
    """Write secrets and then something public.  A stream that has delivered that has passed the secrets."""
    holder.set("/app/born", MARK)
    holder.set("/services/web/born", record(3))
    sentinel = record(number, secret=False)
    holder.put("/app/public", sentinel)
    holder.put(f"/services/web/sentinel{number}", sentinel)
    for target, stream in streams:
        data = read_until(stream, f"10.1.0.{number}".encode())
        assert not shows_secret(data), (target, data)
        stream.close()


def check_everything(holder, values, number):
    for member in MEMBERS:
        check_hidden(member, values)
        check_privileged(member, values)
    check_streams(holder, [(target, member.stream(target.format(**values)))
                           for member in MEMBERS for target in STREAMS], number)


def check_changes_of_visibility(holder):
    """A blocking query and a stream follow an ACL that hides a record, and one that hides all of /services."""
    for member in MEMBERS:
        member.catch_up()
        index = member.request("GET", "/v1/health/service/web")[1]["X-Consul-Index"]
        with contextlib.closing(member.connect("ann")) as waiting, member.stream("/v1/resolve/web") as stream:
            read_until(stream, b"10.1.0.1")
            waiting.request("GET", f"/v1/health/service/web?index={index}&wait=10m")
            holder.set_acl("/services/web/born", OPEN)
            waiting.getresponse().read()
            read_until(stream, b"10.66.0.3")
            holder.set_acl("/services/web/born", PRIVATE)
            holder.set_acl("/services", PRIVATE)
            read_until(stream, b"DENIED")
        member.catch_up()
        status, _, body = member.request("GET", "/v1/catalog/services")
        assert status == 403 or body == b"{}", (status, body)  # an anonymous client gets an empty list
        assert member.request("GET", "/v1/catalog/service/web")[0] == 403
        assert bytes([10, 1, 0, 1]) not in member.lookup("web.service.synod", 1)
        holder.set_acl("/services", OPEN)


def check_checks_keep_running(holder):
    VOTER.ok("PUT", "/v1/services/timed/a", {"port": 80, "checks": [{"kind": "ttl", "ttl_ms": 1000}]})
    VOTER.ok("PUT", "/v1/reports/timed/a")
    holder.set_acl("/services/timed/a", PRIVATE)
    wait_until(lambda: json.loads(holder.get("/services/timed/a").data)["state"] == "critical", "the TTL expires")


def check_acl_routes():
    reader = {"acl": [{"scheme": "digest", "id": "bob:aGFzaA==", "permissions": "cdrwa"},
                      {"scheme": "world", "id": "anyone", "permissions": "r"}]}
    VOTER.ok("PUT", "/v1/tree/routes", "x")
    for body in ("{", {"acl": []}, {"acl": [{"scheme": "auth", "id": "", "permissions": "r"}]}, {"acl": [1]},
                 {"acl": [{"scheme": "world", "id": "anyone", "permissions": "x"}]}, {"acl": reader["acl"] * 200}):
        assert VOTER.request("PUT", "/v1/acl/routes", body)[0] == 400, body
    assert VOTER.request("PUT", "/v1/acl/routes?if_version=1", reader)[0] == 412
    assert VOTER.ok("PUT", "/v1/acl/routes?if_version=0", reader)["access_version"] == 1
    assert [entry["id"] for entry in VOTER.ok("GET", "/v1/acl/routes")["acl"]] == ["bob:x", "anyone"]
    assert VOTER.ok("GET", "/v1/tree/routes?stat")["stat"]["has_acl"]
    assert VOTER.request("GET", "/v1/acl/missing")[0] == 404


def first_phase(holder):
    values = create_unprotected(holder)
    with open(DIRECTORY + "/values", "w") as file:
        json.dump(values, file)
    for member in MEMBERS:
        check_visible(member, values, "ann")
        assert all(member.dns_shows_secret(name, kind) for name, kind in NAMES)
        assert b"later" in member.lookup("1.0.66.10.in-addr.arpa", 12)
    protect(holder)
    check_everything(holder, values, 101)
    check_changes_of_visibility(holder)
    check_checks_keep_running(holder)
    check_acl_routes()


PHASE, DIRECTORY = sys.argv[1:3]
MEMBERS = [Member(text) for text in sys.argv[3:]]
VOTER = MEMBERS[0]
with synod.Client() as client:
    client.add_digest(*DIGEST.split(":"))
    if PHASE == "protect":
        first_phase(client)
    else:
        with open(DIRECTORY + "/values") as saved:
            check_everything(client, json.load(saved), 102)
