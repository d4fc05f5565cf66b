"""The Python worker of mixed.sh.  history.py describes its output.  The argument is the watch's first revision."""
import contextlib
import itertools
import math
import os
import sys
import threading
import time
from typing import Any, Callable

import synod

PAUSE = 0.05
PATH = "/shared/data/python"
client = synod.Client(session_timeout=3)


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def hold(role: str, acquire: Callable[[str], Any]) -> None:
    while True:
        with contextlib.suppress(synod.Error), acquire(f"/shared/{role}") as lock:
            client.put(f"/shared/data/{role}", str(lock.token), guard=lock)
            for _ in range(3):
                now = time.monotonic_ns()
                if lock.held:
                    say(f"held {role} {lock.token} {now}")
                time.sleep(PAUSE)


def watch() -> None:
    for event in client.watch("/shared/data", "children", start=int(sys.argv[1])):
        for change in event.changes:
            say(f"saw {change.revision} {int(change.data)}")


def write(number: int) -> bool:
    with contextlib.suppress(synod.Error):
        try:
            return bool(client.put(PATH, str(number), timeout=1))
        except synod.Unknown:
            return int(client.get(PATH, timeout=math.inf).data) == number
    return False


with client.register("shared", "python", 80), client.resolver("shared") as resolver:
    for target in (watch, lambda: hold("lock", client.lock), lambda: hold("election", client.lead)):
        threading.Thread(target=target, daemon=True).start()
    for n in itertools.count(1):
        say(f"wrote {n} {write(n):d}\nusable {resolver.status().usable}")
        time.sleep(2 * PAUSE)
