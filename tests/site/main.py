"""Builds the site, runs the steps, and prints one row for each.  run.sh starts it."""

from __future__ import annotations

import collections
import concurrent.futures
import contextlib
import logging
import os
import random
import shutil
import signal
import sys
import time
import traceback
from pathlib import Path
from typing import Callable

import synod
from bystanders import SESSION_TIMEOUT_S, Bystander, Consul, Dns, Library, LockCommand, ZooKeeper
from faults import Round
from machines import (ADMIN, CHANGING_NODE, DIRECTORY, MEMBERS, PATIENCE_S, PROGRAMS, DistantHost, Site, endpoints,
                      install)
from monitor import Cost, Monitor
from procedures import STEPS, Scene
from protocol import Adapter

AFTERMATH_S = 2 * SESSION_TIMEOUT_S  # a loss belongs to the step that has caused it
REPEATS = 5
ROW = "{:<13} {:>6} {:>11} {:>18} {:>12} {:>13}  {}"


def number_in(variable: str, default: int) -> int:
    return int(os.environ.get(variable) or default)


def start_bystanders(site: Site, monitor: Monitor) -> list[Bystander]:
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        started = [pool.submit(kind, host, monitor) for host in site.hosts
                   for kind in (ZooKeeper, Consul, Dns, LockCommand)]
        for number, file in enumerate(sorted(DIRECTORY.glob("adapters/*.command"))):
            host = site.hosts[number % len(site.hosts)]
            adapter = Adapter(["setsid", *file.read_text().splitlines()], host)
            started += [pool.submit(Library, file.stem, adapter, login, host, monitor) for login in host.credentials]
    bystanders = [future.result() for future in started]
    monitor.instances.update({f"file-{host.name}": host.name for host in site.hosts})
    for bystander in bystanders:
        bystander.repeat(bystander.lookup)
    monitor.await_probes()
    monitor.await_lookups(set(monitor.instances))
    cost = monitor.take_cost()  # the first lookups may precede the registrations
    assert not cost.locks and not cost.faults, cost.findings()
    return bystanders


def change_node(admin: synod.Client) -> None:
    admin.put(CHANGING_NODE, str(time.time()), timeout=PATIENCE_S)


def list_children(admin: synod.Client, path: str) -> list[str]:
    with contextlib.suppress(synod.NotFound):
        return admin.names(path, timeout=PATIENCE_S)
    return []


def run_step(name: str, step: Callable[[Scene], None], scene: Scene, admin: synod.Client,
             has_partial_faults: bool = False) -> Cost:
    """Print its row.  The site no longer works if the cost has no count of writes."""
    monitor, began, seconds = scene.monitor, time.monotonic(), "-"
    monitor.log(f"step {name}")
    try:
        step(scene)
        seconds = f"{time.monotonic() - began:.0f} s"
        time.sleep(AFTERMATH_S)
        monitor.await_probes()
        monitor.check_writes(lambda path: list_children(admin, path))
    except Exception as error:
        monitor.log(traceback.format_exc())
        monitor.cost.faults.add(f"the step did not finish: {error}")
    cost = monitor.take_cost()
    if has_partial_faults:
        cost.excuse_kazoo()
    rest = ("?", "?", "") if cost.writes is None else (len(cost.writes), f"{cost.wait[0]:.1f} s", cost.wait[1])
    print(ROW.format(name, seconds, len(cost.locks), len(cost.instances), *rest))
    for line in cost.notes + cost.findings()[:40]:
        print(f"    {line}")
    return cost


def run_rounds(scene: Scene, admin: synod.Client) -> list[Cost]:
    """Return the costs that count.  A seed does not fix which packets are lost, so a loss must repeat to count."""
    seed, first = number_in("SEED", random.randrange(1_000_000)), number_in("FIRST", 1)
    costs, waits = [], collections.defaultdict(list)
    for number in range(first, first + number_in("ROUNDS", 10)):
        drawn = Round(seed, number, len(MEMBERS))
        print(f"SEED={seed} FIRST={number} ROUNDS=1 MEMBERS={len(MEMBERS)}: {drawn}")

        def run(name: str) -> Cost:
            cost = run_step(name, lambda _: drawn.run(scene.site, scene.monitor.log), scene, admin, True)
            for _, fault in drawn.faults:
                waits[fault.kind].append(cost.wait)
            return cost
        cost = run(f"round {number}")
        if cost.findings() and cost.writes == []:  # a lost write needs no second proof
            repeats = (run(f"  repeat {count}") for count in range(1, REPEATS + 1))
            cost = next((again for again in repeats if again.findings()), Cost(writes=[]))
            print(f"    round {number} " + ("has failed again" if cost.findings() else "has failed only once"))
        costs.append(cost)
        if cost.writes is None:
            break
    print("\nFAULT             ROUNDS  LONGEST WAIT  OF")
    for kind, each in sorted(waits.items()):
        print(f"{kind:<17} {len(each):>6} {max(each)[0]:>11.1f} s  {max(each)[1]}")
    return costs


def keep_running(_: Scene) -> None:
    namespaces = f"/proc/{os.environ['SITE_PROCESS']}/ns"
    is_root = Path("/proc/self/uid_map").read_text().split()[2] != "1"
    user = "" if is_root else f"--user={namespaces}/user --preserve-credentials "
    install(DIRECTORY / "enter", f"""#!/bin/sh
export SYNOD_CREDENTIALS='{ADMIN}' PATH='{PROGRAMS}':$PATH
[ $# != 0 ] || set -- "${{SHELL:-sh}}"
exec nsenter {user}--net={namespaces}/net --mount={namespaces}/mnt --pid={namespaces}/pid_for_children \\
    --wd='{DIRECTORY}' "$@"
""")
    (DIRECTORY / "enter").chmod(0o700)
    print(f"\nThe site keeps running.  In another terminal:\n\n    {DIRECTORY}/enter synod status\n\n"
          "Ctrl-C prints what the bystanders have lost meanwhile, and removes the site.")
    with contextlib.suppress(KeyboardInterrupt):
        signal.pause()


def rehearse(names: list[str]) -> bool:
    site, monitor = Site(Path(os.environ["RELEASE_BIN"]) if "upgrade" in names else PROGRAMS), Monitor()
    scene = Scene(site, monitor, start_bystanders(site, monitor))
    admin = synod.Client(endpoints(7400), credentials=str(ADMIN))
    monitor.repeat("administrator write", lambda: change_node(admin), pause_s=1)
    print("Bystanders:", *sorted(bystander.name for bystander in scene.bystanders))
    print(ROW.format("STEP", "TOOK", "LOCKS LOST", "INSTANCES MISSING", "WRITES LOST", "LONGEST WAIT", "OF"))
    costs: list[Cost] = []
    for name in names:
        costs += run_rounds(scene, admin) if name == "faults" else [run_step(name, STEPS[name], scene, admin)]
        if costs and costs[-1].writes is None:
            break
    if os.environ.get("KEEP", "") not in ("", "0"):
        costs.append(run_step("kept", keep_running, scene, admin))
    return not any(cost.findings() for cost in costs)


def main() -> int:
    names = os.environ.get("STEPS", "").split() or list(STEPS)
    if unknown := [name for name in names if name not in (*STEPS, "faults")]:
        print(f"there is no step {unknown[0]}; STEPS can list: {' '.join(STEPS)} faults", file=sys.stderr)
        return 2
    logging.basicConfig(filename=DIRECTORY / "kazoo.log", level=logging.INFO, format="%(asctime)s %(message)s")
    try:
        has_passed = rehearse(names)
    except (Exception, KeyboardInterrupt):
        traceback.print_exc()
        has_passed = False
    logs = Path(os.environ["SITE_LOGS"])
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    for log in DIRECTORY.glob("*.log"):
        shutil.copy(log, logs)
    for host in DistantHost.all:
        host.close()
    print(f"The site has {'passed' if has_passed else 'FAILED'}.  Its logs are in {logs}.")
    return 0 if has_passed else 1


os._exit(main())  # the probes never end
