#!/usr/bin/env python3
"""Relay TCP connections on loopback with a fixed delay in each direction.

usage: delay_relay.py DELAY_MS LISTEN_PORT:TARGET_PORT...
"""
import asyncio
import functools
import sys
import time

CHUNK_BYTES = 1 << 20


async def deliver(queue, writer):
    """Write each chunk when it is due.  An empty one ends the stream."""
    try:
        while True:
            due, data = await queue.get()
            await asyncio.sleep(due - time.monotonic())
            if not data:
                return
            writer.write(data)
            await writer.drain()
    except OSError:
        pass
    finally:
        writer.close()


async def carry(reader, writer, delay):
    queue = asyncio.Queue()
    sender = asyncio.create_task(deliver(queue, writer))
    data = None
    while data != b"" and not sender.done():
        try:
            data = await reader.read(CHUNK_BYTES)
        except OSError:
            data = b""
        queue.put_nowait((time.monotonic() + delay, data))
    await sender


async def relay(target, delay, reader, writer):
    try:
        target_reader, target_writer = await asyncio.open_connection("127.0.0.1", target, limit=CHUNK_BYTES)
    except OSError:
        writer.close()
        return
    await asyncio.gather(carry(reader, target_writer, delay), carry(target_reader, writer, delay))


async def main(delay_ms, *routes):
    for route in routes:
        port, target = map(int, route.split(":"))
        await asyncio.start_server(functools.partial(relay, target, float(delay_ms) / 1000), "127.0.0.1", port,
                                   limit=CHUNK_BYTES)
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
