"""The driver of discovery_upgrade.sh.  The hosts begin with the proxy configuration in $OLD_SOURCES."""
import concurrent.futures
import contextlib
import http.client
import os
import subprocess
import sys
import threading
import time
from typing import Any, Iterator

import synod
from comparison import Comparison
from deployment import Deployment
from driver import case, run
from lookups import Lookups, endpoints, get
from model import Machine, State, set_state
from programs import CLI, DETECTION_S, HEARTBEAT_S, MEMBERS, PKI, Boot, Member
from steps import run_steps
from waiting import wait_until
from web import Client

STEADY_S = 60  # the timeout of what must not fall silent
# The kinds of each service's instances on the three hosts that are cut off. The release keeps them all.
KEPT = {"sessions": ["session"] * 3, "checks": ["ttl", "tcp", "consul-ttl"], "standby-sessions": ["session"] * 3,
        "standby-checks": ["consul-tcp"] * 3, "last-sessions": ["session"] * 2, "last-checks": ["ttl"] * 2}


class Scenario:
    def __init__(self, deployment: Deployment, client: synod.Client) -> None:
        self.deployment, self.client, self.services = deployment, client, deployment.services
        self.working, self.drained, *self.lost = (deployment.add_machine(f"10.77.0.{n}") for n in range(11, 16))
        self.admin = Client(MEMBERS[-1].http, "admin")

    def start(self, service: str, kind: str, machine: Machine) -> None:
        self.deployment.start(service, kind, machine, detection_s=DETECTION_S if machine in self.lost else STEADY_S)

    def rest(self, service: str) -> set[str]:
        return {row["id"] for row in self.admin.ok("GET", f"/v1/services/{service}?all")["instances"]
                if row["state"] in ("passing", "warning")}

    def start_instances(self) -> None:
        for service, kinds in {**KEPT, "replaced": ["session"] * 3}.items():
            for kind, machine in zip(kinds, self.lost):
                self.start(service, kind, machine)
        for machine in self.working, self.drained:
            for kind in "consul", "consul-ttl", "consul-tcp":
                self.start("consul-clients", kind, machine)
            for kind in "session", "curator", "ttl":
                self.start("native-clients", kind, machine)
        # Only the maintenance keeps these from ending their service's outage.
        self.start("standby-sessions", "consul", self.drained)
        self.start("standby-checks", "consul", self.drained)
        self.start("replaced", "session", self.working)
        self.start("last-sessions", "session", self.lost[2])
        self.start("last-checks", "ttl", self.lost[2])
        for name, service in self.services.items():
            service.update()
            wait_until(lambda: len(self.rest(name)) == len(service.instances), f"{name} has started")

    def cause_outages(self) -> None:
        """The release keeps the last two instances of a larger service, and silent ones beside a healthy one."""
        for name in "last-sessions", "last-checks":
            self.deployment.crash(self.services[name].instances[-1])
            self.services[name].update()
        wait_until(lambda: len(self.rest("last-sessions")) == len(self.rest("last-checks")) == 2, "the third ones fail")
        time.sleep(2 * DETECTION_S + 2)  # so that it is an earlier failure
        for machine in self.lost:
            self.deployment.cut(machine)
        for service in self.services.values():
            set_state([instance for instance in service.healthy() if not instance.answer()], State.KEPT)
        time.sleep(3 * DETECTION_S + 2)
        self.deployment.set_maintenance(self.drained, True)

    def take_locks(self) -> None:
        for number, machine in enumerate((self.working, self.drained)):
            host = self.deployment.boots[machine.address]
            host.start(CLI, "-q", "--credentials", str(PKI / "server/credentials"), "lock", f"/app/native-{number}",
                       "--session-timeout", str(STEADY_S), "--", "sleep", "1000", stdout=subprocess.DEVNULL)
            host.consul.send("PUT", "/v1/session/create", {"Name": host.name})
            session = wait_until(lambda: [row for row in self.admin.ok("GET", "/v1/session/list")
                                          if row["Name"] == host.name])[0]
            assert "serfHealth" in str(session), f"the session does not depend on the proxy: {session}"
            host.consul.send("PUT", f"/v1/kv/app/consul-{number}?acquire={session['ID']}")
        wait_until(lambda: len(self.holders()) == 8 and all(self.holders().values()), lambda: str(self.holders()))

    def holders(self) -> dict[str, Any]:
        """Return the sessions behind the locks and the instances that must last."""
        found = {row["Key"]: row.get("Session") for row in self.admin.ok("GET", "/v1/kv/app/consul-?recurse")}
        for name in self.client.names("/app"):
            if name.startswith("native-"):
                found[name] = self.client.names(f"/app/{name}")
        for instance in self.services["native-clients"].instances:
            if instance.kind in ("session", "curator"):
                found[instance.id] = self.client.stat(f"/services/native-clients/{instance.id}").stat.owner
        return found

    def check(self, name: str, interface: str, answer: set[str]) -> None:
        """The release applies maintenance only to Consul's registrations, and only in gateways."""
        service = self.services[name]
        optional = {instance.endpoint for instance in service.instances
                    if instance.machine is self.drained and name == "native-clients"}
        assert answer - optional == service.lookup(), \
            f"{interface} of {name} returns {sorted(answer)} instead of {sorted(service.lookup())}"

    def observe(self, member: Member, lookups: list[Lookups], stop: threading.Event) -> int:
        """Check every answer of MEMBER's gateways, also the first ones after its restart. Return their number."""
        count, broken = 0, set()
        while not stop.wait(0.1 if broken else 1):
            for each in lookups:
                try:
                    answers = [(name, answer) for name, subscription in each.subscriptions.items()
                               for answer in subscription.answers]
                    for name, answer in answers:
                        self.check(each.service, f"{name} at {member.http}", answer)
                    if each in broken or any(subscription.end.done() for subscription in each.subscriptions.values()):
                        each.subscribe()
                        count += len(answers)
                    for lookup in each.rest, each.prometheus, each.consul_passing, each.dns:
                        self.check(each.service, f"{lookup.__name__} at {member.http}", lookup())
                        count += 1
                    broken.discard(each)
                except (OSError, http.client.HTTPException, StopIteration, subprocess.CalledProcessError):
                    each.connection.close()
                    broken.add(each)
        assert not broken, f"{member.http} does not respond"
        return count

    @contextlib.contextmanager
    def observed(self) -> Iterator[None]:
        stop = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(len(MEMBERS)) as pool:
            observers = [pool.submit(self.observe, member,
                                     [Lookups(name, member, self.client) for name in self.services], stop)
                         for member in MEMBERS]
            try:
                yield
            finally:
                stop.set()
            print(sum(observer.result() for observer in observers), "answers were checked during the upgrade")

    def await_release_state(self) -> None:
        for member in MEMBERS:
            connection = Client(member.http, "caller").keep_alive()
            for name in self.services.keys() - {"native-clients"}:
                def lookup() -> set[str]:
                    return endpoints(get(connection, f"/v1/services/{name}")[0]["instances"])
                wait_until(lambda: lookup() == self.services[name].lookup(), lambda: f"{name} has {lookup()}")


def update_proxy(host: Boot) -> None:
    host.proxy.kill()
    host.proxy.wait()
    host.proxy_sources = "."
    host.start_proxy()


@case
def the_upgrade_loses_nothing(scenario: Scenario) -> None:
    deployment = scenario.deployment
    scenario.start_instances()
    scenario.take_locks()
    scenario.cause_outages()
    scenario.await_release_state()
    holders = scenario.holders()

    print("the upgrade")
    with scenario.observed():
        run_steps("ensemble_upgrade")
        time.sleep(HEARTBEAT_S + 10)  # any timeout that the upgrade has started ends by then
    assert scenario.holders() == holders, (scenario.holders(), holders)

    comparison = Comparison(list(scenario.services.values()), scenario.client, MEMBERS, {})

    def settle(what: str) -> None:
        print(what)
        comparison.settle(time.monotonic())

    set_state(scenario.services["replaced"].kept(), State.DROPPED)
    settle("all interfaces honour the maintenance")
    for machine in scenario.working, scenario.drained:
        update_proxy(deployment.boots[machine.address])
        for instance in deployment.instances_on(machine):
            deployment.write_again(instance)
    settle("the maintenance lasts when the host gets the new proxy configuration")
    deployment.drain_host(scenario.drained, False)
    settle("`synod host undrain` ends it")
    for machine in scenario.lost:
        deployment.heal(machine)
    settle("the kept instances return")
    assert scenario.holders() == holders, (scenario.holders(), holders)


def main() -> None:
    os.environ.pop("LD_PRELOAD", None)  # child processes need no sanitizer runtime
    with contextlib.closing(Deployment(os.environ["OLD_SOURCES"])) as deployment, \
            synod.Client(session_timeout=STEADY_S) as client:
        run(lambda function: function(Scenario(deployment, client)))


if __name__ == "__main__":
    with contextlib.redirect_stdout(sys.stderr):
        main()
