"""Builds the blocks of docs/using/go.md into one program and runs each.  Started by outside.sh."""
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

MODULE, SYNOD, PROJECT = sys.argv[1:]
USES = ["Registration", "Discovery", "Locks", "Leader election"]
BODIES = USES + ["Nodes, transactions and leases", "Watches"]
RUN = """package main
import ("context"; "log"; "net/http"; "os"; "time"; synod "%s")
func handle(response *http.Response, err error) error {
    if err == nil { log.Print(response.Status) }
    return err
}
func run(ctx context.Context, client *synod.Client) error {
    switch os.Getenv("SECTION") {\n%s}
    panic("no such section")
}
"""


class Web(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200, self.headers["Host"] + self.path)
        self.end_headers()


def read_blocks() -> dict[str, str]:
    page = Path("docs/using/go.md").read_text()
    blocks = dict(re.findall(r"^#+ ([^\n]*)\n(?:(?!^#).)*?^```\w+\n(.*?)^```", page, re.M | re.S))
    assert set(blocks) == {"Go", "Connecting", "Testing", *BODIES} and page.count("```") == 2 * len(blocks), \
        "a block is not run"
    assert all(blocks[use].count("\n") < 10 for use in USES), "a use takes ten lines or more"
    return blocks


def build(blocks: dict[str, str]) -> None:
    Path("main.go").write_text(blocks["Connecting"])
    Path("run.go").write_text(RUN % (MODULE, "".join(f'case "{name}":\n{blocks[name]}' for name in BODIES)))
    Path("run_test.go").write_text(
        f'package main\nimport ("context"; "testing"; "{MODULE}/synodtest")\n{blocks["Testing"]}')
    subprocess.run(["bash", "-ec", f"go mod init program\n{blocks['Go']}go build\nSECTION=Locks go test -vet=off"],
                   check=True)


def synod(*arguments: str) -> str:
    return subprocess.run([SYNOD, *arguments], capture_output=True, text=True).stdout.strip()


@contextlib.contextmanager
def running(section: str) -> Iterator[subprocess.Popen]:
    with subprocess.Popen("./program", env={**os.environ, "SECTION": section}, stderr=subprocess.PIPE,
                          text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def run(section: str, expected_log: str = "") -> None:
    with running(section) as process:
        log = process.communicate()[1]
        assert process.returncode == 0 and re.fullmatch(expected_log, log), log


def check_discovery() -> None:
    threading.Thread(target=http.server.HTTPServer(("127.0.0.1", 8080), Web).serve_forever, daemon=True).start()
    with running("Registration") as registration:
        assert "8080" in synod("resolve", "web", "--wait", "60")
        run("Discovery", ".* 200 web/orders\n")
        synod("service", "drain", "web", "127.0.0.1-8080")
        assert registration.communicate()[1] == "" and synod("ls", "/services/web") == ""


def check_election() -> None:
    with running("Leader election"):
        wait_until(lambda: synod("get", "/mail") == "sent")
        contender = "/leaders/mail/" + synod("ls", "/leaders/mail")
        owner = json.loads(synod("--json", "stat", contender))["stat"]["owner"]
        subprocess.run([SYNOD, "session", "end", str(owner)], check=True)
        subprocess.run([SYNOD, "delete", "/mail"], check=True)
        wait_until(lambda: synod("get", "/mail") == "sent", "the program leads again")


def main() -> None:
    blocks = read_blocks()
    os.chdir(PROJECT)
    build(blocks)
    check_discovery()
    check_election()
    run("Locks")
    assert synod("get", "/report") == "done"
    with running("Watches") as watch:
        assert "true [] []" in watch.stderr.readline()
        run("Nodes, transactions and leases")
        assert "/app/owner created" in watch.stderr.readline()


main()
