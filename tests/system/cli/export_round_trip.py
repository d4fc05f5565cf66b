"""The property of export_round_trip.sh.  Trees are written and read without the command under test."""
import os
import random
import subprocess
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from driver import DIRECTORY, Api, case, run
from synod import Client

PROGRAM = os.environ["SYNOD_BIN"] + "/synod"
SEED, TREES = int(os.environ.get("SEED", "1")), int(os.environ.get("TREES", "24"))
CONSUL = Api("one")

NAMES = ["a", "b", "A", "a b", " a", "a ", "-r", "#", "*", "%41", "a\\b", "a:b", "\u00e9", "e\u0301", "\u65e5\u672c",
         ".env", "...", "..data", ".git", ".gitignore", ".gitmodules", ".synod-data", ".synod-node", ".synod-=",
         ".synod-=a", ".synod-=long-0", "n" * 255, "n" * 256, "." * 247, "." * 248, "." * 255, "!flags", "!lock"]
VALUES = [None, None, b"", b"x", b"line\r\n", b"\0", b"\xff\xfe\0", b"\xef\xbb\xbfmark", b"kind: ttl\n",
          bytes(range(256)) * 40]
LFS_POINTER = b"version https://git-lfs.github.com/spec/v1\noid sha256:0\nsize 1\n"
OPEN = (("world", "anyone", "cdrwa"),)
LOCAL, READABLE = ("ip", "127.0.0.0/8", "cdrwa"), ("world", "anyone", "r")  # the gateway proves no address
ACLS = [OPEN] * 4 + [(LOCAL, READABLE), (READABLE, ("digest", "a n#:c2VjcmV0", "rw"), LOCAL)]
KINDS = {0: "persistent", 3: "container"}
FLAGS = [0] * 4 + [1, 42, 2**64 - 1]


class Node(NamedTuple):
    data: bytes | None
    acl: tuple[tuple[str, str, str], ...]
    flags: int
    kind: str


Tree = dict[str, Node]  # by the path below the top, parents first


def generate(chance: random.Random, path: str = "") -> Iterator[tuple[str, Node]]:
    """A few nodes are ones that a sync must refuse."""
    data = LFS_POINTER if chance.random() < 0.005 else chance.choice(VALUES)
    kind = "container" if chance.random() < 0.005 else "persistent"
    is_key = data is not None and kind == "persistent" and "!" not in path
    yield path, Node(data, chance.choice(ACLS), chance.choice(FLAGS) if is_key else 0, kind)
    for name in chance.sample(NAMES, chance.randint(0 if path else 1, (6, 3, 2, 0)[path.count("/")])):
        yield from generate(chance, f"{path}/{name}")


def write(client: Client, top: str, tree: Tree) -> None:
    for path, node in tree.items():
        client.create(top + path, node.data, kind=node.kind)
        if node.flags:
            CONSUL.put(f"kv{urllib.parse.quote(top + path)}?flags={node.flags}", text="true")
            client.put(top + path, node.data)
    for path, node in tree.items():
        client.set_acl(top + path, list(node.acl))


def read(client: Client, top: str) -> Tree:
    status, _, _ = CONSUL.request("GET", f"kv{top}?keys")
    flags = {"/" + key["Key"]: key["Flags"] for key in CONSUL.get(f"kv{top}?recurse")} if status == 200 else {}
    tree, paths = {}, [""]
    for path in paths:
        node = client.get(top + path)
        acl = tuple(client.get_acl(top + path))
        tree[path] = Node(node.data, acl, flags.get(top + path, 0), KINDS[node.stat.kind])
        paths += [f"{path}/{child.path}" for child in client.list(top + path) if child.path != ".synod-sync"]
    return tree


def expect(client: Client, top: str, tree: Tree) -> None:
    found = read(client, top)
    assert found == tree, (top, sorted(found.items() ^ tree.items(), key=lambda item: item[0])[:4])


def fails(*words: str | Path) -> str:
    """Return the command's message if it fails, or else an empty string."""
    done = subprocess.run([PROGRAM, "-q", *words], capture_output=True, text=True, check=False)
    assert done.returncode in (0, 1) and (done.returncode == 0 or done.stderr), done
    return done.stderr if done.returncode else ""


def drop_empty_directories(top: Path) -> None:
    """Do what a commit and a checkout would."""
    for directory, _, _ in os.walk(top, topdown=False):
        if not os.listdir(directory):
            os.rmdir(directory)


@case
def a_synchronized_export_is_the_same_tree_or_a_command_fails() -> None:
    """All trees go to one path, so each sync also has to remove the nodes, ACLs and flags of the last one."""
    copy: Tree = {}
    successes = 0
    with Client() as client:
        for seed in range(SEED, SEED + TREES):
            tree, top, files = dict(generate(random.Random(seed))), f"/tree-{seed}-", DIRECTORY / f"export-{seed}"
            print("seed", seed)
            write(client, top, tree)
            expect(client, top, tree)
            problem = fails("export", top, files)
            drop_empty_directories(files)
            problem = problem or fails("import", "--sync", "--force", files, "/copy")
            if problem:
                print(problem)
                assert any(node.data == LFS_POINTER or node.kind != "persistent" for node in tree.values())
            else:
                copy = tree
                successes += 1
                assert not fails("import", "--sync", "--dry-run", files, "/copy")
            if copy:
                expect(client, "/copy", copy)
            assert not fails("import", files, f"/plain-{seed}-")
            expect(client, f"/plain-{seed}-", tree)
    assert successes >= TREES * 2 // 3, successes


run()
