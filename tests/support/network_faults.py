"""Faults of the network between the hosts of hosts.py.  They need nftables."""

from __future__ import annotations

import contextlib
import socket
import subprocess
import threading
from typing import Callable, Iterable

from hosts import Host

_HOOK = "type filter hook prerouting priority 0;"
_DOWNLOADS = 4


class Network:
    """Packets are dropped where they arrive: a sender would learn of the loss at once."""

    def __init__(self, hosts: Iterable[Host]) -> None:
        self._hosts = list(hosts)
        self._is_repaired = threading.Event()
        self._repairs = contextlib.ExitStack()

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

    def lose_packets(self, host: Host, percent: int, incoming: bool = True, outgoing: bool = True) -> None:
        condition = f"numgen random mod 100 < {percent}"
        if incoming:
            self.drop(self.others(host), [host], condition)
        if outgoing:
            self.drop([host], self.others(host), condition)

    def flap(self, host: Host, down_s: float, up_s: float) -> None:
        chain = "flap_" + host.address.replace(".", "_")

        self.alternate(lambda: self.drop_between(host, self.others(host), chain=chain), down_s,
                       lambda: self._stop_dropping(chain), up_s)

    def alternate(self, begin: Callable[[], object], faulty_s: float, end: Callable[[], object],
                  healthy_s: float) -> None:
        """Begin and end a fault again and again, until the repair."""
        def turn() -> None:
            begin()
            self._is_repaired.wait(faulty_s)
            end()
            self._is_repaired.wait(healthy_s)
        self._repeat(turn)

    def congest(self, host: Host, mbit_per_s: int, queue_s: float) -> None:
        """Limit the link that leads to HOST, and fill its queue with downloads from the caller's host."""
        subprocess.run(["tc", "qdisc", "add", "dev", host.port, "root", "tbf", "rate", f"{mbit_per_s}mbit",
                        "burst", "4k", "latency", f"{queue_s}s"], check=True)
        self.at_repair(lambda: subprocess.run(["tc", "qdisc", "del", "dev", host.port, "root"], check=True))
        with host.entered():
            listener = socket.create_server((host.address, 0))
        with listener:
            for _ in range(_DOWNLOADS):
                sender = socket.socket()
                sender.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"cubic")  # Linux's default
                sender.connect(listener.getsockname())
                self._transfer(sender, lambda end: end.send(bytes(65536)))
                self._transfer(listener.accept()[0], lambda end: end.recv(65536))

    def at_repair(self, undo: Callable[[], object]) -> None:
        self._repairs.callback(undo)

    def _transfer(self, end: socket.socket, move: Callable[[socket.socket], object]) -> None:
        def turn() -> None:
            with contextlib.suppress(OSError):
                move(end)
        end.settimeout(0.2)
        self._repairs.enter_context(end)
        self._repeat(turn)

    def _repeat(self, turn: Callable[[], None]) -> None:
        def run() -> None:
            while not self._is_repaired.is_set():
                turn()
        thread = threading.Thread(target=run)
        thread.start()
        self.at_repair(thread.join)

    def forget_connections(self, host: Host) -> None:
        addresses = {other.address: other for other in self.others(host)}
        for port, address, remote_port in host.connections():
            if address in addresses:
                self.drop([host], [addresses[address]], f"tcp sport {port} tcp dport {remote_port}")
                self.drop([addresses[address]], [host], f"tcp sport {remote_port} tcp dport {port}")

    def repair(self) -> None:
        self._is_repaired.set()
        self._repairs.close()
        self._stop_dropping("steady")

    def _stop_dropping(self, chain: str) -> None:
        for host in self._hosts:
            host.check_output("nft", f"table ip faults {{ chain {chain} {{ {_HOOK} }}; }}; "
                                     f"flush chain ip faults {chain}")
