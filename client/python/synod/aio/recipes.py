"""Queues, barriers and counters with asyncio."""

import math
from typing import Optional

from .._arguments import Data, Text
from ..recipes import ACKED, RELEASED, Attempt, BarrierBase, ClaimAttempt, ClaimBase, CounterBase, QueueBase
from ..values import Node
from ._base import AsyncBase
from ._opening import Opening

__all__ = ["Barrier", "Claim", "Counter", "Queue"]


class Claim(ClaimBase):
    """A claimed item.  The end of its block acknowledges it, and an exception releases it.

    Without a block it lasts until ack(), release() or the end of the session.  A write with guard=claim raises Fenced
    once it has ended.  The operation ("ack", claim) acknowledges it in a transaction; if that raises, the end of the
    block releases the item even if the exception was caught."""

    _client: AsyncBase

    async def ack(self, timeout: Optional[float] = None) -> None:
        """Delete the item.  Raises Fenced if the claim has ended.  After Unknown, the client keeps trying."""
        await self._client._run_request(self._end_request(ACKED, timeout))

    async def release(self, timeout: Optional[float] = None) -> None:
        """Return the item to the queue; after a pause if it has failed before.  It raises the errors of ack()."""
        await self._client._run_request(self._end_request(RELEASED, timeout))

    async def __aenter__(self) -> "Claim":
        return self

    async def __aexit__(self, *details: object) -> None:
        if self._is_ended:
            return
        if details[0] is None and not self._is_in_doubt:
            await self._client._run_at_exit(self._end_request(ACKED, math.inf))
        else:
            await self._client._run_briefly(self._end_request(RELEASED, math.inf))


class Queue(QueueBase):
    """A first-in, first-out queue at `path`.  claim() delivers each item at least once, and take() at most once."""

    def __init__(self, client: AsyncBase, path: Text) -> None:
        super().__init__(path)
        self._client = client

    async def put(self, data: Optional[Data], timeout: Optional[float] = None) -> str:
        """Append an item, and return its path."""
        return await self._client._run_request(self._put_request(data, timeout))

    def claim(self, wait: Optional[float] = None) -> Opening[Claim]:
        """Claim the first item, with `async with` or `await`.  See synod.Queue.claim().

        Prefer WAIT to asyncio.wait_for(), which before Python 3.12 can discard a claim without releasing it."""
        return Opening(self._claim(wait))

    async def _claim(self, wait: Optional[float]) -> Claim:
        attempt = ClaimAttempt(self._client, self._take_request(wait, claims=True))
        try:
            attempt.start()
            return Claim(self._client, *attempt.accept_claim(await self._client._outcome(attempt.operation)))
        except BaseException:
            attempt.abandon()
            raise

    async def take(self, wait: Optional[float] = None) -> Node:
        """Remove the first item and return it.  Raises Timeout if none comes within WAIT seconds; 0 tries once.

        If the take is cancelled or interrupted after the ensemble has removed an item, the client puts the item back
        in its old place, at the latest in close().  That needs the permission to create, and a failure is logged as a
        warning.  After Unknown an item may be lost, as it is if the process dies before it has handled the item.

        Prefer WAIT to asyncio.wait_for(), which before Python 3.12 can discard the result of a finished take."""
        attempt = Attempt(self._client, self._take_request(wait))
        try:
            attempt.start()
            return attempt.accept(await self._client._outcome(attempt.operation))
        except BaseException:
            attempt.abandon()
            raise


class Barrier(BarrierBase):
    """A double barrier at `path`: `async with` begins when `count` clients have entered, and ends when all have left.

    A participant is a session, so each needs its own client.  A block that raises leaves without waiting."""

    def __init__(self, client: AsyncBase, path: Text, count: int, wait: Optional[float] = None) -> None:
        super().__init__(path, count, wait)
        self._client = client

    async def enter(self, wait: Optional[float] = None) -> None:
        """Wait until `count` clients have entered.  Raises Timeout after WAIT seconds, or Exists if this one is inside.

        A participant that times out, is cancelled or is interrupted is removed, and is no longer counted."""
        attempt = self._entry(self._client, wait)
        try:
            attempt.start()
            attempt.accept(await self._client._outcome(attempt.operation))
        except BaseException:
            attempt.abandon()
            raise

    async def leave(self, wait: Optional[float] = None) -> None:
        """Leave, and wait until all have left.  Raises Timeout after WAIT seconds, or NotFound if it is not inside."""
        await self._client._run_request(self._leave_request(wait))

    async def __aenter__(self) -> "Barrier":
        await self.enter(self._wait)
        return self

    async def __aexit__(self, kind: object, *_: object) -> None:
        if kind is None:
            await self.leave(self._wait)
        else:
            await self._client._run_briefly(self._leave_request(0))


class Counter(CounterBase):
    """A signed 64-bit number, stored in decimal in the node at `path`.  It is 0 while the node does not exist."""

    def __init__(self, client: AsyncBase, path: Text) -> None:
        super().__init__(path)
        self._client = client

    async def add(self, delta: int = 1, timeout: Optional[float] = None) -> int:
        """Add DELTA atomically, and return the sum.  Raises BadArgument if the data is no number or it overflows."""
        return await self._client._run_request(self._add_request(delta, timeout))

    async def get(self, timeout: Optional[float] = None) -> int:
        """Return the current value."""
        return await self.add(0, timeout)


class RecipesMixin(AsyncBase):
    """The methods of Client for queues, barriers and counters.  They send no request."""

    def queue(self, path: Text) -> Queue:
        """Return the queue at PATH, which its first put() creates."""
        return Queue(self, path)

    def barrier(self, path: Text, count: int, wait: Optional[float] = None) -> Barrier:
        """Return the barrier at PATH for COUNT clients.  WAIT limits each of the two waits of `async with`."""
        return Barrier(self, path, count, wait)

    def counter(self, path: Text) -> Counter:
        """Return the counter at PATH, which its first add() creates."""
        return Counter(self, path)
