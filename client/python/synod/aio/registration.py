"""Registering an instance of a service with asyncio."""

import asyncio
import contextvars
import inspect
from collections.abc import Iterable
from typing import Callable, Optional

from .. import _arguments
from .._arguments import Text
from .._handle import Operation
from .._local_checks import WAIT_RUN, Checks, FunctionCheck, LocalCheck
from .._resource import is_interruption
from ..errors import Closed, Error
from ..instances import InstanceStructure, Metadata, instance_structure
from ..registration import WAIT_ATTEMPT, WAIT_DRAINED, RegistrationBase, Settings
from ._base import AsyncBase
from ._opening import Opening

__all__ = ["Registration"]


def _cancel(task: "asyncio.Task[None]") -> None:
    """A coroutine that was left in a closed loop cleans up when it is collected, and cancel() would raise then."""
    if not task.get_loop().is_closed():
        task.cancel()


async def _run_check(check: FunctionCheck, run: int) -> None:
    """The library fails a run that is late, so its end is not reported."""
    async def call() -> None:
        try:
            returned = check.target()
            check.report(run, await returned if inspect.isawaitable(returned) else returned)
        except Exception as error:
            check.report_exception(run, error)

    task = asyncio.ensure_future(call())
    try:
        await asyncio.wait([task], timeout=check.timeout)
    finally:
        _cancel(task)
    await asyncio.wait([task])  # runs must not overlap, even if one ignores its cancellation


class Registration(RegistrationBase):
    """An instance of a service, registered until close(), the end of the `async with` block, or the client's end.

    That ends an operator's drain, unless an Exception leaves the block or the client's, or ends the program."""

    def __init__(self, client: AsyncBase, service: Text, instance: InstanceStructure, settings: Settings) -> None:
        super().__init__(client, service, instance, settings)
        self._client = client
        self._tasks: "list[asyncio.Task[None]]" = []

    async def _start(self, background: bool) -> "Registration":
        try:
            self._open()
            for check in self._functions.values():  # without the caller's trace context and Cancel token
                contextvars.Context().run(self._spawn, check)
            if not background:
                await self._wait(WAIT_ATTEMPT, None)
            self._handle.listen(self._on_event)
            return self
        except BaseException:
            self._release()
            raise

    def _spawn(self, check: FunctionCheck) -> None:
        self._tasks.append(asyncio.create_task(self._serve(check)))

    async def _serve(self, check: FunctionCheck) -> None:
        while True:
            wait = Operation(self._client, self._handle.about)
            try:
                self._begin_wait(wait, WAIT_RUN + check.index)
                record = await self._client._outcome(wait)
            except Closed:
                return
            finally:
                wait.release()
            if record.error:
                return
            await _run_check(check, record.u64())

    def _release(self) -> None:
        self._handle.release()
        for task in self._tasks:
            _cancel(task)

    async def _wait(self, what: int, timeout: Optional[float]) -> str:
        seconds = _arguments.seconds(timeout, "timeout")
        wait = Operation(self._client, self._handle.about)
        try:
            self._begin_wait(wait, what)
            return self._end_wait(await self._client._await_event(wait, seconds))
        finally:
            wait.release()

    async def wait_drained(self, timeout: Optional[float] = None) -> str:
        """Wait until the instance is out of service, and return the status: drained, taken_over, removed or refused.

        Raises Timeout, or Closed when the registration or its client is closed."""
        return await self._wait(WAIT_DRAINED, timeout)

    async def close(self, drain: Optional[float] = 0) -> None:
        """Deregister.  The instance is draining for DRAIN seconds first, unless a standby takes it over.

        It may be repeated.  If the task is cancelled, deregistering continues in the background."""
        if self._begin_close(drain):
            try:
                self._end_close(await self._client._outcome(self._handle, cancellable=False))
            except Closed:
                pass
            finally:
                self._release()

    async def __aenter__(self) -> "Registration":
        return self

    async def __aexit__(self, *details: object) -> None:
        if self._begin_exit(details[0]):
            try:
                if is_interruption(details[0]):
                    await self._client._await_briefly(self._handle, float(self._settings.handover or 0))
                else:
                    self._end_close(await self._client._await_exit(self._handle))
            except Closed:
                pass
            finally:
                self._release()


class RegistrationMixin(AsyncBase):
    """The method of Client that registers an instance."""

    def register(self, service: Text, address: Text, port: int, id: Optional[Text] = None, health: str = "passing",
                 weight: int = 0, zone: Optional[Text] = None, version: Optional[Text] = None,
                 tags: Iterable[Text] = (), metadata: Optional[Metadata] = None, *, checks: Checks = (),
                 on_status: Optional[Callable[[Registration, str, Optional[Error]], object]] = None,
                 on_check: Optional[Callable[[Registration, LocalCheck, str, str], object]] = None,
                 brake: Optional[int] = None, shared: bool = True, handover: Optional[float] = None,
                 background: bool = False) -> Opening[Registration]:
        """Register an instance of a service, in this and every later session.  Use `await` or `async with`.

        The arguments are those of synod.Client.register().  Checks and callbacks may be coroutine functions."""
        instance = instance_structure(id, address, port, health, weight, zone, version, tags, metadata)
        settings = Settings(checks, on_status, on_check, brake, shared, handover)
        return Opening(Registration(self, service, instance, settings)._start(background))
