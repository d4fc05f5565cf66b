"""Produces the native part of a wheel: libsynod, and private copies of the libraries that a machine may lack.

Each copy gets a new file name, soname and symbol names.  So libsynod uses only these copies, and no other code in the
process uses them, whichever versions of the same libraries are loaded before or after it.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
from pathlib import Path

from synod_elf import SharedLibrary, private_symbol

LIBRARY = "libsynod.so.1"

# "libNAME.so.N" becomes "$ORIGIN/NAME", which has the same length.
_BUNDLED = re.compile(rb"lib(cjson|xxhash|msgpackc|msgpack-c)\.so\.\d+")
_SOURCES = ("Makefile", "etc/dependencies.sh", "etc/dependencies.mk", "client/rules.mk", "client/libsynod.map",
            "client/*.h", "shared/**/*",
            *(f"client/{layer}/**/*"
              for layer in ("api", "base", "binding", "discovery", "recipes", "record", "session")))
_DEBIAN_PACKAGES = {"make": "make", "strip": "binutils", "ldd": "libc-bin"}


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


def bundle(library: Path, directory: Path) -> None:
    """Fill DIRECTORY with stripped copies of LIBRARY and its dependencies, except OpenSSL and libc."""
    directory.mkdir(parents=True)
    names: dict[bytes, bytes] = {}
    try:
        copies = [_stripped_copy(library, directory / LIBRARY)]
        for soname in copies[0].needed():
            match = _BUNDLED.fullmatch(soname)
            if match is None and soname.startswith(b"$ORIGIN/"):
                raise ValueError("it comes from a wheel; name the library of a build or an installation")
            if match is not None:
                copy = _stripped_copy(_locate(soname.decode(), library), directory / match[1].decode())
                names[soname] = b"$ORIGIN/" + match[1]
                names.update({name: private_symbol(name) for name in copy.exported() if name[:2].isalpha()})
                copies.append(copy)
        for copy in copies:
            copy.rename(names)
    except ValueError as error:
        raise BuildError(f"cannot put {library} into a wheel: {error}") from None


def _stripped_copy(source: Path, target: Path) -> SharedLibrary:
    _output([_program("strip"), "--strip-unneeded", "-o", str(target), str(source)])
    return SharedLibrary(target)


def _locate(soname: str, library: Path) -> Path:
    """Return the file that the dynamic linker uses for a dependency of LIBRARY."""
    match = re.search(rf"^\s*{re.escape(soname)} => (.+) \(0x", _output([_program("ldd"), str(library)]), re.MULTILINE)
    if match is None:
        raise ValueError(f"it needs {soname}, which is not installed")
    return Path(match[1])


def _output(command: list[str]) -> str:
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise ValueError(result.stderr.strip())
    return result.stdout


def _program(name: str) -> str:
    path = shutil.which(name)
    if path is None:
        raise BuildError(f"the program {name} is missing: install the Debian package {_DEBIAN_PACKAGES[name]}")
    return path
