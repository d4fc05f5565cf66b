"""The ZooKeeper clients of tests/system/tls/ca_rotation.sh: rotation.py CHECK HOSTS CA_FILE CERTIFICATE_STEM"""
import signal
import ssl
import sys
import threading

from kazoo.client import KazooClient
from kazoo.retry import KazooRetry

import wire

CHECK, HOSTS, CA, STEM = sys.argv[1:]
HOUR_MS = 3600000


def idle():
    """Send nothing, and end when the member closes the connection."""
    context = ssl.create_default_context(cafile=CA)
    context.load_cert_chain(f"{STEM}.crt", f"{STEM}.key")
    client = wire.Client(HOSTS, HOUR_MS, tls=context)
    print("connected", flush=True)
    client.socket.settimeout(None)
    client.wait_closed()


def kazoo():
    """Keep a session and a watch until SIGTERM."""
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    retry = {"max_tries": -1, "max_delay": 0.5}
    client = KazooClient(HOSTS, timeout=60, use_ssl=True, ca=CA, certfile=f"{STEM}.crt", keyfile=f"{STEM}.key",
                         connection_retry=retry, command_retry=KazooRetry(**retry, deadline=60))
    client.start(60)
    client.retry(client.ensure_path, "/app/kazoo")
    session = client.client_id
    has_changed = threading.Event()
    client.DataWatch("/app/kazoo", lambda data, _: has_changed.set() if data == b"after" else None)
    print("connected", flush=True)
    signal.sigwait([signal.SIGTERM])
    client.retry(client.set, "/app/kazoo", b"after")
    assert has_changed.wait(60), "the watch was lost"
    assert client.client_id == session, "the session was lost"
    client.stop()


globals()[CHECK]()
