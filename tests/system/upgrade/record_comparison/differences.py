"""The intended differences from the latest release.  Remove the rules when this tree becomes that release.

A rule returns true only if it explains the whole difference between two responses.
"""
from typing import Callable, NamedTuple


class Difference(NamedTuple):
    request: str
    old: str
    new: str
    earlier: dict[str, str]  # the release's latest response to each request


RULES: list[Callable[[Difference], bool]] = []
