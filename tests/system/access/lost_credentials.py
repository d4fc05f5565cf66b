"""A part of tests/system/access/lost_credentials.sh: resolvers whose certificate or token is revoked.

    python3 lost_credentials.py PKI_DIRECTORY TOKEN_OF_TOM
"""
import os
import subprocess
import sys
import time

import synod

PKI, TOKEN = sys.argv[1:]
ADMIN = dict(os.environ)
os.environ["SYNOD_CREDENTIALS"] = PKI + "/cy/credentials"


def wait_for_error(error, call):
    deadline = time.monotonic() + 60
    while time.monotonic() < deadline:
        try:
            call()
        except error:
            return
        time.sleep(0.05)
    raise AssertionError(f"{call.__name__}() did not raise {error.__name__}")


def check(client, error, *revocation):
    with client:
        resolver = client.resolver("web")
        resolver.wait(timeout=60)
        subprocess.run([os.environ["SYNOD_BIN"] + "/synod", "--timeout", "60", *revocation], check=True, env=ADMIN)
        for call in (resolver.instances, resolver.pick, resolver.wait):
            wait_for_error(error, call)


check(synod.Client(token=TOKEN), synod.WrongLogin, "user", "remove", "tom")
check(synod.Client(), synod.Untrusted, "cert", "revoke", "cy", "--dir", PKI)
