"""Discovery with asyncio: call the instances that register_asyncio.py has registered.

    python3 discover_asyncio.py
"""

import asyncio
import contextlib

import synod.aio


async def call(instance: synod.Instance) -> str:
    reader, writer = await asyncio.open_connection(instance.address, instance.port)
    with contextlib.closing(writer):
        writer.write(b"GET / HTTP/1.0\r\n\r\n")
        return (await reader.read()).decode().partition("\r\n\r\n")[2].strip()


async def main() -> None:
    async with synod.aio.Client() as client, client.resolver("hello", balance="round_robin") as resolver:
        await resolver.wait(timeout=60)
        for _ in range(4):
            try:
                with resolver.pick() as instance:  # an exception in the block counts against the instance
                    print(instance.id, await call(instance))
            except (OSError, synod.Error) as error:
                print("failed:", error)


if __name__ == "__main__":
    asyncio.run(main())
