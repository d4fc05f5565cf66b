"""Generates the edits of Consul's API: from clients without an agent, from a proxy, and as synod-agent sends them."""
import json
from typing import Any, NamedTuple, Optional

import records
from documents import Dice
from edits import Edit
from member import Member, quote
from records import Fields


class Caller(NamedTuple):
    source: str
    headers: dict[str, str]
    key: dict[str, str]  # an agent's further header for syncs and reports

    def put(self, member: Member, route: str, body: Any = None, with_key: bool = False) -> None:
        member.http("PUT", "/v1/" + route, None if body is None else json.dumps(body).encode(), self.source,
                    self.headers | (self.key if with_key else {}))

    def choose(self, member: Member, dice: Dice, route: str, others: list[str], *kinds: str) -> str:
        """Return an ID: mostly one that `route` lists for this caller, and that has one of `kinds` if any are given."""
        status, data = member.exchange("GET", "/v1/agent/" + route, None, self.source, self.headers)
        rows = json.loads(data) if status == 200 else {}
        listed = [name for name, row in rows.items() if row.get("Type") in kinds or dice.chance(15) or not kinds]
        return dice.choice(listed if listed and dice.chance(88) else others)


AGENTS = [Caller(agent.address, {"X-Synod-Agent": agent.identity, "X-Synod-Machine": f"{agent.node} boot1"},
                 {"X-Synod-Agent-Key": agent.key}) for agent in records.AGENTS]
CALLERS = [Caller(records.MEMBER, {}, {}), Caller(records.CLIENTS[0], {}, {}),
           Caller(records.CLIENTS[1], {"X-Synod-Machine": "m1 boot1"}, {}), *AGENTS]


def service(dice: Dice, name_field: str) -> Fields:
    return {name_field: dice.mostly(dice.choice(records.SERVICES), "my service"),
            "ID": dice.mostly(dice.choice(records.IDS[:3]), "web:1", ""),
            **dice.some(85, Port=dice.pick(80, 8080)),
            **dice.some(45, Address=dice.mostly(records.address(dice), "https://a/b"), Tags=records.tags(dice),
                        Meta=records.metadata(dice), TaggedAddresses=records.tagged_addresses(dice),
                        Weights={"Passing": dice.pick(1, 5), "Warning": dice.pick(0, 1, 3)},
                        EnableTagOverride=dice.chance(70))}


def agent_check(dice: Dice, id_field: str, check_id: Optional[str]) -> Fields:
    probe = {"Interval": "10s", **dice.some(25, Timeout="2s", TLSSkipVerify=True, SuccessBeforePassing=2,
                                            FailuresBeforeCritical=3)}
    kind = dice.pick(*[{"TTL": dice.pick("1h", "2h", "200h")}] * 3, {"TCP": "192.0.2.5:80", **probe},
                     {"GRPC": "192.0.2.5:80/s", **probe}, {"HTTP": "http://192.0.2.5/", **probe, **dice.some(
                         30, Method="POST", Header={"B": ["1", "2"], "A": ["3"]}, Body="é")})
    return {**({id_field: check_id} if check_id else {}), "Name": "Check é", **kind,
            **dice.some(35, Notes=records.text(dice), Status=dice.choice(records.STATUSES),
                        DeregisterCriticalServiceAfter="1h")}


def register_service(member: Member, dice: Dice) -> None:
    caller, body = dice.choice(CALLERS), service(dice, "Name")
    body["Checks"] = [agent_check(dice, "CheckID", dice.pick(None, name)) for name in dice.few(records.CHECK_IDS, 3)]
    route = "agent/service/register" + dice.pick("", "", "?replace-existing-checks")
    for _ in range(dice.pick(1, 1, 2)):  # a repeated registration must not write
        caller.put(member, route, body)


def edit_service(member: Member, dice: Dice) -> None:
    caller = dice.choice(CALLERS)
    name = quote(caller.choose(member, dice, "services", records.IDS))
    reason = dice.pick("", "&reason=" + quote(records.text(dice)[:500]))
    caller.put(member, "agent/service/" + dice.pick(
        f"deregister/{name}", *[f"maintenance/{name}?enable={value}{reason}" for value in ("true", "false") * 2]))


def register_check(member: Member, dice: Dice) -> None:
    caller = dice.choice(CALLERS)
    body = agent_check(dice, "ID", dice.choice(records.CHECK_IDS))
    caller.put(member, "agent/check/register",
               body | dice.some(60, ServiceID=caller.choose(member, dice, "services", records.IDS)))


def edit_check(member: Member, dice: Dice) -> None:
    caller = dice.choice(CALLERS)
    verb = dice.pick("pass", "warn", "fail", "update", "update", "update", "deregister")
    sequence = dice.some(70 if caller.key and verb == "update" else 0, Sequence=dice.randrange(10, 30))
    kinds = () if verb == "deregister" else ("http", "tcp", "grpc") if sequence else ("ttl",)
    name = quote(caller.choose(member, dice, "checks", records.CHECK_IDS, *kinds))
    if verb != "update":
        note = dice.pick("", "?note=n%C3%A9") if verb != "deregister" else ""
        caller.put(member, f"agent/check/{verb}/{name}{note}")
        return
    caller.put(member, f"agent/check/update/{name}",
               {"Status": dice.choice(records.STATUSES), "Output": records.text(dice), **sequence}, bool(sequence))


def maintain_node(member: Member, dice: Dice) -> None:
    value = dice.pick("true", "true&reason=repair", "false", "false")
    dice.choice(CALLERS).put(member, f"agent/maintenance?enable={value}")


def sync(member: Member, dice: Dice) -> None:
    caller = dice.choice(AGENTS)
    checks = {caller.choose(member, dice, "checks", records.CHECK_IDS): dice.choice(records.STATUSES) for _ in range(2)}
    node = {"Meta": dice.some(50, team="x", rack="r1"),
            "Addresses": [caller.source, *dice.few(records.ADDRESSES[5:7], 2)]}
    body = {"Join": dice.chance(80), "Sequence": dice.randrange(10, 30), **dice.pick(node, node, {}),
            **dice.some(70, Checks=checks),
            **dice.some(12, RemoveServices=[caller.choose(member, dice, "services", records.IDS)],
                        RemoveChecks=[*checks])}
    caller.put(member, "agent/sync", dice.mostly(body, {"Shutdown": True}, percent=10), with_key=True)


def catalog_node(dice: Dice) -> Fields:
    node = dice.choice(records.NODES)
    return {"Node": node, "Address": records.node_address(dice, node),
            **dice.some(35, ID=f"00000000-0000-0000-0000-00000000000{records.NODES.index(node)}",
                        TaggedAddresses=dice.some(60, wan="192.0.2.1", lan="192.0.2.2"))}


def catalog_check(dice: Dice, node: str, service_id: str) -> Fields:
    definition = dice.some(50, HTTP="http://192.0.2.5/", Interval="10s", Timeout="1s", Header={"A": ["1"]})
    return {"Node": node, "CheckID": dice.choice(records.CHECK_IDS), "Name": "Check",
            **dice.some(65, ServiceID=service_id),
            **dice.some(60, Status=dice.choice(records.STATUSES), Output=records.text(dice), Notes="n",
                        Definition=definition)}


def catalog_register(member: Member, dice: Dice) -> None:
    body, instance = catalog_node(dice), service(dice, "Service")
    body |= dice.some(80, Service=instance) | dice.some(25, SkipNodeUpdate=True, NodeMeta=records.metadata(dice))
    body["Checks"] = [catalog_check(dice, body["Node"], instance["ID"]) for _ in range(dice.pick(0, 1, 2))]
    for _ in range(dice.pick(1, 1, 2)):
        CALLERS[0].put(member, "catalog/register", body)


def catalog_deregister(member: Member, dice: Dice) -> None:
    node = dice.choice(records.NODES)
    part = dice.pick({"ServiceID": dice.choice(records.IDS[:3])}, {"CheckID": dice.choice(records.CHECK_IDS)})
    CALLERS[0].put(member, *dice.mostly(("catalog/deregister", {"Node": node, **part}), ("agent/force-leave/" + node,),
                                        ("catalog/deregister", {"Node": node}), percent=20))


def transaction(member: Member, dice: Dice) -> None:
    node, instance = catalog_node(dice), service(dice, "Service")
    parts = {"Node": {"Node": node | dice.some(40, Meta={"team": "x"})},
             "Service": {"Node": node["Node"], "Service": instance},
             "Check": {"Check": catalog_check(dice, node["Node"], instance["ID"])}}
    CALLERS[0].put(member, "txn", [{kind: {"Verb": dice.mostly("set", "get", "delete", percent=25), **part}}
                                   for kind, part in dice.some(70, **parts).items()])


EDITS: dict[Edit, int] = {register_service: 16, edit_service: 8, register_check: 6, edit_check: 14, maintain_node: 3,
                          sync: 7, catalog_register: 8, catalog_deregister: 3, transaction: 5}
