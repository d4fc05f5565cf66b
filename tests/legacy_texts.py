"""Report rows of legacy_texts.def whose text is no longer in the source.  Run by tests/lint.sh.

The table matches by exact string.  If a message is reworded without its row, members of different releases store
different responses below feature level 4, and their state hashes diverge.  From level 4 on, messages are not stored.
"""
import re
import sys
from pathlib import Path

TABLE = Path("server/namespace/legacy_texts.def")


def read_with_literals_joined(path):
    return re.sub(r'"\s*\\?\n\s*"', "", path.read_text())


sources = [path for folder in ("server", "shared") for path in Path(folder).rglob("*")
           if path.suffix in (".c", ".h", ".def") and path != TABLE]
source = "".join(map(read_with_literals_joined, sources))
rows = re.findall(r'^LEGACY_TEXT\((\d+), ("(?:[^"\\]|\\.)*")', read_with_literals_joined(TABLE), re.M)
if not rows:
    sys.exit(f"{TABLE}: no rows found")
levels, texts = [int(level) for level, _ in rows], [text for _, text in rows]
if levels != sorted(levels) or levels[-1] > 4:
    sys.exit(f"{TABLE}: the rows must be sorted by level, and no level may exceed 4")
sys.exit("\n".join(f"{TABLE}: no source file contains {text}" for text in texts if text not in source) or None)
