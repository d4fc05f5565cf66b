"""Checks the SIGTERM example of a library's page.  Its handler must read the request's body, and respond "finished"."""
import socket

from manual_page import Program, finish, synod
from waiting import wait_until

ADDRESS = ("127.0.0.1", 8080)
RECORD = "/services/web/127.0.0.1-8080"


def _is_listening() -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(ADDRESS) == 0


def check_shutdown(program: Program) -> None:
    with program.running("Shutdown") as server:
        assert "8080" in synod("resolve", "web", "--wait", "60")
        with socket.create_connection(ADDRESS, timeout=60) as request, request.makefile("rb") as response:
            request.sendall(b"POST / HTTP/1.1\r\nHost: web\r\nConnection: close\r\n"
                            b"Expect: 100-continue\r\nContent-Length: 1\r\n\r\n")
            assert b" 100 " in response.readline()
            server.terminate()
            wait_until(lambda: not _is_listening(), "the server refuses new connections")
            assert '"state":"draining"' in synod("get", RECORD)
            request.sendall(b"x")
            assert response.read().endswith(b"finished")
        finish(server)
    assert synod("ls", "/services/web") == ""
