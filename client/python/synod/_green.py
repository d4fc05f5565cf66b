"""Recognizes gevent and eventlet, whose greenlets share a thread."""

import _thread
import inspect
import sys
import threading
import time


def has_green_threads() -> bool:
    """Whether threads have been replaced.  A wait in C would then stop all of them, so waits poll."""
    return not inspect.isbuiltin(_thread.start_new_thread)


def is_green() -> bool:
    """Whether other greenlets run while this one sleeps, also after patch_all(thread=False)."""
    return has_green_threads() or str(getattr(time.sleep, "__module__", "")).startswith(("gevent", "eventlet"))


def current_greenlet() -> object:
    """Return the running greenlet, or None in a thread's first one and without monkey patches."""
    module = sys.modules.get("greenlet")
    greenlet = module.getcurrent() if module is not None and is_green() else None
    return None if greenlet is None or greenlet.parent is None else greenlet


def current_caller() -> object:
    """Return the greenlet or thread that counts as one holder of a lock."""
    greenlet = current_greenlet()
    return threading.current_thread() if greenlet is None else greenlet


def end_greenlet() -> None:
    """Silently end the running greenlet, unless it is a `threading.Thread`, which would print GreenletExit.

    SystemExit does not serve, because the hub throws that into the main greenlet."""
    thread = threading.current_thread()
    is_thread = isinstance(thread, threading.Thread) and not isinstance(thread, threading._DummyThread)
    if current_greenlet() is not None and not (is_thread and has_green_threads()):
        raise sys.modules["greenlet"].GreenletExit
