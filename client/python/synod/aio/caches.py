"""Tree caches with asyncio."""

from collections.abc import Generator
from typing import Callable, Optional

from .. import _arguments
from .._arguments import Text
from ..caches import CacheCore, CacheStatus, CacheUpdate
from ._base import AsyncBase

__all__ = ["Cache"]


class Cache(CacheCore):
    """A local copy of a subtree, like synod.Cache.  Its reads never wait, so they are not coroutines.

    Await it, or enter it with `async with`, to wait until it is loaded."""

    def __init__(self, client: AsyncBase, path: Text, on_change: Optional[Callable[[CacheUpdate], object]],
                 on_status: Optional[Callable[[CacheStatus], object]], bytes_max: Optional[int], allow_stale: bool,
                 load: bool, wait: Optional[float]) -> None:
        self._client, self._must_load, self._load_timeout = client, load, _arguments.seconds(wait, "wait")
        super().__init__(client, path, on_change, on_status, bytes_max, allow_stale)

    async def wait(self, revision: int = 0, timeout: Optional[float] = None) -> int:
        """Wait until the cache is loaded and includes REVISION, as in await cache.wait(await client.put(...)).

        Returns the cache's revision.  Raises Timeout, or the error of the cache's status."""
        return await self._client._run_request(self._wait_request(revision, timeout))

    async def close(self) -> None:
        """Stop updating the cache, and free it."""
        self._handle.release()

    def __await__(self) -> Generator[object, None, "Cache"]:
        return self.__aenter__().__await__()

    async def __aenter__(self) -> "Cache":
        try:
            if self._must_load and self._load_timeout > 0:
                await self.wait(0, self._load_timeout)
                self._must_load = False
        except BaseException:
            self._handle.release()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()


class CachesMixin(AsyncBase):
    """The methods of Client for tree caches."""

    def cache(self, path: Text, *, on_change: Optional[Callable[[CacheUpdate], object]] = None,
              on_status: Optional[Callable[[CacheStatus], object]] = None, bytes_max: Optional[int] = None,
              allow_stale: bool = False, load: bool = True, wait: Optional[float] = 30) -> Cache:
        """Keep a local copy of the subtree at PATH.  Use `await` or `async with`.  See synod.Client for details."""
        return Cache(self, path, on_change, on_status, bytes_max, allow_stale, load, wait)
