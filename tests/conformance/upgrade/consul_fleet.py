"""Hosts with Consul clients, which begin with the agent or the HAProxy configuration of the latest release."""

from __future__ import annotations

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import threading
from pathlib import Path
from unittest import mock

from agent import ON_MACHINE, Agent
from cluster import PERMISSIONS, RELEASED_SYNODD, Cluster
from hosts import Host
from waiting import wait_until

PAUSE = 0.02


def write_proxy_configuration(ensemble: Cluster) -> Path:
    text = (Path(RELEASED_SYNODD).parents[2] / "etc/haproxy/consul.cfg").read_text()
    for number, name in enumerate("abc", 1):
        text = text.replace(f"10.0.0.{number}:7480", ensemble[name].gateways["http"])
    path = Path(ensemble.directory, "haproxy.cfg")
    path.write_text("global\n maxconn 100\n" + text.replace("/etc/haproxy/synod-members.crt", ensemble.authority))
    return path


class Client(Agent):
    """It has an instance of its service and a lock.  Its requests go to whatever listens on its port 8500."""

    service: str
    synodd = RELEASED_SYNODD  # the agent is of the same release

    def command(self) -> list[str]:
        return [str(Path(self.synodd).with_name("synod-agent")), *super().command()[1:]]

    def start_behind_proxy(self, configuration: Path) -> None:
        boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip().replace("-", "")
        self.process = self.host.start("unshare", "--uts", "sh", "-ec", ON_MACHINE, "sh", self.name, "", "haproxy",
                                       "-q", "-db", "-f", str(configuration), env=os.environ | {"SYNOD_BOOT_ID": boot})
        wait_until(lambda: self.request("GET", "/livez")[0] == 200, "HAProxy serves")

    def lock(self) -> None:
        self.session = self.ok("PUT", "/v1/session/create")["ID"]
        assert self.ok("PUT", f"/v1/kv/locks/{self.name}?acquire={self.session}")
        self.written: list[str] = []

    def change_to_agent(self, synodd: str) -> None:
        self.process.terminate()
        self.process.wait(60)
        self.synodd = synodd
        self.start()

    def register(self) -> None:
        self.ok("PUT", "/v1/agent/service/register",
                {"Name": self.service, "ID": self.name.partition("-")[2], "Port": 80})

    def instances(self, query: str = "") -> list[str]:
        entries = self.ok("GET", f"/v1/health/service/{self.service}{query}")
        return sorted(entry["Service"]["ID"] for entry in entries)

    def work(self, is_stopping: threading.Event) -> None:
        """Write new keys, and look up the service.  A request may fail, but no response may be wrong."""
        for number in itertools.takewhile(lambda _: not is_stopping.wait(PAUSE), range(100000)):
            with contextlib.suppress(http.client.IncompleteRead):
                key = f"written/{self.name}/{number}"
                if self.request("PUT", "/v1/kv/" + key, "value")[0] == 200:
                    self.written.append(key)
                status, data = self.request("GET", f"/v1/health/service/{self.service}?passing")
                assert status != 200 or [entry["Service"]["ID"] for entry in json.loads(data)] == ["active"], data


class Fleet(contextlib.ExitStack):
    """One host is active, an operator has drained one, and one has put itself into maintenance."""

    def __init__(self, ensemble: Cluster, has_agents: bool) -> None:
        super().__init__()
        self._has_agents, self._service = has_agents, "api" if has_agents else "web"
        self._ensemble, self._is_stopping = ensemble, threading.Event()
        self.enter_context(mock.patch.dict(os.environ, ENSEMBLE_DIR=ensemble.directory, ENSEMBLE_PKI=ensemble.pki(),
                                           SYNOD_BIN=os.path.dirname(ensemble.synodd)))
        ensemble.add_user(self._service, {"/": PERMISSIONS}, password="a long password")
        self._token = Path(ensemble.directory, f"{self._service}.token")
        self._token.touch(0o600)
        self._token.write_text(ensemble.run("user", "token", self._service).strip())
        first = 41 if has_agents else 31
        self.clients = [self._add(*host) for host in enumerate(["active", "drained", "maintained"], first)]
        self.active, self.drained, self.maintained = self.clients
        self._retired = self._add(first + 3, "retired")
        for client in self.clients:
            client.register()
        ensemble.run("host", "drain", self.drained.name if has_agents else self.drained.host.address)
        self.maintained.ok("PUT", "/v1/agent/maintenance?enable=true")
        wait_until(lambda: self.active.instances("?passing") == ["active"], "the drains apply")
        pool = self.enter_context(concurrent.futures.ThreadPoolExecutor())
        self.callback(self._is_stopping.set)
        self._tasks = [pool.submit(client.work, self._is_stopping) for client in self.clients]

    def check(self) -> None:
        for client, task in zip(self.clients, self._tasks):
            count = len(client.written)
            wait_until(lambda: task.result() if task.done() else len(client.written) > count, f"{client.name} writes")
            assert client.instances() == ["active", "drained", "maintained"]
            assert client.ok("GET", f"/v1/kv/locks/{client.name}")[0].get("Session") == client.session

    def retire_host(self) -> None:
        """Kill a proxy or agent of the earlier release, which nothing replaces."""
        self._retired.kill()

    def await_host_timeout(self) -> None:
        wait_until(lambda: not self.active.ok("GET", "/v1/session/info/" + self._retired.session), "its session ends")

    def finish(self) -> None:
        """Check the writes, and end the drains by the hosts' new names."""
        self._is_stopping.set()
        for client, task in zip(self.clients, self._tasks):
            task.result()
            assert not set(client.written) - set(client.ok("GET", f"/v1/kv/written/{client.name}/?keys"))
            print(f"{client.name}: {len(client.written)} writes acknowledged")
        self._ensemble.run("host", "undrain", self.drained.name)
        self.maintained.ok("PUT", "/v1/agent/maintenance?enable=false")
        wait_until(lambda: len(self.active.instances("?passing")) == len(self.clients), "all instances return")
        for client in self.clients:
            client.stop()

    def _add(self, number: int, name: str) -> Client:
        members = [member.gateways["http"] for member in self._ensemble.members]
        client = Client(self.enter_context(Host(number)), f"{self._service}-{name}", members,
                        "--token-file", str(self._token), token=self._token.read_text())
        client.service = self._service
        if self._has_agents:
            client.start()
        else:
            client.start_behind_proxy(write_proxy_configuration(self._ensemble))
        client.lock()
        return client
