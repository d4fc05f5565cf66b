"""Sequences from several hosts, for the areas hosts, host-sessions, host-addresses, host-checks and dns."""

from ipaddress import ip_address
from typing import Iterable, Iterator

from agents import CONTAINERS, HOST_NODES, SECOND_ADDRESSES, TARGET_PORT
from generate_keys import SESSIONS, Keys, Sessions
from generate_services import ADDRESSES, NAMES, NODES, ODD_ADDRESSES, STATUSES, Agent, Catalog
from generator import Generator
from hosts import ENSEMBLE_HOST
from steps import Step, dns, get, put, session

Steps = Iterator[Step]
HOSTS = range(1 + len(HOST_NODES))


class Spread(Generator):
    """Each action comes from a random host and goes through random members.  All hosts use the same IDs."""

    AGENTS = ("a",) + HOST_NODES

    def on(self, host: int, steps: Iterable[Step]) -> list[Step]:
        offset = self.any_member()
        return [step._replace(host=host, member=step.member + offset) for step in steps]

    def place(self, steps: Iterable[Step]) -> list[Step]:
        return self.on(self.choice(HOSTS), steps)


class Hosts(Spread, Catalog):
    def begin(self) -> Steps:
        super().begin()
        same_file = list(self.register())
        for host in self.sample(HOSTS, 3):
            yield from self.on(host, same_file)

    def end(self) -> Steps:
        yield from super().end()
        yield get("health/state/any")
        for host in HOSTS:
            yield from self.on(host, [get("agent/services"), get("agent/checks")])

    def service_fields(self) -> dict:
        fields = super().service_fields()
        if self.chance(0.5):
            fields.pop("Address", None)
        return fields

    def read_node(self) -> Steps:
        route = self.choice(["health/node/", "catalog/node/", "catalog/node-services/"])
        yield self.choice([get("agent/self"), get("catalog/nodes")] + 2 * [get(route + self.choice(self.AGENTS))])

    ACTIONS = ((12, Agent.register), (1, Agent.rename), (4, Agent.register_check), (10, Agent.report),
               (5, Agent.maintain), (5, Agent.deregister), (10, Agent.change_node), (2, Catalog.register_external),
               (1, Catalog.deregister_external), (10, Agent.read_agent), (10, Agent.read_catalog), (8, read_node))


class HostAddresses(Hosts):
    """Consul's agent serves its host from any address.  Here containers on the members' host send any request, and
    each other host publishes a second address, from which it then manages those services."""

    def publish(self, host: int, step: Step) -> Step:
        if step.route != "agent/service/register":
            return step
        body = {name.lower(): value for name, value in step.body.items()}
        return step._replace(body={**body, "address": (ENSEMBLE_HOST, *SECOND_ADDRESSES)[host]})

    def source(self, host: int, step: Step) -> str:
        if host == 0:
            return self.choice(("", *CONTAINERS))
        is_about_service = step.route.startswith(("agent/service", "agent/check/")) and \
            not step.route.endswith("/register") and not step.path.endswith("/disk")
        return self.maybe(0.7, SECOND_ADDRESSES[host - 1]) if is_about_service else ""

    def on(self, host: int, steps: Iterable[Step]) -> list[Step]:
        return [self.publish(host, step)._replace(source=self.source(host, step)) for step in super().on(host, steps)]

    ACTIONS = ((10, Agent.register), (3, Agent.register_check), (10, Agent.report), (8, Agent.maintain),
               (8, Agent.deregister), (4, Agent.change_node), (10, Agent.read_agent), (4, Hosts.read_node))


class HostSessions(Spread, Sessions):
    def register_disk(self) -> Step:
        return put("agent/check/register", body={"Name": "disk", "TTL": "1h", "Status": "passing"})

    def begin(self) -> Steps:
        self.keys = ["leader"]  # Synod ends sessions one by one, so the indexes of several keys would differ
        for host, name in zip(self.sample(HOSTS, 3), SESSIONS):
            yield from self.on(host, [self.register(), self.register_disk(), self.bound_session(name)])

    def bound_session(self, name: str, **fields: str) -> Step:
        checks = self.choice([{"Checks": ["c1"]}, {"Checks": ["serfHealth", "disk", "c2"]}, {"NodeChecks": ["disk"]},
                              {"ServiceChecks": [{"ID": "c1"}]}])
        return put("session/create", save=name, body={"LockDelay": "0s", **checks, **fields})

    def bind(self) -> Steps:
        name = self.choice(SESSIONS)
        yield put("session/destroy/" + session(name))
        yield self.bound_session(name, **self.fields(0.3, Node=self.AGENTS, Behavior=["delete"]))
        yield put("kv/" + self.key(), "acquire=" + session(name), member=self.any_member())

    def change_node(self) -> Steps:
        yield self.choice([put(f"agent/check/{verb}/disk") for verb in ("warn", "fail", "fail", "deregister")] + [
            self.register_disk(), self.register(), put("agent/maintenance", "enable=true"),
            put("agent/service/maintenance/held", "enable=true")])
        yield get("session/list", settle=True, member=self.any_member())

    def read_node(self) -> Steps:
        yield get("session/node/" + self.choice(self.AGENTS))

    ACTIONS = ((8, bind), (4, Sessions.create), (8, change_node), (5, Sessions.change_check), (4, read_node),
               (3, Sessions.use), (4, Keys.lock_key), (2, Keys.read_key))


class HostChecks(Spread):
    """Every client host registers the same check of `localhost`, and one host's server fails it."""

    def sequence(self, length: int) -> list[Step]:
        failing = self.choice(HOST_NODES)
        check = {"HTTP": f"http://localhost:{TARGET_PORT}/{failing}", "Interval": "1s", "Timeout": "30s",
                 "Status": "warning"}
        register = put("agent/service/register", body={"Name": "web", "Port": TARGET_PORT, "Check": check})
        results = [{"Node": node, "Status": "critical" if node == failing else "passing"} for node in HOST_NODES]
        reads = [get("health/service/web", "passing"), get("agent/checks"), dns("web.service.consul", "A")]
        return [*(step for host in HOSTS[1:] for step in self.on(host, [register])),
                get("health/checks/web", until=results), *(step for host in HOSTS for step in self.on(host, reads))]


class Dns(Hosts):
    TYPES = ("A", "A", "A", "SRV", "SRV", "AAAA", "ANY")
    ODD_TYPES = ("TXT", "TXT", "CNAME", "MX", "PTR", "NS", "SOA")
    IP_ADDRESSES = ADDRESSES[:3] + HOST_NODES + ("10.77.0.1", "10.1.0.1", "10.2.0.1", "10.9.9.9")

    def begin(self) -> Steps:
        # Of several host names, each server would pick a random one for its CNAME.
        self.host_name = self.choice(["db.test", "backend.service.consul", "ext0.node.consul"])
        yield put("catalog/register", body={"Node": "ext0", "Address": "10.2.0.1", "Service": {"Service": "backend"},
                                            "NodeMeta": {"rack": "r0", "rfc1035-note": "plain text"}})
        yield put("catalog/register", body={"Node": "named.ext", "Address": self.host_name,
                                            "Service": {"Service": "alias", "Port": 80}})
        yield from super().begin()

    def end(self) -> Steps:
        return (dns(name + ".service.consul", kind) for name in self.names[:2] for kind in ("A", "SRV"))

    def service_fields(self) -> dict:
        fields = {**super().service_fields(), **self.fields(0.6, Tags=[["blue", "v1.2"], ["Green", "blue"]])}
        if fields.get("Address") in ("db.test", *ODD_ADDRESSES):  # see the rule dns-address-text
            fields["Address"] = self.host_name
        if "Weights" in fields:  # of two instances at one address and port, a random one would give its weight
            fields.update(Address="", Port=self.randrange(10000, 60000))
        return fields

    def label(self) -> str:
        """Choose a service that is probably registered, and whose name is valid in DNS."""
        return self.choice([name for name in self.name_of.values() if name in NAMES] or NAMES)

    def ttl_check(self) -> dict:
        return {"TTL": "1h", "Status": self.mostly(["passing"], STATUSES, 0.5)}

    def write(self, step: Step) -> Steps:
        yield step
        yield dns(self.label() + ".service.consul", self.choice(["A", "SRV"]), member=self.any_member())

    def ask(self, name: str, types: tuple = TYPES) -> Steps:
        name += self.mostly(["", "", ".dc1"], [".dc2"], 0.03) + ".consul"
        yield dns(name.upper() if self.chance(0.1) else name, self.mostly(types, self.ODD_TYPES, 0.15),
                  self.maybe(0.3, "tcp"))

    def ask_service(self) -> Steps:
        name = self.mostly([self.label()], ["consul", "backend", "alias", "alias", "missing"], 0.25)
        tag = self.mostly(["blue", "blue", "green"], ["none"])
        if self.chance(0.2):  # Consul knows the form without "service" only for this type
            return self.ask(f"_{name}._{self.choice(['tcp', tag])}", ("SRV",))
        return self.ask(self.choice([name, name, f"{tag}.{name}", f"v1.2.{name}", f"_{name}._{tag}",
                                     f"_{name}._{self.mostly(['tcp'], ['udp'])}"]) + ".service")

    def ask_node(self) -> Steps:
        name = self.choice(self.AGENTS + NODES + ("ext0", "named.ext"))
        return self.ask(name + ".node", ("A", "A", "AAAA", "ANY", "TXT"))

    def ask_address(self) -> Steps:
        return self.ask(ip_address(self.choice(ADDRESSES[:3])).packed.hex() + ".addr", ("A", "AAAA", "ANY"))

    def ask_reverse(self) -> Steps:
        yield dns(ip_address(self.choice(self.IP_ADDRESSES)).reverse_pointer, "PTR")

    def ask_zone(self) -> Steps:
        yield self.choice([dns("consul", "SOA"), dns("consul", "NS"), dns(self.choice([
            "consul", "service.consul", "node.dc1.consul", "web.consul", "web.query.consul", "web.connect.consul",
            "other.test"]), "A")])

    ACTIONS = ((6, Agent.register), (3, Agent.report), (2, Agent.maintain), (1, Agent.deregister),
               (4, Agent.change_node), (2, Catalog.register_external), (1, Catalog.deregister_external),
               (30, ask_service), (10, ask_node), (3, ask_address), (6, ask_reverse), (3, ask_zone))
