"""Generates stored records of every format.  The names come from small sets, so that records and edits meet."""
import hashlib
import uuid
from typing import Any, NamedTuple

from documents import Dice, Raw

Fields = dict[str, Any]

MEMBER = "10.77.0.1"
SERVICES = ["web", "db", "mail", "Web"]
IDS = ["i1", "i2", "i3", "i4", "i5"]
CHECK_IDS = ["c1", "c2", "ttl", "service:i1", "disk é"]
STATES = ["passing", "warning", "starting", "critical", "draining"]
STATUSES = ["passing", "warning", "critical"]
CLIENTS = ["10.77.0.7", "10.77.0.8"]
TAGS = ["blue", "Blue", "green", "v1.2", "é"]
PAST_MS = 1700000000000
LEASE_TTL_MAX_MS = 7 * 24 * 3600 * 1000


class Agent(NamedTuple):
    node: str
    address: str

    @property
    def key(self) -> str:
        return hashlib.sha256(self.node.encode()).hexdigest()

    @property
    def id(self) -> str:
        return str(uuid.UUID(bytes=hashlib.blake2b(self.key.encode(), digest_size=16).digest()))

    @property
    def identity(self) -> str:
        return f"{self.id} {self.node} {self.address}"


AGENTS = [Agent("host1", "10.77.0.11"), Agent("Host2", "10.77.0.12")]
ADDRESSES = [MEMBER, *CLIENTS, *(agent.address for agent in AGENTS), "192.0.2.5", "fd00::5", "db.example.com"]
NODES = ["a", *CLIENTS, *(agent.node for agent in AGENTS), "db.example.com"]


def text(dice: Dice) -> str:
    return dice.mostly(dice.pick("", "ok", "disk 91% full", 'a "b" \\ /', "two\nlines\t\x01\x7f", "é€😀"),
                       "x" * 4095 + "é", "x" * 4096, "é\n" * 1500, "\x01" * 700, "x" * 4095 + "\n", percent=3)


def address(dice: Dice) -> str:
    return dice.mostly(dice.choice(ADDRESSES), "0.0.0.0", "::", "", "a b", "https://a/b", "h:80", "FD00:0::5", "[::1]",
                       "DB.example.com", "a_b-c", "x" * 253, "x" * 254, "x" * 256, "fe80::1%eth0")


def tags(dice: Dice) -> list[str]:
    return dice.mostly(dice.few(TAGS, 3), ["", "blue"], ["a\n"], ["blue", "blue"], ["a,b c"], ["x" * 300],
                       [f"t{n}" for n in range(70)])


def metadata(dice: Dice) -> dict[str, str]:
    return dice.mostly(dice.some(40, team="x", rack=dice.pick("r1", "", 'é"\n'), zone="meta", version="9"),
                       {"": "v"}, {"a\n": "v"}, {"a b": "v"}, *({f"k{n}": "v" for n in range(n)} for n in (64, 65)))


def native_fields(dice: Dice) -> Fields:
    return {**dice.some(97, address=address(dice), port=dice.mostly(dice.pick(80, 8080), 0, 1, 65535, 65536)),
            **dice.some(45, weight=dice.mostly(dice.pick(1, 7, 100), 0, 65535, 65536), tags=tags(dice),
                        zone=dice.mostly(dice.pick("east", "west"), "", "é", "a\n"), version=dice.pick("1", "2.0"),
                        metadata=metadata(dice))}


def check_result(dice: Dice, check_id: str) -> Fields:
    since = dice.mostly(PAST_MS + dice.randrange(3), 0, 2**53, 2**53 + 2, -1)
    kind = dice.pick("ttl", "ttl", "external", "external", "http", "tcp", "grpc")
    is_silent = kind != "external" and dice.chance(35)
    source = "expiry" if kind == "ttl" else "probe"
    result = {"id": check_id, **dice.some(30, name="Name é", notes=text(dice)),
              "kind": dice.mostly(kind, "command", "other", percent=1),
              "status": "critical" if is_silent else dice.mostly(dice.pick("passing", *STATUSES), *STATES, percent=2),
              **dice.some(60, output=text(dice)),
              "source": source if is_silent else dice.mostly(dice.pick("initial", "report", source), "self", percent=1),
              "since_ms": since, **dice.some(40, deregister_after_ms=3600000)}
    if kind == "ttl":
        result |= {"ttl_ms": dice.pick(3600000, 3600000, LEASE_TTL_MAX_MS), **dice.some(30, extra_ttl_ms=5000),
                   **dice.some(40, lease=dice.mostly("900000000001", str(2**64 - 1), "9" * 20, "1x", percent=30))}
    if is_silent or dice.chance(10):
        result |= dice.some(85, silent_since_ms=dice.mostly(since, 5)) | dice.some(35, protected=True, dormant=True)
    return result | dice.some(12, unproven_since_ms=dice.mostly(since, 5, percent=25))


def host_check(dice: Dice) -> Fields:
    node = dice.choice(NODES).lower()
    output = dice.pick(f"host {node} is drained", f"host {node} is drained", f"host {node} has the critical check 'c1'")
    return {"id": "_host", "name": "Host", "kind": "tcp", "status": dice.mostly("critical", "warning", percent=20),
            "output": dice.mostly(output, output + " ", "host"), "source": "probe", "since_ms": PAST_MS,
            **dice.some(15, silent_since_ms=PAST_MS, protected=True, own_checks=dice.pick(None, [1]),
                        own_enabled=dice.pick(None, True), own_sharing={"expected": True}),
            **dice.some(40, own_state=dice.choice(STATES))}


def heartbeat(dice: Dice) -> Fields:
    silence = {"status": "critical", "source": "expiry", "silent_since_ms": PAST_MS, **dice.some(30, protected=True)}
    return {"id": "_heartbeat", "kind": "ttl", "since_ms": PAST_MS, "ttl_ms": 30000,
            **dice.pick({"status": "passing", "source": "report"}, silence, {"status": "critical", "source": "report"})}


def failure(dice: Dice, number: int) -> Fields:
    return {"id": f"check-{number}", "kind": dice.mostly(dice.pick("http", "tcp", "command", "function"), "grpc"),
            "status": dice.mostly(dice.pick("warning", "critical"), "passing"), "output": text(dice), "source": "self",
            "since_ms": dice.mostly(PAST_MS, 0, -1, 2**53, 2**53 + 2, percent=20)}


def derived_state(checks: list[Fields]) -> str:
    def state(check: Fields) -> str:
        if check["status"] != "critical":
            return check["status"]
        return "warning" if check.get("protected") else "starting" if check["source"] == "initial" else "critical"
    return max(map(state, checks), key=STATES.index)


def health(dice: Dice, more_checks: tuple[Fields, ...] = ()) -> Fields:
    """Return the state, the checks and the drain.  They mostly agree."""
    ids = dice.mostly(dice.few(CHECK_IDS, 3) if dice.chance(70) else [],
                      *([f"c{n}" for n in range(count)] for count in (31, 32, 33)), percent=2)
    checks = [check_result(dice, name) for name in ids] if len(ids) < 31 else [
        {"id": name, "kind": "external", "status": "passing", "source": "report"} for name in ids]
    checks += [*more_checks, *([host_check(dice)] if dice.chance(15) else [])]
    state = derived_state(checks) if checks and dice.chance(90) else dice.pick("passing", "passing", *STATES)
    if dice.chance(15):
        state = "draining"
    fields = dice.some(90, state=state) | ({"checks": checks} if checks else dice.some(10, checks=[1, "own"]))
    if state == "draining" or dice.chance(5):
        fields |= dice.some(55, maintenance=text(dice), undrained_state=dice.choice(STATES))
    if dice.chance(25 if len(checks) < 2 else 5):
        fields["failed_checks"] = [failure(dice, n) for n in range(dice.mostly(dice.pick(1, 2), 8, 9, percent=15))]
    return fields


def native(dice: Dice) -> Fields:
    return native_fields(dice) | health(dice) | dice.some(10, sharing=dice.some(70, expected=True, token="t"))


def curator(dice: Dice, service: str, name: str) -> Fields:
    spring = {"@class": "ZookeeperInstance", "id": name, "metadata": {
        **metadata(dice), **dice.some(60, instance_status=dice.pick("UP", "OUT_OF_SERVICE"))}}
    return {"name": service, "id": name, "address": address(dice), "port": dice.pick(80, 80, None),
            "sslPort": dice.pick(None, 443, dice.pick(0, 1, 65535, 65536, 1.5)),
            "payload": dice.pick(None, "text", {"@class": "X", "k": "v", "ssl_port": "1", "n": 1}, spring, spring),
            "registrationTimeUTC": PAST_MS, "serviceType": "DYNAMIC", "uriSpec": None,
            **dice.some(50, enabled=dice.chance(50)), **dice.some(10, metadata=metadata(dice)),
            **(health(dice) if dice.chance(30) else {})}


def definition(dice: Dice) -> Fields:
    """A check's Definition, as the catalog stores it."""
    return dice.some(40, HTTP="http://192.0.2.5/", TCP="192.0.2.5:80", Method="POST", Body="b", Interval=10**10,
                     Timeout=10**9, Header={"A": ["1", "2"]}, TLSSkipVerify=True, TLSServerName="n", GRPC="h:1",
                     DeregisterCriticalServiceAfter=6 * 10**10)


def tagged_addresses(dice: Dice) -> Fields:
    return {name: {"Address": value, **dice.some(80, Port=dice.pick(0, 81))} for name, value in dice.some(
        45, lan_ipv4=dice.choice(CLIENTS), lan_ipv6="fd00::7", wan="192.0.2.9", grpc="grpc://h:9").items()}


def owner(dice: Dice, node: str) -> tuple[Fields, tuple[Fields, ...]]:
    """Return the fields of "consul" that say who wrote a record of `node`, and its heartbeat if it has one."""
    for agent in AGENTS:
        if agent.node == node and dice.chance(80):
            checks = {name: {"kind": dice.pick("http", "tcp", "grpc", "script"), **dice.some(70, sequence=17)}
                      for name in dice.few(CHECK_IDS, 3)}
            return {"host": agent.identity, **dice.some(70, agent_checks=checks)}, (heartbeat(dice),)
    if dice.chance(35):
        return {"catalog": True}, ()
    return dice.some(85, host=node if node in CLIENTS else MEMBER), (heartbeat(dice),) if dice.chance(20) else ()


def node_address(dice: Dice, node: str) -> str:
    known = {"a": MEMBER, **{agent.node: agent.address for agent in AGENTS}}
    return dice.mostly(known.get(node, node), *ADDRESSES)


def consul(dice: Dice, service: str, name: str) -> Fields:
    node = dice.choice(NODES)
    fields, beats = owner(dice, node)
    fields = {"node": node, **dice.some(95, node_address=node_address(dice, node), id=dice.pick(*IDS, "web:1"),
                                        service=dice.mostly(service, "other", "my service"), instance=name,
                                        format=dice.mostly(2, 1, 3, Raw("2.0"))), **fields,
              **dice.some(25, address_omitted=True, tags=["", *tags(dice)],
                          tagged_addresses=tagged_addresses(dice), weight_warning=dice.pick(0, 3, 65536),
                          enable_tag_override=dice.chance(80), address=dice.pick("https://a/b", "h:80"),
                          definitions={check: definition(dice) for check in dice.few(CHECK_IDS, 3)})}
    record = native_fields(dice)
    for absent in dice.some(15, port=None, address=None):
        record.pop(absent, None)
    return {**record, "consul": fields, **health(dice, beats)}


def first_consul_format(dice: Dice, service: str) -> Fields:
    """A record of release 0.2.0."""
    node = dice.choice(NODES[:3])
    return {**native_fields(dice), "state": dice.choice(STATES), "consul": {
        "node": node, "node_address": node_address(dice, node), "id": dice.choice(IDS), "service": service,
        **dice.some(70, check_id=dice.choice(CHECK_IDS), check_name="Old", notes="n", status=dice.choice(STATUSES),
                    output=text(dice), ttl_ms=3600000), **dice.some(25, maintenance=text(dice), catalog=True)}}


def host(dice: Dice, node: str) -> Fields:
    fields, beats = owner(dice, node)
    fields = {"node": node, "format": 2, **fields, **dice.some(
        35, node_id=dice.choice(AGENTS).id, tagged_addresses=dice.some(60, wan="192.0.2.1", lan="192.0.2.2"),
        definitions={"c1": definition(dice)}, machine=dice.pick("m1 boot1", "m2"), former_nodes={"c1": "a"},
        check_hosts=dice.some(60, c1=dice.choice(CLIENTS), _node_maintenance=dice.choice(CLIENTS)),
        addresses=dice.few(ADDRESSES[1:-1], 2))}
    return {"address": node_address(dice, node), **dice.some(40, metadata=metadata(dice)), "consul": fields,
            **health(dice, beats)}


def alias(dice: Dice, of_address: str) -> Fields:
    return {"address": of_address, "consul": {"node": dice.choice(AGENTS).node, "format": 2}}


def instance(dice: Dice, service: str, name: str) -> Fields:
    kind = dice.randrange(100)
    if kind < 40:
        return native(dice)
    if kind < 80:
        return consul(dice, service, name)
    return curator(dice, service, name) if kind < 93 else first_consul_format(dice, service)
