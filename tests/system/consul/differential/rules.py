"""The differences from Consul that are tolerated.  Each rule is a row in one of PAGES.

A rule's example is a sequence that shows the difference.  The test runs it, so a rule cannot outlive its cause.
"""

import re
from pathlib import Path
from typing import Callable, NamedTuple

import steps

PAGES = ("docs/compatibility/consul-differences.md", "docs/internals/compatibility.md")
RPC_ERROR = "rpc error making call: "  # see the rule rpc-error


class Rule(NamedTuple):
    name: str
    example: str
    applies: Callable

    @property
    def needs_hosts(self) -> bool:
        return any(step.host or step.method == "DNS" for step in steps.parse(self.example))


RULES: list = []


def rule(*example):
    """Add a predicate on a compare.Difference.  Its name, with hyphens, is the name of its row."""
    def add(function):
        RULES.append(Rule(function.__name__.replace("_", "-"), "\n".join(example), function))
        return function

    return add


def documentation_errors():
    rows = [row for page in PAGES for row in re.findall(r"^\| `([a-z0-9-]+)` \|", Path(page).read_text(), re.M)]
    names = [rule.name for rule in RULES]
    return [f"the rule {name} has no row in {' or '.join(PAGES)}" for name in names if name not in rows] + \
        [f"the row {name} has no rule" for name in rows if name not in names]
