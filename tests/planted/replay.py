"""Prove that each injected bug is detected: replay its recorded checks, and search if they miss."""
import argparse
import os
import re
import resource
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import inject
import table
from checks import Outcome, Runner
from search import Search
from table import Row

ADVICE = "`make sim-planted UPDATE=1` searches for another"


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", help="the directory of the programs with injected bugs")
    parser.add_argument("bugs", nargs="*", help="replay only these bugs")
    parser.add_argument("--make", default="true", help="a command that builds the programs in $PLANTED_PROGRAMS")
    parser.add_argument("--build-only", action="store_true", help="build the recorded checks without running them")
    parser.add_argument("--seeds", type=int, default=3000, help="the number of seeds that a search tries")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--update", action="store_true", help="write what the search finds to the table and the cases")
    mode.add_argument("--no-search", action="store_true", help="skip an outdated seed, and fail on any other miss")
    return parser.parse_args()


def program_builder(make):
    built = set()

    def build_programs(checks):
        programs = {check[0] for check in checks if check} - built
        environment = dict(os.environ, PLANTED_PROGRAMS=" ".join(sorted(programs)))
        # The open descriptors include those of make's job server.
        if programs and subprocess.run(shlex.split(make), env=environment, close_fds=False).returncode != 0:
            sys.exit(f"cannot build the checks: correct the sources, or the program names in {table.TABLE}")
        built.update(programs)

    return build_programs


def value_of(check, option):
    return check[check.index(option) + 1] if option in check else None


def is_case(row):
    return "--case" in row.check


def save(rows, replacements):
    """Write ROWS with their REPLACEMENTS.  A saved case keeps its row and gets a new seed."""
    for row in filter(is_case, replacements):
        path = Path(value_of(row.check, "--case"))
        path.write_text(re.sub(r"(?m)^seed=\d+$", "seed=" + value_of(replacements[row], "--seed"), path.read_text()))
    rows = [row if is_case(row) else Row(row.bug, replacements.get(row, row.check)) for row in rows]
    table.write_rows(row for row in rows if row.check)


def missed_rows(runner, pool, rows):
    def why_missed(row):
        return runner.why_missed(row.check, row.bug) if row.check else f"no row in {table.TABLE}"

    missed = []
    for row, reason in zip(rows, pool.map(why_missed, rows)):
        if reason:
            print(f"miss  {row}: {reason}", flush=True)
            missed.append(row)
    return missed


def failures_of(runner, missed, replacements, is_updated):
    """Map the bugs that fail to the reasons.  An outdated row is tolerated, unless it is a saved case."""
    failures = {}
    for row in missed:
        if row.check and runner.control(row.check).outcome == Outcome.FAILED:
            failures[row.bug] = "its check fails without any bug"
        elif row not in replacements:
            failures[row.bug] = "no seed of its saved case detects it" if is_case(row) else "nothing detects it"
        elif not is_updated and (is_case(row) or not row.check):
            failures[row.bug] = "its saved case is stale" if is_case(row) else "it is not recorded"
    return failures


def is_outdated_seed(runner, row):
    """Any change of the code can change what a seed does, so only a search shows whether the bug is still detected."""
    return bool({"--seed", "--seeds"} & set(row.check)) and runner.control(row.check).outcome == Outcome.PASSED


def search_for(missed, search, rows, is_updated):
    """Search for checks that replace the MISSED rows, and map the bugs that fail to the reasons."""
    replacements = search.nearby(missed)
    replacements.update(search.anywhere([row for row in missed if row not in replacements and not is_case(row)]))
    for row, check in replacements.items():
        print(f"found {Row(row.bug, check)}")
    if is_updated:
        save(rows, replacements)
    elif replacements:
        print("`make sim-planted UPDATE=1` records what was found")
    return failures_of(search.runner, missed, replacements, is_updated)


def main():
    arguments = parse_arguments()
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    bugs = set(table.read_bugs())
    rows = [row for row in table.read_rows() if row.bug in bugs or not arguments.update]
    rows += [Row(bug, ()) for bug in sorted(bugs - {row.bug for row in rows})]
    selected = set(arguments.bugs or [row.bug for row in rows])
    replayed = [row for row in rows if row.bug in selected and row.bug in bugs]

    runner = Runner(arguments.build)
    build_programs = program_builder(arguments.make)
    build_programs(row.check for row in replayed)
    if arguments.build_only:
        return 0
    with ThreadPoolExecutor(int(os.environ.get("TEST_JOBS") or len(os.sched_getaffinity(0)))) as pool:
        missed = missed_rows(runner, pool, replayed)
        if arguments.no_search:
            failures = {row.bug: f"its row misses; {ADVICE}" for row in missed if not is_outdated_seed(runner, row)}
            skipped = {row.bug for row in missed} - set(failures)
        else:
            failures = search_for(missed, Search(runner, pool, build_programs, arguments.seeds), rows, arguments.update)
            skipped = set()

    failures.update(dict.fromkeys(selected - bugs, f"it is not in {inject.FOLDER}"))
    for bug in sorted(skipped):
        print(f"skip  {bug}: its seed is outdated; {ADVICE}")
    for bug, reason in sorted(failures.items()):
        print(f"FAIL  {bug}: {reason}")
    if skipped:
        print(f"{len(skipped)} skipped")
    print(f"{len(selected) - len(failures) - len(skipped)} passed, {len(failures)} failed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
