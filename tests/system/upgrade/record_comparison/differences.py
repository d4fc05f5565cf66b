"""The intended differences from the latest release.  Remove the rules when this tree becomes that release.

A rule returns true only if it explains the whole difference between two responses.
"""
from typing import Callable, NamedTuple


class Difference(NamedTuple):
    request: str
    old: str
    new: str
    earlier: dict[str, str]  # the release's latest response to each request


def reworded_hint_of_limits(difference: Difference) -> bool:
    return difference.new == difference.old.replace(
        "close some sessions, leases or watches, or use another connection",
        "use less of the resource that the message names; reference/limits.md in the manual lists the limits")


RULES: list[Callable[[Difference], bool]] = [reworded_hint_of_limits]
