"""Waiting for a condition, for the drivers of system tests."""
import time


def wait_until(condition, what="the condition holds", seconds=120):
    """Return the first true result of `condition`. For the error message, `what` is a text or returns one."""
    deadline = time.monotonic() + seconds
    pause = 0.05
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting: {what() if callable(what) else what}"
        time.sleep(pause)
        pause = min(pause * 1.5, 0.1)  # longer pauses could miss a transient state
    return result
