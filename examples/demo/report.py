"""Summarizes the output of caller.py.  A line "# TITLE" starts a phase; a request counts in the phase in which it ends.

    python3 report.py <requests
"""

import sys
from collections import defaultdict
from typing import NamedTuple

SERVERS = ("web1", "web2", "web3")
ROW = "{:<24}{:>9}{:>9}{:>8}{:>14}" + "{:>6}" * len(SERVERS)


class Request(NamedTuple):
    server: str
    retries: int
    wait_ms: float


def print_row(title: str, requests: list[Request]) -> None:
    servers = [request.server for request in requests]
    retries = sum(request.retries for request in requests)
    longest_ms = max((request.wait_ms for request in requests), default=0)
    print(ROW.format(title, len(requests), retries, servers.count("failed"), f"{longest_ms:.0f} ms",
                     *map(servers.count, SERVERS)))


def main() -> None:
    phases: dict[str, list[Request]] = defaultdict(list)
    title = "start"
    for line in sys.stdin:
        if line.startswith("#"):
            title = line[1:].strip()
        else:
            server, retries, wait_ms = line.split()
            phases[title].append(Request(server, int(retries), float(wait_ms)))

    print(ROW.format("PHASE", "REQUESTS", "RETRIES", "FAILED", "LONGEST WAIT", *SERVERS))
    for title, requests in phases.items():
        print_row(title, requests)
    print_row("total", [request for requests in phases.values() for request in requests])


if __name__ == "__main__":
    main()
