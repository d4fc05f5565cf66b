"""Three instances of examples/compatibility/spring register, call each other and follow their configuration."""

import itertools
import os
import threading
import time
import zipfile

from failures import kill_leader, restart_in_turn, start_consul_cluster
from harness import Server, fetch, main, read, run, start, until

PERMISSIONS = {"/services/shop": "all", "/services": "read,watch", "/config": "read,watch"}
JAR = os.environ["SPRING_JAR"]
# Unpacked and without verification, the application needs much less CPU time to start.
JAVA = ("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xms128m", "-Xmx128m",
        "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", "-cp", "BOOT-INF/classes:BOOT-INF/lib/*")
VERSION = "grep", "-aom1", "spring-cloud-consul-core-[0-9.]*[0-9]", JAR
HTTP_CHECK = ["health-check-interval=2s", "health-check-timeout=10s"]
TTL_CHECK = ["heartbeat.enabled=true", "heartbeat.ttl=10s"]
# The gate's machine is busy, so it does not require prompt refreshes, or an election that no call notices.
IS_TIMED = os.environ.get("TIMED") == "yes"
REFRESH_S = 2
STALLED_S = 120  # if Spring waits for the three prefixes without keys, a refresh takes 165 s
greetings = (f"hello-{number}" for number in itertools.count())


class Shop:
    def __init__(self, server: Server, port: int, discovery: list[str]) -> None:
        self.port = port
        host, consul_port = server.addresses[0].split(":")
        settings = [f"host={host}", f"port={consul_port}", f"scheme={server.scheme}"]
        settings += [f"discovery.{setting}" for setting in discovery]
        if not server.member_pid:  # this network has only a loopback interface
            settings.append("discovery.ip-address=127.0.0.1")
        trust = ["-Djavax.net.ssl.trustStore=trust.p12", "-Djavax.net.ssl.trustStorePassword=public"]
        self.process = start(f"shop-{port}", *JAVA, *(trust if server.ca else []), "example.Shop",
                             f"--server.port={port}", *(f"--spring.cloud.consul.{setting}" for setting in settings),
                             env={"CONSUL_TOKEN": server.token} if server.token else {})

    def has_started(self) -> bool:
        assert self.process.poll() is None, f"the instance on port {self.port} has ended"
        return "Started Shop" in read(f"shop-{self.port}.log")

    def get(self, page: str) -> str:
        status, body = fetch(f"http://127.0.0.1:{self.port}/{page}", timeout_s=60)
        if status != 200:
            raise OSError(f"/{page} on port {self.port}: {status} {body!r}")
        return body.decode().strip()

    def expect_callees(self, what: str, shops: "list[Shop]") -> None:
        ports = {shop.port for shop in shops}
        until(what, lambda: {int(self.get("call").split()[-1]) for _ in range(6)} == ports)


class Caller(threading.Thread):
    """Makes load-balanced calls in the background."""

    def __init__(self, shop: Shop) -> None:
        super().__init__(daemon=True)
        self.shop, self.is_done = shop, threading.Event()
        self.count = 0
        self.errors: list[OSError] = []
        self.start()

    def run(self) -> None:
        while not self.is_done.wait(0.1):
            self.count += 1
            try:
                self.shop.get("call")
            except OSError as error:
                self.errors.append(error)

    def finish(self) -> list[OSError]:
        self.is_done.set()
        self.join()
        print(f"{len(self.errors)} of {self.count} calls failed", flush=True)
        assert self.count > 0
        return self.errors


def refresh_time(server: Server, shops: list[Shop]) -> float:
    greeting = next(greetings)
    until("the configuration is changed", lambda: server.request("PUT", "kv/config/shop/greeting", greeting))
    begun = time.monotonic()
    until("all instances have it", lambda: all(shop.get("greeting").split()[0] == greeting for shop in shops))
    seconds = time.monotonic() - begun
    assert seconds < STALLED_S, f"the refresh took {seconds:.1f} s"
    return seconds


def expect_refresh(server: Server, shops: list[Shop]) -> None:
    """No change may stall.  Other processes can delay some, so one within REFRESH_S is enough."""
    for _ in range(2):
        refresh_time(server, shops)
    if IS_TIMED:
        until("a refresh is prompt", lambda: refresh_time(server, shops) < REFRESH_S)


def expect_passing(server: Server, what: str, shops: list[Shop]) -> None:
    until(what, lambda: server.passing_ports("shop") == [shop.port for shop in shops])


def test(server: Server) -> None:
    with zipfile.ZipFile(JAR) as jar:
        jar.extractall()
    if server.ca:
        run("keytool", "-importcert", "-noprompt", "-file", server.ca,
            "-keystore", "trust.p12", "-storepass", "public")
    server.request("PUT", "kv/config/shop/greeting", "welcome")
    shops = [Shop(server, 8081, HTTP_CHECK), Shop(server, 8082, HTTP_CHECK), Shop(server, 8083, TTL_CHECK)]
    first, probed, reporting = shops
    until("the instances start", lambda: all(shop.has_started() for shop in shops), timeout_s=600)
    expect_passing(server, "the HTTP and TTL checks pass", shops)
    assert [shop.get("greeting") for shop in shops] == [f"welcome from {shop.port}" for shop in shops]
    first.expect_callees("calls reach every instance", shops)
    expect_refresh(server, shops)

    caller = Caller(first)
    kill_leader(server)
    restart_in_turn(server)
    errors = caller.finish()
    if IS_TIMED and server.member_pid:  # calls fail without the proxy, and with Consul
        assert not errors, errors
    expect_passing(server, "all checks pass after the restarts", shops)
    first.expect_callees("calls reach every instance after the restarts", shops)
    expect_refresh(server, shops)

    for shop in probed, reporting:
        shop.process.kill()
    expect_passing(server, "both kinds of check notice a crash", [first])
    first.expect_callees("calls avoid the crashed instances", [first])
    first.process.terminate()
    until("a stopped instance deregisters", lambda: first.port not in [
        entry["ServicePort"] for entry in server.request("GET", "catalog/service/shop")])


if __name__ == "__main__":
    main(test, VERSION, PERMISSIONS, has_own_host=True, start_consul=start_consul_cluster)
