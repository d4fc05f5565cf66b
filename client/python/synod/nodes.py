"""Reading and writing nodes."""

from ctypes import POINTER, c_char_p, c_size_t
from typing import Optional

from . import _arguments
from ._arguments import Data, Text
from ._blocking import BlockingBase
from ._handle import Request
from ._library import constructor
from ._results import result_node, result_revision
from ._structures import ReadOptions, WriteOptions
from .values import Node

_CONSISTENCY = ("linearizable", "at-least", "local", "ordered")

_get = constructor("get", c_char_p, POINTER(ReadOptions))
_put = constructor("put", c_char_p, c_char_p, c_size_t, POINTER(WriteOptions))


def get_request(path: Text, consistency: str, timeout: Optional[float]) -> Request[Node]:
    options = ReadOptions(consistency=_arguments.choice(_CONSISTENCY, consistency, "consistency"))
    options.call.timeout_ms = _arguments.timeout_ms(timeout)
    return Request(_get, (_arguments.text(path, "path"), options), path, result_node)


def put_request(path: Text, data: Optional[Data], parents: bool, timeout: Optional[float]) -> Request[int]:
    options = WriteOptions(make_parents=parents)
    options.call.timeout_ms = _arguments.timeout_ms(timeout)
    value = _arguments.data(data)
    return Request(_put, (_arguments.text(path, "path"), value, len(value or b""), options), path, result_revision)


class NodesMixin(BlockingBase):
    """The methods of Client for nodes."""

    def get(self, path: Text, consistency: str = "linearizable", timeout: Optional[float] = None) -> Node:
        """Return the node at PATH with its data.  Raises NotFound."""
        return self._run(get_request(path, consistency, timeout))

    def put(self, path: Text, data: Optional[Data] = None, *, parents: bool = False,
            timeout: Optional[float] = None) -> int:
        """Create the node or replace its data, and return the revision."""
        return self._run(put_request(path, data, parents, timeout))
