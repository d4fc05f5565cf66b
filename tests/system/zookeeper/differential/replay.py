"""Runs the steps of generate.py on one server, and records what its clients see in a form that can be compared."""

import time
import uuid
from typing import Any, NamedTuple

import wire
from generate import CLIENTS, SYSTEM_PATHS
from waiting import retry

CLOCK_TOLERANCE_MS = 600000
CLOSING_ERRORS = (wire.AUTH_FAILED, wire.UNIMPLEMENTED)


class Zxid(int):
    """Servers choose different zxids; only their order is compared."""


class Outcome(NamedTuple):
    responses: list  # (error, body) of each call
    events: list  # for each client
    positions: list  # for each event of the calling client, how many responses preceded it
    event_zxids: list  # for each client


class Side:
    """The clients of one sequence.  They are spread over ADDRESSES, and move on when they reconnect."""

    def __init__(self, addresses, tls=None, is_zookeeper=False):
        self._addresses, self._tls, self._is_zookeeper = addresses, tls, is_zookeeper
        self._root = f"/differential-{uuid.uuid4().hex}"
        self._connections = 0
        self._sessions = {0: None}  # ordinals by id
        self._times = {}  # by zxid
        self._history = []  # the zxid after each step
        self._clients: list[Any] = [self._connect() for _ in range(CLIENTS)]
        self._clients[0].ok(wire.create(self._root))
        self._synchronize()

    def close(self):
        for client in self._clients:
            with client:
                try:
                    client.call(wire.close_session())
                except wire.Closed:
                    pass

    def _connect(self, resume=None):
        self._connections += 1
        address = self._addresses[self._connections % len(self._addresses)]
        # A server closes the connection if it is behind the client's zxid, or has no leader.
        client = retry(lambda: wire.Client(address, resume=resume, tls=self._tls), wire.Closed, wire.TIMEOUT_S, 0.01)
        self._sessions.setdefault(client.session, f"session {len(self._sessions)}")
        return client

    def _expand(self, value):
        if isinstance(value, str) and value.startswith("~"):
            return self._root + value[1:]
        return [self._expand(item) for item in value] if isinstance(value, list) else value

    def _request(self, call):
        name, *arguments = call
        if name in ("multi", "multi_read"):
            return getattr(wire, name)(*map(self._request, arguments))
        if name == "unknown_opcode":
            return wire.Request(77, b"")
        return getattr(wire, name)(*map(self._expand, arguments))

    def _stat(self, stat, zxid):
        assert max(stat.czxid, stat.mzxid, stat.pzxid) <= zxid, f"{stat} is newer than its response's zxid {zxid}"
        for changed, time_ms in ((stat.czxid, stat.ctime), (stat.mzxid, stat.mtime)):
            assert abs(time_ms - time.time() * 1000) < CLOCK_TOLERANCE_MS, f"{stat} has a wrong time"
            assert self._times.setdefault(changed, time_ms) == time_ms, f"zxid {changed} has two times"
        return stat._replace(czxid=Zxid(stat.czxid), mzxid=Zxid(stat.mzxid), pzxid=Zxid(stat.pzxid), ctime=0, mtime=0,
                             owner=self._sessions[stat.owner])

    def _abstract(self, value, zxid):
        if isinstance(value, wire.Stat):
            return self._stat(value, zxid)
        if isinstance(value, (list, tuple)):
            return [self._abstract(item, zxid) for item in value]
        return value.replace(self._root, "~") if isinstance(value, str) else value

    def _body(self, call, response):
        body = response.body
        if body is None:
            return None
        if call[0] == "who_am_i":
            return sorted(body)
        if len(call) > 1 and call[1] in SYSTEM_PATHS and call[0] != "get_ephemerals":
            # Their Stat is a documented difference, and other sequences have added children to the root.
            if call[0] in ("get_data", "get_acl", "get_children2"):
                body = body[0]
            if call[0].startswith("get_children"):
                return [name for name in body if not name.startswith("differential-")]
            return None if call[0] == "exists" else body
        return self._abstract(body, response.zxid)

    def _reconnect(self, index, age=0, lists=None):
        """Resume the session, and restore watches as of AGE steps ago."""
        self._clients[index].disconnect()
        client = self._clients[index] = self._connect(resume=self._clients[index])
        if lists is None:
            return []
        return client.pipeline([wire.set_watches(self._history[max(-1 - age, -len(self._history))],
                                                 *self._expand(lists))])

    def _reopen(self, index):
        response = self._clients[index].call(wire.close_session())
        self._clients[index].wait_closed()
        self._clients[index] = self._connect()
        return [response._replace(events=[])]  # ZooKeeper may or may not report the session's own deletions

    def _batches(self, calls):
        """ZooKeeper 3.8.0 checks a write against the old ACL until a setACL is applied, so it must respond first."""
        batches = [[]]
        for call in calls:
            batches[-1].append(self._request(call))
            if self._is_zookeeper and call[0] == "set_acl":
                batches.append([])
        return filter(None, batches)

    def _pipeline(self, index, calls):
        client = self._clients[index]
        zxid = client.zxid
        responses = [response for batch in self._batches(calls) for response in client.pipeline(batch)]
        for call, response in zip(calls, responses):
            if call[0] in ("auth", "unknown_opcode"):
                if response.error in CLOSING_ERRORS:
                    client.wait_closed()
                    self._reconnect(index)
            else:
                assert response.zxid >= zxid, f"the zxid fell from {zxid} to {response.zxid}"
                zxid = response.zxid
        return responses

    def _synchronize(self):
        """Return the events of each client.  They precede the response to a sync."""
        for client in self._clients:
            client.send(wire.sync())
        events = [client.receive().events for client in self._clients]
        self._history.append(max(client.zxid for client in self._clients))
        return events

    def run(self, step):
        index, calls = step
        name, *arguments = calls[0]
        if name == "reconnect":
            responses = self._reconnect(index, *arguments)
        else:
            responses = self._reopen(index) if name == "reopen" else self._pipeline(index, calls)
        events = self._synchronize()
        positions = [position for position, response in enumerate(responses) for _ in response.events]
        positions += [len(responses)] * len(events[index])
        events[index][:0] = [event for response in responses for event in response.events]
        events = self._abstract(events, 0)
        if name == "reopen":  # a session's nodes are deleted in no particular order
            events = [sorted(some) for some in events]
        zxids = [[Zxid(zxid) if zxid > 0 else zxid for zxid in client.event_zxids] for client in self._clients]
        for client in self._clients:
            client.event_zxids.clear()
        return Outcome([(response.error, self._body(call, response)) for call, response in zip(calls, responses)],
                       events, positions, zxids)
