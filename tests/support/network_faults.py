"""Faults of the network between the hosts of hosts.py.  They need nftables."""

from __future__ import annotations

import threading
from typing import Iterable

from hosts import Host

_HOOK = "type filter hook prerouting priority 0;"


class Network:
    """Packets are dropped where they arrive: a sender would learn of the loss at once."""

    def __init__(self, hosts: Iterable[Host]) -> None:
        self._hosts = list(hosts)
        self._is_repaired = threading.Event()
        self._flappers: list[threading.Thread] = []

    def others(self, host: Host) -> list[Host]:
        return [other for other in self._hosts if other is not host]

    def drop(self, senders: Iterable[Host], receivers: Iterable[Host], condition: str = "",
             chain: str = "steady") -> None:
        """Drop the packets that meet an nftables condition."""
        rule = f"ip saddr {{ {', '.join(sender.address for sender in senders)} }} {condition} drop;"
        for receiver in receivers:
            receiver.check_output("nft", f"table ip faults {{ chain {chain} {{ {_HOOK} {rule} }}; }}")

    def drop_between(self, host: Host, others: list[Host], condition: str = "", chain: str = "steady") -> None:
        self.drop(others, [host], condition, chain)
        self.drop([host], others, condition, chain)

    def cut_off(self, host: Host) -> None:
        self.drop_between(host, self.others(host))

    def lose_packets(self, host: Host, percent: int) -> None:
        self.drop_between(host, self.others(host), f"numgen random mod 100 < {percent}")

    def flap(self, host: Host, down_s: float, up_s: float) -> None:
        chain = "flap_" + host.address.replace(".", "_")

        def run() -> None:
            while not self._is_repaired.is_set():
                self.drop_between(host, self.others(host), chain=chain)
                self._is_repaired.wait(down_s)
                self._stop_dropping(chain)
                self._is_repaired.wait(up_s)
        self._flappers.append(threading.Thread(target=run))
        self._flappers[-1].start()

    def forget_connections(self, host: Host) -> None:
        addresses = {other.address: other for other in self.others(host)}
        for port, address, remote_port in host.connections():
            if address in addresses:
                self.drop([host], [addresses[address]], f"tcp sport {port} tcp dport {remote_port}")
                self.drop([addresses[address]], [host], f"tcp sport {remote_port} tcp dport {port}")

    def repair(self) -> None:
        self._is_repaired.set()
        for flapper in self._flappers:
            flapper.join()
        self._stop_dropping("steady")

    def _stop_dropping(self, chain: str) -> None:
        for host in self._hosts:
            host.check_output("nft", f"table ip faults {{ chain {chain} {{ {_HOOK} }}; }}; "
                                     f"flush chain ip faults {chain}")
