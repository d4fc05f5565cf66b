"""A relay that refuses a WATCH after an early piece of its state, as a member does whose spools are full."""

from __future__ import annotations

import asyncio
import contextlib
import io

from frame_relay import FrameRelay, frame, read_frames
from round_trips import name_of, read_head

_RESPONSE, _EVENT = 11, 14
_BUSY, _EARLY_STATE = 42, 16


class RefusingRelay(FrameRelay):
    """For one watch with a small state.  A second WATCH with the same number gets the member's frames for the first."""

    has_refused = False
    _xid = b""  # of a WATCH with the flag
    _number = 0  # of its watch

    async def _copy_requests(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.closing(writer):
            async for kind, body in read_frames(reader):
                number, flags = _read_watch(body) if name_of(kind, body).startswith("WATCH") else (0, 0)
                if flags & _EARLY_STATE:
                    is_repeat = number == self._number
                    self._xid, self._number = body[1:2], number
                    if self.has_refused and is_repeat:
                        self._client.write(frame(_RESPONSE, b"\x95" + self._xid + self._response[2:]) + self._state)
                        continue
                writer.write(frame(kind, body))

    async def _copy_responses(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._client = writer
        with contextlib.closing(writer):
            async for kind, body in read_frames(reader):
                if kind == _RESPONSE and body[1:2] == self._xid:
                    self._response = body
                elif kind == _EVENT and self._xid and not self.has_refused:
                    self._state, self.has_refused = frame(kind, body), True
                    writer.write(frame(kind, _with_more(body)))
                    writer.write(frame(_RESPONSE, b"\x95" + self._xid + bytes([_BUSY, 0, 0, 0xC0])))
                else:
                    writer.write(frame(kind, body))


def _read_watch(watch: bytes) -> tuple[int, int]:
    """Return the number and the flags."""
    fields = io.BytesIO(watch)
    *_, number, path_size = (read_head(fields) for _ in range(8))
    return number, fields.read(path_size + 2)[-1]


def _with_more(event: bytes) -> bytes:
    fields = io.BytesIO(event)
    _count, _watch, _kind, _revision = (read_head(fields) for _ in range(4))
    fields.write(b"\xc3")
    return fields.getvalue()
