"""Prints the first of 20 consecutive free ports on loopback.  It connects to none of them."""

import random
import socket
import sys

COUNT = 20


def is_free(port: int) -> bool:
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True


def main() -> None:
    # Outgoing connections use higher ports, so they cannot take that of a member that is down.
    candidates = list(range(20000, 30000, COUNT))
    random.shuffle(candidates)
    for first in candidates:
        if all(map(is_free, range(first, first + COUNT))):
            print(first)
            return
    sys.exit(f"cannot listen on {COUNT} consecutive ports of 127.0.0.1 between 20000 and 30000")


if __name__ == "__main__":
    main()
