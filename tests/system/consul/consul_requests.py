"""The driver of consul_requests.sh."""
import concurrent.futures
import json
import os

import web
from driver import DNS, HTTP, case, run
from waiting import wait_until

ADMIN, TEAM = (web.Client(HTTP["a"], user) for user in ("admin", "team"))
TOKEN = {"X-Consul-Token": os.environ["TOKEN"]}
BAD_TOKEN = {"X-Consul-Token": "6b29fc40-ca47-1067-b31d-00dd010662da"}
NO_LEADER = "No cluster leader"


def assert_error(client, request, status, start, *words):
    def attempt():
        """Some routes wait only two seconds for a leader."""
        response = client.request(*request)
        return (start == NO_LEADER or not response[2].startswith(NO_LEADER.encode())) and response

    found, headers, body = wait_until(attempt, f"{request[:2]} is served")
    text = body.decode()
    assert found == status and headers["Content-Type"].startswith("text/plain"), (request[:2], found, text)
    assert text.startswith(start) and all(word in text for word in words), (request[:2], text)
    return headers


@case("with_quorum")
def parameters_are_honoured_or_refused():
    ADMIN.ok("PUT", "/v1/kv/a?dc=north&ns=default&partition=&unknown=1&unknown=2", "here")
    for method in ("PUT", "DELETE", "GET"):
        assert_error(ADMIN, (method, "/v1/kv/a?dc=dc1"), 500, "No path to datacenter")
        assert_error(ADMIN, (method, "/v1/kv/a?ns=x"), 400, 'Invalid query parameter: "ns"')
        assert_error(ADMIN, (method, "/v1/kv/a?partition=x"), 400, 'Invalid query parameter: "partition"')
        assert_error(ADMIN, (method, "/v1/kv/a", None, {"X-Consul-Namespace": "x"}), 400, "Invalid header")
    for query in ("peer=x", "ingress=true", "sameness-group=x"):
        assert_error(ADMIN, ("GET", "/v1/health/service/web?" + query), 400, "Invalid query parameter")
    for query in ("stale", "max_stale=1s", "cached"):
        assert_error(ADMIN, ("GET", "/v1/kv/a?consistent&" + query), 400, "Cannot specify")
    assert_error(ADMIN, ("GET", "/v1/kv/a?max_stale=x"), 400, "Invalid max_stale")
    assert ADMIN.ok("GET", "/v1/kv/a?raw&peer=x&filter=(&cached") == b"here"
    assert ADMIN.ok("GET", "/v1/health/service/web?near=_agent&peer=&ingress=false") == []
    assert ADMIN.ok("GET", "/v1/agent/services?dc=other") == {}
    assert ADMIN.ok("GET", "/v1/catalog/datacenters") == ["north"]


@case("with_quorum")
def pretty_changes_only_white_space():
    def is_indented(target):
        (status, _, plain), (_, _, pretty) = (ADMIN.request("GET", target + query) for query in ("", "&pretty"))
        return status == 200 and pretty.decode() == json.dumps(json.loads(plain), indent=4) + "\n"

    ADMIN.ok("PUT", '/v1/kv/odd%22,%7B%5C?flags=18446744073709551615', "{}")
    for target in ("/v1/kv/odd?recurse", "/v1/agent/self?"):
        assert is_indented(target), ADMIN.request("GET", target + "&pretty")[2]
    # A member's Status can change between the two requests.
    wait_until(lambda: is_indented("/v1/agent/members?"), "?pretty indents the list of members")
    ADMIN.ok("PUT", "/v1/kv/json", '{"a":1}')
    assert ADMIN.ok("GET", "/v1/kv/json?raw&pretty") == b'{"a":1}'


@case("with_quorum")
def errors_are_those_of_consul():
    assert_error(TEAM, ("PUT", "/v1/kv/other", "x"), 403, "Permission denied", "'team'", "/other")
    for path in ("/v1/kv/team/a", "/v1/agent/self", "/v1/acl/token/self"):
        assert_error(TEAM, ("GET", path, None, BAD_TOKEN), 403, "ACL not found")
    assert "Basic" in assert_error(TEAM, ("GET", "/v1/kv/a", None, {"Authorization": "Basic YTpi"}), 401,
                                   "authentication failed")["WWW-Authenticate"]
    assert "PUT" in assert_error(ADMIN, ("GET", "/v1/session/create"), 405, "method GET not allowed")["Allow"]
    assert_error(ADMIN, ("PUT", "/v1/kv/a", "x" * (2 << 20)), 413, "Request", "too large")
    assert_error(ADMIN, ("PUT", "/v1/txn", None, {"Content-Length": 5 << 20}), 413, "Request", "too large")
    status, _, body = TEAM.request("PUT", "/v1/tree/other", "x")
    assert status == 403 and json.loads(body)["error"] == "DENIED"
    assert TEAM.status("GET", "/v1/tree/team", None, BAD_TOKEN) == 401


@case("with_quorum")
def anonymous_lists_are_empty():
    connection = web.Client(HTTP["a"], None).keep_alive()

    def get(path):
        connection.request("GET", "/v1/" + path)
        response = connection.getresponse()
        return response.status, response.read()

    ADMIN.ok("PUT", "/v1/agent/service/register", {"Name": "secret", "Check": {"TTL": "1h"}})
    for path, empty in {"catalog/services": b"{}", "catalog/nodes": b"[]", "health/state/any": b"[]",
                        "agent/services": b"{}", "agent/checks": b"{}"}.items():
        assert get(path) == (200, empty), path
        assert TEAM.status("GET", "/v1/" + path) == 403, path
    for path in "catalog/services?index=1", "health/service/secret", "agent/service/secret":
        assert get(path)[0] == 403, path
    ADMIN.ok("PUT", "/v1/agent/service/deregister/secret")


@case("with_quorum")
def unclean_paths_are_redirected():
    for target, location in (("/v1/kv//a/../b/./c/?x=%20", "/v1/kv/b/c/?x=%20"), ("//v1/kv/a", "/v1/kv/a"),
                             ("/v1/kv/a%2F%2Fb%20%0D%0A%3F", "/v1/kv/a/b%20%0D%0A%3F"),
                             ("/v1/kv/../../..//example.org", "/example.org")):
        status, headers, _ = ADMIN.request("PUT", target, "x")
        assert (status, headers["Location"]) == (301, location), (target, status, headers["Location"])
    assert ADMIN.ok("PUT", "/v1/kv/a/.hidden/..b", "x") is True
    assert ADMIN.status("GET", "/v1/tree/../kv/a") == 400


@case("with_quorum")
def host_names_rule_out_rebinding():
    def status(host, path="/v1/catalog/datacenters", **headers):
        return ADMIN.status("GET", path, None, {"Host": host, **headers})

    for host in ("consul:8500", "consul.service.consul", "host.docker.internal:8500", "c.ns.svc.cluster.local."):
        assert status(host) == 200, host
        assert status(host, **{"Accept-Language": "", "User-Agent": "Go-http-client/1.1"}) == 421, host
        assert status(host, **{"Accept-Language": "*", "Sec-Fetch-Mode": "cors"}) == 200, "Node's fetch()"
        assert status(host, **{"Accept-Language": "*", "connection": "keep-alive"}) == 200, "that of Node 26"
        assert status(host, **{"Accept-Language": "*", "Connection": "keep-alive", "User-Agent": "node"}) == 421, host
        assert status(host, **{"accept-language": "*", "connection": "close"}) == 421, "a page behind a proxy"
        language, close = {"accept-language": "*"}, {"connection": "close"}
        for headers, is_refused in ({**close, **language}, False), ({**language, **close}, True):  # Node, and a page
            headers = {"Host": host, **headers, "accept-encoding": "identity"}  # Python would send the last one first
            assert (ADMIN.status("HEAD", "/v1/catalog/datacenters", None, headers) == 421) == is_refused, headers
    for host in ("evil.example", "consul.evil.example:8500", "evil.xconsul", "a" * 300 + ".evil.example"):
        assert status(host) == 421, host
    assert status("consul.example.com", **TOKEN) == 200
    assert status("consul.example.com", **BAD_TOKEN) == 403
    assert status("consul.example.com", "/metrics", **BAD_TOKEN) == 401
    assert status("consul.example.com", "/readyz", **BAD_TOKEN) == 421


def report_if_healthy():
    status, _, body = ADMIN.request("GET", "/v1/operator/autopilot/health")
    return status == 200 and json.loads(body)


@case("with_quorum")
def members_describe_themselves():
    own = TEAM.ok("GET", "/v1/agent/self", None, TOKEN)
    assert [own["Config"][name] for name in ("Datacenter", "NodeName", "Version")] == ["north", "a", "1.8.0"]
    assert own["Member"]["Addr"] == "127.0.0.1" and own["Member"]["Tags"]["segment"] == ""
    debug = own["DebugConfig"]
    assert debug["DNSPort"] == web.split_address(DNS["a"])[1] and "udp://" + DNS["a"] in debug["DNSAddrs"]
    assert debug["ConnectEnabled"] is False and debug["GRPCPort"] == -1
    assert TEAM.ok("GET", "/v1/agent/version")["HumanVersion"] == "1.8.0"
    assert [member["Name"] for member in ADMIN.ok("GET", "/v1/agent/members?wan=1")] == ["a.north", "b.north"]
    assert ADMIN.ok("GET", "/v1/acl/token/self", None, TOKEN)["AccessorID"] == "team"
    assert TEAM.ok("GET", "/v1/coordinate/nodes") == []
    health = wait_until(report_if_healthy, "all members are healthy")
    assert health["FailureTolerance"] == 0 and sorted(row["Leader"] for row in health["Servers"]) == [False, True]


@case("without_quorum")
def without_quorum():
    def stale_read_is_marked():
        status, headers, _ = ADMIN.request("GET", "/v1/kv/a?stale")
        return status == 200 and headers["X-Consul-KnownLeader"] == "false" and headers["X-Consul-LastContact"] != "0"

    wait_until(stale_read_is_marked, "a stale read reports that there is no leader")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        health = pool.submit(ADMIN.status, "GET", "/v1/operator/autopilot/health")
        assert_error(ADMIN, ("GET", "/v1/kv/a?stale&max_stale=1ms"), 500, NO_LEADER)
    assert health.result() in (429, 500)


run()
