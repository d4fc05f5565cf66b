"""Dump and export a large subtree while a writer changes one directory: SYNOD HTTP_ADDRESS EXPORT_DIRECTORY."""
import itertools
import json
import os
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from web import Client

COUNT, BATCH, LARGE_COUNT = 2400, 60, 20
synod, address, exported = sys.argv[1:]
admin = Client(address, "admin")
started, stop = threading.Event(), threading.Event()


def put(path, data="x"):
    return {"op": "put", "path": path, "data": data, "parents": True}


def item(number):
    return f"/app/queue/{number:09}"


def rotate():
    """Replace the first items by new last ones, so that every revision has COUNT consecutive names."""
    for first in itertools.count(0, BATCH):
        numbers = range(first, first + BATCH)
        deletes = [{"op": "delete", "path": item(number)} for number in numbers]
        admin.ok("POST", "/v1/txn", {"then": deletes + [put(item(number + COUNT)) for number in numbers]})
        started.set()
        if stop.wait(0.005):
            return


def check(items, large):
    numbers = sorted(int(name) for name in items if name.isdigit())
    assert len(numbers) == COUNT and numbers[-1] - numbers[0] + 1 == COUNT, (len(numbers), numbers[:1], numbers[-1:])
    assert len(large) == LARGE_COUNT, large


def check_commands():
    lines = subprocess.check_output([synod, "dump", "--json", "/app"]).splitlines()
    paths = [os.path.split(json.loads(line)["path"]) for line in lines]
    check(*([name for parent, name in paths if parent == wanted] for wanted in ("/app/queue", "/app/large")))
    subprocess.check_call([synod, "export", "/app", exported])
    check(*(os.listdir(os.path.join(exported, name)) for name in ("queue", "large")))


for index in range(LARGE_COUNT):
    admin.ok("POST", "/v1/txn", {"then": [put(f"/app/large/{index}", "x" * 900000)]})
for start in range(0, COUNT, BATCH):
    admin.ok("POST", "/v1/txn", {"then": [put(item(number)) for number in range(start, start + BATCH)]})
with ThreadPoolExecutor() as pool:
    writer = pool.submit(rotate)
    try:
        assert started.wait(120), "the writer does not write"
        check_commands()
    finally:
        stop.set()
        writer.result()
