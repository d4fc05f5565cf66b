"""Produces the native part of a wheel: a stripped copy of libsynod."""

from __future__ import annotations

import os
import shutil
import subprocess
from pathlib import Path

LIBRARY = "libsynod.so.1"

_SOURCES = ("Makefile", "etc/dependencies.sh", "etc/dependencies.mk", "client/rules.mk", "client/libsynod.map",
            "client/*.h", "shared/**/*",
            *(f"client/{layer}/**/*"
              for layer in ("api", "base", "binding", "discovery", "internal", "recipes", "record", "session")))
_DEBIAN_PACKAGES = {"make": "make", "strip": "binutils"}


class BuildError(Exception):
    """The package cannot be built.  The message says what to do."""


def source_files(root: Path) -> dict[str, Path]:
    """Return the files below ROOT that libsynod is built from, by their relative paths."""
    return {path.relative_to(root).as_posix(): path for pattern in _SOURCES for path in root.glob(pattern)
            if path.is_file()}


def compile_library(root: Path, work: Path) -> Path:
    """Build libsynod in a copy of the sources in WORK, and return its path."""
    for name, path in source_files(root).items():
        (work / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, work / name)
    environment = {name: value for name, value in os.environ.items()
                   if name not in ("MAKEFLAGS", "MAKELEVEL", "MFLAGS")}
    command = [_program("make"), "shared-library", "BUILD=build", "FLAVOUR=release", "DEPS=check",
               "CFLAGS=-g0 " + os.environ.get("CFLAGS", "")]
    if subprocess.run(command, cwd=work, env=environment, check=False).returncode != 0:
        raise BuildError("cannot build libsynod: see the messages above.  To use a library that is already built, set "
                         "SYNOD_LIBRARY to its path")
    return work / "build" / "release" / LIBRARY


def strip(library: Path, target: Path) -> None:
    """Copy LIBRARY to TARGET without its debugging information."""
    result = subprocess.run([_program("strip"), "--strip-unneeded", "-o", str(target), str(library)],
                            capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise BuildError(f"cannot put {library} into a wheel: {result.stderr.strip()}")


def _program(name: str) -> str:
    path = shutil.which(name)
    if path is None:
        raise BuildError(f"the program {name} is missing: install the Debian package {_DEBIAN_PACKAGES[name]}")
    return path
