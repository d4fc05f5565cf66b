"""How a round reports to the driver.  It writes to standard output, and any line but a count is a failure."""

import os
import traceback

COUNT = "count: "
INTERRUPTED_CLOSE = "interrupt: the closing of a client, which then does not delay the exit"
KILLED_CHILD = "excused: a forked child has inherited a lock of the ASan runtime"
TIMEOUT_S = 45  # seconds; only a failing round waits this long


class Planned(Exception):
    """An exception that the test raises on purpose."""


def count(action):
    os.write(1, f"{COUNT}{action}\n".encode())


def fail(text, error=None):
    details = traceback.format_exception(type(error), error, error.__traceback__) if error is not None else []
    os.write(1, f"process {os.getpid()}: {text}\n{''.join(details)}".encode())
