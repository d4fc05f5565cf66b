"""Limits the rate at which a host of hosts.py sends."""

import contextlib
import subprocess
from typing import Callable, Iterator

from hosts import Host


def _tc(host: Host, arguments: str) -> str:
    with host.entered():
        return subprocess.check_output(["tc", *arguments.split()], text=True)


@contextlib.contextmanager
def slow_uplink(host: Host, kbit: int) -> Iterator[Callable[[], int]]:
    """Yield a function that returns the bytes that the host has sent in the block."""
    _tc(host, f"qdisc add dev eth0 root tbf rate {kbit}kbit burst 8kb latency 200ms")
    try:
        yield lambda: int(_tc(host, "-s qdisc show dev eth0").split("Sent ")[1].split()[0])
    finally:
        _tc(host, "qdisc delete dev eth0 root")
