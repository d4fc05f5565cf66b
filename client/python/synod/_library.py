"""Loading libsynod, and declaring its functions."""

import ctypes
import importlib.util
import os
from typing import Callable, cast

_SONAME = "libsynod.so.1"
_BINDING_VERSION = 2  # as in client/binding/binding.h


def _locate() -> str:
    """A wheel has the library inside the package, and `make install` puts a link there.

    `pip install -e` must not write into the sources, so it installs the library as a package of its own."""
    if os.environ.get("SYNOD_LIBRARY"):
        return os.environ["SYNOD_LIBRARY"]
    bundled = os.path.join(os.path.dirname(os.path.abspath(__file__)), "_native", _SONAME)
    if os.path.exists(bundled):
        return bundled
    editable = importlib.util.find_spec("_synod_editable")
    return os.path.join(os.path.dirname(editable.origin), _SONAME) if editable and editable.origin else _SONAME


def _load(path: str) -> ctypes.CDLL:
    try:
        library = ctypes.CDLL(path)
    except OSError as error:
        raise ImportError("%s; install libsynod, or set SYNOD_LIBRARY to its path" % error) from None
    if not hasattr(library, "synod_binding_version") or library.synod_binding_version() != _BINDING_VERSION:
        raise ImportError("%s belongs to another release than this package; install the matching libsynod, or set "
                          "SYNOD_LIBRARY to its path" % path)
    return library


PATH = _locate()
_releasing_gil = _load(PATH)
_holding_gil = ctypes.PyDLL(PATH)


def _declare(name: str, returns: "type[object] | None", arguments: "tuple[type[object], ...]", blocks: bool) -> object:
    declared = (_releasing_gil if blocks else _holding_gil)[name]
    setattr(declared, "restype", returns)
    setattr(declared, "argtypes", arguments)
    return declared


def function(name: str, *arguments: "type[object]", returns: "type[object] | None" = ctypes.c_int,
             blocks: bool = False) -> Callable[..., int]:
    """Declare synod_binding_NAME.

    It runs with the GIL held unless it BLOCKS: getting the GIL back from a busy thread takes milliseconds, and the
    library's threads never need it."""
    return cast(Callable[..., int], _declare("synod_binding_" + name, returns, arguments, blocks))


def constructor(name: str, *arguments: "type[object]", blocks: bool = False) -> Callable[..., int]:
    """Declare a function that creates an object: ARGUMENTS follow the id, the parent and the trace context."""
    return function(name, ctypes.c_uint64, ctypes.c_uint64, ctypes.c_char_p, *arguments, blocks=blocks)


def query(name: str, *arguments: "type[object]", blocks: bool = False) -> Callable[..., int]:
    """Declare a function that answers at once: ARGUMENTS are between the id and the buffer with its capacity."""
    return function(name, ctypes.c_uint64, *arguments, ctypes.c_void_p, ctypes.c_size_t, returns=ctypes.c_int64,
                    blocks=blocks)


def text_function(name: str, *arguments: "type[object]") -> Callable[..., bytes]:
    """Declare a public function that returns a static string."""
    return cast(Callable[..., bytes], _declare(name, ctypes.c_char_p, arguments, False))
