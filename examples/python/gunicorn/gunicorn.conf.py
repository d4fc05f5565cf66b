"""gunicorn's settings and hooks for app.py."""

from typing import Any

bind = "127.0.0.1:8000"
workers = 3


def post_worker_init(worker: Any) -> None:
    import app  # not at the top, where the master would load it even without --preload
    app.start()


def worker_exit(server: Any, worker: Any) -> None:
    if worker.booted:  # false when the master calls this for a worker that has vanished
        import app
        app.stop()
