"""Records the results of queries, which are shell commands, or compares them with such a record.

    answers.py record FILE [KEY...]    run the queries on standard input, and omit these JSON keys from the results
    answers.py compare FILE            run the queries in FILE

FILE has one JSON object per query.  A later version may add keys to a result, but must not change or remove any.
"""

import json
import subprocess
import sys
from typing import Any, Iterator


def run(query: str) -> Any:
    """Return the JSON values that a query prints, or else its text.  A query must succeed."""
    output = subprocess.check_output(["bash", "-e", "-o", "pipefail", "-c", query], stdin=subprocess.DEVNULL, text=True)
    try:
        return [json.loads(line) for line in output.splitlines()]
    except ValueError:
        return output


def without(keys: list[str], value: Any) -> Any:
    if isinstance(value, dict):
        return {key: without(keys, item) for key, item in value.items() if key not in keys}
    if isinstance(value, list):
        return [without(keys, item) for item in value]
    return value


def differences(where: str, found: Any, expected: Any) -> Iterator[str]:
    if isinstance(found, dict) and isinstance(expected, dict):
        for key, item in expected.items():
            yield from differences(f"{where}.{key}", found.get(key, "(missing)"), item)
    elif isinstance(found, list) and isinstance(expected, list) and len(found) == len(expected):
        for index, item in enumerate(expected):
            yield from differences(f"{where}[{index}]", found[index], item)
    elif found != expected:
        yield f"{where}: found {found!r:.500}, recorded {expected!r:.500}"


def record(path: str, *omitted: str) -> None:
    with open(path, "w", encoding="utf-8") as file:
        for query in sys.stdin.read().splitlines():
            answer = {"query": query, "result": without(list(omitted), run(query))}
            print(json.dumps(answer, ensure_ascii=False, separators=(",", ":")), file=file)


def compare(path: str) -> None:
    with open(path, encoding="utf-8") as file:
        answers = [json.loads(line) for line in file]
    if not answers:
        sys.exit(f"{path} has no queries")
    found = [difference for answer in answers
             for difference in differences(f"{path}: {answer['query']}: ", run(answer["query"]), answer["result"])]
    if found:
        sys.exit("\n".join(found))


if __name__ == "__main__":
    {"record": record, "compare": compare}[sys.argv[1]](*sys.argv[2:])
