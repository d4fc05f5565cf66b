"""Test inject.py on a small C program, which is compiled and run with each bug."""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from inject import FOLDER

HERE = Path(__file__).resolve().parent
SOURCE = """#include <stdio.h>

static int
twice(int n)
{
    return n + n;
}

int
main(void)
{
    int sum = 1;

    if (sum > 0 && /* always */
        twice(sum) == 2)
        sum += 10;
    else
        sum += 20;
    sum += twice(100) * 2 + 1000;
    printf("%d at %s:%d", sum, __FILE__, __LINE__);
    return 0;
}
"""


def bug(name, *lines, place="a.c main"):
    return "".join(f"{line}\n" for line in (f"{name}: text", f"@ {place}", *lines))


class Inject(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.root = Path(directory.name)
        (self.root / FOLDER).mkdir(parents=True)
        (self.root / "a.c").write_text(SOURCE)

    def run_here(self, *command, **environment):
        return subprocess.run(command, cwd=self.root, env=dict(os.environ, **environment),
                              capture_output=True, text=True)

    def inject(self, *bugs):
        (self.root / FOLDER / "all.txt").write_text("# A heading.\n\n" + "\n".join(bugs))
        return self.run_here(sys.executable, "-B", HERE / "inject.py", "out")

    def build(self, *bugs):
        self.assertEqual(self.inject(*bugs).stderr, "")
        result = self.run_here("cc", f"-I{HERE.parents[1]}", "-o", "a", "out/a.c", "out/bugs.c", HERE / "switches.c")
        self.assertEqual(result.returncode, 0, result.stderr)

    def expect_sums(self, sums):
        for enabled, total in {"": 1411, **sums}.items():
            self.assertEqual(self.run_here("./a", PLANTED=enabled).stdout, f"{total} at a.c:20", enabled)

    def expect_refusal(self, message, *bugs):
        result = self.inject(*bugs)
        self.assertEqual(result.returncode, 1)
        self.assertIn(message, result.stderr)
        self.assertFalse((self.root / "out").exists())

    def test_each_form_changes_the_program_only_when_enabled(self):
        self.build(bug("EXPRESSION", "-sum>0 &&", "-twice(sum) == 2", "+false"),
                   bug("STATEMENT", "-sum += 10;", "+sum += 30;", "+sum += 40;"),
                   bug("REMOVAL", "-sum += twice(100) * 2 + 1000;"),
                   bug("AFTER", " sum += 20;", "+sum = 0;"),
                   bug("BEFORE", "+sum = -sum;", " printf("),
                   bug("START", "+if (n == 100) return 0;", place="a.c twice"))
        self.expect_sums({"EXPRESSION": 1421, "STATEMENT": 1471, "REMOVAL": 11, "AFTER": 1400, "BEFORE": -1411,
                          "START": 1011, "REMOVAL,BEFORE": -11})
        self.assertEqual(self.run_here("./a", PLANTED="STAR").returncode, 2)

    def test_one_switch_enables_all_changes_of_a_bug(self):
        self.build(bug("A", "-1000", "+2000", "@ a.c twice", "-n + n", "+n"))
        self.expect_sums({"A": 2221})

    def test_changes_nest_in_any_order(self):
        bugs = [bug("INNER", "-twice(100)", "+1"), bug("SAME", "-twice(100)", "+2"), bug("LAST", "-1000", "+0"),
                bug("OUTER", "-twice(100) * 2 + 1000", "+5"), bug("WHOLE", "-sum += twice(100) * 2 + 1000;"),
                bug("BEFORE", " sum += 20;", "+sum = 0;"), bug("AFTER", "+sum++;", " printf(")]
        for order in bugs, bugs[::-1]:
            self.build(*order)
            self.expect_sums({"INNER": 1013, "SAME": 1015, "LAST": 411, "OUTER": 16, "INNER,OUTER": 16, "WHOLE": 11,
                              "BEFORE,WHOLE,AFTER": 1})

    def test_stale_change_is_reported_with_its_line(self):
        self.expect_refusal("all.txt:4: A does not fit main() in a.c: it no longer has `n + n`",
                            bug("A", "-n + n", "+0"))
        self.expect_refusal("no such function", bug("A", "+return 0;", place="a.c thrice"))
        self.expect_refusal("no such file", bug("A", "+return 0;", place="b.c main"))

    def test_ambiguous_change_needs_context(self):
        self.expect_refusal("`2` occurs 2 times", bug("A", "-2", "+3"))
        self.build(bug("A", " twice(100) *", "-2", "+3"))
        self.expect_sums({"A": 1611})

    def test_partial_overlap_is_refused(self):
        first = bug("A", "-int sum = 1; if (sum > 0 && twice(sum) == 2) sum += 10; else sum += 20;")
        second = bug("B", "-sum += 20; sum += twice(100) * 2 + 1000;")
        self.expect_refusal("partly overlaps that of A", first, second)
        self.expect_refusal("partly overlaps that of B", second, first)

    def test_fragment_is_refused(self):
        self.expect_refusal("not a whole operand", bug("A", "-2 + 1000", "+0"))
        self.expect_refusal("not a whole operand", bug("A", "-sum > 0 && twice(sum)", "+0"))
        self.expect_refusal("not a whole statement", bug("A", "-1000;", "+0;"))
        self.expect_refusal("needs a replacement", bug("A", "-1000"))
        self.expect_refusal("would split a condition", bug("A", "+sum++;", " sum += 10;"))
        self.expect_refusal("would split a condition", bug("A", " sum += 10;", "+sum++;"))

    def test_malformed_file_is_refused(self):
        self.expect_refusal("all.txt:7: expected `NEW_NAME", bug("A", "+sum++;"), bug("A", "+sum--;"))
        self.expect_refusal("all.txt:4: expected `NEW_NAME", bug("A", "+sum++;", place="a.h main"))
        self.expect_refusal("all.txt:3: A has no change", "A: text\n")
        for lines in [], [" sum += 20;"], ["+0", "-1000"], ["-twice(100)", " *", "-2", "+0"]:
            self.expect_refusal("all.txt:4: expected `-` lines", bug("A", *lines))

    def test_only_files_that_change_are_written(self):
        def written(*bugs):
            for path in self.root.glob("out/*"):
                os.utime(path, (0, 0))
            self.assertEqual(self.inject(*bugs).returncode, 0)
            return {path.name for path in self.root.glob("out/*") if path.stat().st_mtime > 0}

        (self.root / "b.c").write_text(SOURCE)
        in_a, in_b = bug("A", "-1000", "+0"), bug("B", "-1000", "+0", place="b.c main")
        self.assertEqual(written(in_a, in_b), {"a.c", "b.c", "bugs.c", "sources.txt"})
        self.assertEqual(written(in_a, in_b), set())
        (self.root / "b.c").write_text(SOURCE + "\n")
        self.assertEqual(written(in_a, in_b), {"b.c"})
        self.assertEqual(written(bug("A", "-1000", "+1"), in_b), {"a.c"})
        self.assertEqual(written(in_b), {"bugs.c", "sources.txt"})


if __name__ == "__main__":
    unittest.main()
