"""Clients with default settings that hold a lock, keep a registration, follow a watch, and make ordinary requests.

None of them retries anything by itself, so any error that an application would see fails the row.
"""
import abc
import contextlib
import itertools
import json
import os
import queue
import socket
import subprocess
import time
from typing import Any, Iterator

import consul
import web
from kazoo.client import KazooClient
from testbed import HTTP, IS_BENCHMARK, NATIVE, PKI, WORK, ZOOKEEPER, Route, Testbed, credentials

PAUSE_S = 0.25 if IS_BENCHMARK else 3
VALUE_BYTES = 10_000  # the memory budget treats messages of up to 4 KiB specially
TTL_S = 15  # the default of Consul's locks; leases and TTL checks have none
CA, CERTIFICATE, KEY = (str(PKI / "bystander" / name) for name in ("members.crt", "bystander.crt", "bystander.key"))
ADDRESS = "10.77.0.21"


class Bystander(abc.ABC):
    interface: str
    may_skip_ticks = False

    def __init__(self, testbed: Testbed, route: Route, name: str) -> None:
        self.testbed, self.route, self.name = testbed, route, name
        self.is_ready = False
        self.requests: list[tuple[float, float]] = []  # start and end
        self.seen: dict[int, float] = {}  # when each tick arrived
        with route.host.entered():
            testbed.background(name, self._work)

    @abc.abstractmethod
    def start(self) -> None:
        """Open all connections, lock /locks/NAME, register NAME, and watch /data/tick."""

    @abc.abstractmethod
    def request(self, value: bytes) -> None:
        """Write VALUE, read it back, and check that the lock is still held."""

    @abc.abstractmethod
    def ticks(self) -> Iterator[int]:
        """Yield the values that the watch reports."""

    def longest_wait(self, since: float, written: dict[int, float]) -> float:
        events = [(written[tick], end) for tick, end in self.seen.copy().items() if tick in written]
        return max(end - max(start, since) for start, end in self.requests + events)

    def _work(self) -> None:
        start = time.monotonic()
        self.start()
        self.testbed.background(self.name, self._watch)
        for number in itertools.count():
            self.request(str(number).encode().ljust(VALUE_BYTES, b"."))
            self.requests.append((start, time.monotonic()))
            self.is_ready = True
            time.sleep(PAUSE_S)
            start = time.monotonic()

    def _watch(self) -> None:
        for tick in self.ticks():
            last = max(self.seen, default=tick - 1)
            assert tick >= last if self.may_skip_ticks else tick == last + 1, f"tick {tick} follows {last}"
            self.seen.update(dict.fromkeys(range(last + 1, tick + 1), time.monotonic()))
        raise AssertionError("the watch has ended")


class Program(Bystander):
    """A process that takes each value as a line of input.  It prints "ok" for a value, each tick, and any error."""
    interface = "native"

    def start(self) -> None:
        self.responses: queue.Queue[bytes] = queue.Queue()
        self.process = self.route.host.spawn(
            str(WORK / type(self).__name__.lower()), self.name, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            env={**os.environ, "SYNOD_ENDPOINTS": self.route.endpoints(NATIVE), "GOMAXPROCS": "1",
                 "SYNOD_CREDENTIALS": credentials("bystander")})

    def request(self, value: bytes) -> None:
        self.process.stdin.write(value + b"\n")
        self.process.stdin.flush()
        self.responses.get()

    def ticks(self) -> Iterator[int]:
        for line in self.process.stdout:
            if line == b"ok\n":
                self.responses.put(line)
            else:
                assert line.strip().isdigit(), line
                yield int(line)


class Libsynod(Program):
    """bystander.c"""


class Go(Program):
    """bystander.go"""


def first_reachable(route: Route) -> str:
    """HTTP libraries take one host name, so the application chooses from a list."""
    for name in route.names[:-1]:
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection((name, HTTP)):
            return name
    return route.names[-1]


class Rest(Bystander):
    interface = "HTTP"

    def start(self) -> None:
        client = web.Client(f"{first_reachable(self.route)}:{HTTP}", "bystander")
        self.connection, self.watcher = client.keep_alive(), client.keep_alive()
        self.watcher.request("GET", "/v1/watch/data/tick?data")
        self.events = self.watcher.getresponse()
        self.lease = json.loads(self._call("POST", f"/v1/leases?ttl={TTL_S}"))["id"]
        self.token = json.loads(self._call("PUT", f"/v1/locks/locks/{self.name}?lease={self.lease}"))["token"]
        self._call("PUT", f"/v1/services/bystanders/{self.name}?lease={self.lease}", {"port": 80})

    def request(self, value: bytes) -> None:
        self._call("PUT", f"/v1/leases/{self.lease}?ttl={TTL_S}")
        self._call("PUT", f"/v1/tree/data/{self.name}?lock=/locks/{self.name}&token={self.token}", value)
        assert self._call("GET", "/v1/tree/data/" + self.name) == value

    def ticks(self) -> Iterator[int]:
        events = (json.loads(line[5:]) for line in self.events if line.startswith(b"data:"))
        return (int(change["data"]) for event in events for change in event["changes"])

    def _call(self, *request: Any) -> bytes:
        status, _, body = web.exchange(self.connection, *request)
        assert status in (200, 201, 204), (request[:2], status, body)
        return body


class Consul(Bystander):
    interface = "Consul"
    may_skip_ticks = True

    def start(self) -> None:
        self.client, self.watcher = self._connect(), self._connect()
        self.index, _ = self.watcher.kv.get("data/tick")
        self.session = self.client.session.create(ttl=TTL_S)
        assert self.client.kv.put("locks/" + self.name, "held", acquire=self.session)
        assert self.client.agent.service.register("bystanders", self.name, ADDRESS, 80,
                                                  check=consul.Check.ttl(f"{TTL_S}s"))

    def request(self, value: bytes) -> None:
        self.client.session.renew(self.session)
        assert self.client.agent.check.ttl_pass("service:" + self.name)
        assert self.client.kv.put("data/" + self.name, value)
        assert self.client.kv.get("data/" + self.name)[1]["Value"] == value

    def ticks(self) -> Iterator[int]:
        while True:
            self.index, entry = self.watcher.kv.get("data/tick", index=self.index)
            yield int(entry["Value"])

    def _connect(self) -> consul.Consul:
        client = consul.Consul(first_reachable(self.route), HTTP, scheme="https", verify=CA, cert=(CERTIFICATE, KEY))
        client.http.session.trust_env = False  # ignore the user's proxy
        return client


class Kazoo(Bystander):
    interface = "ZooKeeper"
    may_skip_ticks = True

    def start(self) -> None:
        self.client = KazooClient(self.route.endpoints(ZOOKEEPER), use_ssl=True, ca=CA, certfile=CERTIFICATE,
                                  keyfile=KEY)
        self.client.start(timeout=120)
        self.client.add_listener(self._on_state)
        self.client.Lock("/locks/" + self.name).acquire()
        self.client.create("/services/bystanders/" + self.name, json.dumps({"address": ADDRESS, "port": 80}).encode(),
                           ephemeral=True, makepath=True)
        self.client.create("/data/" + self.name)
        self.values: queue.Queue[bytes] = queue.Queue()
        self.client.DataWatch("/data/tick", lambda data, _: self.values.put(data))

    def request(self, value: bytes) -> None:
        self.client.set("/data/" + self.name, value)
        assert self.client.get("/data/" + self.name)[0] == value

    def ticks(self) -> Iterator[int]:
        return map(int, iter(self.values.get, None))

    def _on_state(self, state: str) -> None:
        """Applications give up their locks as soon as the connection is suspended."""
        if state != "CONNECTED":
            self.testbed.failures.append(f"{self.name}: the connection is {state}")


NATIVE_KINDS = (Libsynod, Go)
ALL_KINDS = (*NATIVE_KINDS, Rest, Consul, Kazoo)
