"""Registrations at the limits of a record, for consul_records.sh."""
import json
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import dnslib
from driver import DNS, Api, case, run as run_cases
from waiting import wait_until

SYNOD, RELEASED = os.environ["SYNOD_BIN"] + "/synod", os.environ["RELEASED_SYNOD"]
TAGS = [f"e-{number}" for number in range(200)]
WEEK_MS = 7 * 86400000


def ask(method, path, body=None, status=200, user="admin", member=0):
    found, headers, data = Api("abc"[member], user=user).request(method, path, body)
    text = data.decode()
    assert status in (None, found), (path, body, found, text)
    return json.loads(text) if headers["Content-Type"] == "application/json" else text


def get(path, **options):
    return ask("GET", path, **options)


def register(name, **fields):
    ask("PUT", "agent/service/register", {"Name": name, **fields})


def run(*words, program=SYNOD, code=0):
    result = subprocess.run([program, *words], capture_output=True, text=True, check=False)
    assert result.returncode == code, (words, result)
    return result.stdout + result.stderr


def dig(name, kind="A"):
    host, port = DNS["a"].rsplit(":", 1)
    response = dnslib.DNSRecord.parse(dnslib.DNSRecord.question(name, kind).send(host, int(port), timeout=60))
    return sorted(str(record.rdata) for record in response.rr)


def passing(name):
    return sorted(entry["Service"]["ID"] for entry in get(f"health/service/{name}?passing"))


def resolved(name):
    """What this release's resolver returns.  That of the latest release must agree."""
    found = [sorted((row["address"], row["port"], row["tags"])
                    for row in json.loads(run("-q", "resolve", name, "--json", program=program)))
             for program in filter(None, (SYNOD, RELEASED))]
    assert found[0] == found[-1], found
    return found[0]


@case
def any_number_of_tags():
    register("tags", Address="10.0.0.1", Port=80, Tags=TAGS)
    assert get("health/service/tags?tag=E-199&tag=e-0", member=1)[0]["Service"]["Tags"] == TAGS
    assert sorted(get("catalog/services")["tags"]) == sorted(TAGS)
    wait_until(lambda: dig("e-199.tags.service.synod") == ["10.0.0.1"])
    assert resolved("tags") == [("10.0.0.1", 80, TAGS)]
    register("tags", Address="10.0.0.1", Port=80, Tags=[None, "\u0085", *TAGS])
    assert get("agent/service/tags")["Tags"] == ["", "\u0085", *TAGS]
    assert resolved("tags") == [("10.0.0.1", 80, TAGS)]
    register("tags", Address="10.0.0.1", Port=80, Tags=["one"])
    assert get("agent/service/tags")["Tags"] == ["one"]
    assert "64 KiB" in ask("PUT", "agent/service/register", {"Name": "tags", "Tags": TAGS * 60}, 413)


@case
def any_address_is_left_out_where_it_is_of_no_use():
    texts = ["https://shop.test/api", "10.0.0.9:9100", "[::1]", "a\x1b[2J\nb", "x" * 5000]
    register("shop", ID="host", Address="10.0.0.2", Port=80)
    for number, text in enumerate(texts):
        register("shop", ID=f"text{number}", Address=text, Port=80)
        assert get(f"agent/service/text{number}", member=2)["Address"] == text
    assert len(passing("shop")) == 6
    assert resolved("shop") == [("10.0.0.2", 80, [])]
    wait_until(lambda: dig("shop.service.synod", "SRV") == ["1 1 80 0a000002.addr.synod."])
    register("shop", ID="text0", Address="10.0.0.3", Port=80)
    assert len(resolved("shop")) == 2


@case
def an_instance_follows_its_node_to_any_address():
    for address in "http://db.test/", "10.0.0.4", "10.0.0.4:1":
        ask("PUT", "catalog/register", {"Node": "moving", "Address": address,
                                        **({"Service": {"Service": "db", "Port": 1}} if "http" in address else {})})
        assert get("catalog/service/db")[0]["ServiceAddress"] == address
        assert len(get("services/db")["instances"]) == (address == "10.0.0.4")


@case
def nulls_and_hints():
    addresses = {f"a{number}": {"Address": "10.0.0.5", "Port": number} for number in range(100)}
    register("nulls", Address="h.test", Port=80, Meta={"commit": None}, Locality={"Region": "west", "Zone": "a"},
             TaggedAddresses=addresses, Weights=None, Check=None)
    service = get("agent/service/nulls")
    assert (service["Meta"], service["TaggedAddresses"]) == ({"commit": ""}, addresses), service
    assert resolved("nulls") == [("h.test", 80, [])]


@case
def any_ttl():
    def stored():
        (check,) = json.loads(get("tree/services/ttl?list&data")["children"][0]["data"])["checks"]
        return check["ttl_ms"], check.get("extra_ttl_ms")

    register("ttl", Address="10.0.0.6", Port=80, Check={"TTL": "720h", "DeregisterCriticalServiceAfter": "999999h"})
    ask("PUT", "agent/check/pass/service:ttl", member=1)
    assert stored() == (WEEK_MS, 23 * 86400000) and resolved("ttl") == [("10.0.0.6", 80, [])]
    register("ttl", Address="10.0.0.6", Port=80, Check={"TTL": "100ms"})
    assert stored() == (1000, None)
    wait_until(lambda: get("health/checks/ttl")[0]["Status"] == "critical")
    assert "ID" in ask("PUT", "session/create", {"TTL": "1s"})
    assert "[1s=24h0m0s]" in ask("PUT", "session/create", {"TTL": "500ms"}, 500)


@case
def dns_responses_are_limited():
    for number in range(5):
        register("many", ID=f"many{number}", Address=f"10.0.1.{number}", Port=80)
    wait_until(lambda: len(dig("many.service.synod", "SRV")) == 5)
    assert len(dig("many.service.synod")) == 2


@case
def instances_that_lookups_skip_are_shown_and_drained():
    def counts(name):
        (row,) = [row for row in json.loads(run("services", "--json")) if row["service"] == name]
        return {state: row[state] for state in ("passing", "draining", "malformed") if row[state]}

    register("_jobs", ID="batch job/1")
    assert counts("_jobs") == {"passing": 1} and counts("shop") == {"passing": 6}
    assert get("services/shop")["malformed"] == 0 and get("inventory/_jobs")["records"][0]["state"] == "passing"
    shown = run("service", "show", "shop")
    assert "malformed" not in shown and "\x1b" not in shown and "10.0.0.9:9100,port=80" in shown, shown
    assert shown.count("because its address is not a host name or IP address") == 4 and " text4\n" in shown, shown
    run("service", "drain", "_jobs", "batch job/1")
    assert passing("_jobs") == [] and counts("_jobs") == {"draining": 1}
    run("service", "undrain", "_jobs", "batch job/1")
    assert passing("_jobs") == ["batch job/1"]
    ask("PUT", "catalog/register", {"Node": "other", "Address": "10.0.0.7",
                                    "Service": {"Service": "shop", "ID": "text1"}})
    assert "2 instances have this Consul ID" in run("service", "drain", "shop", "text1", code=2)
    run("service", "remove", "shop", "text2")
    assert passing("shop") == ["host", "text0", "text1", "text1", "text3", "text4"]


@case
def instances_of_dubbo_are_shown_and_drained():
    record = {"name": "dubbo", "id": "10.0.0.8:20880", "address": "10.0.0.8", "port": 20880,
              "registrationTimeUTC": 1, "serviceType": "DYNAMIC"}
    ask("PUT", "tree/services/dubbo/10.0.0.8:20880?parents", record, 201)
    assert "10.0.0.8:20880" in run("resolve", "dubbo") and "malformed" not in run("service", "show", "dubbo")
    wait_until(lambda: dig("dubbo.service.synod", "SRV") == ["1 100 20880 0a000008.addr.synod."])
    run("service", "drain", "dubbo", "10.0.0.8:20880")
    assert get("inventory/dubbo")["records"][0]["state"] == "draining"
    ask("DELETE", "drains/dubbo/10.0.0.8:20880")
    assert get("inventory/dubbo")["records"][0]["state"] == "passing"
    assert ask("PUT", "host-drains/10.0.0.8")["empty_services"] == ["dubbo"] and passing("dubbo") == []
    assert get("inventory/dubbo")["records"][0]["state"] == "draining"
    assert "dubbo/10.0.0.8:20880" in run("host", "undrain", "10.0.0.8")
    assert get("inventory/dubbo")["records"][0]["state"] == "passing"


# ---- transactions ----

def txn(*operations, **options):
    return ask("PUT", "txn", list(operations), **options)


def on_node(verb, name, **fields):
    return {"Node": {"Verb": verb, "Node": {"Node": name, **fields}}}


def on_service(verb, node, name, **fields):
    return {"Service": {"Verb": verb, "Node": node, "Service": {"ID": name, "Service": name, **fields}}}


def on_check(verb, node, name, **fields):
    return {"Check": {"Verb": verb, "Check": {"Node": node, "CheckID": name, **fields}}}


def on_key(verb, key, **fields):
    return {"KV": {"Verb": verb, "Key": key, **fields}}


def errors(*operations, **options):
    return {error["OpIndex"]: error["What"] for error in txn(*operations, status=409, **options)["Errors"]}


def statuses(node):
    return {check["CheckID"]: check["Status"] for check in get("health/node/" + node, member=1)}


@case
def a_transaction_is_one_write():
    results = txn(on_node("set", "ext", Address="10.0.2.1"), on_service("set", "ext", "sql", Port=5432),
                  on_service("set", "ext", "team", Port=80),
                  on_check("set", "ext", "sql", ServiceID="sql", Status="passing"),
                  on_check("set", "ext", "team", ServiceID="team", Status="passing"))["Results"]
    (index,) = {result["ModifyIndex"] for row in results for result in row.values()}
    assert [kind for row in results for kind in row] == ["Node", "Service", "Service", "Check", "Check"]
    assert index == get("health/node/ext")[0]["ModifyIndex"] and resolved("sql") == [("10.0.2.1", 5432, [])]
    failing = on_check("set", "ext", "sql", ServiceID="sql", Status="critical")
    assert errors(failing, on_check("cas", "ext", "team", ServiceID="team", ModifyIndex=index - 1)) == {
        1: 'failed to set check "team" on node "ext", index is stale'}
    txn(on_check("set", "ext", "team", ServiceID="team"), on_service("set", "ext", "sql"), user="team", status=403)
    assert statuses("ext") == {"sql": "passing", "team": "passing"}
    same = txn(on_check("set", "ext", "sql", ServiceID="sql", Status="passing"))
    assert same["Results"][0]["Check"]["ModifyIndex"] == index


@case
def a_monitor_stores_results_as_consul_esm_does():
    checks = [{**check, "Status": "critical", "Output": "refused"} for check in get("health/node/ext")]
    txn(*({"Check": {"Verb": "cas", "Check": check}} for check in checks), member=2)
    assert passing("sql") == [] and get("services/sql")["instances"] == []
    txn(on_check("set", "ext", "team", ServiceID="team", Status="passing"), user="team")
    results = txn(on_check("set", "ext", "ping", Status="critical"), on_key("set", "probes/ext"))["Results"]
    assert passing("team") == [] and [kind for row in results for kind in row] == ["Check", "KV"]
    index, recovery = results[1]["KV"]["ModifyIndex"], on_check("set", "ext", "ping", Status="passing")
    assert list(errors(recovery, on_key("delete-cas", "probes/ext", Index=index - 1))) == [1]
    assert list(errors(on_key("delete", "probes/ext"), on_check("set", "nowhere", "ping"))) == [1]
    assert "separate" in errors(on_key("check-index", "probes/ext", Index=index), recovery)[0]
    txn(on_key("delete", "probes/ext"), recovery, user="team", status=403)
    assert statuses("ext")["ping"] == "critical" and get("kv/probes/ext")
    txn(on_key("delete-cas", "probes/ext", Index=index), recovery)
    wait_until(lambda: passing("team") == ["team"])


@case
def transactions_follow_the_permissions():
    assert txn(on_check("get", "ext", "sql"), user="reader")["Results"][0]["Check"]["Output"] == "refused"
    txn(on_check("set", "ext", "ping", Status="passing"), user="reader", status=403)
    assert errors(on_check("get", "ext", "sql"), on_service("get", "ext", "sql"), user="team") == {
        0: 'check "sql" on node "ext" doesn\'t exist', 1: 'service "sql" on node "ext" doesn\'t exist'}


@case
def checks_of_the_members_stay_theirs():
    register("own", Port=80, Check={"TTL": "1h"})
    node = get("health/checks/own")[0]["Node"]
    for verb in "set", "delete":
        assert "members run" in errors(on_check(verb, node, "service:own", ServiceID="own", Status="passing"))[0]
    txn(on_check("set", node, "extra", ServiceID="own", Status="passing"))
    ask("PUT", "agent/check/pass/service:own")
    assert passing("own") == ["own"]


@case
def concurrent_transactions_lose_nothing():
    def count(member):
        for _ in range(5):
            while True:
                check = txn(on_check("get", "ext", "count"), member=member)["Results"][0]["Check"]
                change = {"Verb": "cas", "Check": {**check, "Output": str(int(check["Output"]) + 1)}}
                if txn({"Check": change}, member=member, status=None)["Errors"] is None:
                    break

    txn(on_check("set", "ext", "count", ServiceID="sql", Output="0"))
    with ThreadPoolExecutor() as pool:
        list(pool.map(count, range(3)))
    assert txn(on_check("get", "ext", "count"))["Results"][0]["Check"]["Output"] == "15"


@case
def a_node_moves_and_goes_with_its_services():
    index = txn(on_node("set", "ext", Address="10.0.2.2"))["Results"][0]["Node"]["ModifyIndex"]
    assert resolved("team") == [("10.0.2.2", 80, [])]
    txn(on_service("set", "ext", "sql", Service="renamed", Port=1))
    assert get("catalog/service/sql") == [] and len(get("health/checks/renamed")) == 2
    txn(on_node("delete-cas", "ext", ModifyIndex=index))
    assert get("catalog/node/ext") is None and get("catalog/service/team") == []


run_cases(in_order=True)
