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

Arguments.  Times are in seconds; a request's timeout of 0 means 1 ms, and math.inf for ever.  Data is bytes, a
bytearray or a memoryview; a str is written as UTF-8.  A wrong type raises TypeError, and a number out of range
ValueError.  For None and such numbers, the exception is also a synod.BadArgument.  Exceptions and
results can be pickled.

Threads.  A client is thread-safe, releases the GIL while it waits, and may be closed at any time.  Its callbacks run
one at a time in its own daemon thread, and may make blocking calls.  Their exceptions are logged.  Only a
candidate's on_deposed can overlap another callback: the on_elected of the same term.  A request waits up to 0.25 s
for the state listeners, so they normally see "connected" before it returns.  state, session, session_remaining,
statistics() and problem() never block.  Under gevent, waits poll every 1 to 20 ms; apply its monkey patches before
opening a client.

Signals.  Ctrl-C, or any signal whose handler raises, interrupts the main thread's call.  A write that was
already sent may still be applied.  Cancel interrupts the calls of other threads.  Python cannot protect the first
instruction of a `with` block's entry and exit: an exception there leaves its lock held until the client closes.

Leaving a block.  A `with` block that ends by Ctrl-C, SystemExit or cancellation waits at most a second for its
clean-up.  That of a client or candidate also waits for the work of other threads and tasks; a further Ctrl-C ends that
wait without releasing.  In an outage, closing a client waits up to a second for the ensemble, and the block of a lock,
candidate, registration, lease or claim ends after about two seconds, without an error.  The client completes the
clean-up when it reconnects, or the lease or session expires.

Exit.  Open clients are closed at exit, and daemon threads and greenlets inside calls end silently.  Their work gets
only a tenth of the session timeout (0.1 to 5 s) to stop.  After that a greenlet's locks are released, and a thread's
are left to expire.  os._exit() and the children of multiprocessing skip all that, so use `with`.
An isolated subinterpreter closes its clients before it waits for its other threads.
A collected client is closed, with a ResourceWarning if it held locks, leases, registrations or ephemeral nodes.

Limits.  Calls raise Busy beyond 65,536 requests, takes, additions and barrier waits of a client, and beyond 8 running
and 4,096 waiting administrative calls of a process.  When 16 MiB of events of one client, cache or observer wait for
callbacks, states and updates are merged, and lost nodes are only counted in the log.  Log lines beyond 1 MiB are
dropped and counted.

The library logs reconnections and similar events to the logger "synod".

After a fork, the child must open its own clients; calls on inherited ones raise Forked.

synod.aio has the same API for asyncio, and synod.testing starts ensembles for tests.
"""

import sys as _sys
from types import ModuleType as _ModuleType
from typing import TYPE_CHECKING as _TYPE_CHECKING

if _sys.version_info < (3, 11):
    raise ImportError("synod needs Python 3.11 or later, and this is Python %d.%d" % _sys.version_info[:2])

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
from .versions import *  # noqa: F401, F403
from .watches import *  # noqa: F401, F403

# `from synod import *` must not replace a program's `client` or `retry` with a submodule, nor the standard library's
# Barrier, Counter and Queue with ours.  Type checkers cannot evaluate the list, and would hide every name.
if not _TYPE_CHECKING:
    __all__ = [name for name, value in sorted(globals().items()) if not name.startswith("_")
               and not isinstance(value, _ModuleType) and name not in ("Barrier", "Counter", "Queue")]
