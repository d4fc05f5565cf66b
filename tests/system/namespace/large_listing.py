"""List a directory of several pages through every interface while a writer changes it: SYNOD HTTP_ADDRESS."""
import os
import re
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor

from web import Client

COUNT = 21000
synod, address = sys.argv[1:]
admin, ann = Client(address, "admin"), Client(address, "ann")
started, stop = threading.Event(), threading.Event()


def put(number):
    return {"op": "put", "path": f"/queue/n{number:06}", "data": "x", "parents": True}


def rotate():
    """Replace the first child by a new last one, so that every revision has COUNT consecutive names."""
    for number in range(COUNT):
        admin.ok("POST", "/v1/txn", {"then": [{"op": "delete", "path": put(number)["path"]}, put(number + COUNT)]})
        started.set()
        if stop.is_set():
            return


def check(what, text):
    numbers = sorted({int(digits) for digits in re.findall(rb"n(\d{6})", text)})
    assert len(numbers) == COUNT and numbers[-1] - numbers[0] + 1 == COUNT, (what, len(numbers), numbers[:1])


def check_interfaces():
    environment = dict(os.environ, SYNOD_CREDENTIALS=os.path.join(os.environ["ENSEMBLE_PKI"], "ann", "credentials"))
    for arguments in ["ls"], ["ls", "--long"]:
        check(arguments, subprocess.check_output([synod, *arguments, "/queue"], env=environment))
    for target in "tree/queue?list&limit=0", "tree/queue?recurse", "kv/queue/?keys", "kv/queue/?recurse":
        status, _, body = ann.request("GET", "/v1/" + target)
        assert status == 200, (target, status, body)
        check(target, body)


for first in range(0, COUNT, 125):
    admin.ok("POST", "/v1/txn", {"then": [put(number) for number in range(first, first + 125)]})
with ThreadPoolExecutor() as pool:
    writer = pool.submit(rotate)
    try:
        assert started.wait(120), "the writer does not write"
        check_interfaces()
    finally:
        stop.set()
        writer.result()
