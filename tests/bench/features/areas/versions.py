"""Stored versions: what a write costs outside and inside a scope, and what old reads and rollbacks cost."""
import itertools

from harness import CONSTANT, LINEAR, Run, client, command, fill, job, main

VALUE = bytes(256)
NODES = 1000
ROW_BYTES = 400  # less than one version of VALUE is charged


def keep(run: Run, path: str, size: int | str) -> None:
    command("versions", "keep", path, "--bytes", size)
    run.callback(command, "versions", "keep", path, "--bytes", 0)


def write_history(top: str, versions: int) -> list[str]:
    """Write that many versions, at most 50 of each node, and return the paths."""
    paths = [f"{top}/{number}" for number in range(min(versions, max(NODES, versions // 50)))]
    for _ in range(versions // len(paths) + 1):
        fill(paths, VALUE)
    return paths


def measure_writes(run: Run, paths: list[str]) -> None:
    """The writes come in transactions of 100, so that the namespace's part of their cost shows."""
    writes = [("put", path, VALUE) for path in paths]
    batches = itertools.cycle(writes[first:first + 100] for first in range(0, NODES, 100))
    run.repeat(lambda: client().transact(next(batches)), 100)


@job("write outside a scope", "versions", (1000, 10000, 100000), CONSTANT, through=["Python"])
def write_outside(run: Run) -> None:
    if "rollback" in command("help"):  # a baseline may have no stored versions
        keep(run, f"{run.path}/kept", run.size * ROW_BYTES)
    write_history(f"{run.path}/kept", run.size)
    measure_writes(run, write_history(f"{run.path}/plain", NODES))


@job("write in a full scope", "versions", (1000, 10000, 100000), CONSTANT, through=["Python"])
def write_inside(run: Run) -> None:
    keep(run, f"{run.path}/kept", run.size * ROW_BYTES)
    measure_writes(run, write_history(f"{run.path}/kept", run.size))


@job("read one old value", "versions", (1000, 10000, 100000), CONSTANT, through=["Python", "command"])
def read_old_value(run: Run) -> None:
    keep(run, run.path, "1G")
    path = f"{run.path}/0"
    revision = client().put(path, b"old")
    write_history(run.path, run.size)
    if run.through == "command":
        run.repeat(lambda: command("get", path, "--at", revision))
    else:
        run.repeat(lambda: client().get_at(path, revision))


@job("roll back a recursive delete", "nodes", (10, 500, 5000), LINEAR, through=["command"])
def roll_back(run: Run) -> None:
    keep(run, run.path, "1G")
    top = f"{run.path}/tree"
    fill((f"{top}/{number}" for number in range(run.size)), VALUE)
    revision = client().put(top)

    def delete() -> None:
        client().delete(top, recursive=True)
        command("diff", top, "--from", revision, "--quiet")  # waits until the versions are stored

    run.repeat(lambda: command("rollback", top, "--to", revision, "--quiet"), reset=delete)


main()
