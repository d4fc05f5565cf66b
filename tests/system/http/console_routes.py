"""The routes that the console needs, on the state of console_fixture.py."""
import json
import pathlib
import urllib.parse

import web
from console_fixture import FLEET, new_token
from http_description import Description
from driver import HTTP, case, run, synod
from waiting import wait_until

CLIENT = web.Client(HTTP["a"], None)
DESCRIPTION = Description(CLIENT.request("GET", "/v1/openapi.json")[2])
TOKENS = {user: new_token(user) for user in ("admin", "bob", "lead")}


def ask(user, method, target, body=None, status=200):
    """Check the response against the OpenAPI description, and return its JSON."""
    def attempt():
        result = CLIENT.request(method, target, body, {"Authorization": "Bearer " + TOKENS[user]} if user else {})
        return result[0] != 503 and result

    result = wait_until(attempt, target + " is served")
    assert result[0] == status, (user, method, target, result)
    DESCRIPTION.check(method, target, *result)
    return json.loads(result[2])


def get(user, target, status=200):
    return ask(user, "GET", target, status=status)


def ids(target, user="admin"):
    return [record["id"] for record in get(user, "/v1/inventory/" + target)["records"]]


def names(query, user="admin"):
    return [service["name"] for service in get(user, "/v1/inventory" + query)["services"]]


@case
def every_file_is_served_under_the_policy():
    folder = pathlib.Path("server/gateway/rest/console")
    files = {"/": folder / "index.html", "/console.css": folder / "console.css"}
    files.update({f"/console/{path.relative_to(folder)}": path for path in folder.rglob("*.js")})
    connection = CLIENT.keep_alive()
    for target, path in files.items():
        status, headers, data = web.exchange(connection, "GET", target)
        assert (status, data) == (200, path.read_bytes()), target + " is not served: see console_modules.def"
        assert "default-src 'none'" in headers["Content-Security-Policy"]
        assert "unsafe" not in headers["Content-Security-Policy"]
    assert [CLIENT.status("GET", path) for path in ("/console.js", "/console", "/console/x.js")] == [200, 404, 404]


@case
def inventory_puts_the_most_urgent_first():
    services = get("admin", "/v1/inventory?limit=3")
    assert [service["name"] for service in services["services"]] == ["api", "web", "fleet"]
    assert (services["total"], services["matching"], sum(services["counts"].values())) == (63, 63, FLEET + 67)
    assert services["services"][0]["worst"]["instance"]["checks"][0]["output"] == "disk full"
    assert names("?offset=61") == ["job-58", "job-59"] and names("?offset=9999999999999999999") == []
    assert ids("fleet?limit=2") == ["fleet-09001", "fleet-00000"] and len(ids("fleet?limit=0")) == FLEET
    assert ids("api") == ["api-1", "api-3", "api-2", "hidden"] and ids("missing") == []


@case
def inventory_searches_and_filters():
    assert names("?state=malformed,starting") == ["web", "fleet"] and names("?tag=blue") == ["web"]
    assert names("?search=API+disk") == ["api"] and names("?search=web+disk") == []
    assert ids("fleet?search=10.1.39.250:8080") == ["fleet-09999"] == ids("fleet?id=fleet-09999")
    for word, count in ("rack=r399", 25), ("rack=r39", 25), ("rack=R39", 0), ("zone=east", 5000), ("tag=canary", 10):
        assert get("admin", f"/v1/inventory/fleet?limit=1&search={word.replace('=', '%3D')}")["matching"] == count, word
    found = get("admin", "/v1/inventory?search=rack%3Dr39")
    assert [(row["worst"]["id"], row["match"]["id"], row["matching"]) for row in found["services"]] == [
        ("fleet-09001", "fleet-00039", 25)]
    assert sum(found["found"]["counts"].values()) == 25 and found["failing"] == 3 and found["empty_services"] == []
    assert len(ids("fleet?tag=canary&zone=west")) == 10 and ids("fleet?tag=canary&zone=east") == []
    for query in "?state=well", "?state=", "?offset=-1", "?search=" + "a+" * 9, "/api/api-1":
        get("admin", "/v1/inventory" + query, 400)


@case
def malformed_records_have_a_reason_and_no_health():
    records = get("admin", "/v1/inventory/web?state=malformed")["records"]
    assert [set(record) for record in records] == [{"service", "id", "state", "lookup", "error", "in_consul"}] * 2
    assert "JSON" in records[0]["error"] and "port" in records[1]["error"], records
    for path, data, reason in (("odd/large", " " * 200000, "64 KiB"),
                               ("not%20valid/one", '{"address": "10.0.0.1", "port": 80}', "name of the service")):
        ask("admin", "PUT", f"/v1/tree/services/{path}?parents", data, 201)
        service = path.split("/")[0]
        assert reason in get("admin", "/v1/inventory/" + service)["records"][0]["error"]
        ask("admin", "DELETE", f"/v1/tree/services/{service}?recurse")


@case
def hosts_are_listed_and_drained() -> None:
    def hosts(query: str, user: str = "admin") -> list[tuple[str, str]]:
        return [(host["host"], host["state"]) for host in get(user, "/v1/hosts" + query)["hosts"]]

    assert len(hosts("?limit=0")) == get("admin", "/v1/hosts")["total"] > FLEET
    drained = ask("admin", "PUT", "/v1/host-drains/10.1.0.1", {"reason": "new fan"})
    assert (drained["host"], drained["empty_services"]) == ("10.1.0.1", [])
    assert get("admin", "/v1/services/fleet?all")["instances"][0]["state"] == "critical"
    assert hosts("?limit=1") == [("10.1.0.1", "draining")] == hosts("?search=FAN+fleet")
    assert [row["state"] for row in json.loads(synod("host", "--json")) if row["host"] == "10.1.0.1"] == ["draining"]
    (record,) = get("admin", "/v1/hosts/10.1.0.1")["records"]
    assert (record["state"], record["host_drain"]) == ("draining", {"host": "10.1.0.1", "reason": "new fan"}), record
    for host in get("admin", "/v1/hosts?limit=8")["hosts"]:
        alone = get("admin", "/v1/hosts/" + host["host"])
        assert [alone["host"][key] for key in ("host", "address", "services")] == [
            host[key] for key in ("host", "address", "services")]
        assert alone["matching"] == sum(host["counts"].values())
    assert hosts("", "bob") == [(f"10.0.2.{number}", "passing") for number in (1, 2, 3)]
    assert "host" not in get("bob", "/v1/hosts/10.1.0.1") and "host" not in get("admin", "/v1/hosts/unknown")
    for name in "10.1.0.1", "unknown":
        ask("bob", "DELETE", "/v1/host-drains/" + name, status=403)
    ask("admin", "PUT", "/v1/host-drains/unknown", status=404)
    for target, body in ("", {}), ("/" + "x" * 300, {}), ("/10.1.0.1", {"reason": 1}), ("/10.1.0.1", {"why": ""}):
        assert CLIENT.request("PUT", "/v1/host-drains" + target, body,
                              {"Authorization": "Bearer " + TOKENS["admin"]})[0] == 400
    ask("admin", "DELETE", "/v1/host-drains/10.1.0.1")
    assert get("admin", "/v1/services/fleet?all")["instances"][0]["state"] == "passing"
    ask("admin", "DELETE", "/v1/tree/services/@nodes?recurse")


@case
def a_user_learns_nothing_about_hidden_paths():
    assert names("", "bob") == ["api"] and names("?search=internal", "bob") == []
    for target in "/v1/inventory", "/v1/inventory/api", "/v1/permissions":
        text = json.dumps(get("bob", target))
        assert not any(word in text for word in ("hidden", "internal", "private")), text
    assert sum(get("bob", "/v1/inventory")["counts"].values()) == 3
    assert get("bob", "/v1/permissions")["paths"] == [{"path": "/services/api", "rights": ["read"]},
                                                      {"path": "/shop", "rights": ["read", "watch"]}]
    assert get(None, "/v1/permissions")["paths"] == []
    assert [lock["lock"] for lock in get("bob", "/v1/locks?below=/shop")] == ["/shop/locks/import"]
    assert len(get("bob", "/v1/locks?below=/shop/locks/import")[0]["contenders"]) == 3
    assert get("bob", "/v1/locks?below=/shop/missing") == [] and get("bob", "/v1/locks?below=shop", 400)
    assert [quota["path"] for quota in get("bob", "/v1/quotas/shop")["quotas"]] == ["/shop"]
    for target in ("/v1/inventory/web", "/v1/inventory/missing", "/v1/users", "/v1/rules", "/v1/quotas/many",
                   "/v1/locks?below=/leader", "/v1/access/shop?user=admin"):
        get("bob", target, 403)
        get(None, target, 401)
    get(None, "/v1/inventory", 401)


@case
def users_are_listed_without_secrets():
    accounts = get("admin", "/v1/users")
    assert {"name": "bob", "has_password": True} in accounts["users"]
    assert {"name": "shoppers", "users": ["bob"]} in accounts["roles"]
    assert {(token["user"], token["note"]) for token in accounts["tokens"]} == {(user, "laptop") for user in TOKENS}
    assert not any(secret in json.dumps(accounts) for secret in [*TOKENS.values(), "argon2"])
    assert get("admin", "/v1/access/shop/colour?user=bob")["rules"][0]["subject"] == "shoppers"


@case
def silent_instances_are_counted_and_keep_their_state():
    record = {"address": "10.0.0.1", "port": 80, "state": "critical"}
    check = {"id": "ping", "kind": "external", "status": "critical", "source": "probe",
             "since_ms": 1, "silent_since_ms": 1}
    ask("admin", "PUT", "/v1/tree/services/cut/a?parents", json.dumps({**record, "checks": [check]}), 201)
    ask("admin", "PUT", "/v1/tree/services/cut/b", json.dumps(record), 201)
    cut = get("admin", "/v1/inventory/cut")
    assert [(row["state"], row.get("silent")) for row in cut["records"]] == [("critical", None), ("critical", True)]
    assert cut["service"]["worst"]["id"] == "b"
    assert [row["id"] for row in get("admin", "/v1/hosts/10.0.0.1?search=cut")["records"]] == ["b", "a"]
    assert (cut["service"]["counts"]["critical"], cut["service"]["silent_counts"]["critical"]) == (2, 1)
    assert ids("cut?silent=true") == ["a"] and ids("cut?silent=false") == ["b"]
    get("admin", "/v1/inventory?silent=maybe", 400)
    ask("admin", "DELETE", "/v1/tree/services/cut?recurse")


@case
def only_administrators_change_rules():
    ask("admin", "PUT", "/v1/rules/team?subject=lead", {"rights": ["admin"]})
    ask("lead", "PUT", "/v1/rules/team/app?subject=bob", {"rights": ["read", "lock"]})
    assert json.loads(synod("access", "check", "bob", "/team/app", "--json"))["rights"] == "read,lock"
    for user, path in ("lead", "/shop"), ("bob", "/team/app"):
        assert path in ask(user, "PUT", f"/v1/rules{path}?subject=bob", {"rights": ["admin"]}, 403)["message"]
        ask(user, "DELETE", f"/v1/rules{path}?subject=bob", status=403)
    ask("lead", "DELETE", "/v1/rules/team/app?subject=bob")
    ask("lead", "DELETE", "/v1/rules/team/app?subject=bob", status=404)
    ask("admin", "DELETE", "/v1/rules/?subject=admin", status=400)
    for target, body in (("/?subject=admin", {"rights": []}), ("/team", {"rights": []}), ("/team?subject=bob", {}),
                         ("/team?subject=a/b", {"rights": []}), ("/team?subject=bob", {"rights": ["fly"]})):
        ask("admin", "PUT", "/v1/rules" + target, body, 400)
    for target in ("/a*?subject=bob", "/a?subject=b*", "/a%20?subject=bob", "/a%C2%A0/b?subject=bob",
                   "/a?subject=bob%20", "/synod/access?subject=bob"):
        ask("admin", "PUT", "/v1/rules" + target, {"rights": []}, 400)
        ask("admin", "PUT", f"/v1/rules{target}&force", {"rights": []})
        ask("admin", "DELETE", "/v1/rules" + target)
    for target in ("/a%20b?subject=bob", "/synod/leases/ann?subject=shoppers", "/a?subject=everyone", "/a?subject=dns",
                   "/a?subject=lead", "/a?subject=nobody"):
        assert ("warning" in ask("admin", "PUT", "/v1/rules" + target, {"rights": []})) == target.endswith("nobody")
        ask("admin", "DELETE", "/v1/rules" + target)
    synod("put", "-p", "/synod/access/rules/wrong-key/bob", "read")
    assert [rule["rights"] for rule in get("admin", "/v1/rules")["rules"] if rule["malformed"]] == [[]]
    listed = json.loads(synod("--json", "access", "show"))["rules"]
    assert [rule["rights"] for rule in listed if (rule["path"], rule["subject"]) == ("", "bob")] == ["none"]
    ask("admin", "DELETE", "/v1/tree/synod/access/rules/wrong-key?recurse")


@case
def only_administrators_change_quotas():
    ask("lead", "PUT", "/v1/quotas/team", {"nodes_max": 1}, 403)
    ask("admin", "PUT", "/v1/quotas/team", {"nodes_max": 1, "soft_percent": 50})
    [quota] = get("lead", "/v1/quotas/team")["quotas"]
    assert (quota["nodes_max"], quota["soft_percent"]) == (1, 50) and "bytes_max" not in quota
    for body in {}, {"nodes_max": -1}, {"nodes_max": 1.5}, {"nodes": 1}, {"bytes_max": 1, "soft_percent": 101}:
        ask("admin", "PUT", "/v1/quotas/team", body, 400)
    for path in "/team*", "/team%20", "/synod/access":
        ask("admin", "PUT", "/v1/quotas" + path, {"nodes_max": 1}, 400)
    ask("lead", "DELETE", "/v1/quotas/team", status=403)
    ask("admin", "DELETE", "/v1/quotas/team")
    ask("admin", "DELETE", "/v1/quotas/team", status=404)


@case
def a_route_ends_only_its_own_kind_of_owner():
    lease = ask("admin", "POST", "/v1/leases?ttl=3600", status=201)["id"]
    session = next(owner["id"] for owner in get("admin", "/v1/sessions") if owner["kind"] == "session")
    ask("admin", "DELETE", f"/v1/sessions/{lease}", status=404)
    ask("admin", "DELETE", f"/v1/leases/{session}", status=404)
    ask("admin", "DELETE", f"/v1/leases/{lease}")


@case
def a_search_finds_consul_names_and_values_with_spaces() -> None:
    for team in "A", "AB":
        service = {"ID": team, "Service": "corp/pay", "Port": 80, "Meta": {"owner": "Team " + team}}
        body = json.dumps({"Node": "till", "Address": "127.0.9.1", "Service": service})
        assert CLIENT.request("PUT", "/v1/catalog/register", body, {"X-Consul-Token": TOKENS["admin"]})[0] == 200
    for search, counts in (("corp/pay", [2]), ("corp/paid", []), ('owner="Team A"', [1]), ('owner="Team"', []),
                           ('corp owner="Team AB" :80', [1]), ('owner="Team A', []), ('owner=""', [])):
        found = get("admin", "/v1/inventory?search=" + urllib.parse.quote(search))
        assert [service["matching"] for service in found["services"]] == counts, search
    for name in names("?search=corp/pay") + ["@nodes/till"]:  # console.py counts the fixture's services and hosts
        synod("delete", "-r", "/services/" + name)


run(in_order=True)
