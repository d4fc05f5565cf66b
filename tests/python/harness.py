"""Helpers for the tests of the Python package."""

import asyncio
import contextlib
import inspect
import os
import subprocess
import sys
import textwrap

from waiting import pauses, wait_until

WAIT = 60  # seconds; only a failing test waits this long
FIRST_PAUSE_S = 0.002

# For tests that cause no election.  Otherwise a leader steps down and disconnects its clients after a pause of 500 ms.
STEADY = {"election_timeout_min_ms": 10000, "election_timeout_max_ms": 15000, "link_silence_ms": 10000}


def until(condition, timeout=WAIT):
    """Call CONDITION until its result is true, and return that result."""
    return wait_until(condition, repr(condition), timeout, FIRST_PAUSE_S)


async def async_until(condition, timeout=WAIT):
    """Like until(), but the event loop keeps running, and CONDITION may return an awaitable."""
    schedule = pauses(repr(condition), timeout, FIRST_PAUSE_S)
    while True:
        result = condition()
        if inspect.isawaitable(result):
            result = await result
        if result:
            return result
        await asyncio.sleep(next(schedule))


def check_closing(close_a_client):
    """CLOSE_A_CLIENT(suffix) returns a condition that holds once the ensemble has seen the client close.

    Closing gives up after a second, or at once while the client reconnects, so it gets three tries."""
    for suffix in "abc":
        condition = close_a_client(suffix)
        with contextlib.suppress(AssertionError):
            return until(condition, 10)
    raise AssertionError("three clients closed without effect")


def python_command(source, *arguments):
    """Return the command line that runs SOURCE in a new interpreter with the options of this one."""
    return [sys.executable, "-X", "dev", "-W", "error", "-c", textwrap.dedent(source), *map(str, arguments)]


def run_python(ensemble, source, *arguments):
    """Run SOURCE, in which synod.Client() connects to ENSEMBLE.  It must succeed; return the CompletedProcess."""
    result = subprocess.run(python_command(source, *arguments), capture_output=True, text=True, timeout=WAIT,
                            env=ensemble.environment() if ensemble else os.environ)
    assert result.returncode == 0, f"exit status {result.returncode}\n{result.stdout}{result.stderr}"
    return result
