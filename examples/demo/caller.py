"""Balances HTTP requests over the instances of the service "web", and retries those that fail.

    python3 caller.py

Prints a line for each request: the server that responded or "failed", the retries, and the total wait in milliseconds.
"""

import sys
import time
from contextlib import closing
from http.client import HTTPConnection, HTTPException

import synod


def get(instance: synod.Instance) -> str:
    with closing(HTTPConnection(instance.address, instance.port, timeout=5)) as connection:
        connection.request("GET", "/")
        response = connection.getresponse()
        body = response.read().decode()
    if response.status != 200 or not body:  # a dying server may send only the header
        raise HTTPException(f"unexpected response: {response.status} {body!r}")
    return body


def request(web: synod.Resolver) -> tuple[str, int]:
    """Return the server's name or "failed", and the number of retries."""
    previous = None
    for attempt in synod.RetryPolicy(attempts=3):
        try:
            # pick() uses a local copy of the service.  An exception counts towards the instance's circuit breaker.
            with web.pick(avoid=previous) as instance:
                previous = instance.id
                return get(instance), attempt.number - 1
        except (OSError, HTTPException, synod.Error) as error:
            print(f"attempt {attempt.number}: {error}", file=sys.stderr)
    return "failed", attempt.number - 1


def main() -> None:
    with synod.Client() as client, client.resolver("web", balance="round_robin") as web:
        web.wait()
        while True:
            start = time.monotonic()
            server, retries = request(web)
            print(f"{server} {retries} {(time.monotonic() - start) * 1000:.1f}", flush=True)
            time.sleep(0.01)


if __name__ == "__main__":
    main()
