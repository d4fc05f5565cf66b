"""The result of a method that may be used with `await` or with `async with`."""

from collections.abc import Coroutine, Generator
from typing import Optional, Protocol, TypeVar


class _Closing(Protocol):
    async def __aexit__(self, *details: object) -> None: ...


T = TypeVar("T", bound=_Closing)


class Opening(Coroutine[object, None, T]):
    """Wraps the coroutine that opens an object.  It is a coroutine itself, so create_task() accepts it."""

    __slots__ = ("_coroutine", "_opened")

    def __init__(self, coroutine: Coroutine[object, None, T]) -> None:
        self._coroutine = coroutine
        self._opened: Optional[T] = None

    def __await__(self) -> Generator[object, None, T]:
        return self._coroutine.__await__()

    def send(self, value: None) -> object:
        return self._coroutine.send(value)

    def throw(self, *details: BaseException) -> object:  # type: ignore[override]
        return self._coroutine.throw(*details)  # type: ignore[call-overload]

    def close(self) -> None:
        self._coroutine.close()

    async def __aenter__(self) -> T:
        self._opened = await self._coroutine
        return self._opened

    async def __aexit__(self, *details: object) -> None:
        if self._opened is not None:
            await self._opened.__aexit__(*details)
