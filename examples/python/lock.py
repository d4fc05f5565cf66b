"""A lock: several threads, in any number of processes, sell ten items and no more.

    python3 lock.py & python3 lock.py
"""

import threading

import synod

STOCK = "/example/shop/stock"


def sell(client: synod.Client) -> None:
    while True:
        with client.lock("/example/shop/lock", wait=60) as lock:
            stock = int(client.get(STOCK).data or 0)
            if stock == 0:
                return
            # The guard makes the write fail if the lock was lost, for example during a long pause.
            client.put(STOCK, str(stock - 1), guard=lock)
            print(f"sold one, {stock - 1} left (token {lock.token})", flush=True)


def main() -> None:
    with synod.Client() as client:
        try:
            client.create(STOCK, "10", parents=True)
        except synod.Exists:
            pass
        sellers = [threading.Thread(target=sell, args=(client,)) for _ in range(3)]
        for seller in sellers:
            seller.start()
        for seller in sellers:
            seller.join()


if __name__ == "__main__":
    main()
