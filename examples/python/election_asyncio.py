"""Leader election: one of several workers is active, and the others stand by.  Ctrl-C hands over at once.

    python3 election_asyncio.py alice     # and in another terminal:
    python3 election_asyncio.py bob
"""

import asyncio
import contextlib
import sys

import synod
import synod.aio

ELECTION = "/example/worker/leader"


def show(leader: synod.Leader) -> None:
    print("the leader is", (leader.value or b"unknown").decode(), flush=True)


async def lead(client: synod.aio.Client, term: synod.aio.Term, name: str) -> None:
    print(f"{name} leads, token {term.token}", flush=True)
    while not await term.wait_lost(1):
        try:
            await client.put("/example/worker/last", name, guard=term)  # raises Fenced once the term has ended
        except synod.Error as error:
            print(f"{name}: {error}", flush=True)
    print(f"{name} is no longer the leader", flush=True)


async def main(name: str) -> None:
    async with synod.aio.Client() as client:
        async with client.observe(ELECTION, show), client.candidate(ELECTION, name) as candidate:
            async for term in candidate:  # campaigns again after each term
                await lead(client, term, name)


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        asyncio.run(main(sys.argv[1] if len(sys.argv) > 1 else "worker"))
