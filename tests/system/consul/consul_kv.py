"""The driver of consul_kv.sh and consul_kv_upgrade.sh."""
import base64
import json
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import web
from driver import HTTP, case, run
from waiting import wait_until

A, B = (web.Client(HTTP[name], "team") for name in "ab")
ADMIN_B = web.Client(HTTP["b"], "admin")
FLAGS = 3304740253564472344


def op(verb, key, value=b"", **fields):
    return {"KV": {"Verb": verb, "Key": key, "Value": base64.b64encode(value).decode(), **fields}}


def txn(client, *operations):
    return [row["KV"] for row in client.ok("PUT", "/v1/txn", list(operations))["Results"]]


def entry(client, key):
    return client.ok("GET", "/v1/kv/" + key)[0]


def index_of(client, target):
    return int(client.request("GET", "/v1/kv/" + target)[1]["X-Consul-Index"])


def session(client, **fields):
    return client.ok("PUT", "/v1/session/create", {"TTL": "1h", "LockDelay": "0s", **fields})["ID"]


def assert_wakes(client, target, change, before=lambda: None):
    """A query on `target` waits until `change` is made, although `before` precedes it. Return its status and body."""
    index = index_of(client, target)
    before()
    admin = web.Client(client.address, "admin")
    watches = admin.metric("synod_member_watches")
    with ThreadPoolExecutor() as pool:
        query = pool.submit(client.request, "GET", f"/v1/kv/{target}{'&' if '?' in target else '?'}index={index}")
        wait_until(lambda: admin.metric("synod_member_watches") >= watches + 2 or query.done(), "the query waits")
        assert not query.done(), query.result()
        change()
        status, fields, body = query.result()
    assert int(fields["X-Consul-Index"]) > index
    wait_until(lambda: admin.metric("synod_member_watches") <= watches, "the query's watches are closed")
    return status, json.loads(body) if body else None


@case("store")
def unusual_keys_are_listed_in_order():
    keys = sorted(["team/k", "team/k/", "team/k//x", "team/k/../y", "team/k/!flags", "team/k/" + "s" * 600,
                   "team/k/a\nb", "team/k/a", "team/k/a/b", "team/k/a-b", "team/k/\u5927"], key=str.encode)
    txn(A, *(op("set", key, key.encode(), Flags=FLAGS) for key in keys))
    assert B.ok("GET", "/v1/kv/team/k?keys") == keys
    assert [(row["Key"], base64.b64decode(row["Value"]).decode(), row["Flags"])
            for row in txn(B, op("get-tree", "team/k"))] == [(key, key, FLAGS) for key in keys]
    assert B.ok("GET", "/v1/kv/team/k/a?keys&seperator=/") == ["team/k/a", "team/k/a\nb", "team/k/a-b", "team/k/a/"]
    assert B.ok("GET", "/v1/kv/" + quote("team/k/!flags") + "?raw") == b"team/k/!flags"
    txn(A, op("delete-tree", "team/k/"))
    assert B.ok("GET", "/v1/kv/team/k?keys") == ["team/k"]


@case("store")
def keys_below_services_are_no_instances():
    record = b'{"address": "10.0.0.1", "port": 80}'
    assert assert_wakes(B, "services/web/?recurse", lambda: A.ok("PUT", "/v1/kv/services/web/one", record))[0] == 200
    assert ADMIN_B.ok("GET", "/v1/catalog/service/web") == []
    assert A.status("PUT", "/v1/kv/services/db/one", "x") == 403
    ADMIN_B.ok("PUT", "/v1/kv/services/db/password", "x")
    assert A.status("GET", "/v1/kv/services/db/password") == 403
    assert A.status("GET", "/v1/kv/services/?recurse") == 403


@case("store")
def index_works_for_cas_and_waits_beyond_the_history():
    assert A.ok("PUT", "/v1/kv/team/cas?cas=0", "one")
    index = index_of(B, "team/cas")
    for turn in range(4):
        txn(A, *(op("set", f"team/other/{i}", bytes([turn]) * 1000) for i in range(128)))
    begin = time.monotonic()
    assert index_of(B, f"team/cas?index={index}&wait=1s") == index
    assert time.monotonic() - begin >= 0.9
    assert A.ok("PUT", "/v1/kv/team/cas", "one") and index_of(B, "team/cas") == index
    assert assert_wakes(B, "team/cas", lambda: A.ok("PUT", f"/v1/kv/team/cas?cas={index}", "two"))[0] == 200
    assert A.ok("PUT", f"/v1/kv/team/cas?cas={index}", "three") is False
    assert assert_wakes(B, "team/cas", lambda: A.ok("DELETE", "/v1/kv/team/cas"))[0] == 404
    assert len(assert_wakes(B, "team/other/?keys", lambda: A.ok("DELETE", "/v1/kv/team/other/7"))[1]) == 127


@case("store")
def missing_prefix_does_not_hide_changes_of_its_siblings():
    for missing in "team/config/all/?recurse", "team/config/all.yml?recurse":
        first = index_of(B, missing)
        assert assert_wakes(B, missing, lambda: A.ok("PUT", "/v1/kv/team/config/shop/data", missing))[0] == 404
        assert index_of(B, f"{missing}&index={first}&wait=10m") > first
    A.ok("DELETE", "/v1/kv/team/config/?recurse")


@case("store")
def missing_key_waits_despite_writes_of_other_kinds():
    def write():
        A.ok("PUT", "/v1/session/destroy/" + session(A))
        ADMIN_B.ok("PUT", "/v1/services/other/one", {"address": "10.0.0.1", "port": 80})
        ADMIN_B.ok("DELETE", "/v1/services/other/one")
    for missing in "team/idle/key", "team/idle/key?recurse":
        assert assert_wakes(B, missing, lambda: A.ok("PUT", "/v1/kv/team/idle/key"), write)[0] == 200
        A.ok("DELETE", "/v1/kv/team/idle/key")


@case("store")
def end_of_a_session_releases_or_deletes_its_keys():
    releasing, deleting, other = session(A, LockDelay="60s"), session(A, Behavior="delete"), session(A)
    txn(A, *(op("lock", f"team/held/{i}", Session=releasing, Flags=FLAGS) for i in range(127)),
        op("unlock", "team/held/0", Session=releasing))
    txn(A, op("lock", "team/gone", Session=deleting), op("lock", "team/gone/", Session=deleting),
        op("set", "team/gone/stays"))
    _, [row] = assert_wakes(B, "team/held/1", lambda: A.ok("PUT", "/v1/session/destroy/" + releasing))
    assert "Session" not in row and (row["LockIndex"], row["Flags"]) == (1, FLAGS)
    assert B.ok("PUT", f"/v1/kv/team/held/1?acquire={other}") is False
    assert B.ok("PUT", f"/v1/kv/team/held/0?acquire={other}") is True
    A.ok("PUT", "/v1/session/destroy/" + deleting)
    assert B.ok("GET", "/v1/kv/team/gone?keys") == ["team/gone/stays"]


@case("store")
def large_results_are_complete():
    for i in range(4):
        A.ok("PUT", f"/v1/kv/team/large/{i}", bytes([i]) * 2**20)
    for first in range(0, 640, 128):
        txn(A, *(op("set", f"team/large/small/{i}") for i in range(first, first + 128)))
    rows = assert_wakes(B, "team/large/?recurse", lambda: A.ok("DELETE", "/v1/kv/team/large/small/0"))[1]
    assert len(rows) == 643 and base64.b64decode(rows[3]["Value"]) == b"\3" * 2**20
    assert txn(B, op("get-tree", "team/large/")) == rows
    assert A.ok("DELETE", "/v1/kv/team/large/small/?recurse") and len(B.ok("GET", "/v1/kv/team/large?keys")) == 4


@case("store")
def bad_requests_are_refused():
    large = b"x" * (2**20 + 1)
    for request, status, text in (
            (("PUT", "/v1/kv/team/x", large), 413, "too large"),
            (("PUT", "/v1/txn", [op("set", "team/x", large)]), 413, "too large"),
            (("PUT", "/v1/txn", [op("set", f"team/x{i}", large[:800000]) for i in range(3)]), 413, "too large"),
            (("PUT", "/v1/txn", [op("get", "team/x")] * 129), 413, "too many operations"),
            (("PUT", "/v1/txn", [op("set", "team/x", Flags=2**64)]), 400, "Flags"),
            (("PUT", "/v1/txn", [op("set", "team/x"), {"Node": {"Verb": "set"}}]), 409, "Must provide node"),
            (("PUT", "/v1/txn", [op("set", "team/x"), op("get", "team/y")]), 409, "doesn't exist"),
            (("PUT", "/v1/txn", [op("set", "team/x"), op("get", "other")]), 403, "/other"),
            (("PUT", "/v1/kv/team/x?cas=0&acquire=a"), 400, "Conflicting flags: acquire=a&cas=0"),
            (("PUT", "/v1/kv/team/x?acquire=a"), 500, 'invalid session "a"'),
            (("PUT", "/v1/kv/team/x" + "/y" * 260), 400, "too many segments"),
            (("DELETE", "/v1/kv/team?cas=1&recurse"), 400, "Conflicting flags")):
        found, _, body = A.request(*request)
        assert found == status and text in body.decode(), (request[:2], found, body)
    assert A.status("GET", "/v1/kv/team/x?recurse") == 404


# ---- the upgrade ----

@case("old")
def old():
    for key, behavior in ("release", "release"), ("delete", "delete"):
        holder = session(A, Behavior=behavior, LockDelay="60s")
        assert A.ok("PUT", f"/v1/kv/team/old/{key}?acquire={holder}&flags={FLAGS}", key)
    assert A.ok("PUT", "/v1/kv/team/old/?flags=1", "folder")


@case("alone")
def alone():
    for path in "kv/team/old/release?stale", "catalog/services?stale":
        assert A.status("GET", "/v1/" + path) == 500, path


@case("upgraded")
def upgraded():
    other = session(A)
    folder, deleted, released = B.ok("GET", "/v1/kv/team/old/?recurse")
    assert (folder["Key"], folder["Flags"], released["Flags"]) == ("team/old/", 1, FLAGS)
    assert A.ok("PUT", "/v1/kv/team/old/delete/below", "x")
    for row in deleted, released:
        assert A.ok("PUT", f"/v1/kv/{row['Key']}?acquire={other}") is False
        A.ok("PUT", "/v1/session/destroy/" + row["Session"])
        assert A.ok("PUT", f"/v1/kv/{row['Key']}?acquire={other}") is False  # the lock delay
    assert entry(B, released["Key"])["ModifyIndex"] > released["ModifyIndex"]
    rest = assert_wakes(B, "team/old/?keys", lambda: A.ok("DELETE", "/v1/kv/" + folder["Key"]))[1]
    assert rest == ["team/old/delete/below", released["Key"]]
    txn(A, op("set", "team/a//b"))


run(in_order=True)
