"""The build backend of the synod package (PEP 517 and PEP 660).  It uses only the standard library.

A wheel carries libsynod: the file that $SYNOD_LIBRARY names, or else one compiled from the sources, which surround this
package in the repository and are in libsynod/ in an sdist.  The version is that of the Makefile, or without sources
that of the library.  The same inputs give the same bytes; $SOURCE_DATE_EPOCH sets the files' time.

The wheel uses this machine's OpenSSL, cJSON and xxHash.  `make wheel` turns it into a manylinux wheel with auditwheel.

    python3 synod_build.py DIRECTORY     writes a wheel and an sdist
"""

from __future__ import annotations

import base64
import csv
import gzip
import hashlib
import io
import os
import re
import stat
import subprocess
import sys
import sysconfig
import tarfile
import tempfile
import time
import zipfile
from collections.abc import Mapping
from pathlib import Path
from typing import Optional

from synod_native import LIBRARY, BuildError, compile_library, source_files, strip

_Settings = Optional[Mapping[str, object]]
_Files = dict[str, bytes]

_PROJECT = Path(__file__).resolve().parent.parent
_EARLIEST_ZIP_TIME = 315532800  # 1980-01-01

# synod/_library.py looks for the library in these two places.
_NATIVE = "synod/_native"
_EDITABLE_NATIVE = "_synod_editable"

_METADATA = """\
Metadata-Version: 2.1
Name: synod
Version: {version}
Summary: Client for the Synod coordination service: configuration, locks, elections and service discovery
License: Apache-2.0
Classifier: Framework :: AsyncIO
Classifier: Framework :: Pytest
Classifier: License :: OSI Approved :: Apache Software License
Classifier: Operating System :: POSIX :: Linux
Classifier: Programming Language :: Python :: 3 :: Only
Classifier: Topic :: System :: Distributed Computing
Classifier: Typing :: Typed
Requires-Python: >=3.11
Description-Content-Type: text/markdown

"""
_WHEEL = "Wheel-Version: 1.0\nGenerator: synod_build\nRoot-Is-Purelib: false\nTag: {tag}\n"
# The entry point has the module's name, so that pytest loads it only once if a conftest.py also names it.
_ENTRY_POINTS = b"[pytest11]\nsynod.testing.plugin = synod.testing.plugin\n"

_PRINT_VERSION = """
import ctypes, os, sys
sys.path.insert(0, sys.argv[1])
import synod
version = ctypes.CDLL(os.environ["SYNOD_LIBRARY"]).synod_version
version.restype = ctypes.c_char_p
print(version().decode())
"""


def build_wheel(wheel_directory: str, config_settings: _Settings = None, metadata_directory: str | None = None) -> str:
    """Write a wheel, and return its file name."""
    native, version = _native_files()
    files = {**_project_files("synod/**/*.py", "synod/py.typed"), **_below(_NATIVE, native)}
    return _write_wheel(Path(wheel_directory), version, files)


def build_editable(wheel_directory: str, config_settings: _Settings = None,
                   metadata_directory: str | None = None) -> str:
    """Write a wheel that has the library and takes the Python modules from the source directory."""
    native, version = _native_files()
    files = {"synod.pth": os.fsencode(_PROJECT) + b"\n", **_below(_EDITABLE_NATIVE, {"__init__.py": b"", **native})}
    return _write_wheel(Path(wheel_directory), version, files)


def build_sdist(sdist_directory: str, config_settings: _Settings = None) -> str:
    """Write an archive of the package with the sources of libsynod, and return its file name."""
    root = _source_root()
    if root is None:
        raise BuildError(f"an sdist needs the sources of libsynod, but {_PROJECT} is not in Synod's repository")
    version = _source_version(root)
    sources = {name: path.read_bytes() for name, path in source_files(root).items()}
    files = {
        "PKG-INFO": _metadata(version), **_below("libsynod", sources), **_below("licenses", _licenses()),
        **_project_files("pyproject.toml", "README.md", "build_backend/*.py", "synod/**/*.py", "synod/py.typed")}
    name = f"synod-{version}.tar.gz"
    _write_tar(Path(sdist_directory) / name, _below(f"synod-{version}", files))
    return name


def _source_root() -> Path | None:
    for root in (_PROJECT / "libsynod", _PROJECT.parent.parent):
        if (root / "client" / "libsynod.map").exists():
            return root
    return None


def _source_version(root: Path) -> str:
    match = re.search(rb"^VERSION *:= *(\S+)", (root / "Makefile").read_bytes(), re.MULTILINE)
    if match is None:
        raise BuildError(f"{root / 'Makefile'} does not define VERSION")
    return match[1].decode()


def _native_files() -> tuple[_Files, str]:
    """Return the library for a wheel, and the version."""
    root = _source_root()
    with tempfile.TemporaryDirectory(prefix="synod-build-") as work:
        library = Path(work, LIBRARY)
        strip(_library(root, Path(work, "sources")), library)
        version = _library_version(library)
        if root is not None and version != _source_version(root):
            raise BuildError(f"SYNOD_LIBRARY names libsynod {version}, but this package is {_source_version(root)}")
        return {LIBRARY: library.read_bytes()}, version


def _library(root: Path | None, work: Path) -> Path:
    given = os.environ.get("SYNOD_LIBRARY")
    if given:
        if not os.path.isfile(given):
            raise BuildError(f"SYNOD_LIBRARY is {given}, which is not a file: give the absolute path of {LIBRARY}")
        return Path(given).resolve()
    if root is None:
        raise BuildError(f"{_PROJECT} is not in Synod's repository, so libsynod cannot be compiled: install from the "
                         f"repository or an sdist, or set SYNOD_LIBRARY to the absolute path of {LIBRARY}")
    return compile_library(root, work)


def _library_version(library: Path) -> str:
    """Import the package with LIBRARY, which proves that the two work together."""
    result = subprocess.run([sys.executable, "-I", "-B", "-c", _PRINT_VERSION, str(_PROJECT)], capture_output=True,
                            text=True, env={**os.environ, "SYNOD_LIBRARY": str(library)}, check=False)
    if result.returncode != 0:
        raise BuildError(f"the package does not work with this libsynod:\n{result.stderr}")
    return result.stdout.strip()


def _project_files(*patterns: str) -> _Files:
    return {path.relative_to(_PROJECT).as_posix(): path.read_bytes()
            for pattern in patterns for path in _PROJECT.glob(pattern)}


def _below(directory: str, files: _Files) -> _Files:
    return {f"{directory}/{name}": content for name, content in files.items()}


def _licenses() -> _Files:
    files = {path.name: path.read_bytes() for path in _PROJECT.glob("licenses/*.txt")}
    root = _source_root()
    if root is not None and (root / "LICENSE").exists():
        files["synod.txt"] = (root / "LICENSE").read_bytes()
    return files


def _metadata(version: str) -> bytes:
    return _METADATA.format(version=version).encode() + (_PROJECT / "README.md").read_bytes()


def _platform() -> str:
    platform = re.sub(r"[-.]", "_", sysconfig.get_platform())
    if sys.maxsize < 2**32:  # a 32-bit interpreter on a 64-bit kernel
        return {"linux_x86_64": "linux_i686", "linux_aarch64": "linux_armv8l"}.get(platform, platform)
    return platform


def _timestamp() -> int:
    return max(int(os.environ.get("SOURCE_DATE_EPOCH") or 0), _EARLIEST_ZIP_TIME)


def _record(files: _Files, own_name: str) -> bytes:
    text = io.StringIO()
    writer = csv.writer(text, lineterminator="\n")
    for name, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
        writer.writerow([name, "sha256=" + digest, len(content)])
    writer.writerow([own_name, "", ""])
    return text.getvalue().encode()


def _write_wheel(directory: Path, version: str, contents: _Files) -> str:
    tag = "py3-none-" + _platform()
    info = f"synod-{version}.dist-info"
    metadata = {"METADATA": _metadata(version), "WHEEL": _WHEEL.format(tag=tag).encode(),
                "entry_points.txt": _ENTRY_POINTS, **_below("licenses", _licenses())}
    files = dict(sorted(contents.items()) + sorted(_below(info, metadata).items()))
    files[f"{info}/RECORD"] = _record(files, f"{info}/RECORD")
    wheel = f"synod-{version}-{tag}.whl"
    with zipfile.ZipFile(directory / wheel, "w") as archive:
        for name, content in files.items():
            entry = zipfile.ZipInfo(name, time.gmtime(_timestamp())[:6])
            entry.external_attr = (stat.S_IFREG | _mode(content)) << 16
            archive.writestr(entry, content, zipfile.ZIP_DEFLATED)
    return wheel


def _write_tar(path: Path, files: _Files) -> None:
    stream = io.BytesIO()
    with tarfile.open(fileobj=stream, mode="w") as archive:
        for name, content in sorted(files.items()):
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode, entry.mtime = len(content), _mode(content), _timestamp()
            archive.addfile(entry, io.BytesIO(content))
    path.write_bytes(gzip.compress(stream.getvalue(), mtime=_timestamp()))


def _mode(content: bytes) -> int:
    return 0o755 if content.startswith((b"#!", b"\x7fELF")) else 0o644


def main() -> None:
    """Write both archives into the directory that the command line names."""
    if len(sys.argv) != 2:
        sys.exit(f"usage: {sys.argv[0]} DIRECTORY")
    directory = sys.argv[1]
    os.makedirs(directory, exist_ok=True)
    try:
        print(os.path.join(directory, build_wheel(directory)))
        print(os.path.join(directory, build_sdist(directory)))
    except BuildError as error:
        sys.exit(str(error))


if __name__ == "__main__":
    main()
