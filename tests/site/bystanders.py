"""Applications that take no part in a procedure, and must not suffer from it.

Each one holds a lock, registers an instance of the service "web", looks that service up, writes, and watches its
writes.  After a loss it acquires the lock again, so that the next step is judged by itself."""

from __future__ import annotations

import base64
import contextlib
import http.client
import itertools
import json
import socket
import threading
from typing import Any, Callable, Iterator

import dnslib
import kazoo.client
import kazoo.exceptions

from agent import response_of
from machines import (CHANGING_NODE, CLIENT_HOSTS, FILE_SERVICE_PORT, PATIENCE_S, PROGRAMS, SPARE_HOST, ClientHost,
                      endpoints)
from monitor import Monitor, Unavailable
from protocol import Adapter, Failure
from waiting import wait_until

SESSION_TIMEOUT_S = 10  # the default of the libraries and of kazoo
VALUE = "x" * 2000  # more than one packet

_ports = itertools.count(9000)
_instance_at = {(address, FILE_SERVICE_PORT): f"file-{name}" for name, address in (*CLIENT_HOSTS.items(), SPARE_HOST)}


def instance_at(address: str, port: int) -> str:
    return _instance_at.get((address, port), f"{address}:{port}")


def add_instance_at(address: str, name: str) -> int:
    """Return its port."""
    port = next(_ports)
    _instance_at[address, port] = name
    return port


class Bystander:
    RETRIED: tuple[type[Exception], ...] = ()

    def __init__(self, name: str, host: ClientHost, monitor: Monitor) -> None:
        self.name, self.host, self.monitor = name, host, monitor
        self.path = f"/app/{name}"
        self._numbers = itertools.count(1)

    def add_instance(self) -> int:
        """Return its port."""
        self.monitor.instances[self.name] = self.host.name
        return add_instance_at(self.host.address, self.name)

    def repeat(self, probe: Callable[[], None], **options: float) -> None:
        def attempt() -> None:
            try:
                probe()
            except self.RETRIED as error:
                raise Unavailable(repr(error)) from error
        self.monitor.repeat(f"{self.name} {probe.__name__}", attempt, **options)

    def lookup(self) -> None:
        raise NotImplementedError


class Library(Bystander):
    """A client in a conformance adapter.  It also leads an election, and guards its writes with its lock."""

    RETRIED = (Failure,)

    def __init__(self, library: str, adapter: Adapter, login: str, host: ClientHost, monitor: Monitor) -> None:
        super().__init__(f"{library}-{login}", host, monitor)
        self.client = adapter.call("connect", endpoints=endpoints(7400), credentials=str(host.credentials[login]),
                                   session_timeout_ms=SESSION_TIMEOUT_S * 1000)
        self.held = self.client.lock(path=f"{self.path}/lock")
        self.has_lock = True
        self.candidate = self.client.campaign(path=f"{self.path}/election", value=self.name)
        self.term = self.candidate.until(active=True)["token"]
        self.client.register(service="web", instance=self.name, address=host.address, port=self.add_instance())
        self.resolver = self.client.resolve(service="web")
        self.watch = self.client.watch(path=f"{self.path}/writes", scope="subtree")
        self.cache = self.client.cache(path=CHANGING_NODE)
        for probe in self.lock, self.election, self.write:
            self.repeat(probe)

    def lock(self) -> None:
        if self.has_lock and not self.held.state()["active"]:
            self.has_lock = False
            self.monitor.lost(self.name, "lock")
            with contextlib.suppress(Failure):
                self.held.close()
        if not self.has_lock:
            self.held = self.client.lock(path=f"{self.path}/lock")
            self.has_lock = True

    def election(self) -> None:
        state = self.candidate.state()
        term = state["token"] if state["active"] else 0
        if self.term and term != self.term:
            self.monitor.lost(self.name, "term")
        self.term = term
        if not term:
            raise Unavailable("it does not lead")

    def write(self) -> None:
        path = f"{self.path}/writes/{next(self._numbers)}"
        revision = self.client.put(path=path, data=VALUE, guard_path=f"{self.path}/lock",
                                   guard_token=self.held["token"])["revision"]
        self.monitor.acknowledged(path)
        while (event := self.watch.next())["revision"] < revision:
            pass
        assert path in [node["path"] for node in event["changes"] + event["nodes"]], "its watch has skipped a write"

    def lookup(self) -> None:
        found = self.resolver.state()["instances"]
        self.monitor.found(self.name, map(_native_name, found))


def _native_name(instance: str) -> str:
    """The ID of an instance from Consul's API ends with a hash."""
    return instance.rpartition("-")[0] if instance.startswith(("consul-", "file-")) else instance


class ZooKeeper(Bystander):
    """kazoo with a certificate.  Its session and its ephemeral nodes count as its locks."""

    RETRIED = (kazoo.exceptions.ConnectionLoss, kazoo.exceptions.SessionExpiredError)

    def __init__(self, host: ClientHost, monitor: Monitor) -> None:
        super().__init__(f"zookeeper-{host.name}", host, monitor)
        # If kazoo shuffles the members itself, it may return to a frozen one, and wait there until its session expires.
        members = sorted(endpoints(2181).split(","), reverse=host.name == max(CLIENT_HOSTS))
        self.client = kazoo.client.KazooClient(
            ",".join(members), SESSION_TIMEOUT_S, randomize_hosts=False, use_ssl=True,
            ca=str(host.directory / "members.crt"), certfile=str(host.directory / "app.crt"),
            keyfile=str(host.directory / "app.key"))
        with host.entered():  # its threads stay there
            self.client.start(PATIENCE_S)
        self.client.ensure_path(f"{self.path}/writes")
        self.client.DataWatch(CHANGING_NODE, lambda *_: None)
        record = {"name": "web", "id": self.name, "address": host.address, "port": self.add_instance(),
                  "registrationTimeUTC": 1, "serviceType": "DYNAMIC"}
        self.nodes = {f"{self.path}/lock": b"", f"/services/web/{self.name}": json.dumps(record).encode()}
        self.owners: dict[str, int] = {}
        self.session = self.client.client_id[0]
        self.lock()
        for probe in self.lock, self.write:
            self.repeat(probe)

    def lock(self) -> None:
        for path, data in self.nodes.items():
            stat = self.client.exists(path)
            if path in self.owners and self.owners[path] != (stat and stat.ephemeralOwner):
                del self.owners[path]
                self.monitor.lost(self.name, f"ephemeral node {path}")
            stat = stat or self.client.create(path, data, ephemeral=True, include_data=True)[1]
            self.owners[path] = stat.ephemeralOwner
        if (current := self.client.client_id) and current[0] != self.session:
            self.session = current[0]
            self.monitor.lost(self.name, "session")

    def write(self) -> None:
        path, fired = f"{self.path}/writes/{next(self._numbers)}", threading.Event()
        self.client.exists(path, watch=lambda _: fired.set())  # kazoo also calls it at a disconnection
        self.client.create(path, VALUE.encode())
        self.monitor.acknowledged(path)
        assert fired.wait(PATIENCE_S), "its watch has skipped a write"

    def lookup(self) -> None:
        found = []
        for read in [self.client.get_async(f"/services/web/{id}") for id in self.client.get_children("/services/web")]:
            with contextlib.suppress(kazoo.exceptions.NoNodeError):
                record = json.loads(read.get()[0])
                if record.get("enabled", True) and record.get("state", "passing") == "passing":
                    found.append(instance_at(record["address"], record["port"]))
        self.monitor.found(self.name, found)


class LockCommand(Bystander):
    """`synod lock`, which stops its command well before its session could end.  It registers nothing."""

    def __init__(self, host: ClientHost, monitor: Monitor) -> None:
        super().__init__(f"shell-{host.name}", host, monitor)
        self._start()
        wait_until(self.held.exists, f"{self.name} has its lock")
        self.repeat(self.lock)

    def _start(self) -> None:
        self.holder, self.held = self.host.hold(PROGRAMS / "synod", "-e", endpoints(7400), "lock", f"{self.path}/lock",
                                                "--")

    def lock(self) -> None:
        if self.holder.poll() is not None:
            if self.held.exists():
                self.monitor.lost(self.name, "lock")
            self._start()
        if not self.held.exists():
            raise Unavailable("the lock is not free")

    def lookup(self) -> None:
        pass


class Consul(Bystander):
    """A client of its host's agent, with a TTL check, and beside it the real `consul lock`."""

    RETRIED = (ConnectionError, http.client.HTTPException)
    CHECK_TTL_S = 10

    def __init__(self, host: ClientHost, monitor: Monitor) -> None:
        super().__init__(f"consul-{host.name}", host, monitor)
        self.keys, self.port = f"/v1/kv{self.path}", self.add_instance()
        self.register()
        self._holder_lock = threading.Lock()
        self.holder, self.held = host.consul_lock(f"{self.path[1:]}/lock")
        wait_until(self.held.exists, f"{self.name} has its lock")
        for probe in self.lock, self.write:
            self.repeat(probe)
        self.repeat(self.report, pause_s=self.CHECK_TTL_S / 3)

    def call(self, method: str, target: str, body: Any = None) -> Any:
        """Return None for 404."""
        token = self.host.agent.token
        return self._decode(token, *self.host.agent.request(method, target, body, {"X-Consul-Token": token}))

    def _decode(self, token: str, status: int, data: bytes) -> Any:
        if status in (0, 500, 503) or (status == 403 and token != self.host.agent.token):
            raise Unavailable(f"status {status}: {data.decode()}")
        assert status in (200, 404), f"status {status}: {data.decode()}"
        return json.loads(data or "true") if status == 200 else None

    def register(self) -> None:
        self.host.agent.ok("PUT", "/v1/agent/service/register", {
            "Name": "web", "ID": self.name, "Port": self.port,
            "Check": {"TTL": f"{self.CHECK_TTL_S}s", "Status": "passing"}})

    def report(self) -> None:
        assert self.call("PUT", f"/v1/agent/check/pass/service:{self.name}"), "the agent has forgotten its check"

    def lock(self) -> None:
        with self._holder_lock:
            if self.holder.poll() is not None:
                if self.held.exists():
                    self.monitor.lost(self.name, "lock")
                self.holder, self.held = self.host.consul_lock(f"{self.path[1:]}/lock")
            if not self.held.exists():
                raise Unavailable("the lock is not free")

    def use_new_token(self) -> None:
        """The agent keeps a registration's token, and `consul lock` reads its own only at the start."""
        self.register()
        with self._holder_lock:
            self.holder.terminate()
            self.holder.wait(PATIENCE_S)
            self.holder, self.held = self.host.consul_lock(f"{self.path[1:]}/lock")

    @contextlib.contextmanager
    def _blocking_query(self, key: str) -> Iterator[Callable[[], Any]]:
        token = self.host.agent.token
        with contextlib.closing(self.host.agent.send("GET", key, None, {"X-Consul-Token": token})) as connection:
            index = connection.getresponse().getheader("X-Consul-Index", "0")
        with contextlib.closing(self.host.agent.send("GET", f"{key}?index={index}", None,
                                                     {"X-Consul-Token": token})) as connection:
            yield lambda: self._decode(token, *response_of(connection))

    def write(self) -> None:
        number = next(self._numbers)
        path, value = f"{self.path}/writes/{number}", base64.b64encode(f"{number}{VALUE}".encode()).decode()
        with self._blocking_query(f"{self.keys}/latest") as result:
            assert self.call("PUT", "/v1/txn", json.dumps([{"KV": {"Verb": "set", "Key": key[1:], "Value": value}}
                                                           for key in (path, f"{self.path}/latest")]))
            self.monitor.acknowledged(path)
            if (result() or [{}])[0].get("Value") != value:
                raise Unavailable("the blocking query has returned early")

    def lookup(self) -> None:
        self.monitor.found(self.name, [
            instance_at(entry["Service"]["Address"] or entry["Node"]["Address"], entry["Service"]["Port"])
            for entry in self.call("GET", "/v1/health/service/web?passing")])


class Dns(Bystander):
    """It only looks the service up, at its host's agent."""

    RETRIED = (ConnectionError, TimeoutError)

    def __init__(self, host: ClientHost, monitor: Monitor) -> None:
        super().__init__(f"dns-{host.name}", host, monitor)

    def lookup(self) -> None:
        query = dnslib.DNSRecord.question("web.service.consul", "SRV")
        query.add_ar(dnslib.EDNS0(udp_len=4096))
        with self.host.agent.connect(8600, socket.SOCK_DGRAM) as connection:
            connection.settimeout(5)  # as in glibc
            connection.send(query.pack())
            response = dnslib.DNSRecord.parse(connection.recv(4096))
        assert not response.header.tc, "the response is truncated"
        if response.header.rcode not in (dnslib.RCODE.NOERROR, dnslib.RCODE.NXDOMAIN):
            raise Unavailable(dnslib.RCODE[response.header.rcode])
        addresses = {record.rname: str(record.rdata) for record in response.ar if record.rtype == dnslib.QTYPE.A}
        self.monitor.found(self.name, [instance_at(addresses[record.rdata.target], record.rdata.port)
                                       for record in response.rr])
