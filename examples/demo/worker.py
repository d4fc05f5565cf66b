"""One of several workers.  Only the elected one works: it writes its name to /last-job every second.

    python3 worker.py NAME
"""

import sys

import synod


def main(name: str) -> None:
    with synod.Client(session_timeout=3) as client, client.candidate("/leaders/jobs", name) as candidate:
        for term in candidate:  # waits to be elected, and campaigns again after each term
            print(f"{name} leads with token {term.token}", flush=True)
            while True:
                try:
                    client.put("/last-job", name, guard=term)
                except synod.Error as error:  # an outage, or the term has ended
                    print(error, flush=True)
                if term.wait_lost(1):
                    break


if __name__ == "__main__":
    main(sys.argv[1])
