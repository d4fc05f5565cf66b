"""Registration, lookup, an election and a lock.  Run it with `make example-python`, or:

    python3 tour.py

register.py, discover.py, election.py and lock.py show each of them in a complete program.
"""

import synod


def look_up(client: synod.Client) -> None:
    with client.resolver("tour-python") as resolver:
        resolver.wait(timeout=30)
        with resolver.pick() as instance:  # an exception in the block counts against the instance
            print(f"looked up tour-python: {instance.address}:{instance.port}")


def lead(client: synod.Client) -> None:
    with client.candidate("/example/tour/leader", "Python") as candidate:
        term = next(iter(candidate))  # a loop would campaign again after each term
        client.put("/example/tour/last", "Python", guard=term)  # fails once the term has ended
        print("elected with token", term.token)


def count_run(client: synod.Client) -> None:
    with client.lock("/example/tour/lock") as lock:
        try:
            runs = int(client.get("/example/tour/runs").data or 0) + 1
        except synod.NotFound:
            runs = 1
        client.put("/example/tour/runs", str(runs), guard=lock)
        print(f"counted run {runs} under the lock")


def main() -> None:
    # A real server listens before it registers.
    with synod.Client() as client, client.register("tour-python", "127.0.0.1", 8080) as registration:
        print("registered", registration.id)
        look_up(client)
        lead(client)
        count_run(client)


if __name__ == "__main__":
    main()
