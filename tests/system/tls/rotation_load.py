"""Writes continuously through long-lived clients until SIGTERM, and fails if any request does.

usage: rotation_load.py PROGRESS_FILE CLIENT...

A CLIENT is library=DIRECTORY=ENDPOINTS, http=DIRECTORY=ADDRESS or keep-alive=DIRECTORY=ADDRESS.  DIRECTORY comes from
`synod cert issue`.  PROGRESS_FILE has the number of writes of the slowest client.
"""
import http.client
import os
import signal
import ssl
import sys
import threading
import time

import synod

PAUSE = 0.05
stop = threading.Event()
counts = {}


def write_with_library(path, directory, endpoints):
    with synod.Client(endpoints, credentials=f"{directory}/credentials", session_timeout=60, timeout=60) as client:
        client.create(path, "0", kind="ephemeral")
        session = client.session
        while not stop.wait(PAUSE):
            client.set(path, str(counts[path] + 1), when={"data": str(counts[path])})
            counts[path] += 1
        assert client.session == session, "the session was lost"


class Connection(http.client.HTTPSConnection):
    """Reads its files for each connection, and reconnects only when a response has asked for that."""

    def __init__(self, directory, address):
        super().__init__(address, timeout=60, context=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        self.directory = directory
        self.connects = 0

    def connect(self):
        stem = os.path.join(self.directory, os.path.basename(self.directory))
        self._context = ssl.create_default_context(cafile=f"{self.directory}/members.crt")
        self._context.load_cert_chain(f"{stem}.crt", f"{stem}.key")
        super().connect()
        self.connects += 1


def write_with_http(path, directory, address, keeps_alive):
    connection = Connection(directory, address)
    while not stop.wait(PAUSE if keeps_alive else 4 * PAUSE):
        connection.request("PUT", f"/v1/tree{path}", str(counts[path]))
        response = connection.getresponse()
        body = response.read()
        assert response.status in (200, 201), (response.status, body)
        counts[path] += 1
        if not keeps_alive:
            connection.close()
    connection.close()
    assert not keeps_alive or connection.connects == 2, "the connection must end once, when its CA is removed"


def run(path, kind, directory, address, failures):
    try:
        if kind == "library":
            write_with_library(path, directory, address)
        else:
            write_with_http(path, directory, address, kind == "keep-alive")
    except Exception as error:
        failures.append(f"{time.strftime('%T')} {kind} client {directory} at {address}: {error!r}")
        stop.set()


def main(progress, *clients):
    failures, threads = [], []
    for number, client in enumerate(clients):
        path = f"/app/writer-{number}"
        counts[path] = 0
        threads.append(threading.Thread(target=run, args=(path, *client.split("="), failures)))
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    for thread in threads:
        thread.start()
    while not stop.is_set() and not signal.sigtimedwait([signal.SIGTERM], 0.1):
        with open(progress + ".new", "w") as file:
            print(min(counts.values()), file=file)
        os.replace(progress + ".new", progress)
    stop.set()
    for thread in threads:
        thread.join()
    print("writes:", *counts.values())
    sys.exit("\n".join(failures) or None)


main(*sys.argv[1:])
