"""Builds the site, runs the steps, and prints one row for each.  run.sh starts it."""

from __future__ import annotations

import concurrent.futures
import contextlib
import logging
import os
import shutil
import signal
import sys
import time
import traceback
from pathlib import Path
from typing import Callable

import synod
from bystanders import SESSION_TIMEOUT_S, Bystander, Consul, Dns, Library, ZooKeeper
from machines import ADMIN, DIRECTORY, PATIENCE_S, PROGRAMS, DistantHost, Site, endpoints, install
from monitor import Monitor
from procedures import STEPS, Scene
from protocol import Adapter

AFTERMATH_S = 2 * SESSION_TIMEOUT_S  # a loss belongs to the step that has caused it
ROW = "{:<13} {:>6} {:>11} {:>18} {:>12} {:>13}  {}"


def start_bystanders(site: Site, monitor: Monitor) -> list[Bystander]:
    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        started = [pool.submit(kind, host, monitor) for host in site.hosts for kind in (ZooKeeper, Consul, Dns)]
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


def list_children(admin: synod.Client, path: str) -> list[str]:
    with contextlib.suppress(synod.NotFound):
        return admin.names(path, timeout=PATIENCE_S)
    return []


def run_step(name: str, step: Callable[[Scene], None], scene: Scene, admin: synod.Client) -> tuple[bool, bool]:
    """Print its row.  Return whether it has cost nothing, and whether the site still works."""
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
    rest = ("?", "?", "") if cost.writes is None else (len(cost.writes), f"{cost.wait[0]:.1f} s", cost.wait[1])
    print(ROW.format(name, seconds, len(cost.locks), len(cost.instances), *rest))
    for finding in cost.findings()[:40]:
        print(f"    {finding}")
    return not cost.findings(), cost.writes is not None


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
    site, monitor = Site(), Monitor()
    scene = Scene(site, monitor, start_bystanders(site, monitor))
    admin = synod.Client(endpoints(7400), credentials=str(ADMIN))
    print("Bystanders:", *sorted(bystander.name for bystander in scene.bystanders))
    print(ROW.format("STEP", "TOOK", "LOCKS LOST", "INSTANCES MISSING", "WRITES LOST", "LONGEST WAIT", "OF"))
    has_passed = True
    for name in names:
        is_free, still_works = run_step(name, STEPS[name], scene, admin)
        has_passed &= is_free
        if not still_works:
            break
    if os.environ.get("KEEP", "") not in ("", "0"):
        has_passed &= run_step("kept", keep_running, scene, admin)[0]
    return has_passed


def main() -> int:
    names = os.environ.get("STEPS", "").split() or list(STEPS)
    if unknown := [name for name in names if name not in STEPS]:
        print(f"there is no step {unknown[0]}; STEPS can list: {' '.join(STEPS)}", file=sys.stderr)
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
