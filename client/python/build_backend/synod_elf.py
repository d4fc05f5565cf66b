"""Changes the names in a shared library's dynamic string table.  No name gets longer, so nothing moves."""

from __future__ import annotations

import struct
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

_SHT_DYNAMIC = 6
_SHT_DYNSYM = 11
_SHT_GNU_HASH = 0x6FFFFFF6
_DT_NEEDED = 1
_DT_SONAME = 14


class _Layout(NamedTuple):
    """The struct formats of the fields that are used."""

    header: str   # e_shoff, e_shentsize, e_shnum
    section: str  # sh_type, sh_offset, sh_size, sh_link
    dynamic: str  # d_tag, d_val
    symbol: str   # st_name, st_shndx


_LAYOUTS = {1: _Layout("32xI10xHH", "4xI8xIII", "iI", "I10xH"), 2: _Layout("40xQ10xHH", "4xI16xQQI", "qQ", "I2xH16x")}


class _Section(NamedTuple):
    kind: int
    offset: int
    size: int
    link: int


def private_symbol(name: bytes) -> bytes:
    """Return another name with the same length and GNU hash (h * 33 + c), so that the hash table stays valid."""
    return bytes([name[0] + 1, name[1] - 33]) + name[2:]


class SharedLibrary:
    """An ELF file in memory.  Raises ValueError if it cannot be read or changed."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self._data = bytearray(path.read_bytes())
        if self._data[:4] != b"\x7fELF":
            raise ValueError(f"{path.name} is not an ELF file")
        self._layout = _LAYOUTS[self._data[4]]
        self._order = "<" if self._data[5] == 1 else ">"
        offset, size, count = struct.unpack_from(self._order + self._layout.header, self._data)
        self._sections = [_Section(*struct.unpack_from(self._order + self._layout.section, self._data, position))
                          for position in range(offset, offset + size * count, size or 1)]
        if not any(section.kind == _SHT_GNU_HASH for section in self._sections):
            raise ValueError(f"{path.name} is not a shared library with a GNU hash table")

    def needed(self) -> list[bytes]:
        """Return the names of the libraries that it depends on."""
        return [self._string(at) for at, tag in self._dynamic() if tag == _DT_NEEDED]

    def exported(self) -> list[bytes]:
        """Return the names of the symbols that it defines."""
        return [self._string(at) for at, section in self._symbols() if section != 0 and self._string(at)]

    def rename(self, names: dict[bytes, bytes]) -> None:
        """Rename symbols, needed libraries and its own soname, and write the file."""
        positions = [at for at, _ in self._symbols()]
        positions += [at for at, tag in self._dynamic() if tag in (_DT_NEEDED, _DT_SONAME)]
        old = {at: self._string(at) for at in positions}
        for at, name in old.items():
            if name in names and len(names[name]) <= len(name):
                self._data[at:at + len(name)] = names[name].ljust(len(name), b"\0")
        for at, name in old.items():  # the linker may have stored one name as the end of another
            if self._string(at) != names.get(name, name):
                raise ValueError(f"cannot rename {name.decode()} in {self._path.name}")
        self._path.write_bytes(self._data)

    def _dynamic(self) -> list[tuple[int, int]]:
        """Return the file position of each dynamic entry's string, and its tag."""
        return [(strings + value, tag) for strings, (tag, value) in self._entries(_SHT_DYNAMIC, self._layout.dynamic)]

    def _symbols(self) -> list[tuple[int, int]]:
        """Return the file position of each symbol's name, and its section."""
        return [(strings + name, index) for strings, (name, index) in self._entries(_SHT_DYNSYM, self._layout.symbol)]

    def _entries(self, kind: int, form: str) -> Iterator[tuple[int, tuple[int, ...]]]:
        """Yield the file position of the string table with the fields of each entry."""
        for section in self._sections:
            if section.kind == kind:
                table = bytes(self._data[section.offset:section.offset + section.size])
                for fields in struct.iter_unpack(self._order + form, table):
                    yield self._sections[section.link].offset, fields

    def _string(self, at: int) -> bytes:
        return bytes(self._data[at:self._data.index(0, at)])
