"""Builds the blocks of docs/using/java.md into one program, in two ways, and runs each.  Started by outside.sh."""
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

SYNOD, PROJECTS, RUNNER = sys.argv[1:]
USES = ["Registration", "Discovery", "Locks", "Leader election"]
BODIES = USES + ["Nodes, transactions and leases", "Watches", "Futures and cancellation"]
PAGE = Path("docs/using/java.md").read_text()
BLOCKS = dict(re.findall(r"^#+ ([^\n]*)\n(?:(?!^#).)*?^```java\n(.*?)^```", PAGE, re.M | re.S))
INSTALL, WITHOUT_MAVEN = re.findall(r"^```sh\n(.*?)^```", PAGE, re.M | re.S)
DEPENDENCIES = re.findall(r"^```xml\n(.*?)^```", PAGE, re.M | re.S)
HOST_OPTION = re.search(r"`(-Djdk.httpclient[^`]*)`", PAGE)[1]
POM = """<project><modelVersion>4.0.0</modelVersion>
<groupId>outside</groupId><artifactId>program</artifactId><version>1</version>
<properties><maven.compiler.release>17</maven.compiler.release></properties>
<dependencies>%s</dependencies><build>%s</build></project>
"""


class Web(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write((self.headers["Host"] + self.path).encode())


def write_main(path: str) -> None:
    cases = "".join(f'case "{name}" -> {{\n{BLOCKS[name]}}}\n' for name in BODIES)
    switch = f'switch (System.getenv("SECTION")) {{\n{cases}default -> throw new AssertionError();\n}}'
    write(path, BLOCKS["Connecting"].replace("// one of the following examples", switch))


def write(path: str, text: str) -> None:
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_text(text)


def shell(script: str) -> None:
    subprocess.run(["bash", "-ec", script], check=True, env={**os.environ, "SECTION": "Locks"})


def build_from_package() -> str:
    """Return the command that runs the program."""
    write_main("Main.java")
    compile_command, run_command = WITHOUT_MAVEN.splitlines()
    shell(compile_command)
    return run_command


def build_from_clone() -> str:
    """Uses the plugins and the JUnit of the library's own build, because no others have been downloaded."""
    shell(INSTALL)
    parent = Path("synod/client/java/pom.xml").read_text()
    junit = re.search(r"<junit.version>(.*?)<", parent)[1]
    dependency = re.search(r"<dependency>.*?</dependency>", parent, re.S)[0].replace("${junit.version}", junit)
    plugins = re.findall(r"<artifactId>maven-(?:resources|compiler|dependency)-plugin<.*?</version>", parent, re.S)
    plugins = "".join(f"<plugin>{plugin}</plugin>" for plugin in plugins)
    write("pom.xml", POM % ("".join([*DEPENDENCIES, dependency]), f"<plugins>{plugins}</plugins>"))
    write_main("src/main/java/Main.java")
    write("src/test/java/MainTest.java", BLOCKS["Testing"])
    shell(f"""mvn -q test-compile dependency:copy-dependencies -DincludeScope=runtime
        java -cp '{RUNNER}/*:target/dependency/*:target/classes:target/test-classes':"$(find ../../maven -name \
        'synod-junit-*[0-9].jar')" org.junit.platform.console.ConsoleLauncher execute --fail-if-no-tests -c MainTest""")
    assert not list(Path("target/dependency").glob("*junit*")), "the application depends on JUnit"
    return "java -cp 'target/dependency/*:target/classes' Main"


def synod(*arguments: str) -> str:
    return subprocess.run([SYNOD, *arguments], capture_output=True, text=True).stdout.strip()


class Program:
    def __init__(self, command: str) -> None:
        self._command = command

    @contextlib.contextmanager
    def running(self, section: str, option: str = "") -> Iterator[subprocess.Popen]:
        command = self._command.replace("java", f"exec java {option}", 1)
        with subprocess.Popen(["bash", "-c", command], env={**os.environ, "SECTION": section},
                              stdout=subprocess.PIPE, text=True) as process:
            try:
                yield process
            finally:
                process.kill()

    def run(self, section: str, option: str = "") -> str:
        with self.running(section, option) as process:
            output = process.communicate()[0]
            assert process.returncode == 0, section
            return output


def end_leaders_session() -> None:
    contender = "/leaders/mail/" + synod("ls", "/leaders/mail")
    owner = json.loads(synod("--json", "stat", contender))["stat"]["owner"]
    subprocess.run([SYNOD, "session", "end", str(owner)], check=True)
    subprocess.run([SYNOD, "delete", "/mail"], check=True)


def check_uses(program: Program) -> None:
    with program.running("Registration") as registration:
        assert "8080" in synod("resolve", "web", "--wait", "60")
        assert program.run("Discovery", HOST_OPTION) == "web/orders\n"
        synod("service", "drain", "web", "127.0.0.1-8080")
        assert registration.wait() == 0 and synod("ls", "/services/web") == ""
    with program.running("Leader election"):
        wait_until(lambda: synod("get", "/mail") == "sent")
        end_leaders_session()
        wait_until(lambda: synod("get", "/mail") == "sent", "the program leads again")
    end_leaders_session()
    program.run("Locks")
    assert synod("get", "/report") == "done"
    subprocess.run([SYNOD, "delete", "/report"], check=True)


def check_other_blocks(program: Program) -> None:
    with program.running("Watches") as watch:
        assert watch.stdout.readline() == "[]\n"
        assert program.run("Nodes, transactions and leases") == ""
        assert "path=/app/owner, kind=CREATED" in watch.stdout.readline()
    program.run("Futures and cancellation")
    assert synod("get", "/report") == "done later"


def main() -> None:
    assert set(BLOCKS) == {"Connecting", "Testing", *BODIES}, "a block is not run"
    assert PAGE.count("```") == 2 * len([*BLOCKS, *DEPENDENCIES, INSTALL, WITHOUT_MAVEN]), "a block is not run"
    assert all(BLOCKS[use].count("\n") < 10 for use in USES), "a use takes ten lines or more"
    threading.Thread(target=http.server.HTTPServer(("127.0.0.1", 8080), Web).serve_forever, daemon=True).start()
    for build in build_from_package, build_from_clone:
        Path(PROJECTS, build.__name__).mkdir()
        os.chdir(Path(PROJECTS, build.__name__))
        program = Program(build())
        check_uses(program)
    check_other_blocks(program)


main()
