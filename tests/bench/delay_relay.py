#!/usr/bin/env python3
"""Relay TCP connections on loopback with a fixed delay in each direction.

usage: delay_relay.py DELAY_MS LISTEN_PORT:TARGET_PORT...
"""
import asyncio
import sys
import time

from relays import Relay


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


class DelayRelay(Relay):
    CHUNK_BYTES = 1 << 20

    def __init__(self, route, delay):
        port, target = route.split(":")
        super().__init__(f"127.0.0.1:{target}", port=int(port))
        self._delay = delay

    async def _copy_requests(self, reader, writer):
        queue = asyncio.Queue()
        sender = asyncio.create_task(deliver(queue, writer))
        data = None
        while data != b"" and not sender.done():
            try:
                data = await reader.read(self.CHUNK_BYTES)
            except OSError:
                data = b""
            queue.put_nowait((time.monotonic() + self._delay, data))
        await sender

    _copy_responses = _copy_requests


async def main(delay_ms, *routes):
    for route in routes:
        await DelayRelay(route, float(delay_ms) / 1000).listen()
    await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
