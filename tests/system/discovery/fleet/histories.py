"""The driver of histories.sh.  $HISTORY is "SEED CYCLES [heartbeats]".

A site is a group of machines with services of its own. In each step every site takes one action, so that actions do not
race. The seed alone determines the actions.
"""
import collections
import contextlib
import itertools
import os
import random
import sys
import time
from typing import Callable, Collection, Iterator, Sequence, TypeVar

import synod
from comparison import GRACE_SLACK_S, Comparison, ResolverProcess
from deployment import Deployment, administer
from driver import case, run
from lookups import CREDENTIALS
from model import OUTAGE_MINIMUM, Instance, Machine, State
from programs import DETECTION_S, MEMBERS
from steps import run_steps

T = TypeVar("T")
SITES, MACHINES = "xyz", 4
SIZES = (1, 2, 3, 3, 4, 5)
KINDS = ("session", "session", "ttl", "tcp", "consul-ttl", "consul-tcp", "remote-tcp", "curator")
PROBED_KINDS = ("tcp", "consul-tcp", "remote-tcp")


class Site:
    """Each action returns what it has affected, which is empty if it was not possible."""

    def __init__(self, name: str, deployment: Deployment, seed: str, with_heartbeats: bool) -> None:
        self.name, self.deployment, self.with_heartbeats = name, deployment, with_heartbeats
        self.random = random.Random(f"{seed} {name}")
        first = 11 + MACHINES * SITES.index(name)
        self.machines = [deployment.add_machine(f"10.77.0.{first + i}") for i in range(MACHINES)]
        self.sizes = {f"{name}{i}": size for i, size in enumerate(SIZES)}
        self.kinds = {service: self._choose_kinds() for service in self.sizes}
        self.counts: collections.Counter[str] = collections.Counter()
        self.drained_by_address: set[Machine] = set()
        for service, size in self.sizes.items():
            self._start(service, size)
        for service in self.some(list(self.sizes), 0.3):
            deployment.start(service, "unready", self.random.choice(self.machines))

    def _choose_kinds(self) -> Sequence[str]:
        if self.with_heartbeats:
            return self.random.choice([["consul"], ["consul"], ["consul"] * 8 + list(KINDS), ["consul-tcp"]])
        return KINDS if self.random.random() < 0.6 else [self.random.choice(KINDS[:-1])]

    def _start(self, service: str, count: int) -> list[Instance]:
        machines = self.random.sample(self.reachable(), len(self.reachable()))
        return [self.deployment.start(service, self.random.choice(self.kinds[service]), machines[i % len(machines)])
                for i in range(count if machines else 0)]

    def some(self, items: Sequence[T], share: float = 0.5) -> list[T]:
        chosen = [item for item in items if self.random.random() < share]
        return chosen or self.random.sample(items, min(1, len(items)))

    def some_or_all(self, items: Sequence[T]) -> list[T]:
        return self.some(items, self.random.choice((0.5, 1, 1)))

    def reachable(self) -> list[Machine]:
        return [machine for machine in self.machines if machine.is_reachable]

    def running(self, *services: str) -> list[Instance]:
        """Return the instances that can send requests."""
        return [instance for name in services or self.sizes for instance in self.deployment.services[name].instances
                if instance.is_running and instance.machine.is_reachable and instance.kind != "unready"]

    def act(self, actions: Sequence[Callable[["Site"], Sequence[Machine | Instance]]]) -> str:
        """Take a possible action, and prefer those that this site has taken least often."""
        for action in sorted(actions, key=lambda action: self.counts[action.__name__] + 2 * self.random.random()):
            if affected := action(self):
                self.counts[action.__name__] += 1
                names = (item.id if isinstance(item, Instance) else item.address for item in affected)
                return f"{self.name}: {action.__name__} {' '.join(names)}"
        return f"{self.name}: nothing"

    def partition(self) -> list[Machine]:
        return apply(self.deployment.cut, self.some_or_all(self.reachable()))

    def power_off(self) -> list[Machine]:
        return apply(self.deployment.power_off, self.some_or_all([host for host in self.machines if host.is_on]))

    def crash(self) -> list[Instance]:
        return apply(self.deployment.crash,
                     [instance for service in self.sizes for instance in self.some_or_all(self.running(service))])

    def heal(self) -> list[Machine]:
        return apply(self.deployment.heal, self.some_or_all([m for m in self.machines if m.is_on and m.is_cut]))

    def reboot(self) -> list[Instance]:
        """Most programs start again with their old ids. Curator's ids are random, so its programs cannot."""
        machines = self.some_or_all([m for m in self.machines if not m.is_on]) or self.some(self.machines, 0)
        # Whether a new process ends a drain depends on the kind of instance, and is no part of these rules.
        candidates = [instance for machine in machines for instance in self.deployment.instances_on(machine)
                      if instance.kind != "curator" and not instance.is_drained]
        if candidates:
            apply(self.deployment.boot, machines)
        return apply(self.deployment.restart, self.some(candidates, 0.7))

    def reuse_address(self) -> list[Instance]:
        """A new machine gets the address of a dead one, and runs other services on some of its ports."""
        started = []
        for old in self.some([machine for machine in self.machines if not machine.is_on], 0.3):
            # The members may not know which machine `synod host drain` meant; consul_machines.py covers that.
            if old.is_drained and old in self.drained_by_address:
                self.deployment.drain_host(old, False)
            new = self.machines[self.machines.index(old)] = self.deployment.add_machine(old.address, old)
            service = self.random.choice(list(self.sizes))
            started.append(self.deployment.start(service, "consul-ttl", new))
            # After a definite failure, a probe cannot tell another program from a restart.
            for gone in self.some([each for each in self.deployment.instances_on(old)
                                   if each.has_fallen_silent or not each.kind.endswith("tcp")], 0.7):
                gone.is_replaced = gone.kind.endswith("tcp")
                kinds = PROBED_KINDS if gone.is_replaced else self.kinds[service]
                started.append(self.deployment.start(service, self.random.choice(kinds), new, gone.port))
        return started

    def replace(self) -> list[Instance]:
        missing = {service: size - len(self.running(service)) for service, size in self.sizes.items()}
        return [instance for service in self.some([name for name, count in missing.items() if count > 0], 0.8)
                for instance in self._start(service, missing[service])]

    def scale_to_zero(self) -> list[Instance]:
        services = self.some([service for service in self.sizes if self.running(service)], 0.25)
        return apply(self.deployment.deregister, self.running(*services) if services else [])

    def drain_instances(self) -> list[Instance]:
        return apply(lambda instance: self.deployment.drain(instance, True),
                     self.some([instance for instance in self.running() if not instance.is_drained], 0.2))

    def undrain_instances(self) -> list[Instance]:
        return apply(lambda instance: self.deployment.drain(instance, False),
                     self.some_or_all([instance for instance in self.running() if instance.is_drained]))

    def _drain_hosts(self, is_drained: bool) -> list[Machine]:
        machines = self.some([machine for machine in self.machines if machine.is_drained != is_drained], 0.3)
        for machine in machines:
            if machine.is_reachable and self.random.random() < 0.5:
                self.deployment.set_maintenance(machine, is_drained)
                self.drained_by_address.discard(machine)
            else:
                self.deployment.drain_host(machine, is_drained)
                self.drained_by_address.add(machine)
        return machines

    def drain_hosts(self) -> list[Machine]:
        return self._drain_hosts(True)

    def undrain_hosts(self) -> list[Machine]:
        return self._drain_hosts(False)

    def write_again(self) -> list[Instance]:
        return apply(self.deployment.write_again, [each for each in self.running() if not each.is_in_service])


def replaced_outage(deployment: Deployment) -> Iterator[str]:
    """The actions of one more service, which chance would rarely choose. They follow the steps of the first cycle."""
    machine = deployment.add_machine(f"10.77.0.{11 + MACHINES * len(SITES)}")
    creator = deployment.start("fixed", "curator", machine)
    administer("stat", f"/services/fixed/{creator.id}")  # retries until the record exists
    sessions = [deployment.start("fixed", "session", machine) for _ in range(OUTAGE_MINIMUM)]
    yield "fixed: Curator has created the service"
    deployment.deregister(creator)
    yield "fixed: Curator's instance deregisters"
    apply(deployment.crash, sessions)
    yield "fixed: the sessions crash"
    yield "fixed: they stay kept"
    replacement = deployment.start("fixed", "ttl", machine)
    yield "fixed: a replacement starts"
    deployment.deregister(replacement)
    yield "fixed: the replacement deregisters"


def apply(action: Callable[[T], None], items: list[T]) -> list[T]:
    for item in items:
        action(item)
    return items


FAULTS = (Site.partition, Site.power_off, Site.crash)
REPAIRS = (Site.heal, Site.reboot, Site.reuse_address, Site.replace)
CHANGES = (Site.drain_instances, Site.undrain_instances, Site.drain_hosts, Site.undrain_hosts, Site.write_again,
           Site.scale_to_zero)
# Lookups do not use member a.
LEADER_CHANGES = (["transfer"], ["lead a", "crash a"])


def history(sites: list[Site], fixed: Iterator[str], seed: str,
            cycles: int) -> Iterator[tuple[float, list[str], list[str]]]:
    """Take each step, and yield its start, and the leader changes before and after the members detect its effects."""
    chance = random.Random(seed)
    for number, actions in enumerate((CHANGES, FAULTS, CHANGES, REPAIRS) * cycles + (CHANGES,), 1):
        start = time.monotonic()
        taken = [site.act(actions) for site in sites]
        print(f"step {number}", *taken, *itertools.islice(fixed, 1), sep="\n  ")
        change = chance.choice(LEADER_CHANGES)
        # A stated limit: if the new machine has refused a probe, a member that restarts forgets the earlier silence.
        if any(Site.reuse_address.__name__ in action for action in taken):
            change = ["transfer"]
        yield (start, *chance.choice(((change, []), ([], change), ([], []), ([], []))))


def is_worth_restoring(instances: Collection[Instance]) -> bool:
    running = [instance for instance in instances if instance.state is State.HEARD]
    return (any(instance.state is State.KEPT for instance in instances) and any(each.is_drained for each in running)
            and any(instance.machine.is_drained for instance in running))


@case
def every_interface_agrees_with_the_model(seed: str, cycles: str, *options: str) -> None:
    os.environ.pop("LD_PRELOAD", None)  # child processes need no sanitizer runtime
    with contextlib.closing(Deployment()) as deployment, synod.Client(credentials=CREDENTIALS) as client:
        sites = [Site(name, deployment, seed, "heartbeats" in options) for name in SITES]
        fixed = replaced_outage(deployment)
        print(next(fixed))
        go = {"go": ResolverProcess(os.environ["FLEET_GO"])} if "FLEET_GO" in os.environ else {}
        comparison = Comparison(list(deployment.services.values()), client, MEMBERS[1:], go)
        comparison.settle(time.monotonic())
        is_restored = False
        for start, before, after in history(sites, fixed, seed, int(cycles)):
            run_steps(*before)
            comparison.settle(start, lambda steps=after: run_steps(*steps))
            states = collections.Counter(comparison.states.values())
            print(f"  correct after {time.monotonic() - start:.1f} s:",
                  ", ".join(f"{states[state]} {state.name.lower()}" for state in State))
            if not is_restored and is_worth_restoring(comparison.states):
                print("backup and restore, with these kept:", *(each.id for each in comparison.states
                                                                if each.state is State.KEPT))
                run_steps("restore")
                comparison.reconnect()
                time.sleep(DETECTION_S + GRACE_SLACK_S)  # a kept instance must outlast a new grace period
                comparison.settle(time.monotonic())
                is_restored = True
        assert is_restored or options or "HISTORY_SEEDS" in os.environ, "the default history has had no restore"
        print(f"{comparison.answer_count} answers were checked; timing left {comparison.open_count} outcomes open")


if __name__ == "__main__":
    with contextlib.redirect_stdout(sys.stderr):
        run(lambda function: function(*os.environ["HISTORY"].split()))
