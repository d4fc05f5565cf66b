"""A round-robin TCP balancer: shared_endpoint.py PORT HOST...  It prints a line for each connection."""
import asyncio
import contextlib
import itertools
import sys

hosts = itertools.cycle(sys.argv[2:])


async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with contextlib.closing(writer), contextlib.suppress(OSError):
        while data := await reader.read(1 << 18):
            writer.write(data)
            await writer.drain()


async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    print("connection", flush=True)
    with contextlib.closing(writer), contextlib.suppress(OSError):
        member_reader, member_writer = await asyncio.open_connection(next(hosts), 7400)
        await asyncio.gather(forward(reader, member_writer), forward(member_reader, writer))


async def main() -> None:
    server = await asyncio.start_server(serve, "127.0.0.9", int(sys.argv[1]))
    await server.serve_forever()


asyncio.run(main())
