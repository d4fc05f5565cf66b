"""Run shellcheck on the scripts given as arguments, on all processors.  Run by tests/lint.sh.

shellcheck analyzes a sourced file again for every script, which takes most of its time.  So each script is checked with
outlines of the files that it sources.  An outline keeps the top level, the functions that the script names, and those
that exit.  Of the other functions it keeps only the variables that they read and set.  A script with findings is
checked again with the real files, and that result counts.
"""
import os
import re
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

# SC2329 (since shellcheck 0.11) reports every function that a script calls through a variable.
COMMAND = ["shellcheck", "--external-sources", "--exclude=SC2329"]
SOURCED = re.compile(r"# shellcheck source=(\w[\w/-]*\.sh)")
FUNCTION = re.compile(r"^(\w+)\(\) \{\n((?:\t.*\n|\n)*)\}\n", re.M)


def outline(library, script):
    words = set(re.findall(r"\w+", script))
    omitted = []

    def shorten(function):
        if function[1] in words or re.search(r"^\t(exit|exec)\b", function[2], re.M):
            return function[0]
        omitted.append(function[2])
        return ""

    kept = FUNCTION.sub(shorten, re.sub(r"^\s*#(?! shellcheck source).*\n", "", library, flags=re.M))
    code = re.sub(r"'[^'\n]*'", "", "".join(omitted))
    reads = [f': "${name}"' for name in words.intersection(re.findall(r"\$\{?([A-Za-z_]\w*)", code))]
    # An unknown value keeps shellcheck from concluding that a variable needs no quotes.
    assigned = set(re.findall(r"(?:^\t+|export |[;&|] )(\w+)=(?!\()", code, re.M))
    writes = [f"{name}=$1" for name in assigned if name.isupper() or name in words]
    return kept + "\n".join(sorted(reads) + sorted(writes)) + "\n"


def write_outlines(text, script, folder):
    for name in SOURCED.findall(text):
        if Path(name).exists() and not (folder / name).exists():
            library = Path(name).read_text()
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(outline(library, script))
            write_outlines(library, script, folder)


def shellcheck(path, folder=None):
    return subprocess.run([*COMMAND, path], cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)


def check_with_outlines(path):
    script = Path(path).read_text()
    with tempfile.TemporaryDirectory() as folder:
        write_outlines(script, script, Path(folder))
        return shellcheck(os.path.abspath(path), folder)


def check(path):
    result = check_with_outlines(path)
    return result if result.returncode == 0 else shellcheck(path)


if __name__ == "__main__":
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(check, sys.argv[1:]))
    sys.stdout.buffer.writelines(result.stdout for result in results)
    sys.exit(any(result.returncode != 0 for result in results))
