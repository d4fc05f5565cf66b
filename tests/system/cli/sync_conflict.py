"""Run `synod import --sync ARGUMENT...`, and a shell COMMAND between its reads and its first transaction.

Usage: sync_conflict.py SYNOD MEMBER COMMAND ARGUMENT...
With RACE_AT, the command runs before the first request that contains that text.  RACE_IN replaces `import --sync`.
"""

import os
import subprocess
import sys

from relays import Relay

SYNOD, MEMBER, COMMAND, *ARGUMENTS = sys.argv[1:]
commands = [COMMAND]


def interfere(request: bytes) -> bytes:
    if os.environ.get("RACE_AT", "synod import --sync, format").encode() in request and commands:
        subprocess.run(["bash", "-ec", commands.pop()], check=True)
    return request


with Relay(MEMBER, edit=interfere) as relay:
    words = os.environ.get("RACE_IN", "import --sync").split()
    status = subprocess.call([SYNOD, "-e", relay.address, "--timeout", "120", *words, *ARGUMENTS])
sys.exit(99 if commands else status)
