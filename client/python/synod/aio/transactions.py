"""Transactions with asyncio."""

from collections.abc import Iterable
from typing import Optional

from .._arguments import Text
from .._options import Guard, When, read_options, write_options
from ..transactions import Operations, Outcome, get_many_request, read_transact_request, transact_request
from ..values import Node
from ._base import AsyncBase


class TransactionsMixin(AsyncBase):
    """The methods of Client for transactions."""

    async def transact(self, then: Operations, when: When = (), otherwise: Operations = (),
                       timeout: Optional[float] = None, guard: Optional[Guard] = None) -> Outcome:
        """Atomically run THEN if all conditions in WHEN hold, and OTHERWISE if not."""
        return await self._run_request(transact_request(self, then, when, otherwise, write_options(timeout, (), guard)))

    async def read_transact(self, then: Operations, when: When = (), otherwise: Operations = (),
                            timeout: Optional[float] = None, *, consistency: str = "linearizable",
                            at_least: Optional[int] = None) -> Outcome:
        """Like transact(), but read-only, and as cheap as any read.  The verb access returns the user's permissions."""
        request = read_transact_request(then, when, otherwise, read_options(consistency, timeout, at_least))
        return await self._run_request(request)

    async def get_many(self, paths: Iterable[Text], consistency: str = "linearizable", timeout: Optional[float] = None,
                       *, at_least: Optional[int] = None) -> "list[Optional[Node]]":
        """Return the nodes at up to 10,000 PATHS, all of one revision.  A missing node is None."""
        return await self._run_request(get_many_request(paths, read_options(consistency, timeout, at_least)))
