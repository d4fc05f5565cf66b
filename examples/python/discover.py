"""Discovery: call the instances that register.py has registered.

    python3 discover.py
"""

import contextlib
import http.client

import synod


def call(instance: synod.Instance) -> str:
    with contextlib.closing(http.client.HTTPConnection(instance.address, instance.port, timeout=30)) as connection:
        connection.request("GET", "/")
        return connection.getresponse().read().decode().strip()


def main() -> None:
    with synod.Client() as client, client.resolver("hello", balance="round_robin") as resolver:
        resolver.wait(timeout=60)
        for _ in range(4):
            try:
                with resolver.pick() as instance:  # an exception in the block counts against the instance
                    print(instance.id, call(instance))
            except (OSError, synod.Error) as error:
                print("failed:", error)


if __name__ == "__main__":
    main()
