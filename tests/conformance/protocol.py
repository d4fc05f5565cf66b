"""The runner's side of the line protocol: an adapter's process, and the objects in it."""

from __future__ import annotations

import collections
import concurrent.futures
import contextlib
import functools
import itertools
import json
import os
import signal
import subprocess
import tempfile
import threading
import time
from typing import Any, Callable, Iterator

import synod
from hosts import Host
from reporting import SANITIZER_REPORT
from waiting import wait_until

WAIT = float(os.environ.get("CONFORMANCE_WAIT", 60))  # seconds; only a failing scenario waits this long

ABSENT = {"active": False, "ended": False, "drained": False, "is_state": False, "compacted": False,
          "problem": 0, "token": 0, "terms": 0, "revision": 0, "version": 0, "status": 0,
          "data": "", "value": "", "body": "", "owner": "0" * 16, "changes": [], "nodes": [], "instances": [],
          "names": []}


class Failure(Exception):
    """An error response."""

    def __init__(self, op: str, code: int, message: str) -> None:
        super().__init__(f"{op} failed with error {code}: {message}")
        self.code = code

    def is_one_of(self, *errors: type[synod.Error]) -> bool:
        return self.code in [error.code for error in errors]


@contextlib.contextmanager
def fails(*errors: type[synod.Error]) -> Iterator[None]:
    """The block must get an error response with the number of one of ERRORS, or with any if there are none."""
    try:
        yield
    except Failure as failure:
        if errors and not failure.is_one_of(*errors):
            raise
    else:
        raise AssertionError(f"the request succeeded instead of failing with {[error.__name__ for error in errors]}")


class Remote:
    """A response, whose fields are its items.  If it has created an object, the requests on that are its methods."""

    def __init__(self, adapter: Adapter, fields: dict[str, Any]) -> None:
        self._adapter, self._fields = adapter, {**ABSENT, **fields}
        self._fields["instances"] = sorted(self._fields["instances"] or [])

    def __getitem__(self, name: str) -> Any:
        return self._fields[name]

    def __getattr__(self, op: str) -> Callable[..., Remote]:
        if op.startswith("_"):
            raise AttributeError(op)
        return functools.partial(self._adapter.call, op, on=self["id"])

    def __repr__(self) -> str:
        return repr({name: value for name, value in self._fields.items() if value != ABSENT.get(name)})

    def start(self, op: str, timeout: float = 2 * WAIT, **arguments: Any) -> Call:
        """Send a request without waiting for its response.  Its timeout outlasts a failing wait of another program."""
        return self._adapter.start(op, timeout, on=self["id"], **arguments)

    def has(self, **expected: Any) -> Remote:
        """Assert that the object's state has these fields now, and return it."""
        state = self.state()
        assert state._matches(expected), f"the state is {state}, not {expected}"
        return state

    def until(self, condition: Callable[[Remote], object] = lambda _: True, **expected: Any) -> Remote:
        """Wait until the object's state has these fields and meets CONDITION, and return it."""
        def matching() -> Remote | None:
            state = self.state()
            return state if state._matches(expected) and condition(state) else None
        return wait_until(matching, lambda: f"the state {self.state()} becomes {expected}", WAIT)

    def _matches(self, expected: dict[str, Any]) -> bool:
        return all(self[name] == value for name, value in expected.items())


class Call:
    """A request that was sent."""

    def __init__(self, op: str, timeout: float) -> None:
        self.op, self.timeout = op, timeout
        self.response: concurrent.futures.Future[Remote] = concurrent.futures.Future()

    def is_done(self) -> bool:
        return self.response.done()

    def result(self) -> Remote:
        """Wait for the response.  Raises Failure for an error."""
        concurrent.futures.wait([self.response], self.timeout + WAIT)
        assert self.is_done(), f"{self.op} got no response, although its timeout has long passed"
        return self.response.result()


class Adapter:
    """One process of an adapter."""

    def __init__(self, command: list[str], host: Host) -> None:
        self._stderr = tempfile.TemporaryFile("a+", errors="replace")
        environment = {name: value for name, value in os.environ.items()
                       if not name.startswith(("SYNOD_", "PYTHON")) and "proxy" not in name.lower()}
        self._process = host.start(*command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=self._stderr,
                                   env=environment, encoding="utf-8")
        self._ids = itertools.count(1)
        self._calls: dict[int, Call] = {}
        self._lock = threading.Lock()
        self._has_ended = self._was_killed = False
        self._lines: collections.deque[str] = collections.deque(maxlen=24)
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def start(self, op: str, timeout: float = WAIT, **arguments: Any) -> Call:
        """Send a request.  Write `try_` for the argument `try`."""
        call, number = Call(op, timeout), next(self._ids)
        line = json.dumps({"id": number, "op": op, "timeout_ms": round(timeout * 1000),
                           **{name.rstrip("_"): value for name, value in arguments.items()}}, ensure_ascii=False)
        with self._lock:
            assert not self._has_ended, "the adapter has ended"
            self._calls[number] = call
            self._note(">", line)
            print(line, file=self._process.stdin, flush=True)
        return call

    def call(self, op: str, **arguments: Any) -> Remote:
        return self.start(op, **arguments).result()

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        self._process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self._process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        try:
            yield
        finally:
            self._process.send_signal(signal.SIGCONT)

    def kill(self) -> None:
        self._was_killed = True
        self._process.kill()

    def close(self) -> str:
        """End the process, and return what was wrong with it, if anything."""
        with contextlib.suppress(OSError):
            self._process.stdin.close()
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._process.wait(WAIT)
        self._process.kill()
        status = self._process.wait()
        self._reader.join()
        self._process.stdout.close()
        with self._stderr:
            self._stderr.seek(0)
            self._log = self._stderr.read()
        if report := SANITIZER_REPORT.search(self._log):
            return self._log[report.start():][:8000]
        return "" if status == 0 or self._was_killed else f"the adapter ended with status {status}"

    def transcript(self) -> str:
        """After close(), return the end of its standard error and the last lines of the protocol."""
        return "\n".join([*self._log.splitlines()[-30:], *self._lines])

    def _note(self, direction: str, line: str) -> None:
        self._lines.append(f"{time.monotonic() % 1000:7.3f} {direction} {line[:240].rstrip()}")

    def _read(self) -> None:
        try:
            for line in self._process.stdout:
                self._note("<", line)
                fields = json.loads(line)
                call = self._calls.pop(fields["id"])
                if fields.get("error"):
                    call.response.set_exception(Failure(call.op, fields["error"], fields.get("message", "")))
                else:
                    call.response.set_result(Remote(self, fields))
        except (ValueError, KeyError) as error:
            self._note("!", f"not the response to a request: {error!r}")
            self._process.kill()
        with self._lock:
            self._has_ended = True
        for call in self._calls.values():
            call.response.set_exception(AssertionError(f"the adapter ended during {call.op}"))
