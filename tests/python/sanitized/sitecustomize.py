"""Under AddressSanitizer, os.fork() waits until the other threads are idle.  See tests/support/pytest.sh.

The sanitizer of gcc 12 does not take its allocator's locks around a fork.  A child would wait for ever for a lock that
another thread held at that moment."""

import _thread
import os
import time


def other_threads():
    """Return the state and the number of context switches of each other thread."""
    found = []
    for thread in set(os.listdir("/proc/self/task")) - {str(_thread.get_native_id())}:
        try:
            with open(f"/proc/self/task/{thread}/status", "rb") as status:
                found += [line for line in status if line.startswith(b"State") or b"ctxt_switches" in line]
        except (FileNotFoundError, ProcessLookupError):
            pass
    return sorted(found)


def await_idle_threads():
    before = other_threads()
    for _ in range(100 if before else 0):
        time.sleep(0.02)
        now = other_threads()
        if now == before and all(b"sleeping" in line for line in now if line.startswith(b"State")):
            return
        before = now


os.register_at_fork(before=await_idle_threads)
