"""Generates auth_to_local rules and principals, and compares Synod's ids with those of ZooKeeper's KerberosName.

    compare.py DRIVER CLASS_PATH SEED LISTS
"""

import collections
import os
import pathlib
import random
import subprocess
import sys
import tempfile
from typing import NamedTuple

REALMS = ["A.COM", "A.COM", "A.COM", "B.COM", "AxCOM"]
PRINCIPALS_PER_LIST = 12

# Each pair has the forms that must be accepted, and others, which are drawn less often.
ATOMS = ([*"aaabb1....@@-_ ,<&", "A", "COM", r"\.", r"\-", r"\@", r"\$", r"\*", r"\[", r"\{", r"\|", "[ab]", "[^a]",
          "[^@]", "[a-z]", "[0-9]", "[A-z]", "[-a]", "[a-]", "[^-1]", "[a^]", "[.$*]", "[a-b1-2_-]", "[:a:]"],
         [r"\d", r"\w", r"\b", r"\<", r"\>", r"\'", r"\`", r"\1", r"\QA.COM\E", r"\p{L}", "\\", "(a)", "(a|ab)", "(?i)",
          "[[:alpha:]]", "[[.a.]]", r"[\d]", r"[a\-c]", "[a-z&&[^b]]", "[a&&b]", "[]a]", "[^]a]", "[b-a]", "[a-b-z]",
          "[--a]", "[", "]", "{", "}", "^", "$", "|", "é"])
QUANTIFIERS = (["", "", "", "*", "*", "+", "?", "{2}", "{0}", "{1,}", "{0,2}", "{1,12}"],
               ["*?", "+?", "??", "*+", "++", "**", "{,2}", "{2,1}", "{1}{2}", "{1,2}?", "{100}", "{a}"])
REPLACEMENTS = (["", "", "x", "yarn", "&", "a", "a.b", "@"], ["$0", "$1", r"\1", r"\$", "$", "\\"])
FORMATS = {1: ["$1", "$1", "$1@$0", "$1@$0", "$0$1", "a$1"], 2: ["$1", "$2", "$1@$0", "$1/$2@$0", "$1-$2", "$2$1"]}
ODD_FORMATS = ["$", "$3", "$a", "$01", "$+1", "$ 1", "$-1", "$11", "", "$2"]
ODD_ENDINGS = ["/L", "L", "s/a/b/", " s/a/b/", "/", "gg", " DEFAULT", "DEFAULT", "RULE:[1:$1]"]

ACCEPTED = [r"RULE:[2:$1@$0](rm@A\.COM)s/.*/yarn/", "RULE:[1:$1@$0](.*@B.COM)s/@.*//", "RULE:[2:$1]",
            "RULE:[2:$1@$0]([nd]n@.*|jn@.*)s/.*/hdfs/", "RULE:[2:$1/$2@$0](^a/b[0-9]+@A.COM$)s/.*/b/",
            "RULE:[1:$1](.{2})s/^./x/", "RULE:[1:$1]s/[0-9]+$//g", "RULE:[3:$1$2$3]"]
REFUSED = {r"RULE:[2:\$1]": "meant for the shell",
           r"RULE:[2:$1@$0](.*@A\\.COM)s/@.*//": "meant for the shell",
           "RULE:[2:$1@$0](.*@A.COM)s/(.*)@A.COM/$1/": "delete text",
           r"RULE:[2:$1@$0](rm@\QA.COM\E$)s/.*/yarn/": r"A\.B",
           "RULE:[1:$1]s/[0-9]*$//g": "remove the flag g", "RULE:[1:$1]s/^a//g": "remove the flag g",
           "RULE:[1:$1]s/a|ab//": "each alternative", "RULE:[1:$1]s/a.*?//": "repeat a character",
           "RULE:[1:$1](a) RULE:[2:$1](a)": "one rule per line", "RULE:[1:$1]s/a/b//L": "no flag but g",
           "RULE:[1:$1]([[:alpha:]]+)": "brackets", "RULE:[1:$2]": "number of components", "RULE:(a)": "RULE:[N:",
           "RULE:[1:$1](é)": "ASCII", "default": "RULE:[N:", "RULE:[1:$1](a": "RULE:[N:",
           "RULE:[1:$1](" + "a;" * 300 + "^)": "escape other special characters with \\"}


class Case(NamedTuple):
    rules: tuple[str, ...]
    flags: str
    principal: str


class Generator(random.Random):
    is_odd = False  # the current list has a form that may be refused

    def odd(self, chance: float = 0.015) -> bool:
        is_drawn = self.random() < chance
        self.is_odd |= is_drawn
        return is_drawn

    def form(self, forms: tuple[list[str], list[str]]) -> str:
        return self.choice(forms[self.odd()])

    def sequence(self) -> str:
        items = "".join(self.form(ATOMS) + self.form(QUANTIFIERS) for _ in range(self.randint(1, 3)))
        return self.choice(["", "", "^", ".*"]) + items + self.choice(["", "", "$", ".*"])

    def rule(self) -> str:
        count = self.randint(1, 2)
        text = f"RULE:[{count}:{self.choice(ODD_FORMATS if self.odd() else FORMATS[count])}]"
        if self.random() < 0.6:
            text += "(" + "|".join(self.sequence() for _ in range(self.randint(1, 3))) + ")"
        if self.random() < 0.8:
            old = self.sequence() + ("|" + self.sequence() if self.odd() else "")
            text += f"s/{old}/{self.form(REPLACEMENTS)}/" + ("g" if self.odd(0.25) else "")
        return text + (self.choice(ODD_ENDINGS) if self.odd() else "")

    def rules(self) -> tuple[str, ...]:
        self.is_odd = False
        rules = [self.rule() for _ in range(self.randint(1, 3))]
        if self.random() < 0.5:
            rules.insert(0 if self.odd() else len(rules), "DEFAULT")
        return tuple(rules)

    def word(self) -> str:
        return "".join(self.choices("aaaabbb112A.-_$<é語😀", k=self.randint(1, 5)))

    def cases(self, rules: tuple[str, ...]) -> list[Case]:
        return [Case(rules, self.choice(["", "h", "r", "hr", "hr"]),
                     self.word() + self.choice(["", "/" + self.word()]) + "@" + self.choice(REALMS))
                for _ in range(PRINCIPALS_PER_LIST)]


def ask(command: list[str], lines: list[str]) -> list[list[str]]:
    output = subprocess.run(command, input="".join(line + "\n" for line in lines), stdout=subprocess.PIPE,
                            encoding="utf-8", check=True).stdout
    answers = [line.split("\t") for line in output.split("\n")[:-1]]
    assert len(answers) == len(lines)
    return answers


def ask_synod(driver: str, cases: list[Case]) -> list[list[str]]:
    with tempfile.TemporaryDirectory() as directory:
        files = {rules: f"{directory}/{number}" for number, rules in enumerate({case.rules for case in cases})}
        for rules, file in files.items():
            lines = ["[realms]", "A.COM = {", *[f"auth_to_local = {rule}" for rule in rules],
                     "auth_to_local_names = {", "a = super", "}", "}", ""]
            pathlib.Path(file).write_text("\n".join(lines), encoding="utf-8")
        return ask([driver], [f"{files[case.rules]}\t{case.flags}\t{case.principal}" for case in cases])


def ask_zookeeper(class_path: str, cases: list[Case]) -> list[list[str]]:
    return ask(["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djava.security.krb5.realm=A.COM",
                "-Djava.security.krb5.kdc=localhost", "-cp", class_path,
                os.path.join(os.path.dirname(__file__), "ShortNames.java")],
               [f"{' '.join(case.rules)}\t{case.principal}" for case in cases])


def id_of(case: Case, short: str) -> str:
    """ZooKeeper's server appends to a short name what the flags do not remove."""
    name, _, realm = case.principal.partition("@")
    _, slash, host = name.partition("/")
    return short + ("" if "h" in case.flags else slash + host) + ("" if "r" in case.flags else "@" + realm)


def compare(case: Case, ours: list[str], theirs: list[str]) -> str:
    if theirs == ["short", ""]:
        assert ours[0] == "refused", (case, ours)
        return "empty"
    assert theirs[0] != "invalid", (case, ours, theirs)
    assert ours == ["id", case.principal if theirs[0] == "whole" else id_of(case, theirs[1])], (case, ours, theirs)
    if theirs[0] == "whole":
        return "whole"
    return "service" if theirs[1] == case.principal.replace("@", "/").split("/")[0] else "rewritten"


def refused_rules_come_with_advice(driver: str) -> None:
    cases = [Case(("RULE:[1:$1]", rule, "DEFAULT"), "", "a@A.COM") for rule in REFUSED]
    for (rule, advice), (outcome, why) in zip(REFUSED.items(), ask_synod(driver, cases)):
        cause, action = why.split("; ")
        assert outcome == "unusable" and f"rule 2 in krb5.conf, {rule[:12]}" in cause.replace("??", "é"), why
        assert advice in action and len(why) < 256, why
    answers = ask_synod(driver, [Case(("DEFAULT", "RULE:[2:$1]"), "", "a@A.COM"), Case((), "", "a@A.COM"),
                                 Case(("DEFAULT",), "", "a\u2028@A.COM"),
                                 Case(("RULE:[1:$1$1]",), "", "a" * 300 + "@A.COM")])
    assert [outcome for outcome, _ in answers] == ["unusable", "unusable", "refused", "refused"], answers


def main(driver: str, class_path: str, seed: str, count: str) -> None:
    refused_rules_come_with_advice(driver)
    generator = Generator(int(seed))
    cases, ordinary = [], {(rule, "DEFAULT") for rule in ACCEPTED}
    for rules in sorted(ordinary):
        cases += generator.cases(rules)
    for _ in range(int(count)):
        rules = generator.rules()
        if not generator.is_odd:
            ordinary.add(rules)
        cases += generator.cases(rules)
    accepted = {case: ours for case, ours in zip(cases, ask_synod(driver, cases)) if ours[0] != "unusable"}
    assert not (refused := ordinary - {case.rules for case in accepted}), refused
    kinds = collections.Counter(map(compare, accepted, accepted.values(), ask_zookeeper(class_path, list(accepted))))
    print(f"seed {seed}: {len(accepted)} of {len(cases)} cases have accepted rules; equal ids: {dict(kinds)}")
    assert all(kinds[kind] > len(cases) / 50 for kind in ("whole", "service", "rewritten"))


if __name__ == "__main__":
    main(*sys.argv[1:])
