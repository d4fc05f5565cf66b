"""Line coverage from gcov's counters.

    report.py OBJECT_DIRECTORY          one row for each source folder
    report.py OBJECT_DIRECTORY PATH     one row for each file under PATH, then its uncovered lines
"""
import collections
import json
import os
import pathlib
import subprocess
import sys
import time

PRODUCT = ("shared", "server", "client")


def is_dumping(process):
    """Is this a process of survivor.c that has not yet written its counters?"""
    try:
        stat = (process / "stat").read_text()
    except OSError:
        return False
    return "(gcov-dump)" in stat and "(gcov-dump) Z" not in stat


def wait_for_dumps():
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline and any(map(is_dumping, pathlib.Path("/proc").glob("[0-9]*"))):
        time.sleep(0.1)


def read_lines(objects):
    """Return {source file: {line number: was it executed}}.  Code that no test loaded counts as not executed."""
    notes = [str(path) for top in PRODUCT for path in sorted(pathlib.Path(objects, top).rglob("*.gcno"))]
    if not notes:
        sys.exit(f"{objects} has no coverage data: run make coverage")
    gcov = subprocess.run([os.environ.get("GCOV", "gcov"), "--json-format", "--stdout", *notes],
                          capture_output=True, text=True)
    if gcov.returncode != 0:
        sys.exit(gcov.stderr)
    files = collections.defaultdict(dict)
    for document in filter(None, gcov.stdout.splitlines()):
        for file in json.loads(document)["files"]:
            name = os.path.relpath(file["file"])
            if name.split("/")[0] not in PRODUCT or not os.path.exists(name):
                continue
            for line in file["lines"]:
                number = line["line_number"]
                files[name][number] = files[name].get(number, False) or line["count"] > 0
    return files


def print_table(files, groups_of):
    rows = collections.defaultdict(list)
    for name, lines in files.items():
        for group in [*groups_of(name), "total"]:
            rows[group].extend(lines.values())
    width = max(map(len, rows))
    print(f"{'':{width}}   lines  missed  covered")
    for group in sorted(rows, key=lambda group: (group == "total", group)):
        lines = rows[group]
        print(f"{group:{width}} {len(lines):7} {lines.count(False):7} {100 * sum(lines) / len(lines):7.1f}%")


def folders_of(name):
    """A folder's row includes its subfolders."""
    return [str(folder) for folder in pathlib.PurePath(name).parents][:-1]


def print_uncovered(files):
    for name, lines in sorted(files.items()):
        source = pathlib.Path(name).read_text().split("\n")
        for number, is_covered in sorted(lines.items()):
            if not is_covered and number <= len(source):
                print(f"{name}:{number}:{source[number - 1]}")


def main():
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    wait_for_dumps()
    files = read_lines(sys.argv[1])
    if len(sys.argv) == 2:
        print_table(files, folders_of)
        return
    path = os.path.relpath(sys.argv[2])
    files = {name: lines for name, lines in files.items() if path in [name, *folders_of(name)]}
    if not files:
        sys.exit(f"no instrumented source is under {path}")
    print_table(files, lambda name: [name])
    print()
    print_uncovered(files)


if __name__ == "__main__":
    main()
