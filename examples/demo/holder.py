"""A lock holder that is frozen before its write, as by a long garbage collection.

    python3 holder.py

Freeze it with SIGSTOP.  It writes /report after SIGCONT, without checking whether it still holds the lock.
"""

import signal

import synod


def main() -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGCONT])
    with synod.Client(session_timeout=3) as client:
        lock = client.lock("/locks/report")
        print(f"holding the lock with token {lock.token}", flush=True)
        signal.sigwait([signal.SIGCONT])

        # The first attempt may end with the expired session.  The next uses a new one, so only the guard can stop it.
        retry = synod.RetryPolicy(retry_on=(synod.Unknown, synod.SessionEnded), deadline=None)
        try:
            retry.call(lambda: client.put("/report", "stale", guard=lock))
            print("write accepted")
        except synod.Fenced as error:
            print("write refused:", error.name)


if __name__ == "__main__":
    main()
