"""Reading the flat encoding that client/binding/encode.h describes."""

import struct
from collections.abc import Sequence
from typing import Optional, cast

FINAL = 0  # the kind of an object's last event

_HEADER = struct.Struct("=IIIi")
_I32 = struct.Struct("=i")
_U32 = struct.Struct("=I")
_I64 = struct.Struct("=q")
_U64 = struct.Struct("=Q")


def word(words: Sequence[str], number: int) -> str:
    """Return the name of an enumeration's value, or its number if this release does not know it."""
    return words[number] if number < len(words) else str(number)


class Reader:
    """A position in encoded bytes."""

    __slots__ = ("encoded", "offset")

    def __init__(self, encoded: bytes) -> None:
        self.encoded = encoded
        self.offset = 0

    def numbers(self, layout: struct.Struct) -> "tuple[int, ...]":
        """Read several numbers at once.  LAYOUT begins with "="."""
        values = layout.unpack_from(self.encoded, self.offset)
        self.offset += layout.size
        return cast("tuple[int, ...]", values)

    def flag(self) -> bool:
        self.offset += 1
        return self.encoded[self.offset - 1] != 0

    def u32(self) -> int:
        return self.numbers(_U32)[0]

    def u64(self) -> int:
        return self.numbers(_U64)[0]

    def i64(self) -> int:
        return self.numbers(_I64)[0]

    def take(self, size: int) -> Optional[bytes]:
        """Read SIZE bytes.  A negative size stands for None."""
        if size < 0:
            return None
        self.offset += size
        return self.encoded[self.offset - size:self.offset]

    def data(self) -> Optional[bytes]:
        return self.take(self.numbers(_I32)[0])

    def optional_text(self) -> Optional[str]:
        value = self.data()
        return None if value is None else value.decode("utf-8", "surrogateescape")

    def text(self) -> str:
        """Read a text, of which an absent one is empty."""
        return self.optional_text() or ""


class Record(Reader):
    """An event from an object's queue, positioned at its payload.  Only a FINAL one has an error or a message."""

    __slots__ = ("kind", "error", "dropped", "message")

    kind: int
    error: int
    dropped: int  # events lost to a full queue since the previous record
    message: str

    def __init__(self, encoded: bytes) -> None:
        self.encoded = encoded
        self.offset = _HEADER.size
        self.kind, self.error, self.dropped, size = _HEADER.unpack_from(encoded)
        self.message = (self.take(size) or b"").decode("utf-8", "replace") if size > 0 else ""

    @property
    def has_payload(self) -> bool:
        """Whether anything is left to read.  A call that did not start has no payload."""
        return self.offset < len(self.encoded)


def final_record(error: int) -> Record:
    return Record(_HEADER.pack(FINAL, error, 0, -1))
