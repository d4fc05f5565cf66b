"""Clients that hold locks move large data through one limited link, beside a bystander whose own path is free.

usage: transfers.py [--report] NATIVE HTTP ZOOKEEPER KIND:CLIENTS:MEGABYTES:MEGABITS[:router]...

    members --- bridge --+-- router --- clients
                         +-- local host

A KIND is a key of KINDS.  Each client reads or writes MEGABYTES, and all share a link of MEGABITS per second.

That link is the members' own interface, and the bystander is on their host.  Every client must finish and keep its
lock, and the members must send little more than the payload.

With ":router", which uploads need, the link is at the router, and the bystander is on the local host.  The bystander
must be served while the link is busy.  The limit is then lifted, and every client must finish.

With --report the limit stays, and a failure is only printed.
"""
import argparse
import contextlib
import functools
import http.client
import itertools
import json
import logging
import math
import os
import subprocess
import sys
import threading
import time
from concurrent.futures import Future, wait

import synod
from hosts import BRIDGE, ENSEMBLE_HOST, Host, run_ip
from kazoo.client import KazooClient
from web import split_address, tls_context

MB = 1_000_000
NODE_BYTES = 100_000
NAME_BYTES = 246  # and four for its length
OVERHEAD_MAX = 1.2
TIMEOUT_S = 600
BYSTANDER_ROUNDS = 20
SETTING = "/data/setting"

parser = argparse.ArgumentParser()
parser.add_argument("--report", action="store_true")
for name in "native", "http", "zookeeper":
    parser.add_argument(name)
parser.add_argument("points", nargs="+")
options = parser.parse_args()
if options.report:
    logging.getLogger("kazoo").setLevel(logging.ERROR)
PKI = os.environ["ENSEMBLE_PKI"]
CREDENTIALS = f"{PKI}/reader/credentials"
router, host, local_host = Host(11), Host(12), Host(13)
host.cut()  # tests/support/transfers.sh has the members' route to it
router.link("site", host, "uplink")
with router.entered(), open("/proc/sys/net/ipv4/ip_forward", "w") as forwarding:
    forwarding.write("1")
    run_ip("address add 10.78.0.1/24 dev site")
with host.entered():
    run_ip("address add 10.78.0.2/24 dev uplink", f"route add {ENSEMBLE_HOST} via 10.78.0.1")
with host.entered():  # all clients share the threads that the first one starts
    admin = synod.Client(options.native, timeout=TIMEOUT_S)
context = tls_context("reader")

# ---- the data ----


@functools.cache
def subtree(megabytes, node_bytes=NODE_BYTES):
    path = f"/data/nodes-{megabytes}-{node_bytes}"
    for number in range(megabytes * MB // node_bytes):
        admin.put(f"{path}/{number}", b"v" * node_bytes, parents=True)
    return path


def large_value(_megabytes):
    return subtree(1, MB) + "/0"


def small_setting(_megabytes):
    admin.put(SETTING, b"old")
    return SETTING


def change_setting(megabytes):
    """Write from the members' host, because the administrator's client is behind the limited link."""
    with contextlib.closing(connect_http(tls_context("admin"))) as connection:
        connection.request("PUT", f"/v1/tree{SETTING}", b"v" * round(megabytes * MB))
        assert connection.getresponse().status == 200


@functools.cache
def many_names(megabytes):
    path = f"/data/names-{megabytes}"
    admin.put(path, parents=True)
    for batch in range(megabytes * 4):
        puts = [{"op": "put", "path": f"{path}/{batch}-{i}-".ljust(len(path) + 1 + NAME_BYTES, "n")}
                for i in range(1000)]
        with contextlib.closing(connect_http(tls_context("admin"))) as connection:
            connection.request("POST", "/v1/txn", json.dumps({"then": puts}))
            assert connection.getresponse().status == 200
    return path


# ---- the clients ----

class Native:
    def __init__(self):
        self.client = synod.Client(options.native, timeout=TIMEOUT_S, credentials=CREDENTIALS)
        self.lock = self.client.lock(f"/data/locks/{os.urandom(8).hex()}")

    def has_lock(self):
        return not self.lock.wait_lost(0)

    def close(self):
        self.client.close()

    def cache(self, path, megabytes):
        with self.client.cache(path, wait=None) as cache:
            assert cache.get(f"{path}/{(megabytes * MB // NODE_BYTES) - 1}").data == b"v" * NODE_BYTES

    def listing(self, path, megabytes):
        assert sum(len(child.data) for child in self.client.list(path)) == megabytes * MB

    def values(self, path, megabytes):
        for _ in range(megabytes):
            assert len(self.client.get(path).data) == MB

    def upload(self, _path, megabytes):
        for _ in range(megabytes):
            self.client.put("/data/uploaded", b"v" * MB)

    def write(self, watch, last, path):
        """Return the revision of a write, and the last event that came before its response."""
        revision = start(self.client.put, path, b"v" * NODE_BYTES)
        while True:
            is_answered = revision.done()
            event = watch.next(0 if is_answered else 0.05)
            if is_answered and not event:
                return revision.result(), last
            last = event or last

    def first_state(self, path, _megabytes):
        version = self.client.get(f"{path}/0").stat.version
        with self.client.watch(path, scope="subtree", initial=True) as watch:
            _, last = self.write(watch, watch.next(TIMEOUT_S), "/data/elsewhere")
            assert last.more, "a write waited for a state that it does not affect"
            revision, last = self.write(watch, last, f"{path}/0")
            assert last[:2] == ("changes", revision), "a response passed the event that it reflects"
        assert self.client.get(f"{path}/0").stat.version == version + 1

    def later_state(self, path, _megabytes):
        with self.client.watch(path, scope="subtree") as watch:
            subprocess.run([os.environ["ENSEMBLE_SYNOD"], "--endpoints", options.native, "access", "grant", "reader",
                            "none", f"{path}/{os.urandom(4).hex()}"], check=True, capture_output=True)
            _, last = self.write(watch, watch.next(TIMEOUT_S), "/data/elsewhere")
            assert last.compacted and not last.more, "a response passed a state that replaces changes"


class Follower(Native):
    def __init__(self):
        super().__init__()
        self.setting = self.client.cache(SETTING)

    def follow(self, path, megabytes):
        while len(self.setting.get(path).data) != round(megabytes * MB):
            time.sleep(0.1)


class Unlocked(Native):
    """For a value that takes longer to arrive than a lock lasts without keepalives."""

    def __init__(self):
        self.client = synod.Client(options.native, timeout=60, credentials=CREDENTIALS)

    def has_lock(self):
        return True


class Late(Native):
    """Every fourth client connects again while the link is full.  Linux gives such connections a small share of it."""
    numbers = itertools.count()

    def values(self, path, megabytes):
        super().values(path, 1)
        if next(self.numbers) % 4 == 3:
            assert self.has_lock()
            self.close()
            self.__init__()
        super().values(path, megabytes - 1)


def connect_http(tls):
    return http.client.HTTPSConnection(*split_address(options.http.split(",")[0]), timeout=TIMEOUT_S, context=tls)


class Http(Native):
    def download(self, target, size):
        with contextlib.closing(connect_http(context)) as connection:
            connection.request("GET", target)
            response = connection.getresponse()
            assert response.status == 200, (response.status, response.read())
            while size > 0:
                chunk = response.read1(1 << 18)
                assert chunk and b"event: end" not in chunk, "the response is incomplete"
                size -= len(chunk)

    def state(self, path, megabytes):
        self.download(f"/v1/watch{path}?initial&data&recurse", megabytes * MB)

    def listing(self, path, megabytes):
        self.download(f"/v1/tree{path}?recurse&data", megabytes * MB)

    def values(self, path, megabytes):
        for _ in range(megabytes):
            self.download(f"/v1/tree{path}", MB)


class ZooKeeper:
    def __init__(self):
        self.states = []
        self.client = KazooClient(options.zookeeper, use_ssl=True, ca=f"{PKI}/reader/members.crt",
                                  certfile=f"{PKI}/reader/reader.crt", keyfile=f"{PKI}/reader/reader.key")
        self.client.start(TIMEOUT_S)
        self.client.create(f"/data/locks/{os.urandom(8).hex()}", ephemeral=True)
        self.client.add_listener(self.states.append)

    def has_lock(self):
        return not self.states

    def close(self):
        self.client.stop()
        self.client.close()

    def listing(self, path, megabytes):
        assert len(self.client.get_children(path)) == megabytes * 4000

    def values(self, path, megabytes):
        for _ in range(megabytes):
            assert len(self.client.get(path)[0]) == MB

    def pipeline(self, path, megabytes):
        results = [self.client.get_async(f"{path}/{i}") for i in range(megabytes * MB // NODE_BYTES)]
        assert all(len(result.get()[0]) == NODE_BYTES for result in results)


KINDS = {
    "state": (Native, Native.cache, subtree),
    "listing": (Native, Native.listing, subtree),
    "values": (Native, Native.values, large_value),
    "setting": (Follower, Follower.follow, small_setting),
    "uploads": (Native, Native.upload, lambda _megabytes: None),
    "late-values": (Late, Late.values, large_value),
    "unlocked-values": (Unlocked, Native.values, large_value),
    "first-state": (Native, Native.first_state, subtree),
    "later-state": (Native, Native.later_state, subtree),
    "http-state": (Http, Http.state, subtree),
    "http-listing": (Http, Http.listing, subtree),
    "http-values": (Http, Http.values, large_value),
    "zookeeper-listing": (ZooKeeper, ZooKeeper.listing, many_names),
    "zookeeper-values": (ZooKeeper, ZooKeeper.values, large_value),
    "zookeeper-pipeline": (ZooKeeper, ZooKeeper.pipeline, subtree),
}

# ---- one point ----


def tc(command):
    return subprocess.run(["tc", "-json", "-s", *command.split()], check=True, capture_output=True, text=True).stdout


@contextlib.contextmanager
def limited_link(megabits, place, device):
    """Yield a function that returns the link's counters.  PLACE returns a context for the host of DEVICE."""
    def run(command):
        with place():
            return tc(command)

    run(f"qdisc add dev {device} root tbf rate {megabits}mbit burst {megabits + 10}kb latency 50ms")
    try:
        yield lambda: json.loads(run(f"qdisc show dev {device}"))[0]
    finally:
        run(f"qdisc del dev {device} root")


def start(function, *arguments):
    """A client that never finishes must not keep the process alive."""
    future = Future()

    def run():
        try:
            future.set_result(function(*arguments))
        except Exception as error:
            future.set_exception(error)

    threading.Thread(target=run, daemon=True).start()
    return future


class Bystander:
    def __init__(self, place):
        command = [sys.executable, "-B", os.path.join(os.path.dirname(__file__), "transfers_bystander.py"),
                   options.native, CREDENTIALS, SETTING, subtree(1) + "/0"]
        with place():
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.longest_s(1)  # the first round also opens its session

    def longest_s(self, rounds):
        return max(float(self.process.stdout.readline()) for _ in range(rounds))

    def stop(self):
        """Return the longest of the remaining rounds."""
        self.process.stdin.close()
        longest_s = max(map(float, self.process.stdout), default=0)
        self.process.wait()
        return longest_s


def measure(point):
    kind, count, megabytes, megabits, *at_router = point.split(":")
    count, megabytes, megabits = int(count), json.loads(megabytes), int(megabits)
    client_class, load, prepare = KINDS[kind]
    is_upload = load is Native.upload
    assert at_router == ["router"] or not (at_router or is_upload), f"{point} must end with :router"
    place = router.entered if at_router else contextlib.nullcontext
    device = "eth0" if is_upload else "site" if at_router else BRIDGE
    path = prepare(megabytes)
    with host.entered():
        clients = [client_class() for _ in range(count)]
    bystander = Bystander(local_host.entered if at_router else contextlib.nullcontext)
    idle_s = bystander.longest_s(BYSTANDER_ROUNDS if options.report else 1)
    link_s = count * megabytes * 8 / megabits
    with contextlib.ExitStack() as limit:
        counters = limit.enter_context(limited_link(megabits, place, device))
        began = time.monotonic()
        if client_class is Follower:
            change_setting(megabytes)
        with host.entered():
            loads = [start(load, client, path, megabytes) for client in clients]
        if at_router and not options.report:
            busy_s = bystander.longest_s(BYSTANDER_ROUNDS)
            print(f"{point}: the bystander waited {busy_s:.2f} s at most", flush=True)
            assert busy_s < math.inf and bystander.stop() < math.inf
            assert sum(future.done() for future in loads) < count / 2, "the bystander waited for the slow clients"
            limit.close()
            for future in loads:
                future.result(TIMEOUT_S)
            wait([start(client.close) for client in clients], TIMEOUT_S)
            return
        done = wait(loads, link_s * 2 + 20 if options.report else TIMEOUT_S).done
        link = counters()
        took_s, overhead = time.monotonic() - began, link["bytes"] / (count * megabytes * MB)
        errors = [repr(future.exception()) for future in done if future.exception()]
        finished, kept = len(done) - len(errors), sum(client.has_lock() for client in clients)
    busy_s = bystander.stop()
    wait([start(client.close) for client in clients], TIMEOUT_S)
    print(f"{point:32} {finished:3} finished in {took_s:5.1f} s (link {link_s:5.1f} s), {kept:3} locks kept, "
          f"{overhead:.2f} times the payload sent, bystander {busy_s * 1000:.0f} ms (idle {idle_s * 1000:.0f} ms)",
          *errors[:1], flush=True)
    assert options.report or (finished == kept == count and 1 <= overhead <= OVERHEAD_MAX and busy_s < math.inf)
    # Linux ends a connection whose packets the interface keeps dropping.
    assert options.report or client_class is not Http or link["drops"] < link["packets"], link


admin.put("/data/locks", parents=True)
admin.put(SETTING)
for each_point in options.points:
    measure(each_point)
admin.close()
for each_host in router, host, local_host:
    each_host.close()  # the kernel would remove its link only after the next run may have begun
