"""The build hook that adds libsynod to the package: its sources to an sdist, and the library to a wheel.

The library is the file that $SYNOD_LIBRARY names, or else is compiled from the sources, which surround this package in
the repository and are in libsynod/ in an sdist.  It uses this machine's OpenSSL, cJSON and xxHash; `make wheel` bundles
those with auditwheel.
"""

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface  # type: ignore[import]
from packaging.tags import platform_tags

LIBRARY = "libsynod.so.1"
SOURCES = ("Makefile", "etc/dependencies.sh", "etc/dependencies.mk", "client/rules.mk", "client/libsynod.map",
           "client/*.h", "shared/**/*",
           *(f"client/{layer}/**/*"
             for layer in ("api", "base", "binding", "discovery", "internal", "recipes", "record", "session")))
DEBIAN_PACKAGES = {"make": "make", "strip": "binutils"}
PRINT_VERSION = "import sys; sys.path.insert(0, sys.argv[1]); import synod; print(synod.library_version())"


class BuildError(Exception):
    """The package cannot be built.  The message says what to do."""


class LibraryHook(BuildHookInterface):  # type: ignore[misc]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        project = Path(self.root)
        if self.target_name == "sdist":
            build_data["force_include"] |= {str(path): f"libsynod/{name}" for name, path in sources(project).items()}
            return
        self.work = tempfile.TemporaryDirectory(prefix="synod-build-")  # removed with this object
        native = Path(self.work.name, "native")
        native.mkdir()
        strip(given_library() or compile_library(project, Path(self.work.name, "sources")), native / LIBRARY)
        check_library(project, native / LIBRARY, self.metadata.version)
        # synod/_library.py looks for the library in these two places.
        if version == "editable":
            (native / "__init__.py").touch()
            build_data["force_include"][str(native)] = "_synod_editable"
        else:
            build_data["force_include"][str(native)] = "synod/_native"
        # The package loads the library with ctypes, so the wheel suits every Python.  Only auditwheel can tell whether
        # it suits other distributions.
        platform = next(tag for tag in platform_tags() if not tag.startswith(("manylinux", "musllinux")))
        build_data.update(pure_python=False, tag=f"py3-none-{platform}")


def sources(project: Path) -> dict[str, Path]:
    """Return the files that libsynod is built from, by their paths in the repository."""
    for root in (project / "libsynod", project.parent.parent):
        if (root / "client" / "libsynod.map").exists():
            return {path.relative_to(root).as_posix(): path
                    for pattern in SOURCES for path in sorted(root.glob(pattern)) if path.is_file()}
    raise BuildError(f"{project} is not in Synod's repository, so the sources of libsynod are missing: use the "
                     f"repository or an sdist, or for a wheel set SYNOD_LIBRARY to the absolute path of {LIBRARY}")


def given_library() -> Path | None:
    given = os.environ.get("SYNOD_LIBRARY")
    if given and not os.path.isfile(given):
        raise BuildError(f"SYNOD_LIBRARY is {given}, which is not a file: give the absolute path of {LIBRARY}")
    return Path(given).resolve() if given else None


def compile_library(project: Path, work: Path) -> Path:
    """Build libsynod in a copy of the sources in WORK, and return its path."""
    for name, path in sources(project).items():
        (work / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, work / name)
    environment = {name: value for name, value in os.environ.items()
                   if name not in ("MAKEFLAGS", "MAKELEVEL", "MFLAGS")}
    command = [program("make"), "shared-library", "BUILD=build", "FLAVOUR=release", "DEPS=check",
               "CFLAGS=-g0 " + os.environ.get("CFLAGS", "")]
    if subprocess.run(command, cwd=work, env=environment, check=False).returncode != 0:
        raise BuildError("cannot build libsynod: see the messages above.  To use a library that is already built, set "
                         "SYNOD_LIBRARY to its path")
    return work / "build" / "release" / LIBRARY


def strip(library: Path, target: Path) -> None:
    """Copy LIBRARY to TARGET without its debugging information."""
    result = subprocess.run([program("strip"), "--strip-unneeded", "-o", str(target), str(library)],
                            capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise BuildError(f"cannot put {library} into a wheel: {result.stderr.strip()}")
    target.chmod(0o755)


def check_library(project: Path, library: Path, version: str) -> None:
    """Import the package with LIBRARY, which proves that the two work together."""
    result = subprocess.run([sys.executable, "-I", "-B", "-c", PRINT_VERSION, str(project)], capture_output=True,
                            text=True, env={**os.environ, "SYNOD_LIBRARY": str(library)}, check=False)
    if result.returncode != 0:
        raise BuildError(f"the package does not work with this libsynod:\n{result.stderr}")
    if result.stdout.strip() != version:
        raise BuildError(f"the library is libsynod {result.stdout.strip()}, but this package is {version}")


def program(name: str) -> str:
    path = shutil.which(name)
    if path is None:
        raise BuildError(f"the program {name} is missing: install the Debian package {DEBIAN_PACKAGES[name]}")
    return path
