"""A model of the rules for silent instances and hosts, which knows nothing of how the members implement them.

    An instance that falls silent is dropped after its grace period. The exception is an outage of the whole service: if
    no instance is healthy and at least three are silent, they are kept, and lookups return them. A kept instance is
    dropped once another is healthy, when its address and port are registered again, or after an hour. A dropped
    instance returns only when it is heard again, and a probe does not hear it once its address and port were registered
    again.

    A host's state is written into each of its instances. Lookups read only instance records.

It describes the state after all timeouts and grace periods of a step have ended. No history lasts an hour.
"""
import dataclasses
import enum
from typing import Optional

OUTAGE_MINIMUM = 3


class State(enum.Enum):
    HEARD = enum.auto()
    FAILED = enum.auto()  # a refused connection is an answer, not silence
    KEPT = enum.auto()
    DROPPED = enum.auto()


@dataclasses.dataclass(eq=False)
class Machine:
    address: str
    is_on: bool = True
    is_cut: bool = False
    is_drained: bool = False
    predecessor: Optional["Machine"] = None
    successor: Optional["Machine"] = None  # the next machine with this address

    @property
    def is_reachable(self) -> bool:
        return self.is_on and not self.is_cut

    @property
    def host(self) -> "Machine":
        """The machine that has the address now. Probes reach it, and its drain covers all instances there."""
        return self.successor.host if self.successor else self


@dataclasses.dataclass(eq=False)
class Instance:
    """KIND is how it registers: session, curator, ttl, tcp, consul-ttl, consul-tcp, or consul without a check.

    A deployment host registers the kind remote-tcp through Consul's API. The kind unready has a TTL check that
    never passes.
    """
    id: str
    kind: str
    service: str
    machine: Machine
    port: int
    detection_s: int  # also its grace period
    is_running: bool = True
    is_drained: bool = False
    state: State = State.DROPPED
    has_fallen_silent: bool = False  # it was heard, and has given no answer since
    is_replaced: bool = False  # another program answers its probes

    @property
    def endpoint(self) -> str:
        return f"{self.machine.address}:{self.port}"

    @property
    def is_in_service(self) -> bool:
        return not self.is_drained and not self.machine.host.is_drained

    @property
    def is_healthy(self) -> bool:
        return self.state is State.HEARD and self.is_in_service

    def answer(self) -> Optional[State]:
        """Return what the members hear from it now, or None for silence."""
        if self.is_replaced:
            return None
        if self.kind.endswith("tcp"):
            if self.is_running and self.machine.is_reachable:
                return State.HEARD
            return State.FAILED if self.machine.host.is_reachable else None
        is_alive = self.kind == "consul" or (self.is_running and self.kind != "unready")
        return State.HEARD if is_alive and self.machine.is_reachable else None


class Service:
    def __init__(self, name: str) -> None:
        self.name = name
        self.instances: list[Instance] = []

    def healthy(self) -> list[Instance]:
        return [instance for instance in self.instances if instance.is_healthy]

    def kept(self) -> list[Instance]:
        return [instance for instance in self.instances if instance.state is State.KEPT]

    def lookup(self) -> set[str]:
        return {instance.endpoint for instance in self.healthy() or self.kept() if instance.is_in_service}

    def update(self) -> list[Instance]:
        """Apply the rules to what has happened since the last call. Return the instances of an outage that begins."""
        silent = [instance for instance in self.healthy() if not instance.answer()]
        # Those that are detected much sooner are dropped while the others still look healthy.
        slowest_s = max((instance.detection_s for instance in silent), default=0)
        # As in ZooKeeper, Curator's record ends with its session.
        outage = [instance for instance in silent if instance.detection_s == slowest_s and instance.kind != "curator"]
        for instance in self.instances:
            instance.has_fallen_silent = not instance.answer() and (instance.has_fallen_silent or
                                                                    instance.state is State.HEARD)
            instance.state = instance.answer() or (State.KEPT if instance.state is State.KEPT else State.DROPPED)
        if self.healthy():
            set_state(self.kept(), State.DROPPED)
        elif len(outage) >= OUTAGE_MINIMUM:
            set_state(outage, State.KEPT)
            return outage
        return []

    def on_registration(self, endpoint: str) -> None:
        """An instance of any service has registered ENDPOINT."""
        set_state([each for each in self.kept() if each.endpoint == endpoint], State.DROPPED)


def set_state(instances: list[Instance], state: State) -> None:
    for instance in instances:
        instance.state = state
