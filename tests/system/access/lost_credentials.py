"""A part of tests/system/access/lost_credentials.sh: resolvers whose certificate or token is revoked.

    python3 lost_credentials.py PKI_DIRECTORY TOKEN_OF_TOM
"""
import os
import subprocess
import sys

import synod
from waiting import wait_until

PKI, TOKEN = sys.argv[1:]
ADMIN = dict(os.environ)
os.environ["SYNOD_CREDENTIALS"] = PKI + "/cy/credentials"


def raises(error, call):
    try:
        call()
    except error:
        return True
    return False


def check(client, error, *revocation):
    with client:
        resolver = client.resolver("web")
        resolver.wait(timeout=60)
        subprocess.run([os.environ["SYNOD_BIN"] + "/synod", "--timeout", "60", *revocation], check=True, env=ADMIN)
        for call in (resolver.instances, resolver.pick, resolver.wait):
            wait_until(lambda: raises(error, call), f"{call.__name__}() raises {error.__name__}", 60)


check(synod.Client(token=TOKEN), synod.WrongLogin, "user", "remove", "tom")
check(synod.Client(), synod.Untrusted, "cert", "revoke", "cy", "--dir", PKI)
