"""Asks every interface what it makes of the stored records."""
import ipaddress
import json
import re

import records
import wire
from consul_edits import CALLERS
from documents import Dice
from member import Member, decoded, quote
from waiting import wait_until

A, PTR, TXT, AAAA, SRV = 1, 12, 16, 28, 33
DOCTOR_CHECKS = ("agent", "drain", "kept", "silent")


def library_views(member: Member, dice: Dice, service: str) -> None:
    member.call("resolve", [("service", service), ("all", 1)])
    for _ in range(6):
        arguments = dice.some(18, tag=dice.choice(records.TAGS), zone=dice.pick("east", ""), version="1")
        pair = dice.pick([("meta", "team")], [("meta", "rack"), ("value", "r1")], [], [], [], [])
        member.call("resolve", [("service", service), ("states", dice.pick(0, 31, dice.randrange(32))),
                                ("usable_only", dice.chance(50)), *arguments.items(), *pair])


def command_views(member: Member, dice: Dice, service: str) -> None:
    member.command("service", "show", service, "--json")
    member.command("service", "show", service)
    member.command("resolve", service, "--all", "--json")
    member.command("resolve", service, *dice.pick(["--all"], ["--all"], [], ["--json"], ["--tag", "blue"],
                                                  ["--zone", "east"], ["--meta", "team=x"]))
    member.command("resolve", service, "--health", ",".join(dice.sample(records.STATES, dice.pick(1, 1, 2))), "--json")


def http_views(member: Member, dice: Dice, service: str) -> None:
    narrowed = dice.pick("tag=blue", "tag=green", "zone=east")
    search = dice.pick("state=" + dice.pick(*records.STATES, "suspect", "malformed"), "silent=true", narrowed,
                       "search=" + dice.pick("disk", "team%3Dx", "i1", "10.77.0.7", "drained"))
    selector = dice.pick('Checks.Status == "critical"', '"blue" in Service.Tags', "Service.Weights.Warning == 3",
                         "Service.TaggedAddresses is not empty", 'Node.Meta.team == "x"')
    for target in (f"services/{service}", f"services/{service}?all", f"services/{service}?{narrowed}",
                   f"sd/{service}" + dice.pick("", "?all"), f"inventory/{service}", f"inventory/{service}?{search}",
                   f"health/service/{service}", f"health/service/{service}?passing", f"health/checks/{service}",
                   f"health/service/{service}?" + dice.pick("tag=BLUE", "tag=more", "filter=" + quote(selector)),
                   f"catalog/service/{service}"):
        member.http("GET", "/v1/" + target)
    member.event(f"/v1/resolve/{service}")


def dns_views(member: Member, dice: Dice, service: str, names: list[str]) -> None:
    for kind in (A, AAAA, SRV, TXT):
        member.dns(f"{service}.service.synod", kind)
    member.dns(f"_{service}._tcp.service.synod", PTR)
    member.dns(f"{dice.pick('blue', 'v1.2', 'more')}.{service}.service.synod", SRV)
    for name in dice.few(names, 2):
        member.dns(f"{name}.{service}.instance.synod", dice.pick(SRV, TXT))


def host_views(member: Member, dice: Dice) -> None:
    member.http("GET", "/v1/hosts")
    member.command("host", "list")
    member.command("host", "list", "--json")
    for target in ("hosts?search=" + dice.pick("dead", "drain", "web"), "catalog/nodes",
                   "catalog/nodes?node-meta=team:x", "health/state/any",
                   "health/state/" + dice.choice(records.STATUSES)):
        member.http("GET", "/v1/" + target)
    for node in records.NODES:
        for route in ("hosts", "health/node", dice.pick("catalog/node", "catalog/node-services")):
            member.http("GET", f"/v1/{route}/{node}")
        member.dns(f"{node}.node.synod", dice.pick(A, TXT))
    for address in dice.sample(records.ADDRESSES[:-1], 3):
        member.http("GET", f"/v1/hosts/{address}")
        member.dns(ipaddress.ip_address(address).reverse_pointer, PTR)


def agent_views(member: Member, dice: Dice) -> None:
    for source, headers, _ in CALLERS:
        for route in ("services", "checks", "service/" + dice.choice(records.IDS),
                      "health/service/id/" + dice.choice(records.IDS),
                      "health/service/name/" + dice.choice(records.SERVICES) + dice.pick("", "?format=text")):
            member.http("GET", "/v1/agent/" + route, source=source, headers=headers)


def summaries(member: Member) -> None:
    member.call("services")
    member.command("services")
    member.command("services", "--json")
    for target in ("services", "inventory", "inventory?silent=true", "catalog/services"):
        member.http("GET", "/v1/" + target)
    findings = json.loads(member.run("doctor", "--json").stdout)["findings"]
    member.note("synod doctor", "\n".join(json.dumps(row) for row in findings if row["check"] in DOCTOR_CHECKS))


def note_metrics(member: Member, pattern: str) -> None:
    """The member's own metrics are missing while it is too busy to report them."""
    def samples() -> list[str]:
        text = decoded(member.ok("GET", "/metrics"))
        return sorted(re.findall(rf"(?m)^synod_{pattern}\b.*", text))

    member.note("GET /metrics", "\n".join(wait_until(samples, f"/metrics has {pattern}")))


def note_views(member: Member, dice: Dice) -> None:
    member.ok("GET", "/v1/health/service/web?consistent")  # the local reads below now see every write
    stored = member.stored()
    member.note("stored", "\n".join(f"{path} {decoded(data)}" for path, data in stored.items()))
    member.note("zookeeper", "\n".join(f"{path} {decoded(member.zookeeper.ok(wire.get_data(path))[0] or b'')}"
                                       for path in dice.few(list(stored), 6)))
    for service in sorted({path.split("/")[2] for path in stored} - {"@nodes"}):
        library_views(member, dice, service)
        command_views(member, dice, service)
        http_views(member, dice, service)
        dns_views(member, dice, service, [path.split("/")[3] for path in stored if path.split("/")[2] == service])
    host_views(member, dice)
    agent_views(member, dice)
    summaries(member)
