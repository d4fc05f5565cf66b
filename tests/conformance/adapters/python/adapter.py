"""The conformance adapter of the Python package.  tests/conformance/README.md specifies the protocol.

Each class is one kind of object, and each of its methods is the request of that name."""

import collections
import contextlib
import json
import logging
import os
import queue
import socket
import sys
import threading
import time
from typing import Any, Optional, Union

import synod

Fields = dict[str, Any]

objects: dict[int, object] = {}
output_lock = threading.Lock()


class Request:
    """The fields of a request as attributes.  An absent one is None."""

    def __init__(self, line: str) -> None:
        self.fields = json.loads(line)
        self.timeout = self.fields["timeout_ms"] / 1000
        self.wait = 0 if self.fields.get("try") else self.timeout
        self.delay = self.fields.get("delay_ms", 0) / 1000 or None

    def __getattr__(self, name: str) -> Any:
        return self.fields.get(name)


def text(data: Optional[bytes]) -> str:
    return (data or b"").decode()


def code(error: Optional[synod.Error]) -> int:
    return 0 if error is None else error.code


def arrived(result: Any) -> Any:
    if result is None:
        raise synod.Timeout()
    return result


class Client:
    def __init__(self, request: Request) -> None:
        self.client = synod.Client(request.endpoints, request.session_timeout_ms / 1000,
                                   credentials=request.credentials)
        try:
            if not request.background:
                with contextlib.suppress(synod.Denied):  # the package has no call that only waits for the login
                    self.client.exists("/", timeout=request.timeout)
        except synod.Error:
            self.client.close()
            raise

    def get(self, request: Request) -> Fields:
        node = self.client.get(request.path, timeout=request.timeout)
        return {"data": text(node.data), "version": node.stat.version, "owner": f"{node.stat.owner:016x}"}

    def put(self, request: Request) -> Fields:
        written = self.client.write(
            "put", request.path, request.data or "", timeout=request.timeout, parents=True,
            kind="ephemeral" if request.ephemeral else "persistent", lease=request.lease and int(request.lease, 16),
            guard=request.guard_path and (request.guard_path, request.guard_token))
        return {"revision": written.revision, "version": written.stat.version}

    def state(self, _: Request) -> Fields:
        problem = self.client.problem()
        return {"active": problem is None and self.client.statistics().member is not None, "problem": code(problem)}

    def services(self, request: Request) -> Fields:
        return {"names": [service.name for service in self.client.services(request.timeout)]}

    def add(self, request: Request) -> Fields:
        return {"value": str(self.client.counter(request.path).add(int(request.delta), request.timeout))}

    def enqueue(self, request: Request) -> None:
        self.client.queue(request.path).put(request.data or "", request.timeout)

    def take(self, request: Request) -> Fields:
        item = self.client.queue(request.path).take(request.wait)
        return {"path": item.path, "data": text(item.data)}

    def statistics(self, _: Request) -> Fields:
        raise synod.Unsupported("", "the package has other counts")

    def close(self, _: Request) -> None:
        self.client.close()


class Watch:
    def __init__(self, client: synod.Client, request: Request) -> None:
        self.watch = client.watch(request.path, request.scope or "node", initial=bool(request.initial),
                                  start=request.after + 1 if request.after else 0)
        self.received: collections.deque[synod.Event] = collections.deque()
        deadline = time.monotonic() + request.timeout
        while not self.watch.revision and not self.received:  # it starts in the background
            if time.monotonic() > deadline:
                raise synod.Timeout()
            if (event := self.watch.next(0.005)) is not None:
                self.received.append(event)

    def next(self, request: Request) -> Fields:
        while not self.received or self.received[-1].more:
            self.received.append(arrived(self.watch.next(request.timeout)))
        parts, self.received = self.received, collections.deque()
        return {"revision": parts[-1].revision, "is_state": parts[0].kind == "state", "compacted": parts[0].compacted,
                "nodes": [{"path": node.path, "data": text(node.data)} for part in parts for node in part.nodes],
                "changes": [{"revision": change.revision, "kind": change.kind, "path": change.path,
                             "data": text(change.data)} for part in parts for change in part.changes]}

    def close(self, _: Request) -> None:
        self.watch.close()


class Cache:
    def __init__(self, client: synod.Client, request: Request) -> None:
        self.cache = client.cache(request.path, load=not request.background, wait=request.timeout)

    def state(self, _: Request) -> Fields:
        status = self.cache.status
        return {"active": not status.is_stale, "problem": code(status.error)}

    def wait(self, request: Request) -> Fields:
        self.cache.wait(request.revision or 0, request.timeout)
        snapshot = self.cache.snapshot()
        return {"revision": snapshot.revision,
                "nodes": [{"path": path, "data": text(node.data)} for path, node in snapshot.nodes().items()]}

    def get(self, request: Request) -> Fields:
        snapshot = self.cache.snapshot()
        node = snapshot.get(request.path)
        return {"data": text(node.data), "revision": node.modified, "version": node.version,
                "owner": f"{node.owner:016x}", "names": [child.name for child in snapshot.list(request.path)]}

    def close(self, _: Request) -> None:
        self.cache.close()


class Lease:
    def __init__(self, client: synod.Client, request: Request) -> None:
        ttl = request.ttl_ms / 1000
        self.lease = (client.keep_lease(int(request.lease, 16), ttl) if request.lease
                      else client.lease(ttl, timeout=request.timeout))
        self.response = {"lease": f"{self.lease.id:016x}"}

    def state(self, _: Request) -> Fields:
        return {"active": self.lease.remaining > 0, "ended": self.lease.ended}

    def close(self, request: Request) -> None:
        if request.detach:
            self.lease.let_go()
        else:
            self.lease.revoke(request.timeout)


class Lock:
    def __init__(self, client: synod.Client, request: Request) -> None:
        self.lock = client.lock(request.path, request.value, bool(request.shared), request.holders or 0,
                                request.timeout, try_only=bool(request.fields.get("try")))
        self.response = {"token": self.lock.guard[1]}

    def state(self, _: Request) -> Fields:
        is_held = self.lock.held
        return {"active": is_held, "ended": not is_held}

    def wait(self, request: Request) -> None:
        arrived(self.lock.wait_lost(request.timeout) or None)

    def close(self, request: Request) -> None:
        self.lock.release(request.timeout)


class Claim:
    def __init__(self, client: synod.Client, request: Request) -> None:
        self.client, self.claim = client, client.queue(request.path).claim(request.wait)
        self.response = {"path": self.claim.path, "data": text(self.claim.data), "token": self.claim.token,
                         "deliveries": self.claim.deliveries}

    def ack(self, request: Request) -> None:
        if not request.path:
            return self.claim.ack(request.timeout)
        with self.claim:
            result = ("create", request.path, request.data or "", {"parents": True})
            self.client.transact([("ack", self.claim), result], timeout=request.timeout)

    def wait(self, _: Request) -> None:
        raise synod.Unsupported("", "the package does not signal the loss of a claim")

    def close(self, request: Request) -> None:
        self.claim.release(request.timeout)


def run_work(client: synod.Client, request: Request, grant: Union[synod.Lock, synod.Term]) -> None:
    def note(word: str) -> None:
        with open(request.journal, "a") as journal:
            journal.write(f"{word} {grant.guard[1]}\n")

    note("begin")
    if request.close_client:
        client.close()
        note("closed")
    grant.wait_lost()
    time.sleep((request.stop_ms or 0) / 1000)
    note("end")


class Work:
    def __init__(self, client: synod.Client, request: Request) -> None:
        def run() -> None:
            with contextlib.suppress(synod.Closed, synod.NotHeld):
                with client.lock(request.path, delay=request.delay) as lock:
                    run_work(client, request, lock)
        threading.Thread(target=run, daemon=True).start()


class Notifications:
    EVENTS = {"connected": "connected", "suspended": "disconnected", "expired": "session_ended"}

    def __init__(self, client: synod.Client, _: Request) -> None:
        self.client = client
        self.states: queue.SimpleQueue[synod.State] = queue.SimpleQueue()
        client.add_state_listener(self.states.put)

    def next(self, request: Request) -> Fields:
        try:
            return {"event": self.EVENTS[self.states.get(timeout=request.timeout).state]}
        except queue.Empty:
            raise synod.Timeout() from None

    def close(self, _: Request) -> None:
        self.client.remove_state_listener(self.states.put)


class Candidate:
    def __init__(self, client: synod.Client, request: Request) -> None:
        self.terms: list[synod.Term] = []
        self.candidate = client.candidate(request.path, request.value or "", delay=request.delay,
                                          on_elected=None if request.journal else self.terms.append)
        if request.journal:
            threading.Thread(target=self._work_in_each_term, args=(client, request), daemon=True).start()

    def _work_in_each_term(self, client: synod.Client, request: Request) -> None:
        for term in self.candidate:
            self.terms.append(term)
            run_work(client, request, term)

    def state(self, _: Request) -> Fields:
        term = self.candidate.term
        return {"active": term is not None, "token": term.token if term else 0, "terms": len(self.terms),
                "problem": code(self.candidate.problem())}

    def update(self, request: Request) -> None:
        self.candidate.proclaim(request.value, request.timeout)

    def close(self, request: Request) -> None:
        self.candidate.close(request.timeout)


class Observer:
    def __init__(self, client: synod.Client, request: Request) -> None:
        self.observer = client.observe(request.path)

    def next(self, request: Request) -> Fields:
        leader = arrived(self.observer.next(request.timeout))
        return {"value": text(leader.value), "token": leader.token}

    def close(self, _: Request) -> None:
        self.observer.close()


class Registration:
    def __init__(self, client: synod.Client, request: Request) -> None:
        self.problem = 0
        self.registration = client.register(
            request.service, request.address, request.port, request.instance, weight=request.weight or 0,
            tags=[request.tag] if request.tag else [], background=bool(request.background), on_status=self._on_status,
            checks=[synod.LocalCheck("tcp", request.check, interval=0.2)] if request.check else [])

    def _on_status(self, _registration: object, _status: str, error: Optional[synod.Error]) -> None:
        self.problem = code(error)

    def state(self, _: Request) -> Fields:
        status = self.registration.status
        return {"active": status == "registered", "drained": status == "drained", "problem": self.problem,
                "ended": status in ("taken_over", "removed", "refused")}

    def update(self, request: Request) -> None:
        if request.tag:
            self.registration.set_tags([request.tag])
        else:
            self.registration.set_health(request.health)

    def close(self, _: Request) -> None:
        self.registration.close()


class Resolver:
    def __init__(self, client: synod.Client, request: Request) -> None:
        self.filter = synod.Filter(tags=[request.tag] if request.tag else [], zone=request.zone or None)
        self.resolver = client.resolver(request.service, filter=self.filter, zone=request.prefer_zone)
        if not request.background:
            self.resolver.wait(0, request.timeout)

    def state(self, _: Request) -> Fields:
        status, instances = self.resolver.status(), []
        with contextlib.suppress(synod.Denied, synod.WrongLogin, synod.Untrusted):
            instances = [instance.id for instance in self.resolver.usable(self.filter)]
        return {"active": status.is_loaded and not status.is_stale and status.error is None,
                "problem": code(status.error), "instances": instances}

    def pick(self, _: Request) -> Fields:
        with self.resolver.pick() as instance:
            return {"instance": instance.id}

    def fetch(self, request: Request) -> Fields:
        scheme, _, host, path = request.url.split("/", 3)
        if scheme != "http:":
            raise synod.Unsupported("", "the package has no HTTP client")
        with self.resolver.pick() as instance:
            with socket.create_connection((instance.address, instance.port), request.timeout) as connection:
                connection.sendall(f"GET /{path} HTTP/1.0\r\nHost: {host}\r\n\r\n".encode())
                head, body = b"".join(iter(lambda: connection.recv(4096), b"")).split(b"\r\n\r\n", 1)
            return {"status": int(head.split()[1]), "body": text(body)}

    def close(self, _: Request) -> None:
        self.resolver.close()


CONSTRUCTORS = {"watch": Watch, "lease": Lease, "lock": Lock, "campaign": Candidate, "observe": Observer,
                "register": Registration, "resolve": Resolver, "work": Work, "notifications": Notifications,
                "cache": Cache, "claim": Claim}


def execute(request: Request) -> Optional[Fields]:
    if request.op == "connect":
        created: object = Client(request)
    elif request.op in CONSTRUCTORS:
        created = CONSTRUCTORS[request.op](objects[request.on].client, request)
    else:
        return getattr(objects[request.on], request.op)(request)
    objects[request.id] = created
    return getattr(created, "response", None)


def respond(request: Request) -> None:
    try:
        response = execute(request) or {}
    except synod.Error as error:
        response = {"error": error.code, "message": str(error)}
    except Exception as error:
        response = {"error": -1, "message": repr(error)}
    line = json.dumps({"id": request.id, **response})
    with output_lock:
        print(line, flush=True)


def main() -> None:
    logging.basicConfig(level=logging.INFO)
    for line in sys.stdin:
        threading.Thread(target=respond, args=(Request(line),), daemon=True).start()
    os._exit(0)


main()
