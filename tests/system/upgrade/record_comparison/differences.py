"""The intended differences from the latest release.  Remove the rules when this tree becomes that release.

A rule returns true only if it explains the whole difference between two responses.
"""
from typing import Callable, NamedTuple


class Difference(NamedTuple):
    request: str
    old: str
    new: str
    earlier: dict[str, str]  # the release's latest response to each request


def shorter_hint_of_bad_paths(difference: Difference) -> bool:
    return difference.new == difference.old.replace(
        " (1024 bytes and 32 components of 255 bytes until every member runs 0.3.0)", "")


RULES: list[Callable[[Difference], bool]] = [shorter_hint_of_bad_paths]
