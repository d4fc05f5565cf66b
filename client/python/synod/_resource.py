"""What the public objects that belong to a client have in common."""

from ._handle import Handle


class Resource:
    """An object that lives in the library of this process, such as a watch or a lease."""

    _handle: Handle

    def __repr__(self) -> str:
        return "<%s %r>" % (type(self).__name__, self._handle.about)

    def __reduce__(self) -> "tuple[object, ...]":
        raise TypeError("a %s cannot be pickled or copied; it belongs to one client" % type(self).__name__)


def is_failure(kind: object) -> bool:
    """Whether a block or the program ends by an error, and not by Ctrl-C, cancellation or exit."""
    return isinstance(kind, type) and issubclass(kind, Exception)


def is_interruption(kind: object) -> bool:
    """Whether a block ends by Ctrl-C, cancellation or exit, which must be prompt even without a quorum."""
    return isinstance(kind, type) and not issubclass(kind, Exception)
