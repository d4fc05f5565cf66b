"""Installs synod-client in both ways of docs/using/typescript.md, and runs its blocks.  Started by outside.sh."""
import contextlib
import http.server
import json
import os
import re
import subprocess
import sys
import threading
from pathlib import Path
from typing import Iterator

from waiting import wait_until

SYNOD, TOOLS, DIRECTORY = sys.argv[1:]
USES = ["Registration", "Discovery", "Locks", "Leader election"]
BODIES = USES + ["Nodes, transactions and leases", "Watches"]


class Web(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write((self.headers["Host"] + self.path).encode())

    def log_message(self, *_: object) -> None:
        pass


def read_page() -> tuple[dict[str, str], list[str]]:
    """Return the programs by file name, and the ways to install the package."""
    page = Path("docs/using/typescript.md").read_text()
    blocks = dict(re.findall(r"^#+ ([^\n]*)\n(?:(?!^#).)*?^```ts\n(.*?)^```", page, re.M | re.S))
    commands, (script,) = (re.findall(rf"^```{kind}\n(.*?)^```", page, re.M | re.S) for kind in ("sh", "js"))
    assert set(blocks) == {"Connecting", "Testing", *BODIES}, "a block is missing"
    assert page.count("```") == 2 * len([*blocks, *commands, script]), "a block is not run"
    assert all(blocks[use].count("\n") < 10 for use in USES), "a use takes ten lines or more"
    programs = {f"{name}.mts": blocks["Connecting"] + blocks[name] for name in BODIES}
    return {**programs, "Testing.cts": blocks["Testing"], "script.cjs": script}, commands


def build(programs: dict[str, str], commands: str, checks_types: bool) -> None:
    Path("package.json").write_text("{}")
    subprocess.run(["bash", "-ec", commands], check=True)
    assert not list(Path("node_modules").rglob("*.node")), "a dependency has native code"
    assert "hasInstallScript" not in Path("package-lock.json").read_text()
    for name, text in programs.items():
        Path(name).write_text(text)
    options = f"--strict --target es2022 --lib es2022 --module node16 --typeRoots {TOOLS}/@types".split()
    options += [] if checks_types else ["--noCheck"]
    subprocess.run([f"{TOOLS}/.bin/tsc", *options, *(name for name in programs if name.endswith("ts"))], check=True)


def synod(*arguments: str) -> str:
    return subprocess.run([SYNOD, *arguments], capture_output=True, text=True).stdout.strip()


@contextlib.contextmanager
def running(program: str) -> Iterator[subprocess.Popen]:
    with subprocess.Popen(["node", program], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def finish(process: subprocess.Popen, expected: str = "") -> None:
    output = process.communicate(timeout=120)[0]
    assert process.returncode == 0 and re.fullmatch(expected, output, re.S), output


def run(program: str, expected: str = "") -> None:
    with running(program) as process:
        finish(process, expected)


def check_discovery() -> None:
    with running("Registration.mjs") as registration:
        assert "8080" in synod("resolve", "web", "--wait", "60")
        run("Discovery.mjs", "200 web/orders\n")
        synod("service", "drain", "web", "127.0.0.1-8080")
        finish(registration)
        assert synod("ls", "/services/web") == ""


def end_leader() -> None:
    contender = "/leaders/mail/" + synod("ls", "/leaders/mail")
    owner = json.loads(synod("--json", "stat", contender))["stat"]["owner"]
    subprocess.run([SYNOD, "session", "end", str(owner)], check=True)
    subprocess.run([SYNOD, "delete", "/mail"], check=True)


def check_election() -> None:
    with running("Leader election.mjs"):
        wait_until(lambda: synod("get", "/mail") == "sent", "the program leads")
        end_leader()
        wait_until(lambda: synod("get", "/mail") == "sent", "the program leads again")
    end_leader()


def check_other_blocks() -> None:
    with running("Watches.mjs") as watch:
        assert watch.stdout.readline() == "state of 0 nodes\n"
        run("Nodes, transactions and leases.mjs")
        assert [watch.stdout.readline() for _ in range(2)] == ["/app created\n", "/app/owner created\n"]
    run("Testing.cjs", ".*pass 1\n.*")


def main() -> None:
    programs, ways = read_page()
    threading.Thread(target=http.server.HTTPServer(("127.0.0.1", 8080), Web).serve_forever, daemon=True).start()
    for number, commands in enumerate(ways):
        os.chdir(DIRECTORY)
        os.mkdir(f"project{number}")
        os.chdir(f"project{number}")
        build(programs, commands, checks_types=number == 0)
        run("script.cjs", "hello\n")
        check_discovery()
        run("Locks.mjs")
        assert synod("get", "/report") == "done"
        synod("delete", "/report")
        check_election()
    check_other_blocks()


main()
