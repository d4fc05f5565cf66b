"""Retries with asyncio."""

import asyncio
from collections.abc import AsyncIterator, Awaitable
from typing import Callable, TypeVar

from ..retry import Attempt, PolicyCore, Series

__all__ = ["RetryPolicy"]

T = TypeVar("T")


class RetryPolicy(PolicyCore):
    """Like synod.RetryPolicy, with `async for` and `await policy.call(function)`."""

    async def __aiter__(self) -> AsyncIterator[Attempt]:
        series = Series(self)
        yield series.attempt()
        while (pauses := series.pauses()) is not None:
            for pause in pauses:
                await asyncio.sleep(pause)
            yield series.attempt()

    async def call(self, function: Callable[[], Awaitable[T]]) -> T:
        """Await FUNCTION() until it returns, and return its result.  When the policy gives up, raise the last error."""
        series = Series(self)
        while True:
            series.attempt()
            try:
                return await function()
            except self._retry_on:
                pauses = series.pauses()
                if pauses is None:
                    raise
            for pause in pauses:
                await asyncio.sleep(pause)
