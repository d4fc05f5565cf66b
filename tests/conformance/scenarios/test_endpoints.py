"""Endpoints that are dead, frozen, shared by several members, or send malformed frames."""

import contextlib
import socket
from pathlib import Path

import pytest

import synod
from backends import Backend
from cluster import NAME, PORT, Cluster
from frame_relay import FrameRelay, frame
from hosts import ENSEMBLE_HOST
from program import Program
from protocol import Failure, fails
from relays import Relay
from steps import changes, session_of

ENSEMBLE = {"is_hidden": True}

VALUE = b"genuine"
BIN = b"\xc4\x07" + VALUE
MALFORMED = {
    "wrong checksum": lambda kind, body: frame(kind, body).replace(VALUE, b"altered"),
    "wrong magic": lambda kind, body: frame(kind, body.replace(VALUE, b"altered"), magic=0x1234),
    "length of 4 GiB": lambda kind, body: frame(kind, body, length=0xFFFFFFFF),
    "empty body": lambda kind, body: frame(kind, b""),
    "not an array": lambda kind, body: frame(kind, b"\xa3abc"),
    "truncated body": lambda kind, body: frame(kind, body[:body.index(VALUE) + 3]),
    "reserved type byte": lambda kind, body: frame(kind, body.replace(BIN, b"\xc1")),
    "number instead of data": lambda kind, body: frame(kind, body.replace(BIN, b"\x07")),
    "data of 4 GiB": lambda kind, body: frame(kind, body.replace(BIN, b"\xc6\xff\xff\xff\xff")),
    "array of 2^31 items": lambda kind, body: frame(kind, body.replace(BIN, b"\xdd\x7f\xff\xff\xff")),
    "deep nesting": lambda kind, body: frame(kind, body.replace(BIN, b"\x91" * 500_000 + b"\x00")),
}
EXTENDED = {
    "unknown frame type": lambda kind, body: frame(200, b"\x90") + frame(kind, body),
    "unknown trailing field": lambda kind, body: frame(kind, bytes([body[0] + 1]) + body[1:] + b"\x92\x01\xa1x"),
}


def test_dead_endpoints_do_not_hide_a_working_one(program: Program, ensemble: Cluster) -> None:
    silent = program.cleanup.enter_context(socket.create_server((ENSEMBLE_HOST, 0)))
    foreign = program.cleanup.enter_context(Backend("not a member"))
    dead = [f"{ENSEMBLE_HOST}:{port}" for port in (9, silent.getsockname()[1], foreign.server_port)]
    for _ in range(2):
        program.connect(endpoints=",".join([*dead, ensemble.members[0].endpoint])).put(path=program.path)


def test_a_member_of_another_authority_is_not_trusted(program: Program, ensemble: Cluster) -> None:
    credentials = Path(ensemble.user_credentials).with_name(program.name)
    credentials.write_text("authority = ../a/clients.crt\ncertificate = app.crt\nkey = app.key\n")
    with fails(synod.Untrusted):
        program.connect(credentials=str(credentials))


@pytest.mark.parametrize("kind", ["name", "balancer"])
def test_a_frozen_member_behind_a_shared_endpoint_is_passed_over(program: Program, ensemble: Cluster,
                                                                 kind: str) -> None:
    balancer = Relay(*ensemble.endpoints.split(","), host=ENSEMBLE_HOST)
    endpoint = f"{NAME}:{PORT}" if kind == "name" else program.cleanup.enter_context(balancer).address
    holder = program.connect(endpoints=endpoint)
    lock, session = holder.lock(path=program.path + "/lock"), session_of(holder, program)
    for member in ensemble.members:
        with program.during(lambda: ensemble.frozen(member)):
            newcomers = [program.process.start("connect", endpoints=endpoint, credentials=ensemble.user_credentials,
                                               session_timeout_ms=60_000) for _ in range(3)]
            assert session_of(holder, program) == session
            for newcomer in newcomers:
                newcomer.result().get(path=program.path)
                newcomer.result().close()
            lock.has(active=True)


def test_a_malformed_response_gives_an_error_or_is_repeated(program: Program, ensemble: Cluster) -> None:
    relay = program.cleanup.enter_context(FrameRelay(ensemble))
    client = program.connect(endpoints=relay.address)
    ensemble.admin.put(program.path, VALUE)
    for name, replacement in MALFORMED.items():
        relay.replace_once(VALUE, replacement)
        try:
            assert client.get(path=program.path)["data"] == VALUE.decode(), name
        except Failure as failure:
            assert failure.is_one_of(synod.BadMessage), (name, failure)
        assert relay.pending is None and client.get(path=program.path)["data"] == VALUE.decode(), name


def test_a_malformed_event_leaves_no_gap(program: Program, ensemble: Cluster) -> None:
    relay = program.cleanup.enter_context(FrameRelay(ensemble))
    client = program.connect(endpoints=relay.address)
    for name, replacement in MALFORMED.items():
        watch = client.watch(path=program.path, scope="node")
        relay.replace_once(VALUE, replacement)
        expected = [(ensemble.admin.put(program.path, data), data) for data in (VALUE.decode(), "next")]
        try:
            assert [(change["revision"], change["data"]) for change in changes(watch, 2)] == expected, name
        except Failure as failure:
            assert failure.is_one_of(synod.BadMessage), (name, failure)
        assert relay.pending is None, name
        with contextlib.suppress(Failure):
            watch.close()


def test_extensions_of_the_protocol_are_ignored(program: Program, ensemble: Cluster) -> None:
    """The extended frame has another value, so a client that drops it and asks again does not pass."""
    relay = program.cleanup.enter_context(FrameRelay(ensemble))
    client = program.connect(endpoints=relay.address)
    ensemble.admin.put(program.path, VALUE)
    for name, extend in EXTENDED.items():
        relay.replace_once(VALUE, lambda kind, body: extend(kind, body.replace(VALUE, b"relayed")))
        assert client.get(path=program.path)["data"] == "relayed", name
