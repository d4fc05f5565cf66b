"""Reading and writing nodes with asyncio."""

from typing import Optional

from .._arguments import Data, Text
from ..nodes import get_request, put_request
from ..values import Node
from ._base import AsyncBase


class NodesMixin(AsyncBase):
    """The methods of Client for nodes."""

    async def get(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None) -> Node:
        """Return the node at PATH with its data.  Raises NotFound."""
        return await self._run(get_request(path, consistency, timeout))

    async def put(self, path: Text, data: Optional[Data] = None, *, parents: bool = False,
                  timeout: Optional[float] = None) -> int:
        """Create the node or replace its data, and return the revision."""
        return await self._run(put_request(path, data, parents, timeout))
