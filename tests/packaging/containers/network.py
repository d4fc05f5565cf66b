"""A bridge with a DNS server, and network namespaces on it."""
import contextlib
import functools
import itertools
import socket
import threading

import dnslib

from support import run

GATEWAY = "10.1.0.1"


@functools.cache
def answer(query: bytes, zone: frozenset[tuple[str, str, str]]) -> bytes:
    """Both messages lack their id, so that the many repeated queries cost little."""
    request = dnslib.DNSRecord.parse(bytes(2) + query)
    reply = request.reply()
    records = [record for record in zone if f"{record[0]}." == str(request.q.qname).lower()]
    if not records:
        reply.header.rcode = dnslib.RCODE.NXDOMAIN
    for name, kind, data in records:
        if kind == dnslib.QTYPE[request.q.qtype]:
            reply.add_answer(*dnslib.RR.fromZone(f"{name}. 5 IN {kind} {data}"))
    return bytes(reply.pack()[2:])


class Network:
    def __init__(self):
        self.records = []  # (name, type, data), as in a zone file
        self._numbers = itertools.count(2)
        run("ip", "link", "set", "lo", "up")
        # Without an address of its own, a bridge changes it when a port goes.
        run("ip", "link", "add", "bridge0", "address", "02:00:00:00:00:01", "up", "type", "bridge")
        run("ip", "address", "add", f"{GATEWAY}/24", "dev", "bridge0")
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        server.bind((GATEWAY, 53))
        threading.Thread(target=self._serve, args=[server], daemon=True).start()

    def _serve(self, server: socket.socket) -> None:
        while True:
            query, client = server.recvfrom(512)
            with contextlib.suppress(OSError):
                server.sendto(query[:2] + answer(query[2:], frozenset(self.records)), client)

    def attach(self):
        """Create a namespace, and return its address, which is also its name.  No address is used twice."""
        number = next(self._numbers)
        address = f"10.1.0.{number}"
        run("ip", "netns", "add", address)
        run("ip", "link", "add", f"port{number}", "master", "bridge0", "up", "type", "veth",
            "peer", "name", "eth0", "netns", address)
        # A container has a link-local IPv6 address, only ::1, or no IPv6 at all.
        if scope := (None, "eth0", "all")[number % 3]:
            run("nsenter", f"--net=/run/netns/{address}", "sysctl", f"net.ipv6.conf.{scope}.disable_ipv6=1")
        run("ip", "-n", address, "address", "add", f"{address}/24", "dev", "eth0")
        for link in ("eth0", "lo"):
            run("ip", "-n", address, "link", "set", link, "up")
        return address

    def detach(self, address):
        run("ip", "netns", "delete", address)
