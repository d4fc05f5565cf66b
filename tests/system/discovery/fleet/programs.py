"""The hosts and programs behind the machines and instances of model.py."""
import contextlib
import functools
import http.client
import itertools
import json
import os
import pathlib
import socket
import threading
import uuid
from typing import Any, Callable, NamedTuple, Optional

import proxy
import wire
from driver import DNS, HTTP, ZOOKEEPER
from hosts import Host
from model import Instance, Machine
from servers import Gateways
from waiting import wait_until
from web import Client, tls_context

WORK, PKI = pathlib.Path(os.environ["ENSEMBLE_DIR"]), pathlib.Path(os.environ["ENSEMBLE_PKI"])
DETECTION_S = 4  # the session timeout, the TTL, and two probe timeouts plus the interval
HEARTBEAT_S = 30  # for a Consul registration without a check


class Member(NamedTuple):
    http: str
    dns: str
    zookeeper: str


MEMBERS = [Member(HTTP[name], DNS[name], ZOOKEEPER[name]) for name in HTTP]


CLI = os.environ["ENSEMBLE_SYNOD"]


def by_id(rows: list[dict]) -> dict[str, dict]:
    """Index the REST API's instances by their ids in the model. Those of Consul registrations get a hash there."""
    return {row.get("metadata", {}).get("id", row["id"]): row for row in rows}


class ProxyGateway(Gateways):
    """Sends requests to Consul's API through the host's proxy."""

    def __init__(self, host: Host) -> None:
        super().__init__(host, [])
        self.connections = [http.client.HTTPConnection("127.0.0.1", 8500, timeout=2)]

    def attempt(self, method: str, target: str, body: Any = None) -> bool:
        separator = "&" if "?" in target else "?"
        return super().attempt(method, f"{target}{separator}token={os.environ['FLEET_TOKEN']}", body)


class Boot(Host):
    """One run of a machine, with the shipped proxy. It has a new network stack, so no packet outlives it."""

    def __init__(self, machine: Machine, name: str, proxy_sources: str) -> None:
        super().__init__(int(machine.address.rpartition(".")[2]))
        self.name, self.proxy_sources = name, proxy_sources
        self.consul = ProxyGateway(self)
        self.boot_id = str(uuid.uuid4())
        self.start_proxy()

    def start_proxy(self) -> None:
        members = [member.http for member in MEMBERS]
        self.proxy = proxy.start_proxy(self, self.name, self.boot_id, members, self.proxy_sources)


class Program:
    """Registers an instance, and then does what keeps it healthy."""

    def __init__(self, instance: Instance, host: Boot) -> None:
        self.instance, self.host = instance, host
        self.stopped = threading.Event()

    def spawn(self, work: Callable[[], None]) -> threading.Thread:
        thread = threading.Thread(target=work, daemon=True)
        with self.host.entered():
            thread.start()
        return thread

    def write_again(self) -> None:
        """Repeat the registration, as after a reload of the configuration."""

    def crash(self) -> None:
        self.stopped.set()

    def join(self) -> None:
        """After crash(), wait until the host can be closed."""

    def deregister(self) -> None:
        raise NotImplementedError


class SessionProgram(Program):
    def __init__(self, instance: Instance, host: Boot) -> None:
        super().__init__(instance, host)
        with open(WORK / f"register-{instance.id}.log", "a") as log:
            self.process = host.start(
                CLI, "--credentials", str(PKI / "server/credentials"), "register", instance.service,
                "--id", instance.id, "--port", str(instance.port), "--session-timeout", str(instance.detection_s),
                stdout=log, stderr=log)

    def crash(self) -> None:
        self.process.kill()

    def deregister(self) -> None:
        self.process.terminate()
        self.process.wait()


class CuratorProgram(Program):
    """Writes its record on every connection, as Curator's ServiceDiscovery does."""

    def __init__(self, instance: Instance, host: Boot) -> None:
        super().__init__(instance, host)
        self.path = f"/services/{instance.service}/{instance.id}"
        self.session: Optional[wire.Client] = None
        self.must_write = self.must_close = False
        self.thread = self.spawn(self._run)

    def _run(self) -> None:
        context = tls_context("server")
        for member in itertools.cycle(MEMBERS):
            # Connecting through a cut link would delay the return by TCP's backoff.
            if not self.instance.machine.is_cut:
                try:
                    self._serve(wire.Client(member.zookeeper, 1000 * self.instance.detection_s, self.session, context))
                except wire.Expired:
                    self.session = None
                except OSError:
                    pass
            if self.stopped.wait(0.1):
                return

    def _serve(self, client: wire.Client) -> None:
        self.session, self.must_write = client, True
        with client:
            client.socket.settimeout(self.instance.detection_s / 2)
            while not self.stopped.is_set():
                if self.must_close:
                    self.stopped.set()
                    client.call(wire.close_session())
                elif self.must_write:
                    self._write(client)
                else:
                    client.call(wire.ping())
                self.stopped.wait(0.5)

    def _write(self, client: wire.Client) -> None:
        data = json.dumps({"name": self.instance.service, "id": self.instance.id, "address": self.host.address,
                           "port": self.instance.port, "sslPort": None, "payload": None, "registrationTimeUTC": 1,
                           "serviceType": "DYNAMIC", "uriSpec": None}).encode()
        client.call(wire.create(os.path.dirname(self.path)))
        response = client.call(wire.create(self.path, data, wire.EPHEMERAL))
        if response.error == wire.NODE_EXISTS:
            response = client.call(wire.set_data(self.path, data))
        self.must_write = response.error != wire.OK

    def write_again(self) -> None:
        self.must_write = True

    def deregister(self) -> None:
        self.must_close = True
        self.thread.join()


class CheckedProgram(Program):
    """Registers through the REST API, for checks that the ensemble runs."""

    def __init__(self, instance: Instance, host: Boot) -> None:
        super().__init__(instance, host)
        self.gateways = self.connect()
        self.listener: Optional[socket.socket] = None
        self.thread: Optional[threading.Thread] = None
        self.write_again()
        if instance.kind.endswith("tcp"):
            # Until the members know of this registration, their probes take an answer for that of a predecessor.
            if instance.machine.predecessor:
                wait_until(lambda: all(map(self._is_listed_by, MEMBERS)), f"all members list {instance.id}")
            with host.entered():
                self.listener = socket.create_server(("", instance.port))
            self.thread = self.spawn(self._accept)
        if instance.kind.endswith("ttl"):
            self.thread = self.spawn(self._report)

    def _is_listed_by(self, member: Member) -> bool:
        listing = Client(member.http, "admin").ok("GET", f"/v1/services/{self.instance.service}?all")
        return self.instance.id in by_id(listing["instances"])

    def _accept(self) -> None:
        with self.listener, contextlib.suppress(OSError):
            while True:
                self.listener.accept()[0].close()

    def _report(self) -> None:
        while not self.stopped.is_set():
            self.stopped.wait(0.8 if self.gateways.attempt("PUT", self.report_target()) else 0.2)

    def crash(self) -> None:
        if self.listener and not self.stopped.is_set():
            self.listener.shutdown(socket.SHUT_RDWR)
        super().crash()

    def join(self) -> None:
        if self.thread:
            self.thread.join()

    def connect(self) -> Gateways:
        return Gateways(self.host, [member.http for member in MEMBERS])

    def report_target(self) -> str:
        return f"/v1/reports/{self.instance.service}/{self.instance.id}"

    def write_again(self) -> None:
        instance = self.instance
        check = {"kind": "ttl", "ttl_ms": 1000 * instance.detection_s}
        if instance.kind.endswith("tcp"):
            check = {"kind": "tcp", "target": instance.endpoint, "interval_ms": 1000,
                     "timeout_ms": 500 * (instance.detection_s - 1)}
        self.gateways.send("PUT", f"/v1/services/{instance.service}/{instance.id}",
                           {"port": instance.port, "checks": [check]})

    def deregister(self) -> None:
        self.gateways.send("DELETE", f"/v1/services/{self.instance.service}/{self.instance.id}")
        self.crash()


class ConsulProgram(CheckedProgram):
    def connect(self) -> Gateways:
        return ProxyGateway(self.host)

    def report_target(self) -> str:
        return f"/v1/agent/check/pass/service:{self.instance.id}"

    def write_again(self) -> None:
        instance = self.instance
        probe = {"TCP": instance.endpoint, "Interval": "1s", "Timeout": f"{500 * (instance.detection_s - 1)}ms"}
        checks = {"consul": [],
                  "consul-ttl": [{"TTL": f"{instance.detection_s}s"}],
                  "consul-tcp": [probe], "remote-tcp": [probe]}
        self.gateways.send("PUT", "/v1/agent/service/register", {
            "Name": instance.service, "ID": instance.id, "Port": instance.port, "Checks": checks[instance.kind],
            "Meta": {"id": instance.id}, "Address": instance.machine.address if instance.kind == "remote-tcp" else ""})

    def deregister(self) -> None:
        self.gateways.send("PUT", f"/v1/agent/service/deregister/{self.instance.id}")
        self.crash()


@functools.cache
def deployment_host() -> Host:
    return Host(40)


class RemoteProgram(ConsulProgram):
    """Another host registers it, so its node is not the machine that it runs on."""

    def connect(self) -> Gateways:
        return Gateways(deployment_host(), [member.http for member in MEMBERS])


PROGRAMS = {"session": SessionProgram, "curator": CuratorProgram,
            "ttl": CheckedProgram, "tcp": CheckedProgram, "unready": CheckedProgram,
            "consul": ConsulProgram, "consul-ttl": ConsulProgram, "consul-tcp": ConsulProgram,
            "remote-tcp": RemoteProgram}
