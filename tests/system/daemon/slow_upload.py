"""slow_upload.py ENDPOINT HTTP ZOOKEEPER SYNOD RELEASED_SYNOD: each client writes a value through a slow link."""

import concurrent.futures
import functools
import http.client
import os
import subprocess
import sys
from typing import Callable

from kazoo.client import KazooClient

from hosts import Host
from slow_uplink import slow_uplink

ENDPOINT, HTTP, ZOOKEEPER, SYNOD, RELEASED_SYNOD = sys.argv[1:]
VALUE = os.urandom(1_000_000)
KBIT = 600  # VALUE takes 14 s, and sessions last 10 s
ATTEMPTS = 3  # a pause of the machine looks like a failed member, and the client then rightly starts again


def put_with_cli(program: str, path: str) -> None:
    subprocess.run([program, "-e", ENDPOINT, "--timeout", "60", "put", path, "-"], input=VALUE, check=True)


def put_with_http(path: str) -> None:
    connection = http.client.HTTPConnection(HTTP, timeout=60)
    connection.request("PUT", "/v1/kv" + path, VALUE)
    assert connection.getresponse().status == 200


def put_with_kazoo(path: str) -> None:
    client = KazooClient(ZOOKEEPER, timeout=10)
    client.start(60)
    try:
        client.ensure_path(path)
        client.set_async(path, VALUE).get(timeout=60)
    finally:
        client.stop()


def check(host: Host, name: str, put: Callable[[str], None]) -> None:
    for _ in range(ATTEMPTS):
        with slow_uplink(host, KBIT) as sent:
            try:
                with host.entered():
                    put("/" + name)
            except Exception as error:
                print(f"{name}: {error!r}")
                continue
            print(f"{name}: sent {sent()} bytes")
            if sent() < 1.2 * len(VALUE):
                assert subprocess.check_output([SYNOD, "-e", ENDPOINT, "get", "/" + name]).startswith(VALUE)
                return
    raise AssertionError(f"{name}: the write failed or started again, {ATTEMPTS} times")


CLIENTS = {"current": functools.partial(put_with_cli, SYNOD),
           "released": functools.partial(put_with_cli, RELEASED_SYNOD),
           "http": put_with_http, "kazoo": put_with_kazoo}
HOSTS = [Host(11 + number) for number in range(len(CLIENTS))]
with concurrent.futures.ThreadPoolExecutor(len(CLIENTS)) as pool:
    list(pool.map(check, HOSTS, CLIENTS, CLIENTS.values()))
