"""Checks and conversions of arguments.  ctypes would truncate numbers and strings silently.

WHAT is the name of the argument.  Messages never contain a string's value, which may be a secret.
"""

import math
import numbers
import operator
import os
from collections.abc import Iterable, Mapping, Sequence
from typing import Optional, SupportsIndex, TypeVar, Union

from .errors import BadArgument

T = TypeVar("T")

Text = Union[str, bytes]
Data = Union[str, bytes, bytearray, memoryview]
FileName = Union[str, bytes, "os.PathLike[str]"]

U32_MAX = 2**32 - 1
U64_MAX = 2**64 - 1
FOREVER_MS = U32_MAX


class ArgumentError(BadArgument):
    """An argument that this package has refused."""

    def __init__(self, message: str) -> None:
        super().__init__("", message)
        self.args = (message,)


class MissingArgument(ArgumentError, TypeError):
    """None where something else is required."""


class OutOfRange(ArgumentError, ValueError):
    """A value out of range."""


def wrong_type(what: str, expected: str, value: object) -> TypeError:
    message = "%s must be %s, not %s" % (what, expected, type(value).__name__)
    return MissingArgument(message) if value is None else TypeError(message)


def data(value: Optional[Data], what: str = "data") -> Optional[bytes]:
    """Return bytes, or None for absent data."""
    if value is None or isinstance(value, bytes):
        return value
    if isinstance(value, str):
        return value.encode("utf-8", "surrogateescape")
    if isinstance(value, (bytearray, memoryview)):
        return bytes(value)
    raise wrong_type(what, "str, bytes, bytearray or memoryview", value)


def text(value: Text, what: str) -> bytes:
    """Return a C string."""
    if isinstance(value, str):
        try:
            value = value.encode("utf-8", "surrogateescape")
        except UnicodeEncodeError:  # its repr has the value
            raise ValueError("%s contains a lone surrogate" % what) from None
    elif not isinstance(value, bytes):
        raise wrong_type(what, "str or bytes", value)
    if 0 in value:
        raise ValueError("%s contains a NUL byte" % what)
    return value


def optional_text(value: Optional[Text], what: str) -> Optional[bytes]:
    return None if value is None else text(value, what)


def file_name(value: Optional[FileName], what: str) -> Optional[bytes]:
    if value is not None and not isinstance(value, (str, bytes, os.PathLike)):
        raise wrong_type(what, "a file name", value)
    return None if value is None else text(os.fsencode(value), what)


def items(values: Iterable[T], what: str) -> "list[T]":
    """Return a list.  A string is refused, because it would be taken as its characters."""
    if isinstance(values, (str, bytes, bytearray, memoryview)) or not isinstance(values, Iterable):
        raise wrong_type(what, "a list", values)
    return list(values)


def integer(value: SupportsIndex, what: str, low: int = 0, high: int = U64_MAX) -> int:
    try:
        number = operator.index(value)
    except TypeError:
        raise wrong_type(what, "an integer", value) from None
    if not low <= number <= high:
        raise OutOfRange("%s must be between %d and %d, not %d" % (what, low, high, number))
    return number


def choice(words: Union[Sequence[str], Mapping[str, int]], word: str, what: str) -> int:
    """Return the number of WORD: its index, or its value in a mapping.  Empty words are gaps."""
    if not isinstance(word, str):
        raise wrong_type(what, "str", word)
    if not word or word not in words:
        raise ValueError("%s: %r is not one of %s" % (what, word, ", ".join(filter(None, words))))
    return words.index(word) if isinstance(words, (tuple, Sequence)) else words[word]


def seconds(value: Optional[float], what: str) -> float:
    """Return the length of a wait.  None is math.inf.  A negative one, from a deadline that has passed, is 0."""
    if value is None:
        return math.inf
    if not isinstance(value, (float, int, numbers.Number)):
        raise wrong_type(what, "a number of seconds", value)
    try:
        length = float(value)
    except OverflowError:
        length = math.inf if value > 0 else 0.0
    if math.isnan(length):
        raise ValueError("%s must be a number of seconds, not %r" % (what, value))
    return max(0.0, length)


def timeout_ms(value: Optional[float], what: str = "timeout") -> int:
    """Return the timeout of a request: 0, the library's default, for None, and otherwise 1 to FOREVER_MS."""
    return 0 if value is None else max(1, round(min(FOREVER_MS, seconds(value, what) * 1000)))


def duration_ms(value: Optional[float], what: str, high_ms: int = U32_MAX) -> int:
    """Return a finite duration, such as a TTL.  Only None and 0 give 0."""
    length = 0.0 if value is None else seconds(value, what)
    if length * 1000 > high_ms or (value is not None and value < 0):
        raise OutOfRange("%s must be between 0 and %s seconds, not %r" % (what, high_ms / 1000, value))
    return max(1, round(length * 1000)) if length else 0
