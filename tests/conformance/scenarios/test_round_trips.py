"""Registrations, resolvers and locks take no more connections, round trips, packets and writes than needed."""

from typing import Callable, Optional

import pytest

from cluster import Cluster
from harness import STEADY
from program import Program, until
from protocol import Remote
from round_trips import RoundTripRelay
from steps import register

ENSEMBLE = {"is_hidden": True, "settings": STEADY}
SERVICE_KIND = 7
DEFAULT_SESSION = 10
ATTEMPTS = 40  # each leaves a client to close


def on_one_connection(program: Program, ensemble: Cluster,
                      steps: Callable[[RoundTripRelay, str], Optional[str]]) -> RoundTripRelay:
    """Run STEPS, with a new relay and a new name, until the client needs no second connection for them.

    STEPS may also return what else was too much.  A pause of the machine can cause either.
    A client that waits for a further round trip always needs it."""
    for number in range(ATTEMPTS):
        relay = program.cleanup.enter_context(RoundTripRelay(ensemble))
        excess = steps(relay, f"{program.name}-{number}")
        if not excess and not relay.has_reconnected:
            return relay
    pytest.fail(f"{relay.connections} connections, excess: {excess}, for {relay.sent}")


def connect_with_session(program: Program, relay: RoundTripRelay) -> Remote:
    client = program.connect(endpoints=relay.address)
    client.put(path=program.path)
    return client


@pytest.mark.parametrize("service", ["new", "existing"])
def test_a_program_connects_registers_and_resolves_in_four_round_trips(program: Program, ensemble: Cluster,
                                                                       service: str) -> None:
    def steps(relay: RoundTripRelay, name: str) -> Optional[str]:
        if service == "existing":
            ensemble.admin.set_brake(name, None)
        with relay.allowing(["HELLO", "PING"], ["SESSION_OPEN"], ["TXN"], [f"WATCH /services/{name}"]):
            client = program.connect(endpoints=relay.address, background=True)  # some adapters would add a read
            registration = register(client, program, service=name)
            client.resolve(service=name).has(instances=["one"])
            of_client, of_member = relay.packets
            if of_member > 7 or relay.handshake_packets > 1 or of_client > 5 or relay.sent.count("PING") > 1:
                return f"{of_client} and {of_member} packets, {relay.handshake_packets} for the handshake"
        assert ensemble.admin.stat(f"/services/{name}").stat.kind == SERVICE_KIND
        registration.until(active=True)
        return None

    assert on_one_connection(program, ensemble, steps).writes == ["SESSION_OPEN", "TXN"]


def test_a_free_lock_takes_one_round_trip(program: Program, ensemble: Cluster) -> None:
    def steps(relay: RoundTripRelay, name: str) -> None:
        client, locks = connect_with_session(program, relay), []
        for number in range(3):
            path = f"{program.path}/{name}-{number}"
            with relay.allowing(["ACQUIRE"] if locks else ["WATCH /", "ACQUIRE"]):
                locks.append(client.lock(path=path))
        for lock in locks:
            with relay.allowing(["RELEASE"]):
                lock.close()

    relay = on_one_connection(program, ensemble, steps)
    assert relay.writes == ["SESSION_OPEN", "PUT"] + ["ACQUIRE"] * 3 + ["RELEASE"] * 3
    assert [name for name in relay.sent if "WATCH" in name] == ["WATCH /"]


def test_an_idle_client_with_a_default_session_sends_only_keepalives(program: Program, ensemble: Cluster) -> None:
    def steps(relay: RoundTripRelay, name: str) -> Optional[str]:
        client = program.connect(DEFAULT_SESSION, endpoints=relay.address)
        client.put(path=f"{program.path}/{name}", ephemeral=True)
        client.cache(path=program.path)
        until(lambda: relay.sent.count("KEEPALIVE") >= 2, "it has renewed its session twice")
        before = len(relay.sent)
        until(lambda: "KEEPALIVE" in relay.sent[before:], "it renews its session again")
        client.close()
        return "a PING" if relay.sent[before] == "PING" else None

    on_one_connection(program, ensemble, steps)
