"""The client of tests/bench/catalog.sh: catalog.py HTTP-ADDRESS DNS-PORT PROCESS INSTANCES"""
import http.client
import multiprocessing
import os
import socket
import statistics
import sys
import time
from typing import Any, Callable, List

from catalog_records import consul_record, transactions

ADDRESS, DNS_PORT, PROCESS, INSTANCES = sys.argv[1], int(sys.argv[2]), sys.argv[3], int(sys.argv[4])
LARGE = "/v1/health/state/any"


def connect() -> http.client.HTTPConnection:
    return http.client.HTTPConnection(ADDRESS, timeout=120)


def ask(connection: http.client.HTTPConnection, path: str, body: Any = None) -> int:
    connection.request("GET" if body is None else "POST", path, body)
    response, size = connection.getresponse(), 0
    while chunk := response.read(1 << 20):
        size += len(chunk)
    if response.status != 200:
        raise RuntimeError("status %d" % response.status)
    return size


def register() -> None:
    connection = connect()
    for body in transactions(consul_record, INSTANCES):
        ask(connection, "/v1/txn", body)


def memory(field: str) -> str:
    with open("/proc/%s/status" % PROCESS) as status:
        return "%d MiB" % (int(status.read().split(field + ":")[1].split()[0]) // 1024)


def cpu_ms() -> float:
    with open("/proc/%s/stat" % PROCESS) as stat:
        return sum(map(int, stat.read().split()[13:15])) * 1000 / os.sysconf("SC_CLK_TCK")


def measure(title: str, request: Callable[[], int], seconds: float = 1) -> None:
    times: List[float] = []
    before = cpu_ms()
    try:
        while sum(times) <= seconds * 1000:
            start = time.monotonic()
            size = request()
            times.append((time.monotonic() - start) * 1000)
    except RuntimeError as error:
        print("%-50s fails: %s" % (title, error))
        return
    print("%-50s median %9.2f ms  p99 %9.2f ms  member's CPU %8.2f ms  %9d bytes" %
          (title, statistics.median(times), sorted(times)[len(times) * 99 // 100], (cpu_ms() - before) / len(times),
           size), flush=True)


def measure_path(path: str, title: str = "", seconds: float = 1) -> None:
    connection = connect()
    measure(title or path, lambda: ask(connection, path), seconds)


def measure_dns(name: str, kind: int) -> None:
    query = b"\0\1\0\0\0\1\0\0\0\0\0\0" + b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as udp:
        udp.connect(("127.0.0.1", DNS_PORT))
        udp.settimeout(60)

        def request() -> int:
            udp.send(query + bytes([0, 0, kind, 0, 1]))
            response = udp.recv(4096)
            if response[3] & 15 != 0:
                raise RuntimeError("response code %d" % (response[3] & 15))
            return len(response)

        measure("DNS " + name, request)


def read_large() -> None:
    try:
        while True:
            ask(connect(), LARGE)
    except RuntimeError:
        pass


def main() -> None:
    register()
    print("%d instances; memory before the first read: %s" % (INSTANCES, memory("VmRSS")))
    measure_path("/v1/catalog/services", "first request", 0)
    print("memory after it:", memory("VmRSS"))
    for path in ("/v1/health/service/s7?passing", "/v1/services/s7", "/v1/catalog/node/n7",
                 "/v1/health/state/critical", "/v1/catalog/services", LARGE):
        measure_path(path)
    measure_dns("s7.service.synod", 1)
    measure_dns("7.0.0.10.in-addr.arpa", 12)
    reader = multiprocessing.Process(target=read_large)
    reader.start()
    measure_path("/v1/health/service/s7?passing", "the same service during large responses", 3)
    reader.terminate()
    print("peak memory:", memory("VmHWM"))


main()
