"""The version of the C library."""

from ._library import text_function

__all__ = ["library_version"]

_version = text_function("synod_version")


def library_version() -> str:
    """Return the version of the libsynod that was loaded, such as "1.2.3"."""
    return _version().decode()
