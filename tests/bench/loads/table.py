"""Print the Markdown table of tests/bench/loads.sh.

Each line of the input is one turn, with tabs between its fields: the title of the row, "time" or "rate", the system,
the client, and either "failed" or the numbers that the load program has printed.  The system is a peer,
"synod", "baseline" or "floor".
"""
import math
import statistics
import sys
from typing import NamedTuple

SYSTEMS = {"zookeeper": "ZooKeeper", "etcd": "etcd", "consul": "Consul"}
CLIENTS = {"go": "Go", "c": "libsynod", "zookeeper": "ZooKeeper's protocol", "consul": "Consul's API",
           "stream": "event streams", "curator": "Curator"}
# A compatible interface is compared with the system that it replaces.
PEERS = {"zookeeper": ["zookeeper"], "consul": ["consul"], "stream": ["consul"], "curator": ["zookeeper"]}
NATIVE_PEERS = ["zookeeper", "etcd"]
BUILDS = {"synod": "", "baseline": ", baseline"}


class Turn(NamedTuple):
    """A failed turn has the worst result, and infinite CPU times."""
    result: float
    members_cpu: float = math.inf
    client_cpu: float = math.inf


def parse(text: str, is_rate: bool) -> Turn:
    if text == "failed":
        return Turn(0 if is_rate else math.inf)
    return Turn(*(float(word) for word in text.split()[:3]))


def show(number: float) -> str:
    """Round to three significant digits."""
    if number in (0, math.inf):
        return "failed"
    decimals = 2 - math.floor(math.log10(number))
    return f"{round(number, decimals):,.{max(decimals, 0)}f}"


def median(turns: list[Turn]) -> Turn:
    return Turn(*(statistics.median(values) for values in zip(*turns)))


def summarize(turns: list[Turn]) -> str:
    if not turns:
        return ""
    results = [turn.result for turn in turns]
    return f"{show(median(turns).result)} ({show(min(results))}–{show(max(results))})"


def compare(own: Turn, peers: list[Turn], is_rate: bool) -> list[str]:
    """Return the cells for the ratio to the best peer, and for the CPU times beside that peer's."""
    finished = [peer for peer in peers if 0 < peer.result < math.inf]
    if not finished:
        return ["", show(own.members_cpu), show(own.client_cpu)]
    best = max(finished) if is_rate else min(finished)
    ratio = own.result / best.result if is_rate else best.result / own.result
    return [f"{ratio:.2f}", f"{show(own.members_cpu)} / {show(best.members_cpu)}",
            f"{show(own.client_cpu)} / {show(best.client_cpu)}"]


def better_placement(runs: dict[tuple[str, str], list[Turn]], peer: str, is_rate: bool) -> list[Turn]:
    placements = [turns for (system, _), turns in runs.items() if system == peer]
    return max(placements, key=median) if is_rate else min(placements, key=median)


def print_row(cells: list[str]) -> None:
    print("| " + " | ".join(cells) + " |")


def main() -> None:
    rows: dict[tuple[str, bool], dict[tuple[str, str], list[Turn]]] = {}
    for line in sys.stdin:
        title, kind, system, client, text = line.rstrip("\n").split("\t")
        is_rate = kind == "rate"
        rows.setdefault((title, is_rate), {}).setdefault((system, client), []).append(parse(text, is_rate))
    print_row(["Load", "Synod's client", "Synod", *SYSTEMS.values(), "Floor", "Ratio", "Members' CPU", "Clients' CPU"])
    print("|---|---|" + "--:|" * (len(SYSTEMS) + 5))
    for (title, is_rate), runs in rows.items():
        label = title + (", per second" if is_rate else ", ms")
        for build, client in [key for key in runs if key[0] in BUILDS]:
            peers = {peer: better_placement(runs, peer, is_rate)
                     for peer in PEERS.get(client, NATIVE_PEERS) if peer in dict(runs.keys())}
            own = runs[build, client]
            print_row([label, CLIENTS[client] + BUILDS[build], summarize(own),
                       *(summarize(peers.get(peer, [])) for peer in SYSTEMS),
                       summarize(runs.get(("floor", "floor"), [])),
                       *compare(median(own), [median(turns) for turns in peers.values()], is_rate)])
            label = ""


main()
