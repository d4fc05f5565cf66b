"""Report Markdown links, and paths of sources and pages, that lead nowhere.  Run by tests/lint.sh.

Also report pages of the manual that name a release or a feature level, which only the pages on those subjects may do.
"""
import os
import re
import sys
from typing import Iterator

FOLDERS = (".github", "client", "docs", "etc", "examples", "server", "shared", "tests")
SUFFIXES = (".md", ".c", ".h", ".def", ".sh", ".py", ".conf", ".json", ".yml", ".1", ".5", ".8", ".js", ".html",
            ".go", ".java", ".ts")
PATH = re.compile(r"(?<![\w/.$}-])(?:client|docs|server|shared|tests)/[\w/-]+\.(?:c|h|def|sql|sh|py|md|go|java|ts)\b")
LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]+))?\)")
MANUAL = ("docs/", "etc/man/", "etc/synod.conf")
MAY_NAME_RELEASES = ("docs/operating/upgrades.md", "docs/operating/older-releases.md",
                     "docs/internals/feature-levels.md", "docs/internals/old-releases.md")


def read(path):
    with open(path, errors="replace") as file:
        return file.read()


def without_code(text):
    return re.sub(r"^```.*?^```", "", text, flags=re.M | re.S)


def anchors(path):
    headings = re.findall(r"^#+ (.*)", without_code(read(path)), re.M)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def files():
    yield from (name for name in os.listdir() if name.endswith(".md"))
    for top in FOLDERS:
        for folder, _, names in os.walk(top):
            yield from (os.path.join(folder, name) for name in names if name.endswith(SUFFIXES))


def broken(path):
    if path.startswith("tests/replay/"):  # also compiled against the sources of earlier releases
        return
    text = read(path)
    yield from (name for name in PATH.findall(text) if not os.path.exists(name) and "NAME" not in name)
    for target, anchor in LINK.findall(without_code(text)) if path.endswith(".md") else ():
        page = os.path.join(os.path.dirname(path), target) if target else path
        if not os.path.exists(page) or (anchor and anchor not in anchors(page)):
            yield target + ("#" + anchor if anchor else "")


def release_numbers() -> Iterator[str]:
    yield from re.findall(r"^## (\d+\.\d+\.\d+)", read("CHANGELOG.md"), re.M)
    yield from (name for name in os.listdir("tests/data") if re.fullmatch(r"\d+\.\d+\.\d+", name))


def named_releases(path: str) -> Iterator[str]:
    if not path.startswith(MANUAL) or path.startswith(MAY_NAME_RELEASES):
        return
    text = read(path)
    if path == "docs/internals/protocol.md":
        text = re.sub(r"^## Compatibility\n.*?^## ", "", text, flags=re.M | re.S)
    releases = "|".join(map(re.escape, release_numbers()))
    # Not in an IP address, an image tag or a Maven dependency.
    yield from re.findall(rf"(?<![\w.:])(?<!<version>)(?:{releases})(?!\.?\d)", text)
    yield from (f"level {number}" for number in re.findall(r"\b[Ll]evel(?:\]\(\S+\))?\s+(\d+)\b", text))


findings = sorted({f"{path}: {name} does not exist" for path in files() for name in broken(path)})
findings += sorted({f"{path}: move the text about {name} to docs/operating/older-releases.md"
                    for path in files() for name in named_releases(path)})
sys.exit("\n".join(findings) or None)
