"""Builds the blocks of docs/using/java.md into one program, in two ways, and runs each.  Started by outside.sh."""
import contextlib
import os
import re
import signal
import socket
import subprocess
import sys
import zipfile
from pathlib import Path

from manual_page import BODIES, Page, Program, start_web_server, synod
from waiting import wait_until
from zone_example import check_zones
from zone_failures import check_zone_failures

PROJECTS, RUNNER = sys.argv[2:]
SECTIONS = [*BODIES, "Futures and cancellation", "Shutting down"]
PAGE = Page("docs/using/java.md", "java", [*SECTIONS, "Metrics"], ["sh", "xml", "kotlin"])  # kotlin.sh runs the last
BLOCKS, DEPENDENCIES, (INSTALL, WITHOUT_MAVEN) = PAGE.blocks, PAGE.others["xml"], PAGE.others["sh"]
OPTIONS = " ".join(re.findall(r"`(-D(?:jdk.httpclient|msgpack)[^`]*)`", PAGE.text))
POM = """<project><modelVersion>4.0.0</modelVersion>
<groupId>outside</groupId><artifactId>program</artifactId><version>1</version>
<properties><maven.compiler.release>25</maven.compiler.release></properties>
<dependencies>%s</dependencies><build>%s</build></project>
"""
METRICS = """import io.micrometer.core.instrument.*;
class Meters {
    public static void main(String[] arguments) throws Exception {
        try (var client = synod.SynodClient.connect()) {
            var registry = new io.micrometer.core.instrument.simple.SimpleMeterRegistry();
            var candidate = client.lead("/leaders/metered", null, term -> Thread.sleep(Long.MAX_VALUE));
            %s
            while (registry.get("mail.leading").gauge().value() != 1) Thread.sleep(20);
            System.out.println(registry.get("synod.locks.lost").functionCounter().count());
        }
    }
}
"""
BLOCKS["Zones and retries"] += "for (;; Thread.sleep(20)) System.out.println(items.call());\n"


def write_main(path: str) -> None:
    cases = "".join(f'case "{name}" -> {{\n{BLOCKS[name]}}}\n' for name in SECTIONS)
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
    check_module_path()
    return run_command


def check_module_path() -> None:
    write("shop/Main.java", "package shop;\n" + Path("Main.java").read_text())
    requires = re.search(r"`(requires [^`]*)`", PAGE.text)[1]
    write("shop/module-info.java", "module shop { requires jdk.httpserver; %s }" % requires)
    shell('javac -p "$JARS" -d modules shop/*.java')
    shell('java -p "$JARS:modules" -m shop/shop.Main')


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


def check_artifacts() -> None:
    installed, = Path(PROJECTS, "../maven").rglob("synod-client")
    for pattern, name in [("*[0-9].jar", "META-INF/LICENSE"), ("*[0-9].jar", "META-INF/README.md"),
                          ("*-sources.jar", "synod/SynodClient.java"),
                          ("*-javadoc.jar", "synod/synod/SynodClient.html")]:
        assert name in zipfile.ZipFile(next(installed.glob("*/" + pattern))).namelist(), name


def check_sigterm(program: Program) -> None:
    def refuses_requests() -> bool:
        with socket.create_connection(("127.0.0.1", 8081)) as probe, contextlib.suppress(ConnectionError):
            probe.sendall(b"GET / HTTP/1.0\r\n\r\n")
            return not probe.recv(100).startswith(b"HTTP")
        return True

    with program.running("Shutting down") as server:
        assert "8081" in synod("resolve", "uploads", "--wait", "60")
        with socket.create_connection(("127.0.0.1", 8081)) as upload:
            upload.sendall(b"POST / HTTP/1.1\r\nHost: uploads\r\nContent-Length: 2\r\n\r\na")
            assert not refuses_requests()
            server.send_signal(signal.SIGTERM)
            wait_until(lambda: "draining" in synod("get", "/services/uploads/127.0.0.1-8081"), "the server drains")
            wait_until(refuses_requests, "the server takes no new requests")
            upload.sendall(b"b")
            assert upload.recv(100).startswith(b"HTTP/1.1 204")
        assert server.communicate(timeout=120)[0] == ""
        assert synod("ls", "/services/uploads") == ""


def main() -> None:
    start_web_server()
    for build in build_from_package, build_from_clone:
        Path(PROJECTS, build.__name__).mkdir()
        os.chdir(Path(PROJECTS, build.__name__))
        command = build().replace("java", f"exec env -u JAVA_TOOL_OPTIONS java $JAVA_TOOL_OPTIONS {OPTIONS}", 1)
        program = Program(lambda _: ["bash", "-c", command])
        program.check_uses("web/orders\n")
    with program.running("Watches") as watch:
        assert watch.stdout.readline() == "[]\n"
        program.run("Nodes, transactions and leases")
        assert "path=/app/owner, kind=CREATED" in watch.stdout.readline()
    program.run("Futures and cancellation")
    assert synod("get", "/report") == "done later"
    program.check_cache("none", "db1")
    check_zones(program, "Zones and retries")
    check_zone_failures(program, "Zones and retries")
    write("Meters.java", METRICS % BLOCKS["Metrics"])
    meters = ["java", "-cp", f"target/dependency/*:{RUNNER}/metrics/*", "Meters.java"]
    Program(lambda _: meters).run("Metrics", ".*\n0.0\n")
    check_sigterm(program)
    check_artifacts()


main()
