"""Finds the programs synodd and synod, and the environment to run them in."""

from __future__ import annotations

import os
import shutil
from typing import Union

StrPath = Union[str, "os.PathLike[str]"]

_SBIN = ["/usr/local/sbin", "/usr/sbin", "/sbin"]


class EnsembleError(RuntimeError):
    """A test ensemble could not be started or controlled.  The message gives the cause."""


def clean_environment() -> dict[str, str]:
    """Return this process's environment without the settings for other ensembles."""
    return {name: value for name, value in os.environ.items() if not name.startswith("SYNOD_")}


def find_synodd(given: StrPath | None) -> str:
    """Return the absolute path of the server.  A path that the user has named is never replaced by another."""
    for origin, path in (("the argument synodd", given), ("$SYNODD", os.environ.get("SYNODD"))):
        if path:
            found = shutil.which(os.fspath(path))
            if found is None:
                raise EnsembleError(f"{origin} names {os.fspath(path)}, which is not an executable file")
            return os.path.abspath(found)
    directories = os.get_exec_path() + _SBIN
    for library in _library_directories():
        directories += [library, os.path.join(library, "..", "sbin")]
    return _search("synodd", directories, "install the Synod server, or set SYNODD to the path of synodd")


def find_synod(synodd: str) -> str:
    """Return the absolute path of the command-line client, preferring the one that was installed with SYNODD."""
    directory = os.path.dirname(os.path.realpath(synodd))
    return _search("synod", [directory, os.path.join(directory, "..", "bin"), *os.get_exec_path()],
                   "install the Synod tools, or add the directory of synod to PATH")


def _search(program: str, directories: list[str], advice: str) -> str:
    path = os.pathsep.join(dict.fromkeys(os.path.abspath(directory) for directory in directories))
    found = shutil.which(program, path=path)
    if found is None:
        raise EnsembleError(f"cannot find the program {program} in {path}: {advice}")
    return found


def _library_directories() -> list[str]:
    """Return the directory of the libsynod that this process has loaded."""
    try:
        with open("/proc/self/maps", "rb") as maps:
            files = {os.fsdecode(line.split(None, 5)[-1].rstrip(b"\n")) for line in maps if b"/libsynod.so" in line}
    except OSError:
        return []
    return sorted(os.path.dirname(file) for file in files)
