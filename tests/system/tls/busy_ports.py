"""The cases of busy_ports.sh.  They compare shares of CPU time, which do not depend on the machine's speed."""
import contextlib
import os
import pathlib
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import web
import wire
from driver import HTTP, PID, ZOOKEEPER, Api, case, run, synod
from waiting import wait_until

CONNECTED, NEWCOMERS = 200, 60
QUOTA_US = 10000
CONTEXT = web.tls_context("admin")
SYNOD = os.environ["SYNOD_BIN"] + "/synod"


def used_ms():
    tasks = pathlib.Path(f"/proc/{PID['a']}/task").glob("*/schedstat")
    return sum(int(task.read_text().split()[0]) for task in tasks) / 1e6


def admission_ms(visit):
    """Return the CPU time that the member uses, for anything, per newcomer of a crowd that arrives at once."""
    before = used_ms()
    with ThreadPoolExecutor(NEWCOMERS) as pool:
        list(pool.map(lambda _: visit(), range(NEWCOMERS)))
    return (used_ms() - before) / NEWCOMERS


@contextlib.contextmanager
def quota():
    file = pathlib.Path(os.environ["QUOTA_FILE"])
    file.write_text(str(QUOTA_US))
    try:
        yield
    finally:
        file.write_text("max" if file.name == "cpu.max" else "-1")


@contextlib.contextmanager
def looping(connections, work):
    done, is_over = [], threading.Event()

    def loop(connection):
        while not is_over.is_set():
            done.append(work(connection))
    with ThreadPoolExecutor(len(connections)) as pool, quota():
        loops = [pool.submit(loop, connection) for connection in connections]
        try:
            wait_until(lambda: len(done) >= len(loops), "the load runs")
            yield done
        finally:
            is_over.set()
    for each in loops:
        each.result()


def assert_admitted(idle_ms, busy_ms):
    print(f"CPU time per newcomer: {idle_ms:.1f} ms at an idle member, {busy_ms:.1f} ms at a busy one")
    assert busy_ms < 12 * idle_ms


def assert_shared(connections, work, visit):
    idle_ms = admission_ms(visit)
    with looping(connections, work) as done:
        before = len(done)
        assert_admitted(idle_ms, admission_ms(visit))
        assert len(done) - before >= NEWCOMERS / 2, "the newcomers have shut the connected clients out"


@case
def the_https_port_admits_newcomers():
    for number in range(200):
        Api("a").put("catalog/register", {"Node": f"n{number}", "Address": f"192.0.2.{number + 1}",
                                          "Service": {"Service": "web", "Port": 80, "Tags": ["a", "b"]}})
    client = web.Client(HTTP["a"], "admin")
    connections = [client.keep_alive() for _ in range(CONNECTED)]
    for connection in connections:
        connection.connect()

    def look_up(connection):
        assert web.exchange(connection, "GET", "/v1/health/service/web")[0] == 200

    def visit():
        assert client.status("GET", "/livez") == 200
    with contextlib.ExitStack() as stack:
        assert_shared([stack.enter_context(contextlib.closing(each)) for each in connections], look_up, visit)


def connect_zookeeper():
    return wire.Client(ZOOKEEPER["a"], tls=CONTEXT)


@contextlib.contextmanager
def zookeeper_readers(path):
    """Yield connected clients, and the work that each repeats."""
    with connect_zookeeper() as client:
        client.pipeline([wire.create(path)] + [wire.create(f"{path}/{number}") for number in range(200)])
    # Decoding the names would make this process slower than the member.
    listing = wire.get_children(path)._replace(read=lambda reader: setattr(reader, "offset", len(reader.data)))

    def work(client):
        client.pipeline([listing] * 8)
        return client
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(connect_zookeeper()) for _ in range(CONNECTED)], work


@case
def the_zookeeper_port_admits_newcomers():
    def visit():
        with connect_zookeeper() as client:
            client.ok(wire.exists("/"))
    with zookeeper_readers("/wide") as (clients, work):
        assert_shared(clients, work, visit)


@case
def the_pauses_of_a_quota_stall_no_reader():
    rounds = 25
    with zookeeper_readers("/other") as (clients, work), looping(clients, work) as done:
        wait_until(lambda: len(done) >= rounds * CONNECTED, "the clients have had their rounds", 300)
    least = min(done.count(client) for client in clients)
    print(f"the slowest client has had {least} of about {rounds} rounds")
    assert least >= rounds / 3


@case
def the_native_port_admits_newcomers():
    def visit():
        synod("--timeout", "100", "stat", "/")

    def lookups():
        return web.Client(HTTP["a"], "admin").metric("synod_member_cache_lookups_total")
    idle_ms, before = admission_ms(visit), lookups()
    with subprocess.Popen([SYNOD, "bench", "read", "-c", str(CONNECTED), "-o", "20000", "--seconds", "120"]) as load:
        try:
            wait_until(lambda: lookups() > before + 100000, "the load runs")
            with quota():
                assert_admitted(idle_ms, admission_ms(visit))
        finally:
            load.kill()


run()
