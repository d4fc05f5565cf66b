"""A WSGI application with discovery, an election and a lock.  `synod run` registers it.  In this folder, run

    synod run --service shop --address 127.0.0.1 --port 8000 --drain 5 --check http://127.0.0.1:8000/ \\
        -- gunicorn app:application     # or with --preload
    curl localhost:8000/                # also /instances, /leader and /count

With --preload the master imports this module before it forks, and a client cannot be used after a fork.  So nothing
connects at import: gunicorn.conf.py calls start() and stop() in each worker.
"""

import os
from collections.abc import Callable
from typing import Optional

import synod

SERVICE = "shop"


class Worker:
    def __init__(self) -> None:
        self.client = synod.Client()
        self.resolver = self.client.resolver(SERVICE)
        self.client.candidate("/example/shop/leader", str(os.getpid()), on_elected=self.on_elected)

    def on_elected(self, term: synod.Term) -> None:
        """One worker of all servers leads.  Start periodic jobs here, and give their writes the term as a guard."""
        self.client.put("/example/shop/last-leader", str(os.getpid()), guard=term)

    def status(self) -> str:
        return str(os.getpid())

    def instances(self) -> str:
        self.resolver.wait()
        return " ".join(f"{instance.address}:{instance.port}" for instance in self.resolver.instances())

    def leader(self) -> str:
        return (self.client.leader("/example/shop/leader") or b"").decode()

    def count(self) -> str:
        with self.client.lock("/example/shop/lock", wait=20) as lock:
            try:
                count = int(self.client.get("/example/shop/count").data or 0) + 1
            except synod.NotFound:
                count = 1
            self.client.put("/example/shop/count", str(count), guard=lock)
        return str(count)


PAGES = {"/": Worker.status, "/instances": Worker.instances, "/leader": Worker.leader, "/count": Worker.count}

worker: Optional[Worker] = None


def start() -> None:
    global worker
    worker = Worker()


def stop() -> None:
    if worker is not None:
        worker.client.close()


def application(environ: dict[str, str], start_response: Callable[[str, list[tuple[str, str]]], object]) -> list[bytes]:
    assert worker is not None, "gunicorn.conf.py has not called start()"
    page = PAGES.get(environ["PATH_INFO"])
    try:
        status, text = ("200 OK", page(worker)) if page else ("404 Not Found", "no such page")
    except synod.Error as error:
        status, text = "503 Service Unavailable", str(error)
    start_response(status, [("Content-Type", "text/plain")])
    return [text.encode() + b"\n"]
