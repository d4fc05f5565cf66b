"""Spring Cloud ZooKeeper: registration, load-balanced calls and drains, with TLS and in a granted subtree."""

import json
import pathlib
import re
import subprocess
import sys

from balancing import FIRST, LATE, Caller, balance_through_faults
from environment import Server, main
from harness import fetch, run, start, until
from jvm import HOST_ADDRESS, HOST_NAME, compile_class, jar_version, java_command, name_host

NATIVE_ADDRESS, NATIVE = "127.0.0.9", 8009


def call() -> str:
    try:
        return str(fetch(f"http://127.0.0.1:{FIRST}/call")[1].decode())
    except OSError as error:
        return repr(error)


def resolved_endpoints() -> set[str]:
    return set(re.findall(r"[\w.-]+:800\d", run("synod", "resolve", "shop")))


def call_native_instance(server: Server, caller: Caller) -> None:
    """Its record has no payload of Spring."""
    pathlib.Path("port").write_text(str(NATIVE))
    start("native", sys.executable, "-m", "http.server", "--bind", NATIVE_ADDRESS, str(NATIVE))
    run("synod", "service", "add", "shop", "--id=native", f"--address={NATIVE_ADDRESS}", f"--port={NATIVE}",
        "--check=external")
    caller.expect([FIRST, LATE], "while the native instance is starting")
    for status, ports in ("warning", [NATIVE]), ("critical", []), ("passing", [NATIVE]):
        run("synod", "service", "report", "shop", "native", status)
        caller.expect([FIRST, LATE, *ports], f"while the native instance is {status}")
    run("synod", "service", "drain", "shop", "native")
    caller.expect([FIRST, LATE], "while the native instance is drained")
    run("synod", "service", "undrain", "shop", "native")
    caller.expect([FIRST, LATE, NATIVE], "after its drain")
    server.crash()
    run("synod", "host", "drain", NATIVE_ADDRESS)
    caller.expect([FIRST, LATE], "while its host is drained, after a failover")


def call_through_drains(server: Server) -> None:
    """The caller is the instance FIRST, which registers the name of its host. LATE registers the address."""
    first, = (row["id"] for row in json.loads(run("synod", "resolve", "shop", "--json")) if row["port"] == FIRST)
    caller = Caller(call)
    caller.start()
    run("synod", "host", "drain", HOST_ADDRESS)
    caller.expect([FIRST], "while a host is drained")
    run("synod", "host", "undrain", HOST_ADDRESS)
    run("synod", "service", "drain", "shop", first)
    caller.expect([LATE], "while an instance is drained")
    run("synod", "service", "undrain", "shop", first)
    caller.expect([FIRST, LATE], "after both drains")
    call_native_instance(server, caller)
    caller.is_stopped.set()
    caller.join()


def test(server: Server) -> None:
    server.grant("/services")
    compile_class("SpringShop", "spring")
    java = [*java_command(server, "spring"), name_host()]

    def start_instance(port: int) -> "subprocess.Popen[bytes]":
        """By default Spring registers the name of its host."""
        return start(f"shop-{port}", *java, "SpringShop", "--spring.application.name=shop", f"--server.port={port}",
                     f"--spring.cloud.zookeeper.connect-string={server.hosts}",
                     *(["--spring.cloud.zookeeper.discovery.prefer-ip-address=true"] if port == LATE else []))

    balance_through_faults(server, start_instance, call)
    if server.is_synod:
        until("a native resolver has the live instances",
              lambda: resolved_endpoints() == {f"{HOST_NAME}:{FIRST}", f"{HOST_ADDRESS}:{LATE}"})
        until("DNS has them", lambda: server.dns_ports("shop") == [FIRST, LATE])
        records = server.dig("shop.service.synod", "SRV")
        assert any(record.endswith(f" {FIRST} {HOST_NAME}.") for record in records), records
        assert server.dig("shop.service.synod", "A") == [HOST_ADDRESS]
        call_through_drains(server)


main(test, lambda: jar_version("spring", "spring-cloud-zookeeper-discovery"))
