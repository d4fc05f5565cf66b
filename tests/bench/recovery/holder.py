"""A client that holds a lock and writes, through libsynod: holder.py ENDPOINTS PATH.  main.py describes its output."""
import contextlib
import select
import sys

import synod

SESSION_S, PAUSE_S = 10, 0.04

endpoints, path = sys.argv[1:]
client = synod.Client(endpoints=endpoints, session_timeout=SESSION_S)
lock = client.lock(path + "-lock")
while not select.select([sys.stdin], [], [], PAUSE_S)[0]:
    with contextlib.suppress(synod.Error):
        client.put(path, "value")
        print("wrote", flush=True)
is_kept = False
with contextlib.suppress(synod.Fenced, synod.NotHeld):
    client.put(path, "value", guard=lock)
    is_kept = not lock.wait_lost(0)
print("kept" if is_kept else "lost", flush=True)
