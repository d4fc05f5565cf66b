"""A warm interpreter without threads.  It forks a round for each line of its input, and prints how the round ended."""

import faulthandler
import gc
import json
import os
import sys

import processes
import rounds
from report import TIMEOUT_S


def serve():
    """Return the order in a forked child, and None in the launcher at the end of its input."""
    replies = os.dup(1)
    for line in sys.stdin:
        order = json.loads(line)
        output = os.open(order.pop("output"), os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND)
        os.dup2(output, 1)
        os.dup2(output, 2)
        os.close(output)
        pid = os.fork()
        if pid == 0:
            os.close(replies)
            return order
        os.write(replies, json.dumps(processes.wait(pid, TIMEOUT_S * 4 / 3)).encode() + b"\n")
    return None


if __name__ == "__main__":
    faulthandler.register(processes.DUMP_SIGNAL)
    if "libasan" not in os.environ.get("LD_PRELOAD", ""):
        faulthandler.enable()
    gc.collect()
    gc.freeze()  # so that a collection in a round is cheap
    if (round_order := serve()) is not None:
        rounds.Round(**round_order).run()
