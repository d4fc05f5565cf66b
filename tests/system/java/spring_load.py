"""spring_load.py PORT DIRECTORY: sends requests until the file `stop` exists, then checks them and the job's runs."""
import http.client
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

CALLERS = 6
LOCK_AT_LEAST_MS = 1500


def call() -> str:
    connection = http.client.HTTPConnection("127.0.0.1", int(sys.argv[1]), timeout=120)
    try:
        connection.request("POST", "/order")
        response = connection.getresponse()
        body = response.read().decode()
        return body if response.status == 200 else f"failed: {response.status} {body}"
    except (OSError, http.client.HTTPException) as error:
        return f"failed: {error!r}"
    finally:
        connection.close()


def load(_: int) -> None:
    with open("responses", "a", buffering=1) as responses:
        while not Path("stop").exists():
            responses.write(call() + "\n")
            time.sleep(0.05)


os.chdir(sys.argv[2])
with ThreadPoolExecutor(CALLERS) as pool:
    list(pool.map(load, range(CALLERS)))

responses = Path("responses").read_text().splitlines()
failures = [response for response in responses if not response.isdigit()]
events = [line.split() for line in Path("runs").read_text().splitlines()]
runs = list(zip(events[::2], events[1::2]))
print(f"{len(responses)} requests, {len(failures)} failed; {len(runs)} runs of the job")
assert not failures, failures[:5]
assert len(set(responses)) == 6, "not all processes have served requests"
for begin, end in runs:
    assert begin[0] == "begin" and end == ["end", *begin[1:]], f"a run overlaps or has not ended: {begin}, {end}"
for (earlier, _), (later, _) in zip(runs, runs[1:]):
    assert int(later[2]) - int(earlier[2]) >= LOCK_AT_LEAST_MS, f"a run was repeated: {earlier}, {later}"
