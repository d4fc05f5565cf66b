"""The steps of withdrawal.sh."""
import contextlib
import http.server
import json
import subprocess
import threading
from typing import Any, Dict, Iterator

import web
import wire
from driver import DIRECTORY, HTTP, ZOOKEEPER, case, run, synod
from waiting import wait_until

ADMIN = web.Client(HTTP["a"], "admin")
READY = DIRECTORY / "ready"
LOG = DIRECTORY / "register.log"


def instance(service: str) -> Dict[str, Any]:
    found = ADMIN.ok("GET", f"/v1/services/{service}?all")["instances"]
    return found[0] if found else {"state": None}


def await_state(service: str, state: str, output: str = "") -> None:
    def holds() -> bool:
        found = instance(service)
        return found["state"] == state and output in json.dumps(found)
    wait_until(holds, f"{service} is {state} {output}")


def stored(service: str) -> Dict[str, Any]:
    return json.loads(ADMIN.request("GET", f"/v1/tree/services/{service}/one")[2])


@contextlib.contextmanager
def program(service: str) -> Iterator[None]:
    """Register an instance whose check passes while READY exists, and otherwise exits with 1."""
    with LOG.open("w") as log, subprocess.Popen(
            ["synod", "register", service, "--id", "one", "--port", "80", "--check-interval", "0.1",
             "--check-timeout", "600", "--check", f"cmd:echo hunter$((1 + 1)); test -e '{READY}'"],
            stderr=log) as process:
        try:
            yield
        finally:
            process.terminate()


@case
def a_failing_command_withdraws_the_instance_and_keeps_its_output_local() -> None:
    path = "/services/command/one"

    def await_both(state: str, output: str, enabled: bool) -> None:
        await_state("command", state, output)
        client.ok(wire.sync(path))
        assert json.loads(client.ok(wire.get_data(path))[0]).get("enabled", True) == enabled
        assert "enabled" not in stored("command") and "hunter2" not in json.dumps(stored("command"))

    with program("command"), connect() as client:
        await_both("starting", "exit code 1", enabled=False)
        READY.touch()
        await_both("passing", "", enabled=True)
        READY.unlink()
        await_both("critical", "exit code 1", enabled=False)
        wait_until(lambda: "critical: exit code 1: hunter2" in LOG.read_text(), "the output is logged")


class Target(http.server.BaseHTTPRequestHandler):
    status, requests = 429, 0

    def do_GET(self) -> None:
        self.send_response(Target.status)
        Target.requests += self.path == "/native"
        self.end_headers()

    def log_message(self, *_: Any) -> None:
        pass


@case
def a_probe_must_pass_once() -> None:
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Target) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        url = f"http://127.0.0.1:{server.server_port}"
        synod("-q", "service", "add", "probed", "--id", "one", "--port", "80", "--check", url + "/native",
              "--check-interval", "1")
        ADMIN.ok("PUT", "/v1/agent/service/register",
                 {"Name": "agent", "Port": 80, "Check": {"HTTP": url, "Interval": "1s"}})
        await_state("agent", "warning", "429")
        await_state("probed", "critical", "429")
        wanted = Target.requests + 2
        wait_until(lambda: Target.requests >= wanted, "two more probes")
        assert instance("probed")["state"] == "critical"
        for Target.status, state in (200, "passing"), (503, "critical"), (429, "warning"):
            await_state("probed", state)
        server.shutdown()


@case
def a_program_follows_a_drain() -> None:
    READY.touch()
    with program("native"):
        await_state("native", "passing")
        synod("-q", "service", "drain", "native", "one")
        READY.unlink()
        await_state("native", "draining", "exit code 1")
        session = instance("native")["owner"]
        synod("-q", "session", "end", str(session))
        wait_until(lambda: instance("native").get("owner") not in (None, 0, session), "it registers again")
        assert instance("native")["state"] == "draining"
        synod("-q", "service", "undrain", "native", "one")
        await_state("native", "critical")
        READY.touch()
        await_state("native", "passing")


def connect() -> wire.Client:
    return wire.Client(ZOOKEEPER["a"], tls=web.tls_context("admin"))


@case
def curator_keeps_a_drain() -> None:
    path = "/services/curator/one"

    def record(**fields: Any) -> bytes:
        return json.dumps({"address": "127.0.0.1", "port": 80, "serviceType": "DYNAMIC", "registrationTimeUTC": 1,
                           **fields}).encode()

    with connect() as client:
        client.ok(wire.create("/services/curator"))
        client.ok(wire.create(path, record(), wire.EPHEMERAL))
        synod("-q", "service", "drain", "curator", "one", "--reason", 'a "quoted" reason')
        client.ok(wire.delete(path))  # as after a reconnection
        client.ok(wire.create(path, record(), wire.EPHEMERAL))
        assert stored("curator")["state"] == "draining"
        synod("-q", "session", "end", str(ADMIN.ok("GET", f"/v1/tree{path}?stat")["stat"]["owner"]))
        client.wait_closed()
    wait_until(lambda: ADMIN.status("GET", "/v1/tree" + path) == 404, "the record goes with its session")
    with connect() as client:
        client.ok(wire.create(path, record(), wire.EPHEMERAL))
        client.ok(wire.set_data(path, record(port=81)))
        await_state("curator", "draining", '"port": 81')
        assert instance("curator")["maintenance"] == 'a "quoted" reason'
        synod("-q", "service", "undrain", "curator", "one")
        await_state("curator", "passing")
        client.ok(wire.set_data(path, record(enabled=False)))
        assert stored("curator") == json.loads(record(enabled=False))

        # The end of a drain does not enable what the program has disabled.
        synod("-q", "service", "drain", "curator", "one")
        synod("-q", "service", "undrain", "curator", "one")
        assert stored("curator")["state"] is None
        await_state("curator", "draining")

        # This is how a library that does not follow the end of a drain rewrites its record.
        client.ok(wire.set_data(path, b'{"address": "127.0.0.1", "port": 80, "state": "draining"}'))
        status, _, body = ADMIN.request("DELETE", "/v1/drains/curator/one")
        assert status == 400 and b"restart the program" in body, (status, body)


class CachedRecord:
    """Follows a record with one-shot watches, and ignores new data as the caches of Curator and kazoo do."""

    def __init__(self, client: wire.Client, path: str) -> None:
        self.client, self.path = client, path
        self.data, self.stat = client.ok(wire.get_data(path, watch=True))

    def is_enabled(self) -> bool:
        if self.client.call(wire.sync(self.path)).events:
            data, stat = self.client.ok(wire.get_data(self.path, watch=True))
            if stat.version != self.stat.version and stat.mzxid > self.stat.mzxid:
                self.data, self.stat = data, stat
        return bool(json.loads(self.data).get("enabled", True))


@case
def curator_gets_a_suspect_exactly_while_lookups_return_it() -> None:
    path = "/services/crash/1"

    def add_healthy(port: int) -> None:
        synod("-q", "service", "add", "crash", "--id", str(port), "--address", "127.0.0.9", "--port", str(port))

    def register(port: int, lease: str) -> None:
        record = json.dumps({"address": "127.0.0.9", "port": port})
        synod("-q", "put", "--lease", lease, f"/services/crash/{port}", record)

    def assert_enabled(expected: bool) -> None:
        assert ("127.0.0.9:1" in synod("resolve", "crash")) == expected
        assert cache.is_enabled() == expected
        data, _ = client.ok(wire.multi_read(wire.get_data(path)))[0][2]
        assert json.loads(data).get("enabled", True) == expected

    # The brake keeps the suspects for an hour, so that the steps need not hurry.
    synod("-q", "service", "brake", "crash", "60")
    add_healthy(4)
    lease = synod("lease", "grant", "3").strip()
    with subprocess.Popen(["synod", "lease", "keep", lease]) as keeper:
        try:
            for port in 1, 2, 3:
                register(port, lease)
        finally:
            keeper.kill()
    wait_until(lambda: ADMIN.ok("GET", f"/v1/tree{path}?stat")["stat"].get("ttl_ms") == 3600000, "it is kept")
    with connect() as client:
        cache = CachedRecord(client, path)
        assert_enabled(True)
        add_healthy(5)
        assert_enabled(False)
        client.ok(wire.multi(wire.check(path, cache.stat.version)))
        synod("-q", "service", "remove", "crash", "5")
        assert_enabled(True)
        add_healthy(5)
        assert_enabled(False)
        register(1, synod("lease", "grant", "600").strip())
        assert_enabled(True)


@case
def only_spring_gets_its_payload() -> None:
    path = "/services/foreign/one"
    payload = {"@class": "org.springframework.cloud.zookeeper.discovery.ZookeeperInstance"}

    def payload_for(client: Any) -> Any:
        client.ok(wire.sync(path))
        return json.loads(client.ok(wire.get_data(path))[0]).get("payload")

    synod("-q", "service", "add", "foreign", "--id", "one", "--address", "127.0.0.1", "--port", "80")
    with connect() as spring, connect() as curator:
        for name, client, own in ("spring", spring, payload), ("curator", curator, None):
            record = json.dumps({"address": "127.0.0.1", "port": 81, "payload": own})
            client.ok(wire.create(f"/services/foreign/{name}", record.encode(), wire.EPHEMERAL))
        synod("-q", "service", "drain", "foreign", "one")
        assert payload_for(spring) == {**payload, "metadata": {"instance_status": "OUT_OF_SERVICE"}}
        assert payload_for(curator) is None
        synod("-q", "service", "undrain", "foreign", "one")
        assert payload_for(spring) is None


@case
def consul_keeps_a_drain() -> None:
    for route, body in (("agent/service/register?replace-existing-checks", {"Name": "local", "ID": "one"}),
                        ("catalog/register", {"Service": "remote", "ID": "one"})):
        def register(port: int) -> None:
            service = {**body, "Port": port}
            is_local = "Name" in body
            ADMIN.ok("PUT", "/v1/" + route,
                     service if is_local else {"Node": "far", "Address": "127.0.0.2", "Service": service})

        name = body.get("Name", "remote")
        register(80)
        await_state(name, "passing")
        synod("-q", "service", "drain", name, instance(name)["id"])
        register(81)
        await_state(name, "draining", '"port": 81')
        synod("-q", "service", "undrain", name, instance(name)["id"])
        await_state(name, "passing")


@case
def undrain_restores_a_state_without_checks() -> None:
    ADMIN.ok("PUT", "/v1/services/plain/one", {"address": "127.0.0.1", "port": 80, "state": "critical"})
    synod("-q", "service", "drain", "plain", "one")
    synod("-q", "service", "undrain", "plain", "one")
    assert stored("plain")["state"] == "critical"


run(in_order=True)
