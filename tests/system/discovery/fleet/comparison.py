"""Compares every interface with the model."""
import os
import subprocess
import time
from typing import Callable, Iterator

import synod
from lookups import CREDENTIALS, Lookups, get
from model import OUTAGE_MINIMUM, Instance, Machine, Service, State, set_state
from programs import MEMBERS, Member, by_id
from web import Client

DEADLINE_S = 100
POLL_S = 0.25
GRACE_SLACK_S = 2.5  # for the members to write a check's status


class ResolverProcess:
    """A program that answers a line with a service's name by a line with its endpoints."""

    def __init__(self, *command: str, **environment: str) -> None:
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1,
                                        env={**os.environ, "SYNOD_CREDENTIALS": CREDENTIALS, **environment})

    def __call__(self, service: str) -> set[str]:
        print(service, file=self.process.stdin)
        line = self.process.stdout.readline()
        assert line, f"{self.process.args} has ended"
        return set(line.split())


def describe(service: Service) -> str:
    def flags(instance: Instance) -> str:
        return ", drained" * instance.is_drained + ", host drained" * instance.machine.host.is_drained
    return "".join(f"\n    {instance.id} {instance.endpoint} {instance.state.name}{flags(instance)}"
                   for instance in service.instances)


def status_of(instance: Instance, statuses: dict[str, set[str]]) -> str:
    """A Consul registration also has the checks of its node, which those of earlier machines at its address share."""
    shown = statuses.get(instance.id, set())
    if instance.kind.startswith("consul") and (shown or not instance.is_replaced):
        node = statuses.get(instance.machine.address, {"passing"})
        shown = shown | ({"passing"} if instance.is_healthy and "passing" in node else node)
    return "critical" if "critical" in shown else " and ".join(sorted(shown)) or "absent"


class Comparison:
    """MEMBERS must keep running. RESOLVERS are further interfaces, by name."""

    def __init__(self, services: list[Service], client: synod.Client, members: list[Member],
                 resolvers: dict[str, Callable[[str], set[str]]]) -> None:
        self.services, self.resolvers = services, resolvers
        self.connection = Client(MEMBERS[-1].http, "caller").keep_alive()
        self.lookups = {service: Lookups(service.name, members[i % len(members)], client)
                        for i, service in enumerate(services)}
        self.states: dict[Instance, State] = {}  # after the last step
        self.excluded: set[Instance] = set()
        self.drained_hosts: set[Machine] = set()
        self.answer_count = self.open_count = 0

    def get(self, target: str) -> list | dict:
        return get(self.connection, target)[0]

    def reconnect(self) -> None:
        """The members have restarted. Resolvers reconnect by themselves."""
        self.connection.close()
        for lookups in self.lookups.values():
            lookups.subscribe()

    def statuses(self) -> dict[str, set[str]]:
        """Return the statuses that a monitoring system gets for the checks of each instance, and of each node."""
        statuses: dict[str, set[str]] = {}
        for check in self.get("/v1/health/state/any"):
            statuses.setdefault(check["ServiceID"] or check["Node"], set()).add(check["Status"])
        return statuses

    def status_errors(self, service: Service, statuses: dict[str, set[str]], is_decided: bool = True) -> Iterator[str]:
        for instance in service.instances:
            shown = status_of(instance, statuses)
            allowed = ["passing" if instance.is_healthy else "critical"]
            if instance.state is State.DROPPED or not (is_decided or instance.is_healthy):
                allowed.append("absent")
            if shown not in allowed:
                yield f"monitoring shows {instance.id} as {shown}"

    def record_errors(self, service: Service) -> Iterator[str]:
        """Dropping deletes the record of a session, and leaves a checked one critical."""
        rows = by_id(self.get(f"/v1/services/{service.name}?all")["instances"])
        for instance in service.instances:
            row = rows.get(instance.id)
            if instance.state is State.DROPPED:
                if instance.kind == "session" and self.states.get(instance) is State.KEPT:
                    continue  # waiting would hide a late deletion, which the next step can reveal
                if row and (instance.kind in ("session", "curator") or row["state"] in ("passing", "warning")):
                    yield f"{instance.id} is not dropped: {row}"
            elif not row:
                yield f"the record of {instance.id} is missing"

    def answers(self, service: Service) -> Iterator[tuple[str, list[set[str]]]]:
        """Yield the recent answers of each interface, the cheap ones first."""
        lookups = self.lookups[service]
        for name, subscription in lookups.subscriptions.items():
            yield name, subscription.take()
        for lookup in (lookups.resolver_list, lookups.resolver_picks, lookups.rest, lookups.prometheus,
                       lookups.consul_passing, lookups.dns, lookups.cli):
            yield lookup.__name__, [lookup()]
        for name, resolver in self.resolvers.items():
            yield name, [resolver(service.name)]

    def lookup_errors(self, service: Service) -> Iterator[str]:
        """An instance that is excluded before and after a step must not appear in between, however briefly. Nor must
        one that is written or started on a host that stays drained."""
        allowed = {instance for instance in set(service.instances) - (self.excluded & excluded(service))
                   if not (instance.machine.is_drained and instance.machine.host in self.drained_hosts)}
        forbidden = {instance.endpoint for instance in service.instances} - {instance.endpoint for instance in allowed}
        for name, answers in self.answers(service):
            self.answer_count += len(answers)
            returned = forbidden & set().union(*answers)
            assert not returned, f"{name} of {service.name} has returned {sorted(returned)}{describe(service)}"
            if answers[-1] != service.lookup():
                yield f"{name} returns {sorted(answers[-1])} instead of {sorted(service.lookup())}"

    def wait_for(self, errors_of: Callable[[], dict[Service, str]]) -> None:
        deadline = time.monotonic() + DEADLINE_S
        while errors := {service: error for service, error in errors_of().items() if error}:
            assert time.monotonic() < deadline, "".join(f"\n{service.name}: {error}{describe(service)}"
                                                        for service, error in errors.items())
            time.sleep(POLL_S)
            for service in self.services:
                service.update()  # on a slow machine, Curator can lose its session and with that a drain

    def await_detection(self, outages: dict[Service, list[Instance]], start: float) -> list[Service]:
        """Wait for the true statuses. Return the services whose outage the members noticed over so long a time that
        a grace period may have ended first, which a slow machine or an election can cause."""
        began, ended = dict.fromkeys(outages, start), {}

        def errors() -> dict[Service, str]:
            before, statuses = time.monotonic(), self.statuses()
            found = {service: next(self.status_errors(service, statuses, is_decided=False), "")
                     for service in self.services}
            for service, outage in outages.items():
                if not found[service]:
                    ended.setdefault(service, time.monotonic())
                elif service not in ended and all(status_of(each, statuses) == "passing" for each in outage):
                    began[service] = before
            return found
        self.wait_for(errors)
        return [service for service, outage in outages.items()
                if ended[service] - began[service] >= outage[0].detection_s]

    def adopt_outcome(self, service: Service) -> None:
        """Accept the members' choice of the instances that were silent together."""
        self.open_count += 1
        returned = self.lookups[service].rest()
        set_state([instance for instance in service.kept() if instance.endpoint not in returned], State.DROPPED)
        assert not 0 < len(service.kept()) < OUTAGE_MINIMUM, f"{service.name} keeps too few{describe(service)}"

    def await_agreement(self) -> None:
        pending = list(self.services)

        def errors() -> dict[Service, str]:
            statuses = self.statuses()
            found = {service: next(self.status_errors(service, statuses), "") or next(self.record_errors(service), "")
                     or next(self.lookup_errors(service), "") for service in pending}
            pending[:] = filter(found.get, pending)
            return found
        self.wait_for(errors)
        self.states = {instance: instance.state for service in self.services for instance in service.instances}
        self.excluded = set().union(*map(excluded, self.services))
        self.drained_hosts = {each.machine for each in self.states
                              if each.machine.is_drained and not each.machine.successor}

    def settle(self, start: float, during_grace: Callable[[], None] = lambda: None) -> None:
        """Check the outcome of a step that began at the time START."""
        outages = {service: outage for service in self.services if (outage := service.update())}
        undecided = self.await_detection(outages, start)
        during_grace()
        # Until its grace period ends, an instance that will be kept looks like one that will be dropped.
        time.sleep(max((instance.detection_s + GRACE_SLACK_S for instance, state in self.states.items()
                        if state is State.HEARD and instance.state in (State.KEPT, State.DROPPED)), default=0))
        for lookups in self.lookups.values():
            lookups.connection.close()  # the member may have closed it while it was idle
        for service in undecided:
            self.adopt_outcome(service)
        self.await_agreement()


def excluded(service: Service) -> set[Instance]:
    found = {instance for instance in service.instances
             if instance.state in (State.DROPPED, State.FAILED) or (instance.is_drained and instance.kind != "curator")}
    reused = {instance.endpoint for instance in set(service.instances) - found}
    return {instance for instance in found if instance.endpoint not in reused}
