"""The driver of agent.sh.  Its arguments are a directory with the load generator, and a member's HTTP port."""
import contextlib
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import time
import urllib.request
from typing import Any, Optional

from waiting import wait_until

WORK, MEMBER = pathlib.Path(sys.argv[1]), int(sys.argv[2])
RUNS, SECONDS = int(os.environ.get("BENCH_RUNS", "5")), os.environ.get("BENCH_SECONDS", "1")
PROXY, AGENT, CONSUL_SERVER, CONSUL_AGENT, TARGET = range(8500, 8505)
CHECKS, CHECK_SECONDS = 100, 20
# The name, the port, and the port of the server behind it.
PATHS = (("Synod, direct", MEMBER, MEMBER), ("synod-agent", AGENT, MEMBER), ("HAProxy", PROXY, MEMBER),
         ("Consul, direct", CONSUL_SERVER, CONSUL_SERVER), ("Consul's agent", CONSUL_AGENT, CONSUL_SERVER))


def start(*command: str) -> subprocess.Popen:
    with open(WORK / f"{os.path.basename(command[0])}.log", "a") as log:
        process = STACK.enter_context(subprocess.Popen(command, stdout=log, stderr=log, cwd=WORK))
    STACK.callback(process.kill)
    return process


def start_consul(port: int, *options: str) -> subprocess.Popen:
    return start("consul", "agent", f"-node=n{port}", f"-data-dir=consul{port}", "-bind=127.0.0.1",
                 f"-http-port={port}", f"-serf-lan-port={port + 1000}", f"-dns-port={port + 2000}",
                 "-hcl=disable_update_check=true", *options)


def start_proxy() -> None:
    text = re.sub(r"(default-server ssl|server [bc]\b| verifyhost).*", "",
                  pathlib.Path("etc/haproxy/consul.cfg").read_text())
    (WORK / "haproxy.cfg").write_text(text.replace("10.0.0.1:7480", f"127.0.0.1:{MEMBER}"))
    start("haproxy", "-db", "-n", "200", "-f", "haproxy.cfg")


def request(port: int, target: str, body: Optional[bytes] = None) -> Any:
    message = urllib.request.Request(f"http://127.0.0.1:{port}{target}", body, method="PUT" if body else "GET")
    with contextlib.suppress(OSError), urllib.request.urlopen(message, timeout=60) as response:
        return json.load(response)
    return []


def write_services() -> None:
    check = {"http": f"http://127.0.0.1:{TARGET}/", "interval": "10s"}
    (WORK / "services").mkdir()
    (WORK / "services/web.json").write_text(json.dumps(
        {"services": [{"id": f"web{number}", "name": "web", "check": check} for number in range(CHECKS)]}))


def resident_mib(process: subprocess.Popen) -> str:
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return " | ".join(f"{int(size) / 1024:.1f}" for size in re.findall(r"(?:VmRSS|RssAnon):\s+(\d+)", status))


def measure(port: int, connections: int) -> list[int]:
    """Return the requests per second, and the p50 and p99 in microseconds."""
    command = [str(WORK / "doors"), "GET", str(port), "/v1/kv/key", SECONDS, str(connections)]
    return [int(number) for number in re.findall(r"\b\d+", subprocess.check_output(command, text=True))]


def summary(numbers: list[int]) -> str:
    return f"{statistics.median_low(numbers):,} ({min(numbers):,}–{max(numbers):,})"


def print_latency() -> None:
    single, many = ([{port: measure(port, count) for _, port, _ in PATHS} for _ in range(RUNS)] for count in (1, 64))
    print("\n| Path | p50, µs | Added, µs | p99, µs | Requests per second, 64 connections |\n|---|--:|--:|--:|--:|")
    for name, port, server in PATHS:
        added = summary([run[port][1] - run[server][1] for run in single]) if port != server else ""
        p50, p99 = (statistics.median_low(run[port][column] for run in single) for column in (1, 2))
        print(f"| {name} | {p50:,} | {added} | {p99:,} | {summary([run[port][0] for run in many])} |")


with contextlib.ExitStack() as STACK:
    write_services()
    start(str(WORK / "check_target"), str(TARGET))
    start_proxy()
    start_consul(CONSUL_SERVER, "-server", "-bootstrap")
    agents = {"synod-agent": start(os.environ["SYNOD_BIN"] + "/synod-agent", f"--join=127.0.0.1:{MEMBER}",
                                   "--data=agent", "--node=host", f"--http=127.0.0.1:{AGENT}", "--config-dir=services"),
              "Consul's agent": start_consul(CONSUL_AGENT, f"-retry-join=127.0.0.1:{CONSUL_SERVER + 1000}",
                                             "-retry-interval=1s", "-config-dir=services")}
    time.sleep(CHECK_SECONDS)
    for server_port in MEMBER, CONSUL_SERVER:
        wait_until(lambda: len(request(server_port, "/v1/health/service/web?passing")) == CHECKS, "all checks pass")
        assert request(server_port, "/v1/kv/key", bytes(256))
    print(f"\n| With {CHECKS} HTTP checks | Resident, MiB | Of that anonymous, MiB |\n|---|--:|--:|")
    for title, agent in agents.items():
        print(f"| {title} | {resident_mib(agent)} |")
    print_latency()
