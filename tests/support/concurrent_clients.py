"""Runs concurrent clients of any protocol while members are killed, and checks their histories.

tests/support/concurrent_clients.sh owns the members. It executes each line of standard output as a command, and
responds with the name of the member concerned. The report goes to standard error.
"""
import concurrent.futures
import math
import sys
import threading

from linearizability import is_linearizable
from web import tls_context

CLIENTS = 6
KEYS = ("a", "b")
CALLS_PER_GROUP = 60  # then the clients move to new keys, which bounds the search
CALLS_PER_PHASE = 300
VICTIMS = ("leader", "follower", "leader", "leader")
PATIENCE_S = 120


def command(line):
    print(line, flush=True)
    return input()


def report(text):
    print(text, file=sys.stderr)


def create_clients(client_class, seed, user, *addresses):
    members = dict(address.split("=") for address in addresses)
    tls = tls_context(user)
    return [client_class(f"c{number}", seed, members, tls) for number in range(CLIENTS)]


class PhasedWorkload:
    def __init__(self, clients):
        self.clients = clients
        self.changed = threading.Condition()
        self.completed = 0  # calls with a known outcome

    def work(self, client, goal):
        """Make calls until `completed` reaches GOAL, and notify `changed` whenever it grows."""
        raise NotImplementedError

    def run_phase(self, midway=lambda: None):
        """Complete CALLS_PER_PHASE calls. Run MIDWAY after a third of them."""
        first = self.completed
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            workers = [pool.submit(self.work, client, first + CALLS_PER_PHASE) for client in self.clients]
            with self.changed:
                while self.completed < first + CALLS_PER_PHASE // 3 and not all(worker.done() for worker in workers):
                    self.changed.wait(1)
            midway()
            for worker in workers:
                worker.result()

    def run_with_kills(self):
        for role in VICTIMS:
            victim = command(f"find {role}")
            self.run_phase(lambda victim=victim: command(f"kill {victim}"))
            command(f"start {victim}")
            self.run_phase()


def check_linearizable(histories):
    """HISTORIES has the calls of each group of keys. Return the calls with a known outcome."""
    for group, calls in histories.items():
        if not is_linearizable(calls):
            report("\n".join(map(str, sorted(calls, key=lambda call: call.began))))
            sys.exit(f"the history of group {group} is not linearizable")
    calls = [call for history in histories.values() for call in history]
    known = [call for call in calls if call.ended != math.inf]
    report(f"{len(calls)} calls in {len(histories)} histories are linearizable; "
           f"{len(calls) - len(known)} have an unknown outcome")
    return known


def check_corrupted_histories(histories, make_stale):
    """MAKE_STALE returns a history with an injected stale read, or None."""
    corrupted = [calls for calls in map(make_stale, histories) if calls]
    assert corrupted and not any(map(is_linearizable, corrupted)), "a corrupted history was accepted"
    report(f"all {len(corrupted)} histories with an injected stale read are rejected")
