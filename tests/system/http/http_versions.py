"""The routes for stored versions.  Every response is checked against the OpenAPI description."""
import contextlib
import datetime
import json
import urllib.parse
from typing import Any

import web
from driver import HTTP, case, run, synod
from http_description import Description
from waiting import wait_until

CLIENT = web.Client(HTTP["a"], None)
DESCRIPTION = Description(CLIENT.request("GET", "/v1/openapi.json")[2])
RULES = {"ann": "read,write,create,delete,history", "bob": "read", "cat": "read,history"}
for name, rights in RULES.items():
    synod("user", "add", name, stdin="a long password")
    synod("access", "grant", name, rights, "/config")
TOKENS = {user: synod("user", "token", user, "test").strip() for user in ("admin", *RULES)}


def send(user: str, method: str, target: str, body: Any = None, **headers: str) -> Any:
    def attempt() -> Any:
        result = CLIENT.request(method, target, body, {"Authorization": "Bearer " + TOKENS[user], **headers})
        return result[0] != 503 and result

    result = wait_until(attempt, target + " is served")
    DESCRIPTION.check(method, target, *result)
    return result


def ask(user: str, method: str, target: str, body: Any = None, status: int = 200) -> Any:
    result = send(user, method, "/v1/" + target, body)
    assert result[0] == status, (user, method, target, result)
    return json.loads(result[2]) if result[1].get("Content-Type") == "application/json" else result[2].decode()


def get(target: str, user: str = "ann", status: int = 200) -> Any:
    return ask(user, "GET", target, status=status)


def put(values: dict[str, str], user: str = "ann") -> int:
    operations = [{"op": "put", "path": path, "data": data, "parents": True} for path, data in values.items()]
    return int(ask(user, "POST", "txn", {"then": operations})["revision"])


def roll_back(target: str, user: str = "ann", status: int = 200) -> Any:
    return ask(user, "POST", "rollback/" + target, status=status)


def values(path: str) -> dict[str, str]:
    return {node["path"]: node["data"] for node in get(f"tree/{path}?recurse&data")["nodes"] if node["data"]}


def drop_recent_changes() -> None:
    ask("admin", "DELETE", "versions/config/nothing")


@case
def a_node_is_read_at_a_revision_or_a_time() -> None:
    first, second = put({"/config/colour": "blue"}), put({"/config/colour": "green"})
    assert [get(f"tree/config/colour?at={at}") for at in (first, second)] == ["blue", "green"]
    status, headers, _ = send("ann", "GET", f"/v1/tree/config/colour?at={first}", **{"If-None-Match": f'"{first}"'})
    assert (status, headers["Synod-Revision"], headers["Cache-Control"]) == (304, str(first), "no-store")
    written_ms = get("log/config/colour")["changes"][-1]["time_ms"]
    wait_until(lambda: put({"/config/colour": "green"}) and get("tree/config/colour?stat")["stat"]["modified_ms"]
               > written_ms)
    put({"/config/colour": "red"})
    for hours in 0, 5, -5:
        zone = datetime.timezone(datetime.timedelta(hours=hours))
        time = datetime.datetime.fromtimestamp(written_ms / 1000, zone).isoformat().replace("+00:00", "Z")
        assert get("tree/config/colour?at=" + urllib.parse.quote(time)) == "green"
    get(f"tree/config/colour?at={first - 1}", status=404)
    get("tree/config/colour?at=2001-01-01T00:00:00Z", status=410)
    get(f"tree/plain?at={first}", "admin", 410)
    for at in "", "noon", "-1", "2027-02-30T00:00:00Z", "2027-01-01T00:00:00", "9" * 15, "1&stat", "1&list":
        get("tree/config/colour?at=" + at, status=400)


@case
def a_subtree_is_read_in_pages() -> None:
    old = {f"/config/many/{number:03}": str(number) for number in range(700)}
    revision = put(old)
    ask("ann", "DELETE", "tree/config/many?recurse")
    target = f"tree/config/many?recurse&data&at={revision}"
    whole, page = get(target), get(target + "&limit=600")
    assert {node["path"]: node["data"] for node in whole["old_nodes"][1:]} == old and not whole["more"]
    rest = get(f"{target}&after={page['next']}")
    assert len(page["old_nodes"]) == 600 and page["old_nodes"] + rest["old_nodes"] == whole["old_nodes"]
    assert roll_back(f"config/many?recurse&to={revision}")["created"] == 701 and values("config/many") == old


@case
def the_log_has_authors_and_outlasts_the_recent_changes() -> None:
    def summary(query: str, user: str = "ann") -> list[tuple[str, str, str]]:
        changes = get("log/config/log?recurse&" + query, user)["changes"]
        return [(change["path"].rsplit("/")[-1], change["kind"], change.get("user")) for change in changes]

    first = put({"/config/log/a": "1", "/config/log/b": "1"})
    put({"/config/log/a": "2"}, "admin")
    ask("ann", "DELETE", "tree/config/log/b")
    expected = [("log", "created", "ann"), ("a", "created", "ann"), ("b", "created", "ann"),
                ("a", "modified", "admin"), ("b", "deleted", "ann")]
    assert summary("") == expected
    assert {user for _, _, user in summary("", "bob")} == {None}
    assert "address" not in get("log/config/log/a")["changes"][0]
    assert get("log/config/log/a", "admin")["changes"][0]["address"].startswith("127.")
    drop_recent_changes()
    put({"/config/log/c": "1"})
    expected.append(("c", "created", "ann"))
    assert summary("") == expected and summary("", "bob") == [("c", "created", None)]
    assert summary("last=2") == expected[-2:] and summary("last=4") == expected[-4:]
    assert [get(f"log/config/log?recurse&last={count}")["more"] for count in (5, 6)] == [True, False]
    assert [change["data"] for change in get("log/config/log/a?data")["changes"]] == ["1", "2"]
    for exact in False, True:
        seen, position, more = [], "&from_ordinal=0" * exact, True
        while more:
            page = get("log/config/log?recurse&all&limit=1" + position)
            seen, last, more = seen + page["changes"], page["changes"][-1], page["more"]
            position = (f"&from={last['revision']}&from_ordinal={last['ordinal'] + 1}" if exact
                        else f"&from={last['revision'] + 1}")
        assert seen == get("log/config/log?recurse")["changes"]
    # A client that follows the log learns of its gap, and is never led into one.
    get(f"log/config/log?recurse&from={first}", status=410)
    assert summary("limit=1") == expected[-1:]
    for query in "last=0", "last=10001", "last=1&from=1", "last=1&limit=1":
        get("log/config/log?" + query, status=400)


@case
def a_rollback_does_what_its_preview_showed_or_nothing() -> None:
    old = {"/config/app/edited": "good", "/config/app/removed": "good", "/config/app/same": "good"}
    good = put(old)
    put({"/config/app/edited": "bad", "/config/app/added": "bad"})
    bad = ask("ann", "DELETE", "tree/config/app/removed")["revision"]
    before, target = values("config/app"), f"config/app?recurse&to={good}"
    preview = roll_back(target + "&dry_run&data")
    assert [(step["action"], step.get("data")) for step in preview["changes"]] == [
        ("delete", None), ("update", "good"), ("create", "good")]
    roll_back(target, "cat", 403)
    roll_back(f"config/mistyped?recurse&to={good}", status=404)
    put({"/config/app/same": "good"})
    roll_back(f"{target}&if_revision={preview['revision']}", status=412)
    assert values("config/app") == before
    preview = roll_back(target + "&dry_run")
    put({"/config/elsewhere": "1"})
    assert roll_back(f"{target}&if_revision={preview['revision']}")["changes"] == preview["changes"]
    assert values("config/app") == old
    [change] = get("log/config/app/edited?last=1", "admin")["changes"]
    assert change["user"] == "ann" and change["address"].startswith("127."), change
    roll_back(f"{target}&if_revision={preview['revision']}", status=412)
    assert roll_back(target)["changes"] == [] == roll_back(f"config/app?to={bad}")["changes"]
    roll_back(f"config/app/edited?to={bad}")
    assert values("config/app") == {**old, "/config/app/edited": "bad"}
    for query in "", "to=soon", f"to={good}&if_revision={good + 999}":
        roll_back("config/app?" + query, status=400)
    roll_back(f"plain?to={good}", "admin", 410)


@case
def a_node_that_the_preview_kept_is_not_deleted() -> None:
    revision = put({"/config/held/a": "1"})
    ask("ann", "PUT", "tree/config/held/added", "", 201)
    lease = ask("admin", "POST", "leases?ttl=3600", status=201)["id"]
    ask("admin", "PUT", f"tree/config/held/added/child?lease={lease}", "", 201)
    preview = roll_back(f"config/held?recurse&to={revision}&dry_run")
    assert preview["deleted"] == 0
    ask("admin", "DELETE", f"leases/{lease}")
    roll_back(f"config/held?recurse&to={revision}&if_revision={preview['revision']}", status=412)


@case
def a_rollback_beyond_one_transaction_is_refused() -> None:
    revision = [put({f"/config/large/{number}": "x" * 800000}) for number in range(3)][-1]
    ask("ann", "DELETE", "tree/config/large?recurse")
    for query in "&dry_run", "":
        assert "synod rollback" in roll_back(f"config/large?recurse&to={revision}{query}", status=413)["message"]
    get("tree/config/large", status=404)


def routes_with(secret: str, user: str, revision: int) -> list[str]:
    """Return the requests for the past of /config/vault that reveal `secret`."""
    requests = [("GET", f"/v1/tree/config/vault{rest}at={revision}") for rest in ("/key?", "?recurse&data&")]
    requests += [("GET", f"/v1/log/config/vault{rest}data{query}") for rest in ("/key?", "?recurse&")
                 for query in ("", "&all", "&last=100", f"&from={revision}")]
    requests += [("POST", f"/v1/rollback/config/vault{rest}dry_run&data&to={revision}")
                 for rest in ("/key?", "?recurse&")]
    return [target for method, target in requests if secret.encode() in send(user, method, target)[2]]


def first_event(revision: int) -> bytes:
    with contextlib.closing(web.Client(HTTP["a"], "admin").keep_alive()) as connection:
        connection.request("GET", f"/v1/watch/config/vault?recurse&data&from={revision}")
        return bytes(next(line for line in connection.getresponse() if b"/config/vault/key" in line))


@case
def old_values_obey_rules_acls_and_forgetting() -> None:
    revision = put({"/config/vault/key": "hunter2", "/config/vault/open": "1"})
    put({"/config/vault/key": "rotated"})
    assert len(routes_with("hunter2", "cat", revision)) == 12
    drop_recent_changes()
    assert routes_with("hunter2", "bob", revision) == []
    synod("access", "grant", "cat", "none", "/config/vault/key")
    wait_until(lambda: routes_with("hunter2", "cat", revision) == [])
    assert get(f"tree/config/vault?recurse&at={revision}", "cat")["partial"]
    ask("admin", "PUT", "acl/config/vault/key", {"acl": [{"scheme": "world", "id": "anyone", "permissions": "w"}]})
    assert routes_with("hunter2", "ann", revision) == []
    revision = put({"/config/vault/key": "hunter3"}, "admin")
    put({"/config/vault/key": "rotated"}, "admin")
    assert routes_with("hunter3", "ann", revision) == [] and len(routes_with("hunter3", "admin", revision)) == 12
    assert b"hunter3" in first_event(revision)
    ask("ann", "DELETE", "versions/config/vault?recurse", status=403)
    assert ask("admin", "DELETE", "versions/config/vault")["forgotten"] == 0
    assert ask("admin", "DELETE", "versions/config/vault?recurse")["forgotten"] == 3
    assert routes_with("hunter3", "admin", revision) == [] and b"hunter3" not in first_event(revision)
    assert {"path": "/config/vault/key", "gone": True} in get(
        f"tree/config/vault?recurse&at={revision}", "admin")["old_nodes"]
    roll_back(f"config/vault?recurse&to={revision}", "admin", 410)


@case
def subtrees_are_kept_listed_and_measured() -> None:
    def metrics(user: str) -> dict[str, float]:
        lines = send(user, "GET", "/metrics")[2].decode().splitlines()
        return {line.split()[0]: float(line.split()[1]) for line in lines if line.startswith("synod_versions_")}

    ask("ann", "PUT", "versions/private", {"bytes_max": 8192}, 403)
    for path, body in ("private", {}), ("private", {"bytes_max": 1}), ("private", {"bytes_max": "1M"}), (
            "private*", {"bytes_max": 8192}), ("services", {"bytes_max": 8192}):
        ask("admin", "PUT", "versions/" + path, body, 400)
    ask("admin", "PUT", "versions/private", {"bytes_max": 8192})
    put({"/private": "1"}, "admin")
    [scope] = get("versions/private/a", "admin")["scopes"]
    assert (scope["path"], scope["bytes_max"], scope["versions"]) == ("/private", 8192, 1)
    measured = wait_until(lambda: metrics("admin"))
    assert [measured[f'synod_versions_{name}{{path="/private"}}'] for name in (
        "bytes", "bytes_max", "changes", "oldest_timestamp_seconds")] == [
        scope["bytes"], 8192, 1, scope["oldest_ms"] / 1000]
    assert metrics("bob") == {}
    synod("access", "grant", "bob", "none", "/private")
    synod("access", "grant", "bob", "read", "/")
    visible = wait_until(lambda: metrics("bob"))
    assert all('"/config"' in name for name in visible), visible
    assert "private" not in send("bob", "GET", "/v1/versions/")[2].decode()
    get("versions/private", "bob", 403)
    ask("admin", "PUT", "versions/private", {"bytes_max": 0})
    get(f"tree/private/a?at={scope['oldest_revision']}", "admin", 410)


run()
