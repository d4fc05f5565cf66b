"""Sequences for the areas agent, catalog and checks."""

from urllib.parse import quote

from generator import Generator
from steps import Step, get, put, session

NAMES = ("web", "db", "Order-Service")
ODD_NAMES = ("my_service.v2", "a b", "a:b", "größe", "n" * 70)
IDS = ("web", "web-1", "db:5432", "Two")
ODD_IDS = ("a/b", "a b", "größe", "100%", "..x", "i" * 150)
NODES = ("ext1", "ext2")
ADDRESSES = ("10.0.0.1", "10.0.0.2", "fd00::1", "db.test")
ODD_ADDRESSES = ("https://shop.test/api", "10.0.0.1:9100", "[::1]")
STATUSES = ("passing", "warning", "critical")
TAGS = (None, [], ["blue"], ["blue", "v1"], ["v1", "Green"], ["a=b", "a b"], ["blue", "blue"], [""],
        [None, "blue"], [f"e-{number}" for number in range(70)] + ["blue"])
META = (None, {}, {"version": "1"}, {"version": "2", "rack": ""}, {"version": None})
SERVICE_FILTERS = ('%sPort == 80', '"blue" in %sTags', '%sMeta.version == "1"', '%sTags is empty', '%sID matches "^w"',
                   'not (%sPort == 80)', '"version" in %sMeta', '%sNonsense == 1', '%sPort ==')
CHECK_FILTERS = ('Status == "passing"', 'ServiceName != "web" and Status != "critical"', '"web" in ServiceID',
                 'ServiceID is not empty')


class Services(Generator):
    def begin(self):
        self.names = self.sample(NAMES, 2) + ([self.choice(ODD_NAMES)] if self.chance(0.15) else [])
        self.ids = self.sample(IDS, 2) + ([self.choice(ODD_IDS)] if self.chance(0.3) else [])
        self.name_of = {name: self.choice(self.names) for name in self.ids}
        self.checks = ["extra"]
        return ()

    def end(self):
        yield get("catalog/services")
        for name in self.names:
            yield get("health/service/" + name)

    def id(self):
        return self.choice(self.ids)

    def name(self, service_id=None):
        return self.name_of[service_id] if service_id else self.choice(self.names)

    def check_id(self):
        return self.choice(self.checks[-4:])

    def service_fields(self):
        return {**self.fields(0.8, Port=[80, 80, 8080, 65535, 0], Address=ADDRESSES),
                **self.fields(0.5, Tags=TAGS, Meta=META), **self.fields(0.1, Address=ODD_ADDRESSES),
                **self.fields(0.12, Weights=[{"Passing": 10, "Warning": 1}, {"Passing": 3, "Warning": 0}],
                              EnableTagOverride=[False],
                              TaggedAddresses=[{"grpc": {"Address": "10.9.9.9", "Port": 9}}])}

    def write(self, step):
        yield self.watched(step, ("health/service/" + self.name(),), ("health/service/" + self.name(), "passing"),
                           ("catalog/service/" + self.name(),), ("catalog/services",), ("health/state/any",))
        if self.chance(0.5):
            yield get("health/service/" + self.name(), member=self.any_member())

    def filter(self, expressions, prefix=""):
        return self.maybe(0.15, "filter=" + quote(self.choice(expressions).replace("%s", prefix)))

    def read_catalog(self):
        name = self.mostly([self.name()], [self.name().upper(), "missing", ""], 0.12)
        tags = self.maybe(0.25, self.choice(["tag=blue", "tag=blue&tag=v1", "tag=green", "tag=none", "tag="]))
        meta = self.maybe(0.08, self.choice(["node-meta=rack:r1", "node-meta=rack:r2", "node-meta=rack"]))
        passing = self.maybe(0.4, self.mostly(["passing", "passing=1", "passing=true"], ["passing=false", "passing=x"]))
        node = self.mostly(NODES + self.AGENTS, ["nowhere", "", "EXT1"])
        yield from self.variants(self.choice([
            get("health/service/" + name, tags, meta, passing, self.filter(SERVICE_FILTERS, "Service.")),
            get("health/service/" + name, passing),
            get("catalog/service/" + name, tags, meta, self.filter(SERVICE_FILTERS, "Service")),
            get("health/checks/" + name, meta, self.filter(CHECK_FILTERS)),
            get("health/state/" + self.mostly(STATUSES + ("any",), ["", "nonsense"]), meta, self.filter(CHECK_FILTERS)),
            get("catalog/services", meta),
            self.choice([get("health/node/" + node), get("catalog/node/" + node), get("catalog/node-services/" + node),
                         get("catalog/nodes", meta), get("catalog/datacenters")])]))


class Agent(Services):
    def ttl_check(self):
        return {"TTL": self.mostly(["1h"], ["720h"]), **self.fields(0.6, Status=STATUSES),
                **self.fields(0.2, Name=["alive"], Notes=["a note"], DeregisterCriticalServiceAfter=["90m"])}

    def register(self):
        service_id = self.id()
        body = {"ID": service_id, "Name": self.name(service_id), **self.service_fields()}
        count = self.choice([0, 1, 1, 2])
        if count == 1:
            body["Check"] = self.ttl_check()
            self.checks.append("service:" + service_id)
        elif count == 2:
            body["Checks"] = [self.ttl_check(), {**self.ttl_check(), **self.fields(0.5, CheckID=["own-" + service_id])}]
            self.checks += [f"service:{service_id}:1", body["Checks"][1].get("CheckID", f"service:{service_id}:2")]
        if self.chance(0.1):
            body = {field.lower(): value for field, value in body.items()}
        replace = self.maybe(0.15, "replace-existing-checks=true")
        if replace:  # see the rule maintenance-stays
            yield put("agent/service/maintenance/" + service_id, "enable=false")
        yield from self.write(put("agent/service/register", replace, body=body))

    def rename(self):
        """Consul's checks keep the old name of their service, so this service has none."""
        for name in self.sample(self.names, 2):
            yield from self.write(put("agent/service/register", body={"ID": "renamed", "Name": name, "Port": 80}))
        yield get("catalog/services")

    def register_oddly(self):
        body = {"ID": "odd", "Name": "web", "Port": 80}
        yield put("agent/service/register", body=self.choice(["", "{", "[]", {}, {"Name": "web"}] + [
            {**body, field: value} for field, values in dict(
                Name=["", 5], Port=["80", -1, 70000], Tags=["blue", [1]], Address=["0.0.0.0", "::"], Unknown=[1],
                Meta=[{"": "x"}, {"a b": "x"}, {"consul-x": "x"}, {"k": "v" * 513}, {"k": 1}],
                Weights=[{"Passing": 0, "Warning": 1}, {"Passing": 70000, "Warning": 1}], Checks=[[], None],
                Check=[{}, None, {"TTL": "soon"}, {"TTL": "1h", "Status": "fine"}, {"Name": "no kind"},
                       {"HTTP": "http://127.0.0.1:${port:open}/"}, {"TCP": "127.0.0.1:${port:open}"},
                       {"TTL": "1h", "HTTP": "http://127.0.0.1:${port:open}/", "Interval": "10s"},
                       {"Args": ["true"], "Interval": "10s"}]).items() for value in values]))
        yield get("agent/service/odd")

    def register_check(self):
        service_id = self.mostly(self.ids, ["missing"])
        body = {**self.ttl_check(), "Name": "extra", "ServiceID": service_id, "ID": "extra-" + service_id}
        self.checks.append(body["ID"])
        if self.chance(0.1):
            del body[self.choice(["Name", "TTL"])]
        yield from self.write(put("agent/check/register", body=body))

    def report(self):
        check = self.check_id()
        yield from self.write(self.choice([
            put(f"agent/check/{self.choice(['pass', 'warn', 'fail'])}/{check}", self.maybe(0.4, "note=disk%20full")),
            put("agent/check/update/" + check, body={"Status": self.mostly(STATUSES, ["fine", ""]),
                                                     **self.fields(0.5, Output=["ok", "größe\n<b>"])})
        ])._replace(member=self.any_member()))

    def maintain(self):
        enable = self.mostly(["enable=true", "enable=false"], ["", "enable=maybe", "enable=1"])
        path = "agent/service/maintenance/" + self.id()
        yield from self.write(put(path, enable, self.maybe(0.5, "reason=upgrade"), member=self.any_member()))

    def change_node(self):
        yield from self.write(self.choice([
            put("agent/check/register", body={"Name": "disk", "TTL": "1h", "Status": self.choice(STATUSES)}),
            put(f"agent/check/{self.choice(['pass', 'fail', 'deregister'])}/disk"),
            put("agent/maintenance", self.choice(["enable=true", "enable=true&reason=reboot", "enable=false", ""]))]))

    def deregister(self):
        path = self.choice(["service/deregister/" + self.id(), "check/deregister/" + self.check_id()])
        yield from self.write(put("agent/" + path, member=self.any_member()))

    def read_agent(self):
        yield self.choice([get("agent/services", self.filter(SERVICE_FILTERS)), get("agent/service/" + self.id()),
                           get("agent/checks", self.filter(CHECK_FILTERS)), get("agent/checks"),
                           get("agent/health/service/" + self.choice(["id/" + self.id(), "name/" + self.name()]),
                               self.maybe(0.3, "format=text"))])

    ACTIONS = ((12, register), (1, rename), (2, register_oddly), (4, register_check), (12, report), (4, maintain),
               (4, deregister), (3, change_node), (14, read_agent), (8, Services.read_catalog))


class Catalog(Agent):
    def external_check(self, node, service_id):
        return {"Node": node, "CheckID": f"{self.choice(['ping', 'load'])}-{service_id}", "Name": "external",
                "ServiceID": service_id, **self.fields(0.9, Status=STATUSES),
                **self.fields(0.3, Output=["ok", "slow"], Notes=["a note"])}

    def node(self):
        name = self.choice(NODES)
        number = NODES.index(name) + 1
        return {"Node": name, "Address": f"10.1.0.{number}", "NodeMeta": {"rack": f"r{number}"}}

    def register_external(self):
        body, service_id = self.node(), self.id()
        body["Service"] = {"ID": service_id, "Service": self.name(service_id), **self.service_fields()}
        checks = [self.external_check(body["Node"], service_id) for _ in range(2)]
        body.update(self.choice([{}, {"Check": checks[0]}, {"Checks": checks}]))
        yield from self.write(put("catalog/register", body=body, member=self.any_member()))

    def update_external(self):
        body = self.node()
        body["Check"] = self.external_check(body["Node"], self.id())
        yield from self.write(put("catalog/register", body=body, member=self.any_member()))

    def deregister_external(self):
        part = self.choice([{"ServiceID": self.id()}, {"CheckID": "ping-" + self.id()}, {}])
        yield from self.write(put("catalog/deregister", body={"Node": self.choice(NODES), **part},
                                  member=self.any_member()))

    def bad_external(self):
        body = {**self.node(), "Service": {"Service": "web"}}
        yield put("catalog/deregister", body=self.choice(["", "{", {}, {"Node": "ext1", "Datacenter": "dc2"}]))
        yield put("catalog/register", body=self.choice([
            "", "{", {}, {**body, "Node": ""}, {**body, "Address": ""}, {**body, "Service": {"ID": "nameless"}},
            {**body, "Datacenter": "dc2"}]))

    def catalog_operation(self):
        """Consul skips some operations that should fail, such as a cas that creates on a missing node."""
        node, service_id = self.node(), self.id()
        name = node["Node"]
        service = {"ID": service_id, "Service": self.name(service_id), **self.service_fields()}
        service.pop("TaggedAddresses", None)  # this version of Consul loses them in a transaction
        check = self.external_check(name, self.choice([service_id, ""]))
        verb = self.mostly(["set", "set", "get", "delete"], ["cas", "delete-cas", "append"])
        stale = {"ModifyIndex": 1} if "cas" in verb else {}
        fields = {"Node": name, "Address": node["Address"], "Meta": node["NodeMeta"]}
        setting = {"Node": {"Verb": "set", "Node": fields}}
        return self.choice([
            [{"Node": {"Verb": verb, "Node": {**fields, **stale}}}],
            [setting, {"Service": {"Verb": verb, "Node": name, "Service": {**service, **stale}}}],
            [{"Check": {"Verb": verb, "Check": {**check, **stale}}}]])

    def transact(self):
        operations = [operation for _ in range(self.choice([1, 1, 2])) for operation in self.catalog_operation()]
        yield from self.write(put("txn", body=operations, member=self.any_member()))

    ACTIONS = ((12, register_external), (10, transact), (3, update_external), (3, deregister_external),
               (1, bad_external), (4, Agent.register), (3, Agent.report), (1, Agent.maintain), (1, Agent.deregister),
               (30, Services.read_catalog))


class Checks(Generator):
    """Checks that the server runs.  All of a sequence run at once, because each round takes an interval."""

    STATUS = {200: "passing", 204: "passing", 429: "warning", 404: "critical", 500: "critical", 503: "critical"}

    def checks(self):
        """Yield (check ID, definition, the status that it must reach)."""
        address = "127.0.0.1:${port:open}"
        for number, code in enumerate(self.codes):
            thresholds = self.fields(0.25, SuccessBeforePassing=[2], FailuresBeforeCritical=[2], Method=["GET", "POST"])
            yield f"http{number}", {"HTTP": f"http://{address}/{number}", **thresholds}, self.STATUS[code]
        strict = {"HTTP": f"http://{address}/strict"}
        yield "strict", {**strict, "Method": "POST", "Header": {"X-Probe": ["yes"]}}, "passing"
        yield "unmet", strict, "critical"
        yield "refused", {"HTTP": "http://127.0.0.1:${port:closed}/"}, "critical"
        yield "open", {"TCP": address}, "passing"
        yield "closed", {"TCP": "127.0.0.1:${port:closed}"}, "critical"
        yield "ttl", {"TTL": "1s"}, "critical"

    def register(self, name, definition, status):
        """The check begins with another status than it must reach."""
        timing = {} if "TTL" in definition else {"Interval": "1s", "Timeout": "30s"}
        initial = {} if status == "passing" else {"Status": "passing"}
        return put("agent/service/register", body={"Name": name, "Address": "127.0.0.1", "Port": 80,
                                                   "Check": {"CheckID": name, **definition, **timing, **initial}})

    def sequence(self, length):
        self.codes = [200] + self.sample(list(self.STATUS), 4)
        checks = list(self.checks())
        return [
            *(Step("TARGET", f"/{number}", code) for number, code in enumerate(self.codes)),
            *(self.register(*check) for check in checks),
            get("health/state/any", until=[{"CheckID": name, "Status": status} for name, _, status in checks]),
            *(get("health/service/" + name, self.maybe(0.5, "passing"), member=self.any_member())
              for name, _, _ in checks),
            put("session/create", save="s1", body={"Checks": ["http0"], "LockDelay": "0s"}),
            put("kv/leader", "acquire=" + session("s1")), Step("TARGET", "/0", 500),
            get("health/checks/http0", until=[{"Status": "critical"}]), get("session/list", settle=True),
            get("kv/leader"), put("agent/check/pass/open")]
