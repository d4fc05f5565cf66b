"""compare.py OLD NEW: compare two transcripts, and show the first difference of each round."""
import collections
import itertools
import json
import os
import sys
from typing import Iterator, NamedTuple

from differences import RULES, Difference

SHOWN_MAX = int(os.environ.get("SHOWN", 1))  # for each round


class Entry(NamedTuple):
    round: str
    request: str
    details: str
    response: str


def rounds(path: str) -> Iterator[list[Entry]]:
    with open(path) as lines:
        for _, entries in itertools.groupby((Entry(*json.loads(line)) for line in lines), lambda entry: entry.round):
            yield list(entries)


def show(previous: Entry, old: Entry, new: Entry) -> None:
    cause = previous if old.request == "writes" else old
    start = max(0, len(os.path.commonprefix([old.response, new.response])) - 400)
    print(f"{old.round}: {old.request[:200]!a} differs\n  request: {cause.request[:200]!a} {cause.details!a}")
    for name, entry in (("release", old), ("this build", new)):
        print(f"  {name}, from character {start}:")
        for line in entry.response[start:start + 800].split("\n"):
            print("    " + line.encode(errors="backslashreplace").decode())


def compare(olds: list[Entry], news: list[Entry], counts: collections.Counter) -> None:
    earlier: dict[str, str] = {}
    shown = 0
    for previous, old, new in zip([olds[0], *olds], olds, news):
        earlier[old.request] = old.response
        difference = Difference(old.request, old.response, new.response, earlier)
        is_same_request = old.request == new.request
        if is_same_request and old.response == new.response:
            counts["equal"] += 1
        elif is_same_request and (rule := next((rule for rule in RULES if rule(difference)), None)):
            counts[rule.__name__] += 1
        else:
            counts["different"] += 1
            shown += 1
            if shown <= SHOWN_MAX:
                show(previous, old, new)
    counts["different"] += len(olds) != len(news)


def main() -> int:
    counts: collections.Counter = collections.Counter()
    for olds, news in zip(rounds(sys.argv[1]), rounds(sys.argv[2]), strict=True):
        compare(olds, news, counts)
    print("responses:", ", ".join(f"{count} {name}" for name, count in counts.items()))
    return 1 if counts["different"] or not counts["equal"] else 0


sys.exit(main())
