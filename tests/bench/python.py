"""The Python package on Synod beside kazoo on ZooKeeper, in alternating turns.  tests/bench/python.sh runs it.

    python.py SYNOD_ENDPOINTS ZOOKEEPER_HOSTS SECONDS RUNS WARMUP_SECONDS ZOOKEEPER_LEADER

Every measurement has new processes, so its CPU time includes all threads of one library and nothing else.
"""

import asyncio
import contextlib
import functools
import logging
import multiprocessing
import statistics
import sys
import time
from concurrent.futures import ProcessPoolExecutor

import kazoo.client

import synod
import synod.aio

PATH = "/bench"
LOCK = "/bench-lock"
VALUE = b"x" * 256
CONTENDERS = 4


@contextlib.contextmanager
def open_synod(endpoints):
    with synod.Client(endpoints) as client:
        client.put(PATH, VALUE)
        yield {"get": lambda: client.get(PATH), "put": lambda: client.put(PATH, VALUE),
               "lock": lambda: client.lock(LOCK)}


@contextlib.contextmanager
def open_kazoo(hosts):
    client = kazoo.client.KazooClient(hosts)
    client.start(timeout=120)
    try:
        client.ensure_path(PATH)
        client.set(PATH, VALUE)
        lock = client.Lock(LOCK)
        yield {"get": lambda: client.get(PATH), "put": lambda: client.set(PATH, VALUE), "lock": lambda: lock}
    finally:
        client.stop()
        client.close()


class Meter:
    """An iterator that ends after a time, and then has the rate of its steps and the CPU time of each."""

    def __init__(self, seconds):
        self.seconds = seconds

    def __iter__(self):
        count, begun, cpu = 0, time.monotonic(), time.process_time()
        while time.monotonic() - begun < self.seconds:
            yield
            count += 1
        self.result = {"per second": count / (time.monotonic() - begun),
                       "CPU each (us)": (time.process_time() - cpu) * 1e6 / count}


def measure_requests(connect, name, seconds):
    meter = Meter(seconds)
    with connect() as requests:
        for _ in meter:
            requests[name]()
    return meter.result


def measure_asyncio(endpoints, name, seconds):
    meter = Meter(seconds)

    async def run():
        async with synod.aio.Client(endpoints) as client:
            await client.put(PATH, VALUE)
            for _ in meter:
                await (client.get(PATH) if name == "get" else client.put(PATH, VALUE))

    asyncio.run(run())
    return meter.result


def contend(connect, seconds, barrier, holder, handoffs):
    me = multiprocessing.current_process().pid
    with connect() as requests:
        barrier.wait(120)
        for _ in Meter(seconds):
            with requests["lock"]():
                handoffs.value += holder.value != me
                holder.value = me


def measure_lock(connect, seconds):
    """Count the acquisitions that follow one by another process."""
    shared = (multiprocessing.Barrier(CONTENDERS), multiprocessing.RawValue("q"), multiprocessing.RawValue("q"))
    processes = [multiprocessing.Process(target=contend, args=(connect, seconds, *shared)) for _ in range(CONTENDERS)]
    for process in processes:
        process.start()
    for process in processes:
        process.join()
    if any(process.exitcode for process in processes):
        sys.exit("a contender failed")
    return {"per second": shared[2].value / seconds}


def in_new_process(function, *arguments):
    with ProcessPoolExecutor(1) as pool:
        return pool.submit(function, *arguments).result()


def run_once(endpoints, hosts, leader, seconds):
    """Return {(row, column): value}."""
    results = {}
    systems = {"synod": functools.partial(open_synod, endpoints), "kazoo": functools.partial(open_kazoo, hosts),
               "at leader": functools.partial(open_kazoo, leader)}
    for name in ("get", "put"):
        for system, connect in systems.items():
            results[name, system] = in_new_process(measure_requests, connect, name, seconds)
        results[name, "synod.aio"] = in_new_process(measure_asyncio, endpoints, name, seconds)
    for system, connect in systems.items():
        results["lock hand-offs", system] = measure_lock(connect, seconds)
    return {(f"{name}: {unit}", system): value
            for (name, system), result in results.items() for unit, value in result.items()}


def report(runs):
    medians = {key: statistics.median(run[key] for run in runs) for key in runs[0]}
    columns = ("synod", "synod.aio", "kazoo", "at leader")
    print(" " * 28 + "".join(f"{column:>11}" for column in columns) + "  synod/kazoo")
    for row in dict.fromkeys(row for row, _ in medians):
        cells = "".join(f"{medians[row, column]:11.0f}" if (row, column) in medians else " " * 11 for column in columns)
        better = (max if row.endswith("per second") else min)(medians[row, "kazoo"], medians[row, "at leader"])
        print(f"{row:28}{cells}{medians[row, 'synod'] / better:13.2f}")
        results = [sorted(run[row, column] for run in runs) for column in columns if (row, column) in medians]
        print("  ranges:", *(f"{values[0]:.0f}-{values[-1]:.0f}" for values in results))


def main():
    logging.getLogger("kazoo").setLevel(logging.ERROR)  # it warns until ZooKeeper has started
    endpoints, hosts = sys.argv[1:3]
    seconds, count, warmup = float(sys.argv[3]), int(sys.argv[4]), float(sys.argv[5])
    zookeeper = functools.partial(open_kazoo, hosts)
    for name in ("get", "put"):
        in_new_process(measure_requests, zookeeper, name, warmup)
    measure_lock(zookeeper, warmup)
    runs = [run_once(endpoints, hosts, sys.argv[6], seconds) for _ in range(count)]
    print(f"one request in flight; {CONTENDERS} processes contend for the lock; "
          f"medians of {count} runs of {seconds:g} s")
    report(runs)


if __name__ == "__main__":
    main()
