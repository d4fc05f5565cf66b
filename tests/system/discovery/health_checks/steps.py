"""The steps of tests/system/discovery/health_checks.sh.  $MEMBER names the member that a step is about."""
import functools
import http.client
import importlib.util
import json
import os
import re
import subprocess
import time

from driver import case, run
from waiting import wait_until
from web import tls_context

MEMBERS = {"a": "10.214.0.1", "b": "10.214.0.2", "c": "10.214.0.3"}
TARGET = "10.214.0.254"
WEB = f"http://{TARGET}:8080"
REMOTE = f"http://{TARGET}:8083"
POOL = [f"pool-{i}" for i in range(18)]

context = tls_context("admin")
connections = {}


def request(method, path, body=None, member="b"):
    if member not in connections:
        connections[member] = http.client.HTTPSConnection(MEMBERS[member], 7480, context=context, timeout=60)
    connections[member].request(method, path, None if body is None else json.dumps(body))
    response = connections[member].getresponse()
    return response.status, response.read().decode()


def target(path):
    connection = http.client.HTTPConnection(TARGET, 8080)
    connection.request("GET", path)
    return connection.getresponse().read()


def seen():
    return json.loads(target("/seen"))


until = functools.partial(wait_until, seconds=90)


def register(service, name, check, member="b", port=80):
    if check["kind"] not in ("ttl", "external"):
        check = {"interval_ms": 1000, "timeout_ms": 30000, **check}
    status, text = request("PUT", f"/v1/services/{service}/{name}",
                           {"address": TARGET, "port": port, "checks": [check]}, member)
    assert status == 200, (service, status, text)


def record(service, name="one"):
    status, text = request("GET", f"/v1/tree/services/{service}/{name}")
    return json.loads(text) if status == 200 else {"state": status, "checks": [{}]}


def expect(service, status, output="", name="one", source="probe"):
    def holds():
        check = record(service, name)["checks"][0]
        return check.get("status") == status and check["source"] == source and re.search(output, check["output"])
    until(holds, lambda: (service, status, output, record(service, name)))


def metric(member, name):
    """/metrics omits the member's own metrics if the member takes more than 250 ms to report its status."""
    def find():
        return re.search(rf"^synod_{name} (\S+)$", request("GET", "/metrics", member=member)[1], re.M)
    return float(until(find, f"the metric {name} of {member}")[1])


def pool_revisions():
    return [re.search(r'"modified":(\d+)', request("GET", f"/v1/tree/services/pool/{name}?stat")[1])[1]
            for name in POOL]


def await_probes(count, excluded=None):
    """Wait until every check of the pool has been probed COUNT more times by members other than EXCLUDED."""
    def counts():
        paths = seen()
        return [sum(n for host, n in paths[f"/status/{name}"]["from"].items() if host != MEMBERS.get(excluded))
                for name in POOL]
    before = counts()
    until(lambda: all(new >= old + count for old, new in zip(before, counts())), "probes of the pool")


def await_no_writes():
    """An overloaded machine can expire a checker's session, so one quiet period is enough."""
    def is_quiet():
        before = metric("b", "member_revision")
        await_probes(2)
        return metric("b", "member_revision") == before > 0
    until(is_quiet, "two intervals without a write")


def url(text, **options):
    return {"kind": "http", "target": text, **options}


HTTP_CASES = {
    "ok": (url(f"{WEB}/code/200?token=secret"), "passing", "^HTTP 200 OK$"),
    "busy": (url(f"{WEB}/code/429", status="passing"), "warning", "^HTTP 429 Too Many Requests$"),
    "never-passed": (url(f"{WEB}/code/429"), "critical", "^HTTP 429 Too Many Requests$"),
    "broken": (url(f"{WEB}/code/503?token=secret"), "critical", "^HTTP 503 Service Unavailable$"),
    "refused": (url(f"http://{TARGET}:8082/"), "critical", "Connection refused"),
    "hangs": (url(f"http://{TARGET}:8081/", timeout_ms=300), "critical", "timed out after 300 ms"),
    "name": (url("http://target.test:8080/status/name"), "passing", "200"),
    "name-hangs": (url("http://hangs.test/", timeout_ms=300), "critical", "resolving the host name timed out"),
    "loopback": (url("http://localhost:8080/status/loopback"), "passing", "200"),
    "head": (url(f"{WEB}/status/head", method="HEAD"), "passing", "200"),
    "post": (url(f"{WEB}/status/post", method="POST", body="hello", headers={
        "Host": "web.example", "X-Two": ["1", "2"], "Content-Length": "0"}), "passing", "200"),
    "see-other": (url(f"{WEB}/redirect/303?/status/see-other", method="POST", body="x"), "passing", "200"),
    "temporary": (url(f"{WEB}/redirect/307?/status/temporary", method="PUT", body="x"), "passing", "200"),
    "to-tls": (url("http://target.test:8080/redirect/301?https://target.test:8443/status/to-tls"), "passing", "200"),
    "from-tls": (url("https://target.test:8443/redirect/302?http://target.test:8080/status/elsewhere"),
                 "critical", "without TLS"),
    "elsewhere": (url(f"{WEB}/redirect/302?http://target.test:8080/status/elsewhere"), "critical", "another host"),
    "circle": (url(f"{WEB}/redirect/302"), "critical", "more than 10"),
    "unfollowed": (url(f"{WEB}/redirect/302?/status/x", disable_redirects=True), "critical", "^HTTP 302 Found$"),
    "tls": (url("https://target.test:8443/status/tls"), "passing", "200"),
    "wrong-name": (url(f"https://{TARGET}:8443/status/x"), "critical", "certificate .* another name"),
    "server-name": (url(f"https://{TARGET}:8443/status/sni", tls_server_name="target.test"), "passing", "200"),
    "unverified": (url(f"https://{TARGET}:8443/status/x", tls_skip_verify=True), "passing", "200"),
    "member-read": (url(f"https://{MEMBERS['a']}:7480/livez"), "passing", "200"),
    "member-write": (url(f"https://{MEMBERS['a']}:7480/v1/tree/x", method="PUT"), "critical", "403"),
}
BODY_CASES = {
    f"{scheme}-{path.replace('/', '-')}": (url(f"{scheme}://target.test:{port}/raw/{path}", timeout_ms=3600000,
                                               interval_ms=60000), status, output)
    for scheme, port in (("http", 8080), ("https", 8443))
    for paths, status, output in (
        ("trailer/close short/close short/stall unsized/close unsized/reset", "passing", "^HTTP 200 OK$"),
        ("redirect/close redirect/stall", "passing", "^HTTP 200 OK$"),
        ("failure/stall", "critical", "^HTTP 503 Busy$"),
        ("interim/close", "critical", "HTTP response"))
    for path in paths.split()
}
TCP_CASES = {
    "tcp": ({"kind": "tcp", "target": f"{TARGET}:8081"}, "passing", "accepted"),
    "tcp-refused": ({"kind": "tcp", "target": f"{TARGET}:8082"}, "critical", "Connection refused"),
    "tcp-tls": ({"kind": "tcp", "target": "target.test:8443", "use_tls": True}, "passing", "TLS"),
    "tcp-no-tls": ({"kind": "tcp", "target": "target.test:8080", "use_tls": True}, "critical", "SSL"),
}
GRPC_CASES = {
    "grpc": ({"kind": "grpc", "target": f"{TARGET}:9090"}, "passing", " SERVING"),
    "grpc-down": ({"kind": "grpc", "target": f"{TARGET}:9090/down"}, "critical", "NOT_SERVING"),
    "grpc-unknown": ({"kind": "grpc", "target": f"{TARGET}:9090/other"}, "critical", "NOT_FOUND"),
    "grpc-no-tls": ({"kind": "grpc", "target": f"{TARGET}:9443"}, "critical", "^no gRPC response without TLS"),
    "grpc-tls": ({"kind": "grpc", "target": "target.test:9443/up", "use_tls": True}, "passing", " SERVING"),
    "grpc-at-http": ({"kind": "grpc", "target": f"{TARGET}:8080"}, "critical", ""),
}


def check_requests():
    paths = seen()
    post = paths["/status/post"]
    assert (post["method"], post["body"]) == ("POST", "hello"), post
    assert all(header in post["headers"] for header in (["Host", "web.example"], ["X-Two", "1"], ["X-Two", "2"])), post
    assert paths["/status/head"]["method"] == "HEAD"
    assert (paths["/status/see-other"]["method"], paths["/status/see-other"]["body"]) == ("GET", "")
    assert (paths["/status/temporary"]["method"], paths["/status/temporary"]["body"]) == ("PUT", "x")
    assert ["Host", f"{TARGET}:8443"] in paths["/status/sni"]["headers"]
    assert "/status/elsewhere" not in paths
    assert not paths["/status/tls"]["certificate"]


@case("orphan")
def orphan():
    """A record whose check has no definition, in an ensemble without any other check."""
    check = {"id": "http", "kind": "http", "status": "passing", "source": "probe", "since_ms": 1}
    status, text = request("PUT", "/v1/tree/services/orphan/one?parents",
                           {"address": TARGET, "port": 80, "state": "passing", "checks": [check]})
    assert status in (200, 201), text
    expect("orphan", "critical", "no definition")


@case("kinds")
def kinds():
    cases = {**HTTP_CASES, **BODY_CASES, **TCP_CASES, **(GRPC_CASES if importlib.util.find_spec("grpc") else {})}
    register("stuck", "one", url(f"http://{TARGET}:8081/", timeout_ms=3600000))
    register("stuck", "two", url("http://stuck.test/", timeout_ms=3600000))
    register("ttl", "one", {"kind": "ttl", "ttl_ms": 1000, "status": "passing"})
    register("reaped", "one", url(f"{WEB}/code/500", deregister_after_ms=1000))
    for name in POOL:
        register("pool", name, url(f"{WEB}/status/{name}"))
    for service, (check, _, _) in cases.items():
        register(service, "one", check)
    for service, (_, status, output) in cases.items():
        expect(service, status, output)
    check_requests()
    expect("ttl", "critical", "TTL expired", source="expiry")
    until(lambda: record("reaped")["state"] == 404, "deregistration")
    for service in cases:
        assert request("DELETE", f"/v1/services/{service}/one")[0] == 200
    for name in POOL:
        expect("pool", "passing", name=name)
    await_no_writes()
    until(lambda: all(metric(member, "checks_assigned") > 0 for member in MEMBERS), "every member has a share")


def set_pool(names, status):
    for name in names:
        target(f"/set/{name}/{status}")


def recover_pool():
    set_pool(POOL, 200)
    for name in POOL:
        expect("pool", "passing", name=name)


@case("bad_network")
def bad_network():
    """Member a cannot reach the target."""
    before = pool_revisions()
    until(lambda: metric("a", "checks_unconfirmed") > 0, "votes")
    await_no_writes()
    assert pool_revisions() == before
    set_pool(POOL, 500)
    for name in POOL:
        expect("pool", "critical", "HTTP 500", name=name)
    assert {record("pool", name)["state"] for name in POOL} == {"critical"}
    recover_pool()


def set_reachable(is_reachable: bool) -> None:
    """Open or block the way from every member to REMOTE."""
    for member in MEMBERS:
        subprocess.run(["ip", "-n", member, "rule", "del" if is_reachable else "add", "to", TARGET,
                        "ipproto", "tcp", "dport", "8083", "unreachable"], check=True)


def listed(service: str, query: str = "") -> set[str]:
    return {row["Service"]["ID"] for row in json.loads(request("GET", f"/v1/health/service/{service}{query}")[1])}


@case("reused")
def reused() -> None:
    """Two programs fail, and the host of one then vanishes.  A third one's machine is replaced by one that fails."""
    ports = {"crashed": 91, "unready": 92, "replaced": 93}
    for service, port in ports.items():
        check = url(f"{WEB if service == 'unready' else REMOTE}/status/{service}")
        register(service, "one", check | ({"timeout_ms": 2000} if service == "crashed" else {}), port=port)
        expect(service, "passing")
    for service in "crashed", "unready":
        target(f"/set/{service}/500")
        expect(service, "critical", "HTTP 500")
    set_reachable(False)
    expect("replaced", "critical", "cannot connect")
    await_probes(4)
    target("/set/replaced/500")
    set_reachable(True)
    expect("replaced", "critical", "HTTP 500")
    for service, port in ports.items():
        register("later", service, {"kind": "external", "status": "passing"}, port=port)
    set_pool(["crashed", "unready"], 200)

    def is_deleted() -> bool:
        state = record("crashed")["state"]
        assert state != "passing"
        return state == 404
    until(is_deleted, "the deletion")
    expect("unready", "passing")


@case("outage")
def outage() -> None:
    """Three instances of one service and several single ones become unreachable."""
    singles = ["returns", "removed", "displaced", "renewed"]
    for port, name in enumerate("xyz", 71):
        register("kept", name, url(f"{REMOTE}/status/kept-{name}"), port=port)
    for port, service in enumerate(singles, 81):
        register(service, "one", url(f"{REMOTE}/status/x", deregister_after_ms=1000), port=port)
    register("reports", "one", {"kind": "ttl", "ttl_ms": 1000, "status": "passing", "deregister_after_ms": 1000})
    until(lambda: sum(len(listed(service, "?passing")) for service in ["kept", *singles]) == 7, "the first probes")
    set_reachable(False)

    def is_protected() -> bool:
        assert listed("kept", "?passing")
        return all(record("kept", name)["checks"][0].get("protected") for name in "xyz")
    until(is_protected, "protection")
    until(lambda: not any(listed(service) for service in ["reports", *singles]), "deregistration")
    assert request("DELETE", "/v1/services/removed/one")[0] == 200
    register("successor", "one", url(f"{WEB}/status/x"), port=83)
    register("renewed", "one", url(f"{WEB}/status/x"), port=84)
    assert listed("renewed") == {"one"}
    status, text = request("PUT", "/v1/reports/reports/one", {"status": "passing", "output": "back"})
    assert status == 200 and "back" in record("reports")["checks"][0]["output"], text


@case("agent_outage")
def agent_outage() -> None:
    """Consul's API hides dormant instances from reads, but finds them for writes."""
    def stored() -> list[str]:
        return re.findall(r'"id":"([^"]+)","address"', request("GET", "/v1/services/beats?all")[1])
    for name in ("beats-1", "beats-2"):
        check = {"TTL": "1s", "Status": "passing", "DeregisterCriticalServiceAfter": "1m"}
        body = {"Name": "beats", "ID": name, "Port": 90, "Check": check}
        assert request("PUT", "/v1/agent/service/register", body)[0] == 200
    until(lambda: len(stored()) == 2, "the member has applied both")
    names = sorted(stored())
    for name in names:  # this API accepts no period below a minute
        expect("beats", "critical", name=name, source="expiry")
        shortened = record("beats", name)
        shortened["checks"][0]["deregister_after_ms"] = 1000
        assert request("PUT", f"/v1/tree/services/beats/{name}", shortened)[0] == 200
    until(lambda: not stored(), "deregistration")
    for path in ("agent/services", "agent/checks", "catalog/services", "catalog/service/beats", "health/state/any",
                 f"health/node/{TARGET}", f"catalog/node/{TARGET}"):
        assert "beats" not in request("GET", f"/v1/{path}")[1], path
    for path in ("service", "health/service/id"):
        assert request("GET", f"/v1/agent/{path}/beats-1")[0] == 404, path
    assert request("PUT", "/v1/agent/service/deregister/beats-2")[0] == 200
    assert request("PUT", "/v1/agent/check/pass/service:beats-2")[0] != 200
    assert request("PUT", "/v1/agent/check/pass/service:beats-1?note=back")[0] == 200
    assert any("back" in record("beats", name)["checks"][0].get("output", "") for name in names)
    assert request("PUT", "/v1/agent/service/deregister/beats-1")[0] == 200


@case("after_outage")
def after_outage() -> None:
    """Since the outage began, every member has restarted, and the disks have become nearly full."""
    assert listed("kept", "?passing") == set("xyz") and not listed("returns")
    target("/set/kept-x/503")
    target("/set/replaced/200")
    set_reachable(True)
    until(lambda: listed("returns", "?passing"), "the return")
    until(lambda: record("displaced")["state"] == record("replaced")["state"] == 404, "the deletions")
    expect("kept", "critical", "HTTP 503", name="x")
    assert record("kept", "x")["state"] == "critical" and record("removed")["state"] == 404


@case("taken_over")
def taken_over():
    member = os.environ["MEMBER"]
    before = pool_revisions()
    started = time.monotonic()
    await_probes(1, excluded=member)
    print(f"all checks were probed {time.monotonic() - started:.1f} s after the loss of {member}")
    assert pool_revisions() == before


@case("rejoined")
def rejoined():
    member = os.environ["MEMBER"]
    until(lambda: metric(member, "checks_assigned") > 0, f"{member} takes its share")
    until(lambda: metric(member, "checks_unconfirmed") == 0, f"{member} has no votes")


@case("before_restart")
def before_restart():
    register("ttl", "two", {"kind": "ttl", "ttl_ms": 2000, "status": "passing"})


def pool_stays_up():
    """Failures at c alone change nothing.  Members a and b abort a probe if the target takes 2 s to respond."""
    def failures():
        return sum(metric(member, "check_probe_failures_total") for member in "ab")
    before = failures()
    for name in POOL:
        expect("pool", "passing", name=name)
    await_probes(1, excluded="c")
    states = {record("pool", name)["state"] for name in POOL}
    assert states == {"passing"} or failures() > before, states
    return states == {"passing"}


@case("after_restart")
def after_restart():
    """The disks are nearly full, response bodies are stored, one probe runs at a time, and c has no libcurl."""
    assert request("DELETE", "/v1/services/stuck/two")[0] == 200
    expect("stuck", "critical", "check_connections|libcurl")
    assert request("DELETE", "/v1/services/stuck/one")[0] == 200
    expect("ttl", "critical", "TTL expired", name="two", source="expiry")
    until(lambda: "libcurl" in request("GET", "/readyz?verbose", member="c")[1], "the problem")
    until(pool_stays_up, "a round without an aborted probe")
    set_pool(POOL[:6], 500)
    for name in POOL[:6]:
        expect("pool", "critical", "^HTTP 500 Internal Server Error: priv$|libcurl|check_connections", name=name)
    assert any(record("pool", name)["checks"][0]["output"].endswith(": priv") for name in POOL[:6])
    assert metric("a", "check_probes_total") <= 2 + 4 * metric("a", "member_uptime_seconds"), "check_rate"
    set_pool(POOL[:1], 200)
    expect("pool", "passing", name=POOL[0])


run()
