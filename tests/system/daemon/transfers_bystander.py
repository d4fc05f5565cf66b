"""A client beside those of transfers.py, in its own process so that their threads do not delay it.

usage: transfers_bystander.py ENDPOINTS CREDENTIALS SETTING VALUE

It follows the node SETTING.  In each round it reads the node VALUE, and takes and releases a free lock.  It prints the
seconds of each round, or "inf" if the round failed, until its standard input is closed.
"""
import os
import select
import sys
import time

import synod

endpoints, credentials, setting, value = sys.argv[1:]
with synod.Client(endpoints, timeout=20, credentials=credentials) as client, client.cache(setting):
    while not select.select([sys.stdin], [], [], 0.1)[0]:
        began = time.monotonic()
        try:
            client.get(value)
            client.lock(f"/data/locks/{os.urandom(8).hex()}").release()
            print(time.monotonic() - began, flush=True)
        except synod.Error as error:
            print(f"the bystander failed: {error!r}", file=sys.stderr)
            print("inf", flush=True)
