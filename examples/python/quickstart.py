#!/usr/bin/env python3
"""First steps in Python: put, get, a watch, a lock whose writes are fenced, and an error.

    python3 quickstart.py 127.0.0.1:7400

Omit the address to use $SYNOD_ENDPOINTS, or a member on this machine.
"""

import sys

import synod

with synod.Client(sys.argv[1] if len(sys.argv) > 1 else None) as client:
    client.put("/quickstart/greeting", "hello", parents=True)
    print("greeting =", client.get("/quickstart/greeting").data.decode())

    with client.watch("/quickstart", "subtree") as watch:
        client.put("/quickstart/greeting", "hello again")
        for change in next(watch).changes:
            print(change.path, change.kind, change.data)

    with client.lock("/quickstart/lock") as lock:  # blocks until granted
        client.put("/quickstart/holder", "me", guard=lock)
        print("written under the lock with token", lock.token)

    try:
        client.create("/quickstart/greeting", "hello")
    except synod.Exists as error:
        print(error, "-", error.hint)
