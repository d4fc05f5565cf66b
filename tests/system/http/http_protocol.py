"""Check a member's HTTP server against RFC 9110 and RFC 9112, and then stop the member."""
import email.utils
import json
import re
import os
import signal
import socket
import time

import web
from driver import HTTP, PID, case, run
from waiting import wait_until

ADMIN = web.Client(HTTP["a"], "admin")
GET = web.format_request("GET", "/v1/tree/a")


def exchange(text):
    """Send `text`, and return everything up to the server's close_notify."""
    with ADMIN.connect() as connection:
        connection.send(text.encode())
        return connection.receive_all().decode()


def watch_count():
    return ADMIN.metric("synod_member_watches")


@case
def half_closed_clients_get_their_responses():
    large = web.format_request("GET", "/v1/tree/large")
    for close_notify, fin in ((True, False), (False, True), (True, True)):
        for request, count, end in ((GET, 1, b"one"), (GET * 50 + b"\r\n", 50, b"one"), (large * 3, 3, b"x" * 900000),
                                    (web.format_request("PUT", "/v1/tree/large", b"x" * 900000), 1, b"}\n")):
            with ADMIN.connect() as connection:
                connection.send(request, close_notify)
                if fin:
                    connection.half_close()
                response = connection.receive_all()
                assert response.count(b"HTTP/1.1 200 ") == count and response.endswith(end), response[:300]


@case
def streams_of_one_change_get_what_each_has_asked_for():
    queries = ["/shared" + rest for rest in ("/a?data", "/a?data", "/a", "/b?data", "?recurse&data", "/a?data")]
    streams = [ADMIN.connect() for _ in queries]
    for stream, query in zip(streams, queries):
        stream.send(web.format_request("GET", "/v1/watch" + query))
        stream.receive_until(b"\r\n\r\n")
    puts = [{"op": "put", "path": "/shared/" + name, "data": name, "parents": True} for name in "ab"]
    ADMIN.ok("POST", "/v1/txn", {"then": puts})
    received = []
    for stream in streams:
        with stream:
            event = json.loads(stream.receive_until(b"]}\n\n").partition(b"data: ")[2].splitlines()[0])
            received.append([change.get("data") for change in event["changes"] if change["path"] != "/shared"])
    assert received == [["a"], ["a"], [None], ["b"], ["a", "b"], ["a"]], received
    wait_until(lambda: watch_count() == 0, "the streams are closed")


@case
def a_stream_can_be_resumed_before_its_first_change():
    written = ADMIN.ok("PUT", "/v1/tree/resumed", "old")["revision"]

    def first_id(query):
        with ADMIN.connect() as stream:
            stream.send(web.format_request("GET", "/v1/watch/resumed" + query))
            return int(re.search(rb"id: (\d+)", stream.receive_until(b"\n\n"))[1])

    assert first_id(f"?from={written}") == written - 1
    seen = first_id("")
    ADMIN.ok("PUT", "/v1/tree/resumed", "between")
    with ADMIN.connect() as stream:
        stream.send(f"GET /v1/watch/resumed?data HTTP/1.1\r\nHost: localhost\r\nLast-Event-ID: {seen}\r\n\r\n".encode())
        assert b'"data":"between"' in stream.receive_until(b"]}\n\n")
    wait_until(lambda: watch_count() == 0, "the streams are closed")


@case
def truncated_requests_are_refused():
    put = web.format_request("PUT", "/v1/tree/truncated", b"whole")
    for request in (put[:20], put[:-1]):
        with ADMIN.connect() as connection:
            connection.send(request)
            connection.half_close()
            assert connection.receive_all().startswith(b"HTTP/1.1 400 ")
    assert ADMIN.status("GET", "/v1/tree/truncated") == 404


@case
def half_closed_clients_can_wait_and_closed_ones_are_dropped():
    index = ADMIN.ok("PUT", "/v1/tree/awaited", "old")["revision"]
    leases = [ADMIN.ok("POST", "/v1/leases?ttl=600")["id"] for _ in range(2)]
    ADMIN.ok("PUT", f"/v1/locks/lock?lease={leases[0]}")
    requests = [web.format_request("GET", f"/v1/kv/awaited?raw&index={index}"),
                web.format_request("GET", "/v1/watch/awaited?data"),
                web.format_request("PUT", f"/v1/locks/lock?lease={leases[1]}&wait=600")]

    def start_waiting():
        connections = [ADMIN.connect() for _ in requests]
        for connection, request in zip(connections, requests):
            connection.send(request)
        connections[1].receive_until(b"\r\n\r\n")
        wait_until(lambda: watch_count() == 4, "all requests wait")
        return connections

    for connection in start_waiting():
        connection.socket.close()
    wait_until(lambda: watch_count() == 0, "the requests of closed connections are cancelled")

    query, watch, lock = start_waiting()
    for connection in (query, watch, lock):
        connection.half_close()
    probes = [query.receive(), lock.receive()]
    ADMIN.ok("PUT", "/v1/tree/awaited", "new")
    ADMIN.ok("DELETE", f"/v1/leases/{leases[0]}")
    watch.receive_until(b'"data":"new"')
    for probe, connection, text in zip(probes, (query, lock), (b"\r\n\r\nnew", b'"token":')):
        response = probe + connection.receive_all()
        assert response.startswith(b"HTTP/1.1 200 OK\r\n") and text in response, response
    for connection in (query, watch, lock):
        connection.socket.close()


@case
def every_response_has_date_and_cache_control():
    for target in ("/v1/tree/a", "/v1/tree/", "/v1/tree/missing", "/v1/services", "/v1/kv/a", "/v1/kv/missing",
                   "/nowhere", "/livez", "/", "/v1/locks", "/v1/status"):
        headers = ADMIN.request("GET", target)[1]
        assert headers.get_all("Cache-Control") == ["no-cache"], target
        date = email.utils.parsedate_to_datetime(headers["Date"])
        assert email.utils.format_datetime(date, usegmt=True) == headers["Date"]
        assert abs(date.timestamp() - time.time()) < 300
    with socket.create_connection(web.split_address(ADMIN.address)) as plain:
        plain.sendall(GET)
        assert b"\r\nDate: " in plain.makefile("rb").read()


@case
def preconditions_accept_lists_and_weak_tags():
    def status(method, name, value, target="/v1/tree/tagged"):
        tag = ADMIN.request("GET", "/v1/tree/tagged")[1]["ETag"]
        return ADMIN.status(method, target, "x" if method == "PUT" else None, {name: value.replace("TAG", str(tag))})

    assert status("PUT", "If-Match", '"1", "2"') == 412
    assert status("PUT", "If-None-Match", '"1", "2"') == 201
    for value in ("TAG", "W/TAG", '"1", TAG', ' ,"a,b" , W/TAG,', "*"):
        assert status("GET", "If-None-Match", value) == 304, value
        assert status("PUT", "If-None-Match", value) == 412, value
    for value in ('"1"', '"1", W/"2"', '"other"'):
        assert status("GET", "If-None-Match", value) == 200, value
        assert status("PUT", "If-None-Match", value) == 200, value
    for value, expected in (("TAG", 200), ('"1", "other", TAG', 200), ("*", 200), ("W/TAG", 412), ('"1", "2"', 412),
                            ('"other"', 412)):
        assert status("GET", "If-Match", value) == expected, value
        assert status("PUT", "If-Match", value) == expected, value
    for value in ("5", '"5', '"5" "6"', "W/", ", ".join(f'"{i + 1}"' for i in range(33))):
        assert status("PUT", "If-Match", value) == 400, value
    assert status("GET", "If-Match", '"1"', "/v1/tree/tagged?list") == 412
    assert status("GET", "If-Match", "*", "/v1/tree/missing") == 404
    tag = ADMIN.request("GET", "/v1/tree/tagged")[1]["ETag"]
    assert exchange(f'DELETE /v1/tree/tagged HTTP/1.0\r\nIf-Match: "1"\r\nIf-Match: {tag}\r\n\r\n').startswith(
        "HTTP/1.1 200 ")


@case
def message_syntax():
    close = "Host: localhost\r\nConnection: close\r\n"
    chunked = f"PUT /v1/tree/a HTTP/1.1\r\n{close}Transfer-Encoding: chunked\r\n\r\n"
    for request, status in (
            (f"PUT /v1/tree/a HTTP/1.1\r\n{close}Content-Range: bytes 0-0/3\r\nContent-Length: 1\r\n\r\nX", 400),
            (f"GET https://localhost/v1/tree/a HTTP/1.1\r\n{close}\r\n", 200),
            (f"GET https://elsewhere.example/v1/tree/a HTTP/1.1\r\n{close}\r\n", 421),
            ("GET https://localhost/v1/tree/a HTTP/1.0\r\nHost: elsewhere.example\r\n\r\n", 200),
            ("PUT /v1/tree/a HTTP/1.0\r\nExpect: 100-continue\r\nContent-Length: 3\r\n\r\none", 200),
            ("GET /v1/tree/a HTTP/1.1\nHost: localhost\n\n", 400),
            (chunked + "0" * 30 + "3\r\none\r\n" + "0" * 30 + "\r\n\r\n", 200),
            (chunked + "1" + "0" * 15 + "3\r\none\r\n0\r\n\r\n", 413),
            ("GET /livez HTTP/1.1\r\nHost: localhost\r\nConnection: keep-alive\r\nConnection: close\r\n\r\n", 200),
            ("GET /livez HTTP/1.0\r\nConnection: close, keep-alive\r\n\r\n", 200),
            ("GET /livez HTTP/1.0\r\nHost: localhost.:7480\r\n\r\n", 200)):
        response = exchange(request)
        assert response.startswith(f"HTTP/1.1 {status} ") and "Connection: close" in response, (request, response)
    assert ADMIN.ok("GET", "/v1/tree/a") == b"one"


@case
def refusals_for_size_name_the_limit():
    value = "x" * (2**20 + 1)
    transaction = json.dumps({"then": [{"op": "put", "path": "/big", "data": value}]})
    for request in (("PUT", "/v1/tree/big", value), ("POST", "/v1/tree/big", value * 3), ("PUT", "/v1/kv/big", value),
                    ("POST", "/v1/txn", transaction)):
        status, _, body = ADMIN.request(*request)
        assert status == 413 and (b"1 MiB" in body or b"1048576" in body), (request[:2], status, body)
    status, _, body = ADMIN.request("PUT", "/v1/tree/big", None, {"Content-Length": 2**22 + 1})
    assert status == 413 and b"4 MiB" in body and b"1 MiB" in body, (status, body)


@case
def consul_transactions_have_up_to_128_steps():
    def sets(count):
        return [{"KV": {"Verb": "set", "Key": f"txn/{i}", "Flags": 1, "Value": "eA=="}} for i in range(count)]

    assert ADMIN.status("PUT", "/v1/txn", sets(129)) == 413
    assert len(ADMIN.ok("PUT", "/v1/txn", sets(128))["Results"]) == 128


@case
def a_stopping_member_sends_close_notify():
    with ADMIN.connect() as idle, ADMIN.connect() as watch:
        idle.send(GET)
        idle.receive_until(b"\r\n\r\none")
        watch.send(web.format_request("GET", "/v1/watch/a?initial"))
        watch.receive_until(b"event: state")
        os.kill(PID["a"], signal.SIGTERM)
        idle.receive_all()
        watch.receive_all()


ADMIN.ok("PUT", "/v1/tree/a", "one")
ADMIN.ok("PUT", "/v1/tree/large", "x" * 900000)
run()
