"""Run `synod import --sync ARGUMENT...`, and a shell COMMAND between its reads and its first transaction.

Usage: sync_conflict.py SYNOD MEMBER COMMAND ARGUMENT...
"""

import subprocess
import sys

from relays import Relay

SYNOD, MEMBER, COMMAND, *ARGUMENTS = sys.argv[1:]
commands = [COMMAND]


def interfere(request: bytes) -> bytes:
    if b"synod import --sync, format" in request and commands:
        subprocess.run(["bash", "-ec", commands.pop()], check=True)
    return request


with Relay(MEMBER, edit=interfere) as relay:
    status = subprocess.call([SYNOD, "-e", relay.address, "--timeout", "120", "import", "--sync", *ARGUMENTS])
sys.exit(99 if commands else status)
