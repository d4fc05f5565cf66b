"""Sends bad and extreme input to a ZooKeeper port.

    bad_input.py ADDRESS [LOG PID]

The responses that it expects are ZooKeeper's, so it also passes against a real server.  With the log and the process id
of a member, it also checks that the cause is logged and that memory stays bounded.
"""

import pathlib
import re
import sys
import types

import wire
from waiting import wait_until

ADDRESS = sys.argv[1]
LOG, PID = sys.argv[2:4] if len(sys.argv) > 2 else (None, None)
DEFAULT_PACKET_SIZE_MAX = 0xfffff
PACKET_SIZE_MAX = 10 << 20


def expect_logged(text):
    if LOG:
        wait_until(lambda: text in pathlib.Path(LOG).read_text(), f"'{text}' in the log", wire.TIMEOUT_S)


def peak_memory_mib():
    return int(re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{PID}/status").read_text())[1]) // 1024


def expect_closed(connection):
    """The server closes the connection without a response."""
    try:
        assert connection.recv(1) == b""
    except ConnectionResetError:
        pass


def bad_first_packets_close_the_connection():
    request = wire.pack_buffer(wire.pack_int(1, wire.GET_DATA) + wire.get_data("/").record)
    for data, cause in [(wire.pack_int(-5), "connect request is -5"),
                        (wire.pack_int(2**31 - 1), "connect request is 2147483647"),
                        (request, "not a connect request"),
                        (wire.connect_request(4000, last_zxid=1 << 62), "has seen zxid 0x4000000000000000")]:
        with wire.open_socket(ADDRESS) as connection:
            connection.sendall(data)
            expect_closed(connection)
        expect_logged(cause)


def bad_lengths_close_the_connection_but_not_the_session():
    client = wire.Client(ADDRESS)
    for data, cause in [(wire.pack_int(-1), "a request is -1"),
                        (wire.pack_int(PACKET_SIZE_MAX + 1), "a request is 10485761"),
                        (wire.pack_buffer(b"abc"), "3 bytes is too short")]:
        client.write(data)
        expect_closed(client.socket)
        expect_logged(cause)
        client = wire.Client(ADDRESS, resume=client)


def the_largest_default_packet_is_accepted():
    with wire.Client(ADDRESS) as client:
        size = DEFAULT_PACKET_SIZE_MAX - 8 - len(wire.create("/largest", mode=wire.EPHEMERAL).record)
        client.ok(wire.create("/largest", bytes(size), wire.EPHEMERAL))
        assert client.ok(wire.get_data("/largest"))[0] == bytes(size)
        client.ok(wire.close_session())


def the_short_handshake_gets_a_short_response():
    with wire.Client(ADDRESS, timeout_ms=2**31 - 1, read_only=None) as client:
        assert client.timeout_ms == 40000
        client.ok(wire.ping())


def a_malformed_record_fails_only_its_request():
    with wire.Client(ADDRESS) as client:
        requests = [wire.Request(wire.GET_DATA, wire.pack_int(1000)), wire.Request(wire.CREATE, b""),
                    wire.Request(wire.MULTI, b"\0"), wire.get_data(None), wire.check_watches("/", 9), wire.exists("/")]
        assert [response.error for response in client.pipeline(requests)] == [wire.MARSHALLING] * 5 + [wire.OK]
    expect_logged("getData request: it is malformed")


def some_errors_close_the_connection_after_the_response():
    client = wire.Client(ADDRESS)
    for request, error, cause in [(wire.Request(77, b""), wire.UNIMPLEMENTED, "unknown operation opcode=77"),
                                  (wire.auth("secret", "unknown"), wire.AUTH_FAILED, "authentication failed")]:
        assert client.call(request).error == error
        expect_closed(client.socket)
        expect_logged(cause)
        client = wire.Client(ADDRESS, resume=client)


def a_wrong_password_is_answered_like_an_expiry():
    with wire.Client(ADDRESS) as client:
        for session, password in [(client.session, bytes(16)), (client.session, b"x"), (client.session, None),
                                  (-client.session, client.password)]:
            try:
                wire.Client(ADDRESS, resume=types.SimpleNamespace(session=session, password=password, zxid=0))
                raise AssertionError("the session was resumed")
            except wire.Expired:
                pass
        expect_logged("or the password is wrong")
        wire.Client(ADDRESS, resume=client).ok(wire.close_session())


def a_second_connection_closes_the_first():
    with wire.Client(ADDRESS) as first, wire.Client(ADDRESS, resume=first) as second:
        expect_closed(first.socket)
        second.ok(wire.ping())


def one_packet_restores_100000_watches():
    with wire.Client(ADDRESS) as client:
        client.ok(wire.set_watches(client.zxid, exist=[f"/{number:05x}" for number in range(100000)]))
        client.ok(wire.create("/1869f", mode=wire.EPHEMERAL))
        assert client.take_events() == [(wire.CREATED, "/1869f")]
        client.ok(wire.close_session())


def unread_responses_do_not_fill_memory():
    with wire.Client(ADDRESS) as client, wire.Client(ADDRESS) as other:
        path = client.ok(wire.create("/large", bytes(1000000), wire.EPHEMERAL_SEQUENTIAL))
        before = peak_memory_mib()
        client.send(*[wire.get_data(path)] * 2000)
        for _ in range(200):
            other.ok(wire.sync())
        assert peak_memory_mib() < before + 200
        for _ in range(40):
            assert len(client.receive().body[0]) == 1000000


if __name__ == "__main__":
    bad_first_packets_close_the_connection()
    bad_lengths_close_the_connection_but_not_the_session()
    the_largest_default_packet_is_accepted()
    the_short_handshake_gets_a_short_response()
    a_malformed_record_fails_only_its_request()
    some_errors_close_the_connection_after_the_response()
    a_wrong_password_is_answered_like_an_expiry()
    a_second_connection_closes_the_first()
    one_packet_restores_100000_watches()
    if PID:
        unread_responses_do_not_fill_memory()
