"""Draws the faults of a round from a seed, applies them and repairs them."""

from __future__ import annotations

import dataclasses
import random
import signal
import time
from typing import Callable

from machines import DistantHost, Member, Site, synod
from network_faults import Network

FAULT_S = 20
LARGE_PACKET_BYTES = 1400


class SiteNetwork(Network):
    def __init__(self, site: Site) -> None:
        super().__init__([*site.members, *site.hosts])
        self.site = site


@dataclasses.dataclass
class Fault:
    kind: str
    text: str  # follows the name of the machine
    apply: Callable[[SiteNetwork, DistantHost], None]
    seconds: float = FAULT_S


def _signal(number: int) -> Callable[[SiteNetwork, DistantHost], None]:
    def apply(_: Network, member: DistantHost) -> None:
        assert isinstance(member, Member)
        member.process.send_signal(number)
    return apply


def _loss(kind: str, percent: int) -> Fault:
    return Fault(kind, f"loses {percent} % of its packets", lambda network, host: network.lose_packets(host, percent))


def _one_way_loss(direction: str, percent: int) -> Fault:
    return Fault("one-way loss", f"loses {percent} % of its {direction} packets", lambda network, host:
                 network.lose_packets(host, percent, direction == "incoming", direction == "outgoing"))


def _slow_disk(network: SiteNetwork, member: DistantHost) -> None:
    assert isinstance(member, Member)
    member.slow_disk_flag.touch()
    network.at_repair(member.slow_disk_flag.unlink)


def _congestion(mbit_per_s: int, queue_s: float) -> Fault:
    return Fault("congestion", f"has downloads that fill a link of {mbit_per_s} Mbit/s with a queue of {queue_s} s",
                 lambda network, host: network.congest(host, mbit_per_s, queue_s))


def _pauses(paused_s: float, running_s: float) -> Fault:
    stop, resume = _signal(signal.SIGSTOP), _signal(signal.SIGCONT)
    return Fault("pauses", f"pauses for {paused_s} s after every {running_s} s", lambda network, host:
                 network.alternate(lambda: stop(network, host), paused_s, lambda: resume(network, host), running_s))


def _member_faults(draws: random.Random, member_count: int) -> list[Fault]:
    """One fault of each kind."""
    distances = sorted(draws.sample(range(1, member_count), draws.randint(1, member_count - 1)))
    down_s, up_s = draws.choice([0.2, 0.5, 1, 2, 3]), draws.choice([0.2, 0.5, 1, 2, 3])

    def cut_from_members(network: SiteNetwork, host: DistantHost) -> None:
        members: list[DistantHost] = [*network.site.members]
        network.drop_between(host, [members[(members.index(host) + step) % member_count] for step in distances])
    return [
        Fault("killed", "is killed", _signal(signal.SIGKILL)),
        Fault("frozen", "is frozen", _signal(signal.SIGSTOP)),
        _loss("loss", draws.randrange(10, 61, 10)),
        draws.choice([
            Fault("one direction", "cannot send", lambda network, host: network.drop([host], network.others(host))),
            Fault("one direction", "receives nothing",
                  lambda network, host: network.drop(network.others(host), [host]))]),
        Fault("cut from members", f"is cut off from the members {distances} places after it", cut_from_members),
        Fault("cut from clients", "is cut off from the clients",
              lambda network, host: network.drop_between(host, [*network.site.hosts])),
        Fault("large packets", "drops large packets", lambda network, host: network.drop_between(
            host, network.others(host), f"meta length > {LARGE_PACKET_BYTES}")),
        Fault("flapping", f"has a link that is down for {down_s} s and up for {up_s} s",
              lambda network, host: network.flap(host, down_s, up_s)),
        _one_way_loss(draws.choice(["incoming", "outgoing"]), draws.randrange(10, 61, 10)),
        Fault("slow disk", "takes 1.5 s for each sync", _slow_disk),
        _congestion(draws.choice([2, 10]), draws.choice([0.6, 1, 2])),
        _pauses(draws.choice([0.2, 0.4, 1, 2, 3]), draws.choice([0.2, 0.5, 1, 2])),
    ]


def _client_faults(draws: random.Random) -> list[Fault]:
    seconds = draws.choice([1, 2, 3])
    return [
        Fault("client outage", f"is cut off for {seconds} s", Network.cut_off, seconds),
        _loss("client loss", draws.choice([2, 5, 10])),
        Fault("client firewall", "is behind a firewall that forgets its connections", Network.forget_connections),
    ]


class Round:
    """Its faults depend only on the arguments.  A member is named by its role, because elections are not repeatable."""

    def __init__(self, seed: int, number: int, member_count: int) -> None:
        draws = random.Random(f"{seed} {number} {member_count}")
        if draws.randrange(4) == 0:
            self.faults = [(f"client host {draws.randint(1, 2)}", draws.choice(_client_faults(draws)))]
            return
        victims = [f"follower {place}" for place in draws.sample(range(1, member_count), (member_count - 1) // 2)]
        if draws.randrange(2) == 0:
            victims[0] = "the leader"
        faults = draws.sample(_member_faults(draws, member_count), draws.randint(1, 2))
        self.faults = list(zip([victims[0], draws.choice(victims)], faults))

    def __str__(self) -> str:
        return "; ".join(f"{role} {fault.text}" for role, fault in self.faults)

    def run(self, site: Site, log: Callable[[str], None]) -> None:
        leader, network = site.leader(), SiteNetwork(site)
        followers = [member for member in site.members if member is not leader]
        hosts: dict[str, DistantHost] = {"the leader": leader}
        hosts |= {f"follower {place}": member for place, member in enumerate(followers, 1)}
        hosts |= {f"client host {place}": host for place, host in enumerate(site.hosts, 1)}
        try:
            # The downloads must connect before another fault cuts their host off.
            for role, fault in sorted(self.faults, key=lambda each: each[1].kind != "congestion"):
                log(f"{hosts[role].name}, {role}, {fault.text}")
                fault.apply(network, hosts[role])
            time.sleep(max(fault.seconds for _, fault in self.faults))
        finally:
            network.repair()
        log("the faults are repaired")
        for member in site.members:
            if member.process.poll() == -signal.SIGKILL:
                member.start_service()
            member.process.send_signal(signal.SIGCONT)
        synod("status", "--wait", "60")
