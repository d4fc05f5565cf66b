"""The driver of consul_machines.sh.  The same steps run on Synod and on Consul, at the same time."""
import contextlib
import http.client
import json
import os
import sys
import uuid

import web
from driver import DIRECTORY as WORK, HTTP, case, run, setup_synod
from hosts import Host
from proxy import start_proxy
from waiting import wait_until

LISTENER = "import socket\nserver = socket.create_server(('', 8080))\nwhile True: server.accept()[0].close()"


class Boot(Host):
    """One run of a machine."""

    def __init__(self, fleet, number, name):
        super().__init__(fleet.first + number)
        self.fleet, self.number, self.name = fleet, number, name
        fleet.running.append(self)
        fleet.start_agent(self)
        self.start(sys.executable, "-Sc", LISTENER)
        wait_until(lambda: self.ok("GET", "/v1/status/leader"), name + " has a leader")

    def attempt(self, method, target, body):
        with self.entered(), contextlib.suppress(OSError, http.client.HTTPException), \
                contextlib.closing(http.client.HTTPConnection("127.0.0.1", 8500, timeout=20)) as connection:
            status, _, data = web.exchange(connection, method, target, body, self.fleet.headers)
            assert status in (200, 500, 503), (target, status, data)
            return [json.loads(data or "null")] if status == 200 else None

    def ok(self, method, target, body=None):
        return wait_until(lambda: self.attempt(method, target, body), f"{self.name}: {method} {target}")[0]

    def register(self, service, **fields):
        self.ok("PUT", "/v1/agent/service/register", {"Name": service, "Port": 8080, **fields})

    def lock(self):
        session = self.ok("PUT", "/v1/session/create", {})["ID"]
        assert self.ok("PUT", f"/v1/kv/app/{self.name}?acquire={session}")

    def power_off(self):
        self.fleet.running.remove(self)
        self.close()

    def successor(self, name=None):
        return Boot(self.fleet, self.number, name or self.name)


class Synod:
    first, headers, running = 10, {"X-Consul-Token": os.environ["TOKEN"]}, []

    def start_agent(self, boot):
        start_proxy(boot, boot.name, uuid.uuid4().hex, list(HTTP.values()))

    def node(self, boot):
        return boot.address

    def change_leader(self):
        members = json.loads(setup_synod("-q", "status", "--json"))["members"]
        setup_synod("-q", "--timeout", "60", "member", "transfer",
                    next(row["name"] for row in members if row["role"] != "leader"))

    def wait_before_reboot(self, is_dead):
        """A new boot is recognized however soon it comes."""

    def drain_from_afar(self, boot):
        def machine():
            record = json.loads(setup_synod("-q", "get", "/services/@nodes/" + boot.address))
            return record["consul"].get("machine", "")
        setup_synod("-q", "--timeout", "60", "host", "drain", boot.address)
        wait_until(lambda: machine().startswith(boot.name + " "), lambda: f"{boot.name} is drained, not '{machine()}'")

    def restart_leader(self):
        """The script restarts member a, which then knows no earlier heartbeat."""
        print("a", flush=True)
        wait_until((WORK / "restarted").exists, "member a has restarted, and leads")


class Consul:
    first, headers, running = 30, {}, []

    def start_agent(self, boot):
        role = ("-server", "-bootstrap") if boot.number == 0 else ("-retry-join", f"10.77.0.{self.first}")
        with open(f"{WORK}/consul-{boot.name}.log", "a") as log:
            boot.start("consul", "agent", *role, "-node", boot.name, "-bind", boot.address, "-retry-interval", "1s",
                       "-data-dir", f"{WORK}/consul-{boot.name}", "-hcl", "disable_update_check=true",
                       stdout=log, stderr=log)

    def node(self, boot):
        return boot.name

    def change_leader(self):
        """It has one server."""

    def wait_before_reboot(self, is_dead):
        wait_until(is_dead, "Consul has noticed the crash")

    def drain_from_afar(self, boot):
        """Only a running agent can start its maintenance."""
        if boot in self.running:
            boot.ok("PUT", "/v1/agent/maintenance?enable=true")

    def restart_leader(self):
        """It has one server."""


def scenario(fleet):
    steady, dead, rebooted, drained, retired, reused = (
        Boot(fleet, *entry) for entry in enumerate(("steady", "dead", "rebooted", "drained", "retired", "reused")))
    scrapped = [Boot(fleet, number, f"scrapped-{number}") for number in (6, 7, 8)]

    def expect(service, *boots):
        def passing():
            return sorted(row["Node"]["Address"] for row in steady.ok("GET", f"/v1/health/service/{service}?passing"))
        wait_until(lambda: passing() == sorted(boot.address for boot in boots),
                   lambda: f"{type(fleet).__name__} returns {[boot.name for boot in boots]}, not {passing()}")

    def serf_health(target, boot):
        return [(row["Status"], row["ServiceID"]) for row in steady.ok("GET", target)
                if (row["CheckID"], row["Node"]) == ("serfHealth", fleet.node(boot))]

    def is_dead(boot):
        return serf_health("/v1/health/state/critical", boot) == [("critical", "")]

    def is_locked(boot):
        return bool(steady.ok("GET", "/v1/kv/app/" + boot.name)[0].get("Session"))

    for boot in steady, dead, rebooted, drained, retired:
        boot.register("web")
    for boot in dead, *scrapped:
        boot.register("api")
    reused.register("web", Check={"TCP": reused.address + ":8080", "Interval": "1s"})
    expect("web", steady, dead, rebooted, drained, retired, reused)
    for boot in steady, rebooted:
        boot.lock()
    for boot in drained, retired:
        boot.ok("PUT", "/v1/agent/maintenance?enable=true")
    expect("web", steady, dead, rebooted, reused)
    assert serf_health("/v1/health/node/" + fleet.node(dead), dead) == [("passing", "")]
    assert serf_health("/v1/health/checks/web", dead) == []
    assert dead.ok("GET", "/v1/agent/checks") == {}
    fleet.change_leader()

    for boot in dead, rebooted, drained, retired, reused, *scrapped:
        boot.power_off()
    fleet.wait_before_reboot(lambda: all(map(is_dead, (rebooted, retired, reused, *scrapped))))
    rebooted, drained = rebooted.successor(), drained.successor()
    newcomers = [retired.successor("new-1"), reused.successor("new-2")]
    # A drain means the machine that was last at the address, whether it is dead or has no registration yet.
    fleet.drain_from_afar(scrapped[0])
    fleet.restart_leader()
    idle = scrapped[2].successor("idle")
    fleet.drain_from_afar(idle)
    fleet.drain_from_afar(scrapped[1])
    newcomers += scrapped[0].successor("new-3"), scrapped[1].successor("new-4")
    for boot in newcomers:
        boot.register("billing")
        assert list(boot.ok("GET", "/v1/agent/services")) == ["billing"]
    for boot in drained, idle:
        boot.register("late")
    expect("billing", *newcomers)
    if isinstance(fleet, Synod):  # the node of an address still has the registrations of its earlier machine
        for boot in newcomers:
            assert serf_health("/v1/health/state/any", boot) == [("passing", "")], boot.name
    expect("web", steady, rebooted)
    expect("api")
    wait_until(lambda: is_dead(dead) and not is_locked(rebooted), "the crashed machines have lost check and lock")
    expect("late")

    dead = dead.successor()
    expect("web", steady, dead, rebooted)
    expect("api", dead)
    drained.ok("PUT", "/v1/agent/maintenance?enable=false")
    expect("late", drained)
    # Consul's gossip can suspect a live agent on a busy machine.
    assert is_locked(steady) or isinstance(fleet, Consul)


@case
def with_synod():
    scenario(Synod())


@case
def with_consul():
    scenario(Consul())


try:
    run(workers=2)
finally:
    for machine in Synod.running + Consul.running:
        machine.power_off()
