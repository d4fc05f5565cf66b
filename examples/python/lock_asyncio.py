"""A lock: several tasks, in any number of processes, sell ten items and no more.

    python3 lock_asyncio.py & python3 lock_asyncio.py
"""

import asyncio

import synod
import synod.aio

STOCK = "/example/shop/stock"


async def sell(client: synod.aio.Client) -> None:
    while True:
        async with client.lock("/example/shop/lock", wait=60) as lock:
            stock = int((await client.get(STOCK)).data or 0)
            if stock == 0:
                return
            # The guard makes the write fail if the lock was lost, for example during a long pause.
            await client.put(STOCK, str(stock - 1), guard=lock)
            print(f"sold one, {stock - 1} left (token {lock.token})", flush=True)


async def main() -> None:
    async with synod.aio.Client() as client:
        try:
            await client.create(STOCK, "10", parents=True)
        except synod.Exists:
            pass
        await asyncio.gather(*(sell(client) for _ in range(3)))


if __name__ == "__main__":
    asyncio.run(main())
