"""A bridge with a DNS server, and network namespaces on it."""
import itertools

import dnslib
import dnslib.server

from support import run

GATEWAY = "10.1.0.1"


class Network:
    def __init__(self):
        self.records = []  # (name, type, data), as in a zone file
        self._numbers = itertools.count(2)
        run("ip", "link", "set", "lo", "up")
        # Without an address of its own, a bridge changes it when a port goes.
        run("ip", "link", "add", "bridge0", "address", "02:00:00:00:00:01", "up", "type", "bridge")
        run("ip", "address", "add", f"{GATEWAY}/24", "dev", "bridge0")
        silent = dnslib.server.DNSLogger("error")
        dnslib.server.DNSServer(self, address=GATEWAY, logger=silent).start_thread()

    def resolve(self, request, _handler):
        reply = request.reply()
        records = [record for record in self.records if request.q.qname == record[0]]
        if not records:
            reply.header.rcode = dnslib.RCODE.NXDOMAIN
        for name, kind, data in records:
            if kind == dnslib.QTYPE[request.q.qtype]:
                reply.add_answer(*dnslib.RR.fromZone(f"{name}. 5 IN {kind} {data}"))
        return reply

    def attach(self):
        """Create a namespace, and return its address, which is also its name.  No address is used twice."""
        number = next(self._numbers)
        address = f"10.1.0.{number}"
        run("ip", "netns", "add", address)
        run("ip", "link", "add", f"port{number}", "master", "bridge0", "up", "type", "veth",
            "peer", "name", "eth0", "netns", address)
        run("ip", "-n", address, "address", "add", f"{address}/24", "dev", "eth0")
        for link in ("eth0", "lo"):
            run("ip", "-n", address, "link", "set", link, "up")
        return address

    def detach(self, address):
        run("ip", "netns", "delete", address)
