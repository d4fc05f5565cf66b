"""Waiting for a condition, for all tests in Python."""
import time


def pauses(what, seconds, pause_s):
    """Yield the pause after each failed attempt, beginning with `pause_s`, and fail after `seconds`."""
    deadline = time.monotonic() + seconds

    def until_deadline(pause):
        while time.monotonic() < deadline:
            yield pause
            pause = max(pause_s, min(pause * 1.5, 0.1))  # longer pauses could miss a transient state
        yield 0  # this process may have been descheduled since the last attempt
        raise AssertionError(f"timed out waiting: {what() if callable(what) else what}")
    return until_deadline(pause_s)


def wait_until(condition, what="the condition holds", seconds=120, pause_s=0.05):
    """Return the first true result of `condition`. For the error message, `what` is a text or returns one."""
    schedule = pauses(what, seconds, pause_s)
    while not (result := condition()):
        time.sleep(next(schedule))
    return result


def retry(action, errors, seconds=120, pause_s=0.05):
    """Repeat `action` while it raises one of `errors`, and return its result. After `seconds`, raise the error."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            return action()
        except errors:
            if time.monotonic() >= deadline:
                raise
        time.sleep(pause_s)
