"""Synod client for asyncio, with the names and signatures of the blocking API and without threads.

    import synod.aio

    async with synod.aio.Client() as client:
        await client.put("/config/colour", "blue", parents=True)
        async with client.lock("/locks/report") as lock:
            await client.put("/report", "done", parents=True, guard=lock)
        async for event in client.watch("/config", "subtree", initial=True):
            print(event)

Values and exceptions are those of `synod`.  Cancelling a task cancels its call; a write that was already sent may
still be applied.  Before Python 3.12, prefer the argument `wait` to asyncio.wait_for(), which can discard a taken queue
item, and whose extra task makes a nested lock wait.  A task that asks twice for a lock gets Exists.

A client uses one descriptor, and a Python thread only while closing waits for work.  Any thread may read its `state`.
"""

from .caches import *  # noqa: F401, F403
from .client import *  # noqa: F401, F403
from .elections import *  # noqa: F401, F403
from .leases import *  # noqa: F401, F403
from .locks import *  # noqa: F401, F403
from .recipes import *  # noqa: F401, F403
from .registration import *  # noqa: F401, F403
from .resolver import *  # noqa: F401, F403
from .retry import *  # noqa: F401, F403
from .watches import *  # noqa: F401, F403
