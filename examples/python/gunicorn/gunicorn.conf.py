"""gunicorn's settings and hooks for app.py.  With a bind address of 0.0.0.0, the host's own is registered."""

from typing import Any

import synod

bind = "127.0.0.1:8000"
workers = 3


def when_ready(server: Any) -> None:
    """The master registers too.  At a reload gunicorn stops the old workers before the new ones have started, and the
    master owns the record meanwhile.  The workers inherit this client, and do not use it."""
    address, port = server.LISTENERS[0].getsockname()[:2]
    server.synod = synod.Client()
    server.synod.register("shop", address, port, handover=0, background=True)  # it exits last


def post_worker_init(worker: Any) -> None:
    import app  # not at the top, where the master would load it even without --preload
    app.start(*worker.sockets[0].getsockname()[:2])


def worker_exit(server: Any, worker: Any) -> None:
    if worker.booted:  # false when the master calls this for a worker that has vanished
        import app
        app.stop()


def on_exit(server: Any) -> None:
    server.synod.close()
