"""The phases of consul_hosts.sh."""
import functools
import http.client
import json
import socket
import ssl
from typing import Any

from driver import case, run
from waiting import wait_until
from web import tls_context

LOCAL, HOST_OF_C, SIX = "127.0.0.1", "10.8.0.3", "fd00::11"
ONE, TWO, THREE, PATCHED, CHECKED = (f"10.8.0.{number}" for number in range(11, 16))
TTL = {"TTL": "1h", "Status": "passing"}
PROBED_PORT = 9000


@functools.cache
def tls(user: str) -> ssl.SSLContext:
    context = tls_context(user)
    context.check_hostname = False
    return context


def ask(host: str, member: str, method: str, path: str, body: Any = None, user: str = "admin") -> tuple[int, bytes]:
    connection = http.client.HTTPSConnection("::1" if ":" in host else LOCAL, 8001 + "abc".index(member),
                                             context=tls(user), timeout=120, source_address=(host, 0))
    connection.request(method, "/v1/" + path, None if body is None else json.dumps(body))
    response = connection.getresponse()
    result = response.status, response.read()
    connection.close()
    return result


def put(host: str, member: str, path: str, body: Any = None, user: str = "admin") -> None:
    result = ask(host, member, "PUT", path, body, user)
    assert result[0] == 200, (path, result)


def get(path: str, host: str = LOCAL, member: str = "a") -> Any:
    status, body = ask(host, member, "GET", path)
    assert status == 200, (path, status, body)
    return json.loads(body)


def register(host: str, member: str, name: str, **fields: Any) -> None:
    put(host, member, "agent/service/register", {"Name": name, "Port": 80, "Check": TTL, **fields})


def nodes(query: str) -> list[str]:
    return [entry["Node"]["Node"] for entry in get("health/service/" + query)]


def addresses(query: str) -> list[str]:
    return sorted(entry["Service"]["Address"] for entry in get("health/service/" + query))


def node_checks(node: str) -> dict[str, str]:
    return {check["CheckID"]: check["Status"] for check in get("health/node/" + node)
            if not check["ServiceID"] and check["CheckID"] != "serfHealth"}


def has_claims() -> bool:
    return ask(LOCAL, "a", "GET", "tree/consul/claims")[0] != 404


@case("before_upgrade")
def before_upgrade() -> None:
    wait_until(lambda: all(member["level"] >= 2 for member in get("status")["members"]))
    register(ONE, "a", "web")
    register(TWO, "b", "web")
    register(SIX, "a", "six")
    register(LOCAL, "b", "local")
    register(HOST_OF_C, "b", "guest")
    register(PATCHED, "c", "patched")
    put(PATCHED, "c", "agent/maintenance?enable=true")
    register(CHECKED, "b", "checked")
    for name in ("disk", "bound"):
        put(CHECKED, "b", "agent/check/register", {"Name": name, **TTL}, "ann")
    put(CHECKED, "b", "session/create", {"Checks": ["bound", "service:checked"]})
    put(CHECKED, "c", "agent/check/register", {"Name": "port", "TCP": f"localhost:{PROBED_PORT}", "Interval": "1s"})
    put(CHECKED, "b", "agent/check/warn/disk")
    assert has_claims()


def stored_node_checks_move() -> None:
    assert node_checks(CHECKED) == {"disk": "warning", "bound": "passing", "port": "critical"}
    with socket.create_server((CHECKED, PROBED_PORT)):
        put(CHECKED, "c", "agent/check/pass/disk")
        wait_until(lambda: nodes("checked?passing") == [CHECKED])
    assert len(get("session/list")) == 1 and node_checks("b") == {"bound": "passing"}
    put(CHECKED, "a", "agent/check/fail/bound")
    wait_until(lambda: not get("session/list"))


def a_moved_check_keeps_its_users() -> None:
    """The user ann has permission only on the node b."""
    put(CHECKED, "b", "agent/check/register", {"Name": "disk", **TTL}, "ann")
    put(CHECKED, "b", "agent/check/warn/disk", user="ann")
    assert node_checks(CHECKED)["disk"] == "warning"
    for host, check in (ONE, "disk"), (CHECKED, "port"):
        ask(host, "b", "PUT", "agent/check/deregister/" + check, user="ann")
        assert check in node_checks(CHECKED)
    put(CHECKED, "b", "session/create", {"Node": "b", "Checks": ["disk", "service:checked"]}, "ann")
    put(CHECKED, "b", "agent/check/deregister/disk", user="ann")
    for path in "agent/check/register", "agent/maintenance?enable=true":
        status, text = ask(CHECKED, "b", "PUT", path, {"Name": "disk", **TTL}, "ann")
        assert status == 403 and f"/services/@nodes/{CHECKED}" in text.decode(), text


def store_check_with_false_host() -> None:
    put(LOCAL, "b", "agent/check/register", {"Name": "false", **TTL}, "ann")
    record = get("tree/services/@nodes/b")
    record["consul"]["check_hosts"]["false"] = ONE
    put(LOCAL, "b", "tree/services/@nodes/b", record, "ann")


def stored_maintenance_lasts_until_it_is_ended() -> None:
    """Meanwhile the guest stays on b. It publishes the address of c, so that maintenance covers it too."""
    wait_until(lambda: nodes("guest") == ["b"] and not nodes("guest?passing"))
    register(PATCHED, "a", "patched")
    assert nodes("patched") == ["c"] and not nodes("patched?passing")
    put(PATCHED, "c", "agent/maintenance?enable=false")
    assert nodes("patched?passing")
    wait_until(lambda: nodes("guest?passing"))


def every_member_names_a_host_alike() -> None:
    for member, own in zip("abc", ("10.8.0.1", "10.8.0.2", HOST_OF_C)):
        for host, name, address in ((ONE, ONE, ONE), (SIX, SIX, SIX), (HOST_OF_C, "c", HOST_OF_C),
                                    (LOCAL, member, own), ("::1", member, own)):
            agent = get("agent/self", host, member)
            assert (agent["Config"]["NodeName"], agent["Member"]["Addr"]) == (name, address), agent
    assert list(get("agent/services", LOCAL, "c")) == ["guest"]
    put(SIX, "b", "agent/maintenance?enable=true")
    assert not nodes("six?passing")


def a_moved_record_is_not_overwritten() -> None:
    register(LOCAL, "b", "checked")
    register(CHECKED, "c", "checked")
    assert nodes("checked") == [CHECKED, "b"]
    put(LOCAL, "b", "agent/service/deregister/checked")
    assert nodes("checked") == [CHECKED]
    put(CHECKED, "a", "catalog/deregister", {"Node": "b", "ServiceID": "checked"})
    assert not nodes("checked")


def a_client_changes_its_source_address() -> None:
    for host in (THREE, ONE):
        register(host, "c", "web", Address=ONE)
        assert nodes("web") == sorted([host, TWO])


@case("after_upgrade")
def after_upgrade() -> None:
    for member in "abc":
        wait_until(lambda: ask(LOCAL, member, "PUT", "kv/up", 1)[0] == 200, f"{member} serves")
    wait_until(lambda: not has_claims() and "disk" not in node_checks("b"))
    for name, expected in (("web", [ONE, TWO]), ("six", [SIX]), ("local", ["b"])):
        wait_until(lambda: nodes(name + "?passing") == expected, name)
    wait_until(lambda: addresses("local") == ["10.8.0.2"], "an IP address replaces the host name")
    put(LOCAL, "b", "agent/check/pass/service:local")
    assert set(get("agent/checks", CHECKED)) == {"disk", "bound", "port", "service:checked"}
    stored_maintenance_lasts_until_it_is_ended()
    stored_node_checks_move()
    a_moved_check_keeps_its_users()
    every_member_names_a_host_alike()
    a_moved_record_is_not_overwritten()
    a_client_changes_its_source_address()
    wait_until(lambda: nodes("patched") == [PATCHED] and nodes("guest") == ["c"] and not node_checks("b"))
    put(LOCAL, "c", "agent/check/register", {"Name": "port", "TCP": f"localhost:{PROBED_PORT}", "Interval": "1s"})
    put(LOCAL, "c", "agent/maintenance?enable=true")


@case("without_c")
def without_c() -> None:
    wait_until(lambda: ask(HOST_OF_C, "a", "PUT", "agent/check/pass/service:guest")[0] == 200)
    wait_until(lambda: nodes("consul?passing") == ["a", "b"])
    assert not {check["Node"] for check in get("health/state/critical")} & set(nodes("web") + nodes("patched"))
    store_check_with_false_host()


@case("after_removal")
def after_removal() -> None:
    wait_until(lambda: nodes("guest") == [HOST_OF_C] and not node_checks("c"))
    assert set(node_checks(HOST_OF_C)) == {"_node_maintenance", "port"}
    assert not node_checks(ONE)
    wait_until(lambda: get("agent/self", HOST_OF_C)["Config"]["NodeName"] == HOST_OF_C)
    put(HOST_OF_C, "a", "agent/maintenance?enable=false")
    put(HOST_OF_C, "a", "agent/check/deregister/port")
    register(HOST_OF_C, "a", "guest")
    assert nodes("guest") == nodes("guest?passing") == [HOST_OF_C]


run()
