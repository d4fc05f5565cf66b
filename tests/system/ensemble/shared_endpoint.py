"""A round-robin TCP balancer: shared_endpoint.py PORT HOST...  It prints a line for each connection."""
import asyncio
import sys

from relays import Relay


class Balancer(Relay):
    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        print("connection", flush=True)
        await super()._serve(reader, writer)


async def main() -> None:
    server = await Balancer(*(f"{host}:7400" for host in sys.argv[2:]), host="127.0.0.9",
                            port=int(sys.argv[1])).listen()
    await server.serve_forever()


asyncio.run(main())
