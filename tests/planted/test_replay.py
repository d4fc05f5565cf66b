"""Test the replay of injected bugs, with shell scripts in place of the test programs."""
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from checks import Runner
from inject import FOLDER
from table import TABLE

REPLAY = Path(__file__).resolve().with_name("replay.py")
SEED_3_DETECTS_A = 'case "$*" in "--seed 3"*) ! has A ;; esac'


class Replay(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path

    def program(self, name, script):
        has = "has() { case ,$PLANTED, in *,$1,*) ;; *) false ;; esac; }"
        self.write(f"build/{name}", f"#!/bin/sh\n{has}\n{script}\n").chmod(0o755)

    def run_replay(self, rows, *options, bugs="A"):
        self.write(FOLDER / "all.txt", "".join(f"{bug}: text\n@ a.c main\n+return 1;\n" for bug in bugs))
        self.write(TABLE, rows)
        return subprocess.run([sys.executable, "-B", REPLAY, "--seeds", "4", "build", *options],
                              cwd=self.root, capture_output=True, text=True)

    def expect(self, passed, failed, rows, *options, bugs="A"):
        result = self.run_replay(rows, *options, bugs=bugs)
        self.assertEqual(result.stdout.splitlines()[-1:], [f"{passed} passed, {failed} failed"], result)
        self.assertEqual(result.returncode, 1 if failed else 0)
        return " ".join(result.stdout.split())

    def table(self):
        return " ".join((self.root / TABLE).read_text().split())

    def test_failed_assertion_and_abort_are_detections(self):
        self.program("check", "has B && kill -ABRT $$; ! has A")
        self.assertNotIn("miss", self.expect(2, 0, "A check\nB check", bugs="AB"))

    def test_other_outcomes_are_not_detections(self):
        for script, reason in [("true", "passes with the bug"),
                               ("false", "fails without the bug"),
                               ("! has A || exit 2", "verdict with the bug"),
                               ("! has A || kill -KILL $$", "verdict with the bug"),
                               ("! has A || kill -XCPU $$", "times out with the bug")]:
            with self.subTest(script):
                self.program("synod-sim", script)
                self.assertIn(reason, self.expect(0, 1, "A synod-sim --seed 1"))

    def test_missing_program_is_not_a_detection(self):
        self.expect(0, 1, "A missing")

    def test_hang_is_not_a_detection(self):
        self.program("check", "! has A || sleep 600")
        runner = Runner(self.root / "build")
        runner.control(("check",))
        runner.wall_limit_s = 0.05
        self.assertEqual(runner.why_missed(("check",), "A"), "times out with the bug")

    def test_failed_build_does_not_run_an_old_program(self):
        self.program("check", "! has A")
        result = self.run_replay("A check", "--make", "false")
        self.assertEqual((result.returncode, result.stdout), (1, ""))

    def test_stale_seed_is_replaced_and_keeps_its_options(self):
        self.program("synod-sim", SEED_3_DETECTS_A)
        stale, fresh = (f"A synod-sim --seed {seed} --set x=1" for seed in (9, 3))
        self.assertIn(f"found {fresh}", self.expect(1, 0, stale))
        self.assertEqual(self.table(), stale)
        self.expect(1, 0, stale, "--update")
        self.assertEqual(self.table(), fresh)

    def test_replacement_does_not_hide_a_real_failure(self):
        self.program("synod-sim", '[ "$2" != 9 ] && ! has A')
        self.expect(0, 1, "A synod-sim --seed 9")

    def test_without_a_search_an_outdated_seed_is_skipped(self):
        self.program("synod-sim", f'echo "$2" >>seeds; {SEED_3_DETECTS_A}')
        self.assertIn("skip A", self.expect(0, 0, "A synod-sim --seed 9", "--no-search"))
        self.assertEqual(set((self.root / "seeds").read_text().split()), {"9"})
        self.expect(1, 0, "A synod-sim --seed 3", "--no-search")

    def test_without_a_search_any_other_miss_fails(self):
        self.program("synod-sim", '[ "$2" != 9 ]')
        self.program("check", "true")
        for rows in "", "A check", "A synod-sim --case a.case", "A synod-sim --seed 9":
            with self.subTest(rows):
                self.expect(0, 1, rows, "--no-search")

    def test_search_is_bounded(self):
        self.program("synod-sim", SEED_3_DETECTS_A)
        self.expect(0, 1, "A synod-sim --seed 9", "--seeds", "2")

    def test_search_credits_only_bugs_that_are_detected_singly(self):
        self.program("synod-sim", "! has A && ! { has B && has C; }")
        self.expect(1, 2, "", "--update", bugs="ABC")
        self.assertEqual(self.table(), "A synod-sim --seed 1")

    def test_search_names_the_unit_test(self):
        self.write("tests/unit/paxos/log.c", "")
        self.program("unit/paxos/log", 'printf "[ RUN  ] %s\\n" one two; [ "$PLANTED_TEST" = one ] || ! has A')
        self.expect(1, 0, "", "--update")
        self.assertEqual(self.table(), "A unit/paxos/log two")

    def test_table_must_list_exactly_the_defined_bugs(self):
        self.program("synod-sim", SEED_3_DETECTS_A)
        self.expect(0, 2, "B synod-sim --seed 3")
        self.expect(1, 0, "B synod-sim --seed 3", "--update")
        self.assertEqual(self.table(), "A synod-sim --seed 3")

    def test_selection_keeps_other_rows_and_rejects_unknown_names(self):
        self.program("check", "! has A")
        self.expect(1, 1, "A check\nB check", "A", "Z", "--update", bugs="AB")
        self.assertEqual(self.table(), "A check B check")

    def test_stale_case_fails_until_it_gets_a_new_seed(self):
        self.program("synod-sim", SEED_3_DETECTS_A)
        case = self.write("a.case", "seed=9\nmembers=3\n")
        self.expect(0, 1, "A synod-sim --case a.case\nA synod-sim --seed 3")
        self.expect(1, 0, "A synod-sim --case a.case", "--update")
        self.assertEqual(case.read_text(), "seed=3\nmembers=3\n")
        self.assertEqual(self.table(), "A synod-sim --case a.case")


if __name__ == "__main__":
    unittest.main()
