"""Synod client for Python: nodes, watches, locks, elections and service discovery.

    import synod

    with synod.Client() as client:                       # $SYNOD_ENDPOINTS, or localhost
        client.put("/config/colour", "blue", parents=True)
        print(client.get("/config/colour").data)         # b'blue'
        with client.lock("/locks/report") as lock:       # blocks until the lock is held
            client.put("/report", "done", parents=True, guard=lock)
        for event in client.watch("/config", "subtree", initial=True):
            print(event)

This package wraps libsynod; `man libsynod` describes the guarantees of each call.

Errors are exceptions named after the library's codes: SYNOD_NOT_FOUND is synod.NotFound.  After Unknown, the
write may or may not have been applied; a read by the same client settles which.

Times are in seconds.  Data is bytes; a str is written as UTF-8.

Threads.  A client is thread-safe, releases the GIL while it waits, and may be closed at any time.  Its callbacks run
one at a time in its own daemon thread, and may make blocking calls.  Their exceptions are logged.  Only a
candidate's on_deposed can overlap another callback: the on_elected of the same term.

Signals.  Ctrl-C, or any signal whose handler raises, interrupts the main thread's call.  A write that was
already sent may still be applied.  Cancel interrupts the calls of other threads.

The library logs reconnections and similar events to the logger "synod".

After a fork, the child must open its own clients; calls on inherited ones raise Forked.

synod.aio has the same API for asyncio, and synod.testing starts ensembles for tests.
"""

import sys as _sys
from types import ModuleType as _ModuleType
from typing import TYPE_CHECKING as _TYPE_CHECKING

if _sys.version_info < (3, 9):
    raise ImportError("synod needs Python 3.9 or later, and this is Python %d.%d" % _sys.version_info[:2])

from .admin import *  # noqa: F401, F403
from .balancing import *  # noqa: F401, F403
from .caches import *  # noqa: F401, F403
from .client import *  # noqa: F401, F403
from .connection import *  # noqa: F401, F403
from .context import *  # noqa: F401, F403
from .elections import *  # noqa: F401, F403
from .errors import *  # noqa: F401, F403
from .instances import *  # noqa: F401, F403
from .leases import *  # noqa: F401, F403
from .locks import *  # noqa: F401, F403
from .recipes import *  # noqa: F401, F403
from .registration import *  # noqa: F401, F403
from .resolver import *  # noqa: F401, F403
from .retry import *  # noqa: F401, F403
from .services import *  # noqa: F401, F403
from .transactions import *  # noqa: F401, F403
from .values import *  # noqa: F401, F403
from .version import *  # noqa: F401, F403
from .watches import *  # noqa: F401, F403

# `from synod import *` must not replace a program's `client` or `retry` with a submodule, nor the standard library's
# Barrier, Counter and Queue with ours.  Type checkers cannot evaluate the list, and would hide every name.
if not _TYPE_CHECKING:
    __all__ = [name for name, value in sorted(globals().items()) if not name.startswith("_")
               and not isinstance(value, _ModuleType) and name not in ("Barrier", "Counter", "Queue")]
