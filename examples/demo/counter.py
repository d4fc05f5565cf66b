"""Increments /count until SIGTERM, and prints how many increments were acknowledged.

    python3 counter.py

It needs no retry loop: after a failover the library resends the write, and the ensemble applies it exactly once.
"""

import signal

import synod


def main() -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    with synod.Client() as client:
        counter = client.counter("/count")
        acknowledged = 0
        while signal.SIGTERM not in signal.sigpending():
            counter.add(1)
            acknowledged += 1
        print(acknowledged, "increments acknowledged")


if __name__ == "__main__":
    main()
