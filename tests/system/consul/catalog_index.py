"""The driver of catalog_index.sh."""
import http.client
import json
import os
import signal
import threading
import urllib.parse
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any, Dict, Iterator, List, NamedTuple, Optional

from driver import HTTP, PID, case, run, synod

from waiting import wait_until
from web import tls_context

MEMBERS = list(HTTP.values())
POOL = ThreadPoolExecutor(20)


class Reply(NamedTuple):
    status: int
    revision: int
    body: Any
    headers: Any


class Client:
    def __init__(self, user: str = "admin", member: int = 0, token: Optional[str] = None) -> None:
        self.connection = http.client.HTTPSConnection(MEMBERS[member], context=tls_context(user), timeout=120)
        self.headers = {"X-Consul-Token": token} if token else {}

    def send(self, method: str, path: str, body: Any = None) -> None:
        self.connection.request(method, "/v1/" + path, None if body is None else json.dumps(body), self.headers)

    def receive(self) -> Reply:
        response = self.connection.getresponse()
        data = response.read()
        return Reply(response.status, int(response.getheader("X-Consul-Index", "0")),
                     json.loads(data) if response.status == 200 and data else data.decode(), response.headers)

    def ask(self, path: str, method: str = "GET", body: Any = None) -> Reply:
        self.send(method, path, body)
        return self.receive()

    def get(self, path: str) -> Any:
        reply = self.ask(path)
        assert reply.status == 200, (path, reply)
        return reply.body

    def block(self, path: str, revision: Optional[int] = None) -> "Future[Reply]":
        self.send("GET", "%s?index=%d" % (path, revision or self.ask(path).revision))
        return POOL.submit(self.receive)

    def put(self, records: Dict[str, Any]) -> None:
        """Write all RECORDS in one revision; None deletes."""
        reply = self.ask("txn", "POST", {"then": [
            {"op": "delete", "path": "/services/" + path, "recurse": True} if record is None else
            {"op": "put", "path": "/services/" + path, "parents": True, "data": json.dumps(record)}
            for path, record in records.items()]})
        assert reply.status == 200, reply


def record(address: str = "10.0.0.1", **fields: Any) -> Dict[str, Any]:
    return {"address": address, "port": 80, **fields}


def ids(entries: List[Any]) -> List[str]:
    return [entry["Service"]["ID"] if "Service" in entry else entry["ServiceID"] for entry in entries]


def filtered(path: str, expression: str) -> str:
    return path + "?filter=" + urllib.parse.quote(expression)


@case("reads")
def check_shapes(admin: Client) -> None:
    # The checkers would end the protection of a silent check.  They ignore a reported one.
    protected = {"id": "ping", "kind": "external", "status": "critical", "source": "report", "protected": True,
                 "output": "refused"}
    legacy = {"node": "old", "node_address": "10.0.0.9", "id": "api:1", "service": "Api", "check_id": "ttl",
              "status": "warning", "ttl_ms": 10000, "maintenance": "upgrade"}
    admin.put({"api/kept": record(state="warning", checks=[protected], tags=["A", "b"]),
               "api/down": record(state="critical", tags=["a"]),
               "Api/old": {"address": "10.0.0.9", "state": "draining", "consul": legacy}, "api/broken": []})
    entries = {entry["Service"]["ID"]: entry for entry in admin.get("health/service/API")}
    assert sorted(entries) == ["api:1", "down", "kept"]
    assert [(check["Status"], "protection: refused" in check["Output"]) for check in entries["kept"]["Checks"]] == [
        ("passing", True)]
    assert [(check["CheckID"], check["Status"], check["Notes"]) for check in entries["api:1"]["Checks"]] == [
        ("_service_maintenance:api:1", "critical", "upgrade"), ("ttl", "warning", "")]
    assert ids(admin.get("health/service/api?passing=True")) == ["kept"]
    assert ids(admin.get("catalog/service/api?tag=a&tag=B")) == ["kept"]
    assert ids(admin.get(filtered("health/service/api", "Service.ID matches `^(?i)D.w`"))) == ["down"]
    assert admin.get(filtered("catalog/services", "ServiceID == down")) == {"api": ["a"]}
    assert admin.get(filtered("catalog/services", "ServiceID != old")) == {
        "Api": [], "api": ["A", "a", "b"], "consul": []}
    assert admin.ask(filtered("health/service/none", "Nix == 1")).status == 500
    assert [service["ID"] for service in admin.get("catalog/node-services/OLD")["Services"]] == ["api:1"]
    assert [entry["Node"] for entry in admin.get("catalog/service/consul")] == ["a", "b", "c"]
    admin.put({"api": None, "Api": None})


def leaves(value: Any, selector: str = "") -> Iterator[str]:
    """Yield a matching expression for each value in an entry."""
    if isinstance(value, dict):
        for key, item in value.items():
            if key != "Definition":
                yield from leaves(item, f'{selector}["{key}"]' if selector else key)
    elif isinstance(value, list):
        for item in value:
            yield from [f"{json.dumps(item)} in {selector}"] if isinstance(item, str) else leaves(item, selector)
    elif value is not None:
        yield f"{selector} == {json.dumps(value)}"


@case("reads")
def check_filters_agree_with_responses(admin: Client) -> None:
    addresses = {"lan": {"Address": "10.0.2.9", "Port": 81}}
    for body in ({"Node": "bare", "Address": "10.0.2.1", "Service": {"Service": "api"}},
                 {"Node": "full", "Address": "10.0.2.2", "ID": "40e4a748-2192-161a-0510-9bf59fe950b5",
                  "TaggedAddresses": {"wan": "10.9.9.9"}, "NodeMeta": {"rack": "r1"},
                  "Service": {"ID": "one", "Service": "api", "Port": 80, "Tags": ["a", "b"], "Meta": {"team": "x y"},
                              "TaggedAddresses": addresses, "Weights": {"Passing": 3, "Warning": 2},
                              "EnableTagOverride": True},
                  "Checks": [{"Name": "disk", "Status": "warning", "Notes": "note", "Output": 'say "hi"'},
                             {"Name": "ping", "Status": "passing", "ServiceID": "one"}]}):
        assert admin.ask("catalog/register", "PUT", body).status == 200
    protected = {"id": "ping", "kind": "external", "status": "critical", "source": "report", "protected": True}
    admin.put({"api/native": record("2001:db8::1", zone="z1", version="2", tags=["b"], checks=[protected])})
    for path in "catalog/nodes", "catalog/service/api", "health/service/api", "health/state/any":
        entries = admin.get(path)
        for expression in {expression for entry in entries for expression in leaves(entry)}:
            wanted = [entry for entry in entries if expression in leaves(entry)]
            assert admin.get(filtered(path, expression)) == wanted, (path, expression)
            assert admin.get(filtered(path, "not " + expression)) == [entry for entry in entries if entry not in wanted]
    assert admin.ask(filtered("health/state/any", "Definition is empty")).status == 500
    admin.put({"api": None, "@nodes/bare": None, "@nodes/full": None})


@case("reads")
def check_permissions(admin: Client) -> None:
    consul = {"node": "far", "node_address": "10.0.1.1", "id": "one", "format": 2}
    node = {"address": "10.0.1.1", "state": "critical", "metadata": {"rack": "r1"},
            "consul": {"node": "far", "format": 2},
            "checks": [{"id": "disk", "kind": "external", "status": "critical", "source": "report"}]}
    admin.put({"web/one": record(tags=["public"], consul=consul), "web/two": record("10.0.0.2"),
               "web/hidden": record("10.0.0.3", tags=["private"]), "secret/one": record("10.0.0.4"),
               "@nodes/far": node})
    ann, bob, nobody = Client("ann", 1), Client("bob", 2), Client("nobody")
    assert admin.get("catalog/services") == {"consul": [], "secret": [], "web": ["private", "public"]}
    assert ann.get("catalog/services") == {"consul": [], "web": ["public"]}
    assert bob.get("catalog/services") == {"web": ["private", "public"]}
    assert ids(ann.get("catalog/service/WEB")) == ["two", "one"]
    assert ids(bob.get("catalog/service/WEB?node-meta=rack:r1")) == ["one"]
    assert ids(bob.get("health/service/web?passing")) == ["two", "hidden"]
    for client, addresses in (ann, ["10.0.0.2"]), (bob, ["10.0.0.2", "10.0.0.3"]):
        assert [node["Node"] for node in client.get("catalog/nodes")] == addresses + ["a", "b", "c", "far"]
        assert {check["Node"] for check in client.get("health/state/any")} == {*addresses, "a", "b", "c", "far"}
        assert [check["CheckID"] for check in client.get("health/node/far")] == ["disk"]
        assert client.get("catalog/node/10.0.0.4") is None and client.get("health/node/10.0.0.4") == []
        assert client.ask("health/service/secret").status == 403
    assert [row["id"] for row in ann.get("services/web")["instances"]] == ["two"]
    assert "@nodes" not in json.dumps(admin.get("services"))
    for path in "catalog/services", "catalog/nodes", "health/state/any", "health/node/far", "health/checks/web":
        assert nobody.ask(path).status == 403, path


@case("reads")
def check_consistency(admin: Client) -> None:
    """A read sees every acknowledged write, and both or neither write of a transaction."""
    readers, is_done = [Client(member=1), Client(member=2)], threading.Event()

    def read_pairs() -> None:
        reader = Client(member=1)
        while not is_done.is_set():
            services = reader.get("catalog/services")
            assert services.get("left") == services.get("right"), services

    pairs = POOL.submit(read_pairs)
    for count in range(40):
        admin.put({name + "/one": record(tags=[str(count)]) for name in ("left", "right")})
        if count % 2:
            assert admin.ask("tree/elsewhere", "PUT", count).status in (200, 201)
        assert readers[count // 2 % 2].get("catalog/service/right")[0]["ServiceTags"] == [str(count)]
    is_done.set()
    pairs.result()


@case("reads")
def check_waits(admin: Client) -> None:
    """Each query must return with the last change, which is the only one that concerns it."""
    admin.put({"gone/one": record("10.0.2.1"), "gone/two": record("10.0.2.1", tags=["last"])})
    before = admin.ask("health/service/gone").revision
    service, node = Client(member=1).block("health/service/GONE"), Client(member=2).block("health/node/10.0.2.1")
    services, critical = Client(member=1).block("catalog/services"), Client().block("health/state/critical")
    for state in "warning", "passing", "warning":
        admin.put({"left/one": record(tags=["39"], state=state)})
    assert admin.ask("health/service/gone?wait=10ms&index=%d" % before).revision == before
    admin.put({"gone/two": None})
    assert ids(service.result().body) == ids(node.result().body) == ["one"]
    assert services.result().body["gone"] == []
    admin.put({"left/one": record(state="critical")})
    assert "left" in [check["ServiceName"] for check in critical.result().body]
    last = Client(member=2).block("health/service/gone", service.result().revision)
    admin.put({"gone": None})
    assert last.result().body == [] and last.result().revision > service.result().revision > before


@case("reads")
def check_revocation(admin: Client) -> None:
    synod("-q", "user", "add", "job", stdin="a new password")
    synod("-q", "access", "grant", "job", "read,watch", "/services/web")
    by_token = Client("nobody", 1, synod("user", "token", "job", "test").strip())
    assert by_token.get("catalog/services") == {"web": ["private", "public"]}
    query = by_token.block("health/service/web")
    synod("-q", "user", "remove", "job")
    assert query.result().status in (401, 403), query.result()
    query = Client("eve", 2).block("health/service/web")
    synod("-q", "access", "grant", "eve", "none", "/services/web/two")
    assert ids(query.result().body) == ["hidden", "one"]
    query = Client("eve", 2).block("catalog/services")
    synod("-q", "access", "grant", "eve", "read", "/services/web")
    assert query.result().status == 403 and "watch" in query.result().body


@case("large")
def check_large(admin: Client) -> None:
    """The records exceed 16 MiB, and the response is streamed."""
    large = record("10.9.0.2", metadata={"text": "x" * 60000})
    for first in range(0, 300, 15):
        admin.put({"large/i%03d" % number: large for number in range(first, first + 15)})
    revision = admin.ask("health/checks/large").revision
    queries = [Client().block("health/service/large", revision) for _ in range(2)]
    stalled, leaving = Client(), Client()
    for client in stalled, leaving:
        client.send("GET", "catalog/service/large")
    assert leaving.connection.getresponse().read(1000).startswith(b"[{")
    leaving.connection.close()
    response = stalled.connection.getresponse()
    admin.put({"large/i299": None, "beside/one": record("10.9.0.1")})
    assert ids(admin.get("catalog/service/beside")) == ["one"]
    assert response.getheader("Transfer-Encoding") == "chunked"
    assert ids(json.loads(response.read())) == ["i%03d" % number for number in range(300)]
    assert [len(query.result().body) for query in queries] == [299, 299]
    assert Client().ask("catalog/service/large", "HEAD").status == 200


@case("large")
def churn(admin: Client) -> None:
    for first in range(0, 1500, 100):
        admin.put({"churn/i%d" % number: record() for number in range(first, first + 100)})


@case("members")
def check_failure_of_member(admin: Client) -> None:
    """A query returns with a higher index whenever its response changes, and the others go on waiting."""
    def follow(path: str, reply: Reply) -> Reply:
        before = reply.body
        while reply.body == before:
            revision = reply.revision
            reply = Client().block(path, revision).result()
            assert reply.status == 200 and reply.revision > revision, (path, revision, reply)
        return reply

    admin.put({"near/one": record(consul={"node": "c", "id": "one", "format": 2}), "remote/one": record("10.0.5.1")})
    wait_until(lambda: len(admin.get("health/service/consul?passing")) == 3, "all members are reachable")
    paths = ["health/service/consul", "health/service/near", "health/node/c", "health/state/any",
             "health/state/critical"]
    replies = {path: admin.ask(path) for path in paths}
    unaffected = {path: Client().block(path) for path in ("health/service/remote", "health/node/10.0.5.1")}
    for number, passing in (signal.SIGSTOP, 2), (signal.SIGCONT, 3):
        waiting = {path: POOL.submit(follow, path, reply) for path, reply in replies.items()}
        os.kill(PID["c"], number)
        replies = {path: query.result() for path, query in waiting.items()}
        assert len(admin.get("health/service/consul?passing")) == passing
    assert not any(query.done() for query in unaffected.values())
    admin.put({"near": None, "remote": None})
    assert [query.result().body for query in unaffected.values()] == [[], []]


ADMIN = Client()
run(lambda check: check(ADMIN), in_order=True)
