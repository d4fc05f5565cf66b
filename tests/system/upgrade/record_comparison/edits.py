"""Generates the edits of Synod's own interfaces, and writes of whole records."""
import json
from typing import Any, Callable

import documents
import records
import wire
from documents import Dice
from member import Member, quote
from records import Fields

Edit = Callable[[Member, Dice], None]
KINDS = {"http": 1, "tcp": 2, "command": 3, "grpc": 5, "ttl": 6, "external": 7}
DAY_MS = 86400000
ODD_URLS = ["https://[fd00::5]:8443/a?b=c#d", "HTTP://192.0.2.5", "http://u:p@192.0.2.5:81?q", "http://192.0.2.5:0/",
            "http://192.0.2.5:65535", "http://192.0.2.5:65536/", "http://:80/", "http://[fd00::5/", "http://a b/",
            "ftp://192.0.2.5/", "http://192.0.2.5:/", "http://192.0.2.5/a b", "http://192.0.2.5#f", "http://a/é",
            *("http://192.0.2.5/".ljust(size, "x") for size in (2048, 2049))]
ODD_TARGETS = ["192.0.2.5", "[fd00::5]:80", "fd00::5:80", ":80", "h:0", "h:65535", "h:65536", "h:8x",
               "h:80/a.B", "h:80/", ""]


def target(member: Member, dice: Dice) -> tuple[str, str, list[str]]:
    """Return a service, an id and its checks: mostly those of a stored instance."""
    service = dice.choice(records.SERVICES)
    stored = member.stored(f"/services/{service}")
    if not stored or dice.chance(15):
        return service, dice.mostly(dice.choice(records.IDS), "-bad", "x" * 63, "x" * 64), records.CHECK_IDS
    path = dice.choice(list(stored))
    checks = dict(documents.parse(stored[path]) or []).get("checks")
    ids = [dict(item).get("id") for item in documents.containers(checks) if isinstance(item, documents.Members)]
    return service, path.split("/")[3], [name for name in ids if isinstance(name, str) and name] or records.CHECK_IDS


def check_definition(dice: Dice, ids: list[str]) -> Fields:
    def limit(usual: Any, *limits: Any) -> Any:
        return dice.mostly(usual, *limits, percent=10)

    kind = dice.mostly(dice.pick(*["ttl", "external", "http"] * 2, "tcp", "grpc"), "command", percent=1)
    probe = dice.some(30, interval_ms=limit(5000, 999, 1000, DAY_MS, DAY_MS + 1),
                      timeout_ms=limit(2000, DAY_MS, DAY_MS + 1),
                      successes_before_passing=limit(2, 65535, 65536), failures_before_warning=dice.pick(1, 2, 3),
                      failures_before_critical=limit(2, 65535, 65536), tls_skip_verify=True,
                      tls_server_name=limit("db.example.com", "a b"))
    headers = limit({"X-B": ["2", "1"], "Accept": "a"}, {"a b": "c"}, {"A": "a\nb"}, {"": "v"}, {"A": "a\tb"},
                    *({"A": ["v"] * count} for count in (64, 65)), *({"A": "v" * size} for size in range(8187, 8193)))
    fields = {
        "ttl": {"ttl_ms": limit(dice.pick(3600000, 7200000), 0, 999, 7 * DAY_MS, 7 * DAY_MS + 1)},
        "http": {"target": dice.mostly("http://192.0.2.5/health", *ODD_URLS, percent=30), **probe, **dice.some(
            30, method=limit("POST", "a b", "get"), headers=headers, disable_redirects=True,
            body=limit("é", "x" * 16384, "x" * 16385))},
        "tcp": {"target": dice.mostly("192.0.2.5:80", *ODD_TARGETS, percent=25), **probe,
                **dice.some(30, use_tls=True)},
    }
    fields["grpc"] = fields["tcp"]
    return {"kind": kind, **fields.get(kind, {}), **dice.some(2, **fields["http"], **fields["ttl"], use_tls=True),
            **dice.some(75, id=dice.mostly(dice.choice(ids), "_host", "", "a\n", "x" * 512, "x" * 513)),
            **dice.some(30, name=limit("Name é", "x" * 512, "x" * 513), notes=records.text(dice),
                        deregister_after_ms=limit(3600000, 999, 1000), output=records.text(dice),
                        status=dice.mostly(dice.choice(records.STATUSES), "starting"))}


def registration(dice: Dice, ids: list[str]) -> Fields:
    checks = [check_definition(dice, ids + records.CHECK_IDS[:2]) for _ in range(dice.pick(0, 1, 1, 1, 2, 3))]
    checks = dice.mostly(checks, *([{"kind": "external"}] * count for count in (3, 32, 33)), percent=4)
    large = dice.some(3, metadata={"large": "x" * dice.randrange(64000, 65600)})
    return records.native_fields(dice) | large | ({"checks": checks} if checks else dice.some(
        50, state=dice.choice(records.STATES)))


def library_arguments(fields: Fields) -> list[tuple[str, Any]]:
    """Translate the JSON form of an instance or a check into arguments for library.c."""
    arguments: list[tuple[str, Any]] = []
    for name, value in fields.items():
        if name == "kind":
            arguments.append(("definition", KINDS[value]))
        elif name in ("state", "status"):
            arguments.append(("health" if name == "state" else name, records.STATES.index(value)))
        elif name == "tags":
            arguments += [("tag", tag) for tag in value]
        elif name in ("metadata", "headers"):
            for key, items in value.items():
                for item in items if isinstance(items, list) else [items]:
                    arguments += [("meta" if name == "metadata" else "header", key), ("value", item)]
        elif name != "checks":
            arguments.append((name, value))
    return arguments + [pair for check in fields.get("checks", []) for pair in library_arguments(check)]


def library_register(member: Member, dice: Dice) -> None:
    service, name, ids = target(member, dice)
    arguments = [("service", service), *dice.some(92, id=name).items(), ("keep", dice.chance(30)),
                 *library_arguments(registration(dice, ids))]
    for _ in range(dice.pick(1, 1, 2)):  # a repeated registration must not write
        member.call("register", arguments)


def library_edit(member: Member, dice: Dice) -> None:
    service, name, ids = target(member, dice)
    function = dice.pick(*["report"] * 5, *["drain", "undrain"] * 3, "services_drain", "deregister", "services_remove")
    member.call(function, [("service", service), ("id", name), ("status", dice.mostly(dice.pick(0, 1, 3), 2, 4)),
                           *dice.some(75, check=dice.choice(ids),
                                      output=dice.mostly(records.text(dice), "a\udcffb\udcc3")).items()])


def library_own_instance(member: Member, dice: Dice) -> None:
    fields = records.native_fields(dice) | dice.some(50, state=dice.choice(records.STATES))
    member.call("register_own", [("service", "own"), *dice.some(50, id="i1").items(), *library_arguments(fields)])
    member.call("resolve", [("service", "own"), ("all", 1)])
    member.call("deregister_own")


def rest_register(member: Member, dice: Dice) -> None:
    service, name, ids = target(member, dice)
    body, source = documents.spell(dice, registration(dice, ids), 10, dice.chance(5)), dice.choice(records.CLIENTS)
    for _ in range(dice.pick(1, 1, 2)):
        member.http("PUT", f"/v1/services/{service}/{quote(name)}", body, source)


def rest_edit(member: Member, dice: Dice) -> None:
    service, name, ids = target(member, dice)
    path = f"{service}/{quote(name)}"
    report = ("PUT", f"/v1/reports/{path}" + dice.pick("", "?check=" + quote(dice.choice(ids))),
              dice.some(75, status=dice.choice(records.STATUSES), output=records.text(dice)))
    drain = ("PUT", f"/v1/drains/{path}", dice.some(60, reason=records.text(dice)))
    undrain = ("DELETE", f"/v1/drains/{path}", {})
    method, route, body = dice.pick(*[report, drain, undrain] * 2, ("DELETE", f"/v1/services/{path}", {}))
    member.http(method, route, json.dumps(body).encode() if body else None)


def command_edit(member: Member, dice: Dice) -> None:
    service, name, ids = target(member, dice)
    name = dice.mostly(name, *records.IDS, percent=25)  # may be an ID of Consul's API
    reason = dice.pick([], ["--reason", records.text(dice)])
    check = dice.pick("ttl:1h", "external", "tcp:192.0.2.5:80", "http://192.0.2.5/")
    member.command("service", *dice.pick(
        ["drain", service, name, *reason], ["undrain", service, name], ["undrain", service, name, "--json"],
        ["report", service, name, dice.choice(records.STATUSES), *dice.few(ids, 1), *reason], ["remove", service, name],
        ["add", service, "--id", name, "--address", dice.choice(records.ADDRESSES), "--port", "80", "--tag", "blue",
         "--check", check, *dice.few(["--keep-checks", "--json"], 2)]))


def curator_write(member: Member, dice: Dice) -> None:
    service, name = dice.choice(records.SERVICES), dice.choice(records.IDS)
    path, data = f"/services/{service}/{name}", documents.spell(dice, records.curator(dice, service, name), 10)
    requests = dice.pick([wire.set_data(path, data)], [wire.delete(path), wire.create(path, data, wire.EPHEMERAL)])
    member.note(f"zookeeper {path}", str([member.zookeeper.call(request).error for request in requests]), repr(data))


def store(member: Member, path: str, data: bytes) -> None:
    member.http("PUT", f"/v1/tree{quote(path)}?parents", data)


def store_instance(member: Member, dice: Dice, names: int = 8) -> None:
    service = dice.choice(records.SERVICES)
    name = dice.mostly(f"i{dice.randint(1, names)}", "@odd", "a:b", "A.b_c-d", "x" * 63, "x" * 64)
    data = documents.spell(dice, records.instance(dice, service, name), 25)
    store(member, f"/services/{service}/{name}", documents.corrupt(dice, data) if dice.chance(8) else data)


def store_host(member: Member, dice: Dice) -> None:
    node, address = dice.choice(records.NODES), dice.choice(records.ADDRESSES[1:-1])
    name, record = dice.mostly((node.lower(), records.host(dice, node)), ("@" + address, records.alias(dice, address)),
                               percent=25)
    store(member, f"/services/@nodes/{name}", documents.spell(dice, record, 20))


def rewrite(member: Member, dice: Dice) -> None:
    """Change a stored record.  Only this gives odd contents to the records that Consul's API has named."""
    stored = member.stored("/services/" + dice.pick(*records.SERVICES, "@nodes"))
    path = dice.choice(list(stored)) if stored else ""
    if not (document := documents.parse(stored.get(path, b""))):
        return
    if dice.chance(40):
        health = records.health(dice, (records.heartbeat(dice),) if dice.chance(30) else ())
        document = documents.Members([pair for pair in document if pair[0] not in health] + list(health.items()))
    member.ok("PUT", f"/v1/tree{quote(path)}", documents.spell(dice, document, 40))


def set_brake(member: Member, dice: Dice) -> None:
    member.call("brake", [("service", dice.choice(records.SERVICES)), ("percent", dice.pick(0, 1, 30, 50, 99, 100))])


EDITS: dict[Edit, int] = {  # with their frequencies
    library_register: 10, library_edit: 16, library_own_instance: 2, rest_register: 8, rest_edit: 8, command_edit: 4,
    curator_write: 3, store_instance: 6, store_host: 1, rewrite: 12, set_brake: 1}
