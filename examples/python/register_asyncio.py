"""Registration with asyncio: a web server that is registered while its health check passes.

    python3 register_asyncio.py 8080

It stops at Ctrl-C.
"""

import asyncio
import contextlib
import sys

import synod.aio


async def hello(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.closing(writer):
        while (await reader.readline()).strip():
            pass
        writer.write(b"HTTP/1.0 200 OK\r\n\r\nhello\n")


async def main(port: int) -> None:
    async with await asyncio.start_server(hello, "127.0.0.1", port) as server, synod.aio.Client() as client:
        port = server.sockets[0].getsockname()[1]
        # A function check runs in the event loop, so it also fails if the loop hangs.
        registration = await client.register("hello", "127.0.0.1", port, checks=[server.is_serving])
        try:
            print("registered", registration.id, flush=True)
            await asyncio.Event().wait()
        except asyncio.CancelledError:  # by Ctrl-C
            await registration.close(drain=1)  # keep serving until callers have noticed
            raise


if __name__ == "__main__":
    with contextlib.suppress(KeyboardInterrupt):
        asyncio.run(main(int(sys.argv[1])))
