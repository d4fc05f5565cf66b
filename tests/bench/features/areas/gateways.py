"""The routes of Synod's and Consul's HTTP APIs, DNS, and synod-agent."""
import contextlib
import functools
import http.client
import itertools
import json
import os
import socket
import struct
import subprocess
import tempfile

import driver
from harness import BUILD, CONSTANT, LINEAR, SERVERS, client, fill, job, main, remove, request
from waiting import wait_until
from web import exchange, split_address

KEYS, FLEET, FEW, BYTES = (10, 500, 5000), (10, 200, 2000), (5, 40, 400), (100, 50_000, 500_000)
VALUE = b"x" * 100
AGENT = "127.0.0.1:18500"

_numbers = itertools.count()


def send(line, body=None, to=request):
    """Send the request "METHOD TARGET", in which {n} is a new number."""
    method, target = line.split()
    return to(method, target.format(n=next(_numbers)), body)


def routes(set_up, unit, sizes, table):
    """Add a job for each row of `table`: its growth, and the requests of one operation, each alone or with a body.

    `set_up` may return a function that sends requests in place of the member's.
    """
    for growth, *requests in table:
        requests = [(each,) if isinstance(each, str) else each for each in requests]

        def measure(run, requests=requests):
            to = set_up(run) or request
            run.repeat(lambda: [send(*each, to=to) for each in requests])
        job(" + ".join(each[0] for each in requests), unit, sizes, growth, [set_up.__name__.replace("_", " ")])(measure)


# ---- nodes ----

def nodes(run):
    fill((f"/job/{i}" for i in range(run.size)), VALUE)


routes(nodes, "nodes", KEYS, [
    (CONSTANT, "GET /v1/tree/job/0"),
    (CONSTANT, "GET /v1/tree/job?stat"),
    (LINEAR, "GET /v1/tree/job?list&data"),
    (CONSTANT, "GET /v1/tree/job?list&limit=10&after=0"),
    (LINEAR, "GET /v1/tree/job?recurse&data"),
    (CONSTANT, ("PUT /v1/tree/job/0", VALUE)),
    (CONSTANT, ("POST /v1/tree/job/item-", VALUE)),
    (CONSTANT, ("PUT /v1/tree/job/new", VALUE), "DELETE /v1/tree/job/new"),
    (CONSTANT, "GET /v1/acl/job"),
    (CONSTANT, ("PUT /v1/acl/job", {"acl": [{"scheme": "world", "id": "anyone", "permissions": "cdrwa"}]})),
    (LINEAR, ("PUT /v1/quotas/job", {"nodes_max": 100000}), "GET /v1/quotas", "DELETE /v1/quotas/job"),
    (CONSTANT, "GET /v1/status", "GET /v1/members", "GET /livez", "GET /readyz?read"),
    (CONSTANT, "GET /", "GET /console.js", "GET /console.css", "GET /v1/openapi.json"),
])


@job("put and get a value", "bytes", BYTES, LINEAR, ["/v1/tree", "/v1/kv"])
def put_and_get(run):
    target, values = run.through + "/job/value", itertools.cycle(os.urandom(run.size) for _ in range(2))
    run.repeat(lambda: (request("PUT", target, next(values)), request("GET", target)))


@job("POST /v1/txn", "puts", (10, 100, 1000), LINEAR, ["HTTP"])
def transaction(run):
    body = json.dumps({"then": [{"op": "put", "path": f"/job/{i}", "data": "x"} for i in range(run.size)]})
    run.repeat(lambda: request("POST", "/v1/txn", body))


@job("GET /v1/log", "changes", (10, 100, 1000), LINEAR, ["HTTP"])
def log(run):
    nodes(run)
    target = f"/v1/log/job?recurse&data&limit={run.size}&from={client().get('/job/0').stat.created}"
    run.repeat(lambda: request("GET", target))


def open_stream(stack, target):
    connection = stack.enter_context(contextlib.closing(http.client.HTTPConnection(driver.HTTP["a"], timeout=120)))
    connection.request("GET", target)
    return connection


def read_until(stream, word):
    assert any(word in line for line in stream), word


@job("notify of a change", "clients", FEW, LINEAR, ["/v1/watch"])
def watch(run):
    fill(["/job/key"])
    streams = [open_stream(run, "/v1/watch/job?recurse&initial").getresponse() for _ in range(run.size)]

    def change():
        name = f"/job/{next(_numbers)}."
        fill([name])
        for stream in streams:
            read_until(stream, name.encode())
    run.repeat(change)


def rules(run):
    for i in range(run.size):
        request("PUT", f"/v1/rules/job/{i}?subject=everyone", {"rights": ["read"]})
        run.callback(request, "DELETE", f"/v1/rules/job/{i}?subject=everyone")


routes(rules, "rules", FEW, [
    (LINEAR, "GET /v1/rules", "GET /v1/users", "GET /v1/permissions"),
    (CONSTANT, "GET /v1/access/job/0"),
    (CONSTANT, ("PUT /v1/rules/job/new?subject=everyone", {"rights": ["read"]}),
     "DELETE /v1/rules/job/new?subject=everyone"),
])


# ---- leases, locks and sessions ----

def grant():
    return json.loads(request("POST", "/v1/leases?ttl=600"))["id"]


def leases(run):
    ids = [grant() for _ in range(run.size)]
    for lease in ids:
        run.callback(request, "DELETE", f"/v1/leases/{lease}")
        request("PUT", f"/v1/locks/job/{lease}?lease={lease}")
    return lambda method, target, body: request(method, target.replace("ID", str(ids[0])), body)


routes(leases, "leases", FEW, [
    (CONSTANT, "PUT /v1/leases/ID?ttl=600"),
    (LINEAR, "GET /v1/sessions"),
    (CONSTANT, "GET /v1/sessions/ID"),
    (CONSTANT, "GET /v1/locks/job/ID"),
    (CONSTANT, "PUT /v1/locks/job/new?lease=ID", "DELETE /v1/locks/job/new?lease=ID"),
    (CONSTANT, "GET /metrics"),
])


def create_session():
    return json.loads(request("PUT", "/v1/session/create", {"TTL": "600s", "LockDelay": "0s"}))["ID"]


def new_sessions(run, count):
    ids = [create_session() for _ in range(count)]
    for session in ids:
        run.callback(request, "PUT", f"/v1/session/destroy/{session}")
    return ids


def sessions(run):
    ids = new_sessions(run, run.size)
    return lambda method, target, body: request(method, target.replace("ID", ids[0]), body)


routes(sessions, "sessions", FEW, [
    (LINEAR, "GET /v1/session/list"),
    (CONSTANT, "GET /v1/session/info/ID"),
    (CONSTANT, "GET /v1/session/node/other"),
    (CONSTANT, "PUT /v1/session/renew/ID"),
    (CONSTANT, "PUT /v1/kv/job/lock?acquire=ID", "PUT /v1/kv/job/lock?release=ID"),
])


@job("begin and end a lease", "leases", FEW, CONSTANT, ["/v1/leases", "/v1/session"])
def begin_and_end(run):
    if run.through == "/v1/session":
        sessions(run)
        run.repeat(lambda: request("PUT", "/v1/session/destroy/" + create_session()))
    else:
        leases(run)
        run.repeat(lambda: request("DELETE", f"/v1/leases/{grant()}"))


# ---- Consul's keys ----

def set_keys(run, fields):
    """Write the keys of ten folders.  `fields` returns what a batch of them has besides a value."""
    run.callback(request, "DELETE", "/v1/kv/job/?recurse")
    for start in range(0, run.size, 50):
        more = fields()
        request("PUT", "/v1/txn", [{"KV": {"Key": f"job/{i % 10}/{i}", "Value": "eHh4" * 10, **more}}
                                   for i in range(start, min(start + 50, run.size))])


def plain_keys(run):
    set_keys(run, lambda: {"Verb": "set"})


def flagged_keys(run):
    set_keys(run, lambda: {"Verb": "set", "Flags": 7})


def held_keys(run):
    ids = iter(new_sessions(run, run.size // 50 + 1))
    set_keys(run, lambda: {"Verb": "lock", "Session": next(ids)})


KINDS_OF_KEYS = {"plain keys": plain_keys, "flagged keys": flagged_keys, "held keys": held_keys}

for keys in KINDS_OF_KEYS.values():
    routes(keys, "keys", KEYS, [(LINEAR, "GET /v1/kv/job/?recurse"), (LINEAR, "GET /v1/kv/job/?keys")])

routes(plain_keys, "keys", KEYS, [
    (CONSTANT, "GET /v1/kv/job/?keys&separator=/"),
    (CONSTANT, "GET /v1/kv/job/0/0"),
    (CONSTANT, "PUT /v1/kv/job/new?flags={n}", "DELETE /v1/kv/job/new"),
    (CONSTANT, ("PUT /v1/txn", [{"KV": {"Verb": "get", "Key": "job/0/0"}}, {"KV": {"Verb": "set", "Key": "job/a"}}])),
])


@job("DELETE /v1/kv/job/?recurse", "keys", KEYS, LINEAR, KINDS_OF_KEYS)
def delete_keys(run):
    KINDS_OF_KEYS[run.through](run)
    run.once(lambda: request("DELETE", "/v1/kv/job/?recurse"))


def index_of(target):
    with contextlib.closing(http.client.HTTPConnection(driver.HTTP["a"], timeout=120)) as connection:
        return int(exchange(connection, "GET", target)[1]["X-Consul-Index"])


@job("wait on ?recurse and time out", "keys", KEYS, LINEAR, KINDS_OF_KEYS)
def park(run):
    KINDS_OF_KEYS[run.through](run)
    target = f"/v1/kv/job/?recurse&wait=1ms&index={index_of('/v1/kv/job/?keys')}"
    run.once(lambda: [request("GET", target) for _ in range(3)], 3)


@job("notify of a change", "clients", FEW, LINEAR, ["/v1/kv"])
def block(run):
    fill(["/job/key"])
    connections = [open_stream(run, "/v1/kv/job/key") for _ in range(run.size)]

    def change():
        for connection in connections:
            response = connection.getresponse()
            response.read()
            connection.request("GET", "/v1/kv/job/key?index=" + response.headers["X-Consul-Index"])
        fill(["/job/key"], b"%d" % next(_numbers))
    run.repeat(change)


# ---- services ----

def address(i):
    return f"10.0.{i >> 8}.{i & 255}"


def registration(i, service="web", status="passing"):
    return {"Node": f"n{i}", "Address": address(i), "NodeMeta": {"rack": f"r{i}"},
            "Service": {"ID": service, "Service": service, "Port": 80, "Tags": ["a", f"t{i}"],
                        "Meta": {"shard": f"s{i}"}},
            "Check": {"CheckID": service, "Name": service, "Status": status, "ServiceID": service}}


@functools.cache
def records(size):
    """Return the records of so many hosts, which are slower to register than to copy."""
    for i in range(size):
        request("PUT", "/v1/catalog/register", registration(i))
    return [("put", f"/services/{service}/{node.path}", node.data, {"parents": True})
            for service in ("@nodes", "web") for node in client().list("/services/" + service)]


def hosts(run):
    """Each host has one instance of "web".  The first has one of "db" too."""
    run.callback(remove, "/services")
    operations = records(run.size)
    for start in range(0, len(operations), 500):
        client().transact(operations[start:start + 500])
    request("PUT", "/v1/catalog/register", registration(0, "db"))
    request("PUT", "/v1/services/db/own", INSTANCE)
    request("GET", "/v1/catalog/nodes")


INSTANCE = {"address": "10.1.0.1", "port": 80, "checks": [{"id": "ttl", "kind": "ttl", "ttl_ms": 600_000}]}
SERVICE = {"Name": "local", "Port": 80, "Check": {"TTL": "600s"}}

routes(hosts, "hosts", FLEET, [
    (CONSTANT, "GET /v1/services"),
    (LINEAR, "GET /v1/services/web"),
    (CONSTANT, "GET /v1/services/db", "GET /v1/sd/db"),
    (LINEAR, "GET /v1/sd/web"),
    (CONSTANT, ("PUT /v1/services/web/new", INSTANCE), "DELETE /v1/services/web/new"),
    (CONSTANT, ("PUT /v1/reports/db/own", {"status": "passing"}), ("PUT /v1/reports/db/own", {"status": "warning"})),
    (CONSTANT, "PUT /v1/drains/db/own", "DELETE /v1/drains/db/own"),
    (LINEAR, "GET /v1/inventory"),
    (LINEAR, "GET /v1/inventory/web"),
    (CONSTANT, "GET /v1/inventory/db"),
    (LINEAR, "GET /v1/hosts"),
    (CONSTANT, "GET /v1/hosts/n7"),
    (CONSTANT, "PUT /v1/host-drains/n7", "DELETE /v1/host-drains/n7"),

    (CONSTANT, "GET /v1/catalog/datacenters", "GET /v1/status/leader", "GET /v1/status/peers"),
    (CONSTANT, "GET /v1/operator/raft/configuration", "GET /v1/operator/autopilot/health"),
    (CONSTANT, "GET /v1/agent/self", "GET /v1/agent/version"),
    (LINEAR, "GET /v1/agent/members", "GET /v1/coordinate/nodes"),
    (CONSTANT, "GET /v1/agent/services", "GET /v1/agent/checks"),
    (CONSTANT, ("PUT /v1/agent/service/register", SERVICE), "PUT /v1/agent/service/deregister/local"),
    (CONSTANT, "PUT /v1/agent/maintenance?enable=true", "PUT /v1/agent/maintenance?enable=false"),
    (CONSTANT, ("PUT /v1/catalog/register", registration(9999)), ("PUT /v1/catalog/deregister", {"Node": "n9999"})),
    (CONSTANT, ("PUT /v1/catalog/register", registration(9999)), "PUT /v1/agent/force-leave/n9999?prune"),
    (LINEAR, "GET /v1/catalog/nodes"),
    (LINEAR, "GET /v1/catalog/nodes?filter=Node==n7"),
    (LINEAR, "GET /v1/catalog/nodes?node-meta=rack:r7"),
    (CONSTANT, "GET /v1/catalog/node/n7", "GET /v1/catalog/node-services/n7", "GET /v1/health/node/n7"),
    (LINEAR, "GET /v1/catalog/services"),
    (LINEAR, "GET /v1/catalog/services?filter=ServiceMeta.shard==s7"),
    (LINEAR, "GET /v1/catalog/service/web"),
    (LINEAR, "GET /v1/health/service/web?passing"),
    (LINEAR, "GET /v1/health/service/web?tag=t7"),
    (LINEAR, "GET /v1/health/service/web?filter=Service.Meta.shard==s7"),
    (CONSTANT, "GET /v1/health/service/db", "GET /v1/catalog/service/db", "GET /v1/health/checks/db"),
    (LINEAR, "GET /v1/health/checks/web"),
    (LINEAR, "GET /v1/health/state/any"),
    (LINEAR, "GET /v1/health/state/any?filter=Node==n7"),
    (CONSTANT, "GET /v1/health/state/critical"),
])


@job("GET /v1/resolve, one change", "hosts", FLEET, CONSTANT, ["HTTP"])
def resolve(run):
    hosts(run)
    stream = open_stream(run, "/v1/resolve/web").getresponse()

    def change():
        version = f"v{next(_numbers)}."
        request("PUT", "/v1/services/web/new", {"address": "10.1.0.2", "port": 80, "version": version})
        read_until(stream, version.encode())
    change()
    run.repeat(change)


# ---- DNS ----

QUESTIONS = {"A": ("web.service.synod", 1), "SRV": ("web.service.synod", 33), "tag": ("t7.web.service.synod", 1),
             "node": ("n7.node.synod", 1), "missing node": ("none.node.synod", 1),
             "PTR": ("7.0.0.10.in-addr.arpa", 12)}


def resolver(run, question):
    """Return a function that asks the question over UDP."""
    name, kind = QUESTIONS[question]
    labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b"."))
    query = struct.pack("!6H", 1, 0, 1, 0, 0, 0) + labels + struct.pack("!BHH", 0, kind, 1)
    connection = run.enter_context(socket.socket(type=socket.SOCK_DGRAM))
    connection.settimeout(60)
    connection.connect(split_address(driver.DNS["a"]))

    def ask():
        connection.send(query)
        answers = struct.unpack_from("!4H", connection.recv(4096))[3]
        assert (answers == 0) == (question == "missing node"), name
    return ask


@job("DNS query", "hosts", FLEET, CONSTANT, QUESTIONS)
def query(run):
    hosts(run)
    ask = resolver(run, run.through)
    ask()
    run.repeat(ask)


@job("DNS query after a change", "hosts", FLEET, CONSTANT, ["A", "SRV"])
def query_after_change(run):
    hosts(run)
    ask, statuses = resolver(run, run.through), itertools.cycle(["critical", "passing"])
    run.repeat(lambda: (request("PUT", "/v1/catalog/register", registration(0, status=next(statuses))),
                        request("GET", "/v1/catalog/node/n0"), ask()))


# ---- the services of one host ----

def register_services(run, to):
    for i in range(run.size):
        to("PUT", "/v1/agent/service/register", {**SERVICE, "Name": f"s{i}"})


def member(run):
    run.callback(remove, "/services")
    register_services(run, request)


def agent(run):
    run.callback(remove, "/services")
    directory = run.enter_context(tempfile.TemporaryDirectory())
    process = run.enter_context(subprocess.Popen(
        [BUILD / "synod-agent", "--join", driver.HTTP["a"], "--data", directory, "--node", f"host{next(_numbers)}",
         "--http", AGENT], stderr=subprocess.DEVNULL))
    run.callback(process.terminate)
    SERVERS.append(process.pid)
    run.callback(SERVERS.remove, process.pid)
    connection = run.enter_context(contextlib.closing(http.client.HTTPConnection(AGENT, timeout=120)))

    def to_agent(method, target, body=None):
        status, _, data = exchange(connection, method, target, body)
        assert status == 200, (method, target, status, data[:200])
        return data

    def is_up():
        connection.close()
        with contextlib.suppress(OSError, AssertionError):
            return to_agent("GET", "/v1/catalog/nodes")
    wait_until(is_up, "the agent answers")
    register_services(run, to_agent)
    return to_agent


for host in member, agent:
    routes(host, "services", (5, 20, 200), [
        (LINEAR, "GET /v1/agent/services", "GET /v1/agent/checks"),
        (CONSTANT, "PUT /v1/agent/check/pass/service:s0", "GET /v1/agent/service/s0",
         "GET /v1/agent/health/service/id/s0", "GET /v1/agent/health/service/name/s0"),
        (CONSTANT, "PUT /v1/agent/check/warn/service:s0", "PUT /v1/agent/check/fail/service:s0",
         ("PUT /v1/agent/check/update/service:s0", {"Status": "passing"})),
        (CONSTANT, ("PUT /v1/agent/service/register", SERVICE), "PUT /v1/agent/service/deregister/local"),
        (CONSTANT, ("PUT /v1/agent/check/register", {"Name": "new", "TTL": "600s", "ServiceID": "s0"}),
         "PUT /v1/agent/check/deregister/new"),
        (CONSTANT, "PUT /v1/agent/service/maintenance/s0?enable=true",
         "PUT /v1/agent/service/maintenance/s0?enable=false"),
        (LINEAR, "PUT /v1/agent/maintenance?enable=true", "PUT /v1/agent/maintenance?enable=false"),
        (CONSTANT, ("PUT /v1/kv/job/key", VALUE), "GET /v1/kv/job/key"),
    ])

main()
