"""Search for checks that detect given bugs.

Each candidate runs with all remaining bugs enabled, so a search for many costs little more than a
search for one.
"""
import re
from pathlib import Path

from checks import Outcome, is_unit

# Lower layers first, because their tests are more specific.
LAYERS = "paxos shared namespace storage client discovery network watch worker executor zookeeper member auth".split()
BATCH_SIZE = 8


def with_other_seeds(check, count):
    """Return the simulator's CHECK with COUNT seeds in place of its own."""
    program, *options = re.sub(r" --seed \d+", "", " ".join(check)).split()
    return [(program, "--seed", str(seed), *options) for seed in range(1, count + 1)]


def tests_without_seeds():
    stories = [("scenario", str(path)) for path in sorted(Path("tests/scenario").glob("*.story"))]
    return stories + [(f"unit/{layer}/{path.stem}",)
                      for layer in LAYERS for path in sorted(Path("tests/unit", layer).glob("*.c"))]


class Search:
    def __init__(self, runner, pool, build_programs, seed_count):
        self.runner = runner
        self.pool = pool
        self.build_programs = build_programs
        self.seed_count = seed_count

    def detections(self, check, bugs):
        """Map the BUGS that CHECK detects to it, or to a single test if it is a unit test program."""
        parts = [check]
        if is_unit(check):
            if self.runner.run(check, bugs).outcome == Outcome.PASSED:
                return {}
            parts = [(*check, name) for name in re.findall(r"\[ RUN +\] (.+)", self.runner.control(check).output)]
        found = {}
        for part in parts:
            found.update((bug, part) for bug in self.runner.detected(part, [bug for bug in bugs if bug not in found]))
        return found

    def among(self, candidates, bugs):
        """Map each of BUGS to the first candidate that detects it, if any."""
        found = {}
        for start in range(0, len(candidates), BATCH_SIZE):
            remaining = [bug for bug in bugs if bug not in found]
            if not remaining:
                break
            batch = candidates[start:start + BATCH_SIZE]
            self.build_programs(batch)
            for detected in self.pool.map(lambda check: self.detections(check, remaining), batch):
                found = {**detected, **found}
        return found

    def similar_to(self, check):
        if check[:1] == ("synod-sim",):
            return with_other_seeds(check, self.seed_count)
        return [check[:1]] if check and is_unit(check) else []

    def nearby(self, rows):
        """Map ROWS to checks that differ from theirs only in the seed or the name of the test."""
        groups = {}
        for row in rows:
            groups.setdefault(tuple(self.similar_to(row.check)), []).append(row)
        replacements = {}
        for candidates, group in groups.items():
            found = self.among(candidates, [row.bug for row in group])
            replacements.update((row, found[row.bug]) for row in group if row.bug in found)
        return replacements

    def anywhere(self, rows):
        """Map ROWS to checks of any kind."""
        # One bug can mask another, so the tests run again without the bugs that they have detected.
        candidates = tests_without_seeds() * min(len(rows), 2)
        candidates += [("synod-property", "--light", "--seeds", "300"), ("synod-exhaustive",)]
        candidates += with_other_seeds(("synod-sim",), self.seed_count)
        found = self.among(candidates, [row.bug for row in rows])
        return {row: found[row.bug] for row in rows if row.bug in found}
