"""Leader election: one of several workers is active, and the others stand by.  Ctrl-C hands over at once.

    python3 election.py alice     # and in another terminal:
    python3 election.py bob
"""

import contextlib
import sys

import synod

ELECTION = "/example/worker/leader"


def show(leader: synod.Leader) -> None:
    print("the leader is", (leader.value or b"unknown").decode(), flush=True)


def lead(client: synod.Client, term: synod.Term, name: str) -> None:
    print(f"{name} leads, token {term.token}", flush=True)
    while not term.wait_lost(1):
        try:
            client.put("/example/worker/last", name, guard=term)  # raises Fenced once the term has ended
        except synod.Error as error:
            print(f"{name}: {error}", flush=True)
    print(f"{name} is no longer the leader", flush=True)


def main(name: str) -> None:
    with synod.Client() as client, client.observe(ELECTION, show), client.candidate(ELECTION, name) as candidate:
        for term in candidate:  # campaigns again after each term
            lead(client, term, name)


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        main(sys.argv[1] if len(sys.argv) > 1 else "worker")
