"""A program in Python: a watch in one thread, locks and writes in another, callbacks while memory is collected."""

import gc
import os
import threading

import synod

states = []
seen = []


def follow(client):
    with client.watch("/progress/python", data=True) as watch:
        for event in watch:
            seen.extend(int(change.data) for change in event.changes)
            if seen[-1:] == [-1]:
                return


with synod.Client(on_state=states.append) as client:
    client.put("/progress/python", "0", parents=True)
    follower = threading.Thread(target=follow, args=(client,))
    follower.start()
    number = 0
    while not client.exists("/over"):
        number += 1
        with client.lock("/python-lock") as lock:
            client.put("/progress/python", str(number), guard=lock)
        gc.collect()
    client.put("/progress/python", "-1")
    follower.join()
    # Every change since the watch began, once and in order.
    assert seen == list(range(seen[0], number + 1)) + [-1], seen

    child = os.fork()
    if child == 0:
        try:
            client.get("/over")
        except synod.Forked:
            with synod.Client() as own:
                os._exit(0 if own.exists("/over") else 1)
        os._exit(2)
    assert os.waitpid(child, 0)[1] == 0
    assert client.exists("/over")
assert states[0].state == "connected" and states[0].member, states
