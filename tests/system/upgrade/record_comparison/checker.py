"""The round in which the health checker runs: it copies the states of hosts, expires TTLs and probes."""
import itertools
import json

import consul_edits
import documents
import records
import views
from documents import Dice
from member import Member, decoded
from records import Fields
from waiting import wait_until

FAILED_HOST = "192.0.2.99"
SENTINELS = itertools.count()
EDITS_MAX = 18  # the checker delays a record that it has written 20 times in a row, and settle() would miss that write
HOSTS = [*records.CLIENTS, records.MEMBER, "db.example.com"]


def without_timers(record: Fields) -> Fields:
    """Remove what would make the checker act later, or never."""
    if "consul" in record:
        record["consul"]["format"] = 2
    if isinstance(checks := record.get("checks"), list) and isinstance(checks[0], dict):
        checks[:] = [{name: value for name, value in check.items()
                      if name not in ("deregister_after_ms", "protected", "silent_since_ms")}
                     | ({} if check["id"] == "_host" else {"kind": "external"})
                     for check in checks if check["id"] != "_heartbeat"]
    return record


def settle(member: Member) -> dict[str, bytes]:
    """Return the records once a host's failure has reached a new instance while nothing else has changed."""
    before = None
    while before != (stored := member.stored()):
        path = f"/v1/tree/services/sentinel/{next(SENTINELS)}"
        member.ok("PUT", path + "?parents", json.dumps({"address": FAILED_HOST, "port": 1}).encode())
        wait_until(lambda: b"_host" in member.ok("GET", path), "the checker copies the states of hosts", pause_s=0.001)
        member.ok("DELETE", path)
        before = stored
    return stored


def edit_host(member: Member, dice: Dice) -> None:
    host = dice.choice(HOSTS)
    node = "a" if host == records.MEMBER else host
    reason = dice.pick("", "kernel upgrade")
    action = dice.pick(*["check"] * 4, "drain", "undrain", "undrain", "rest", "uncheck")
    if action == "check":
        check = {"CheckID": dice.pick("c1", "c2", "é" * 60), "Name": "n", "Status": dice.choice(records.STATUSES)}
        consul_edits.CALLERS[0].put(member, "catalog/register", {"Node": node, "Address": host, "Check": check})
    elif action == "uncheck":
        consul_edits.CALLERS[0].put(member, "catalog/deregister", {"Node": node, "CheckID": "c1"})
    elif action == "rest":
        member.http(dice.pick("PUT", "DELETE"), f"/v1/host-drains/{host}")
    else:
        member.command("host", action, host, *(["--reason", reason] if action == "drain" and reason else []),
                       *dice.few(["--json"], 1))


def copy_host_states(member: Member, dice: Dice) -> None:
    consul_edits.CALLERS[0].put(member, "catalog/register", {
        "Node": FAILED_HOST, "Address": FAILED_HOST, "Check": {"Name": "down", "Status": "critical"}})
    for number in range(60):
        service, name = dice.choice(records.SERVICES[:2]), f"i{number}"
        record = dice.pick(records.native(dice), records.native(dice), records.curator(dice, service, name),
                           records.consul(dice, service, name))
        record = without_timers(record) | dice.some(90, address=dice.choice(HOSTS))
        member.ok("PUT", f"/v1/tree/services/{service}/{name}?parents", documents.spell(dice, record))
    before = settle(member)
    for _ in range(EDITS_MAX):
        edit_host(member, dice)
        stored = settle(member)
        member.note("writes", "\n".join(f"{path} {decoded(data)}" for path, data in stored.items()
                                        if before.get(path) != data))
        before = stored


def run_checks(member: Member, dice: Dice) -> None:
    """With a brake of 100, the result for one instance does not depend on when the others fall silent."""
    member.call("brake", [("service", "mail"), ("percent", 100)])
    awaited = {}
    for number in range(12):  # a TTL check that has no lease expires at once
        check = {"id": "c1", "kind": "ttl", "status": dice.pick("passing", "warning"), "source": "report",
                 "ttl_ms": 3600000, **dice.some(60, output=records.text(dice), since_ms=records.PAST_MS, name="n")}
        record = {"address": f"192.0.2.{100 + number}", "port": 80, "checks": [check],
                  "state": dice.mostly(check["status"], "draining", percent=25),
                  **dice.some(40, consul={"node": f"n{number}", "id": "i1", "service": "mail", "format": 2})}
        member.ok("PUT", f"/v1/tree/services/mail/ttl{number}", documents.spell(dice, record))
        awaited[f"/services/mail/ttl{number}"] = b'"expiry"'
    for number, (kind, target) in enumerate([("tcp", ":7480"), ("tcp", ":1"), ("http", ":7480/livez"),
                                             ("http", ":7480/v1/tree/missing")]):
        check = {"kind": kind, "target": ("http://" if kind == "http" else "") + records.MEMBER + target}
        member.http("PUT", f"/v1/services/mail/probe{number}", json.dumps(
            {"address": f"192.0.2.{200 + number}", "port": 80, "checks": [check]}).encode())
        awaited[f"/services/mail/probe{number}"] = b'"probe"'
    member.call("register_own", [("service", "mail"), ("id", "own"), ("address", "192.0.2.98"), ("port", 80),
                                 ("fails", 1)])
    awaited["/services/mail/own"] = b"failed_checks"
    for path, text in awaited.items():
        wait_until(lambda: text in member.ok("GET", "/v1/tree" + path), f"{path} has {text!r}")


def round_with_checker(member: Member, seed: str) -> None:
    dice = Dice(seed)
    copy_host_states(member, dice)
    run_checks(member, dice)
    settle(member)
    views.note_views(member, dice)
    member.call("deregister_own")
    member.command("host", "remove", dice.choice(records.CLIENTS))
    member.note("stored", "\n".join(settle(member)))
