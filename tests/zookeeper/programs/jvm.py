"""Compiles and starts the Java programs of these tests.  PROFILE selects jars of pom.xml, if run.sh has them."""

import os
import pathlib
import socket
import subprocess
from collections.abc import Sequence

from environment import SOURCES, Server, debian_version
from harness import processes, run, write
from zookeeper_server import JAVA

MAVEN_JARS = os.environ.get("MAVEN_JARS", "")
JARS = ["zookeeper", "curator-recipes", "curator-x-discovery", "jackson-core", "slf4j-nop",
        "netty-resolver", "netty-codec", "netty-transport-native-unix-common"]  # for TLS; Debian's manifest lacks them
HOST_ADDRESS, HOST_NAME = "10.77.0.1", "shop-host.example"


def class_path(profile: str = "zookeeper", debian_jars: Sequence[str] = JARS) -> str:
    if MAVEN_JARS:
        return f".:{MAVEN_JARS}/{profile}/*"
    return ":".join([".", *(f"/usr/share/java/{name}.jar" for name in debian_jars)])


def jar_version(profile: str, artifact: str) -> str:
    jar, = pathlib.Path(MAVEN_JARS, profile).glob(f"{artifact}-[0-9]*.jar")
    return jar.stem


def client_version(artifact: str, debian_package: str) -> str:
    return jar_version("zookeeper", artifact) if MAVEN_JARS else debian_version(debian_package)


def compile_class(name: str, profile: str = "zookeeper") -> None:
    run("javac", *(f"-J{option}" for option in JAVA[1:]), "-nowarn", "-proc:none", "-cp", class_path(profile),
        "-d", ".", str(SOURCES / f"{name}.java"))


def key_store(server: Server) -> str:
    write("client.pem", run("cat", f"{server.credentials}/program.key", f"{server.credentials}/program.crt"))
    return "client.pem"


def java_command(server: Server, profile: str = "zookeeper") -> list[str]:
    """Return the command line up to the name of the class."""
    command = [*JAVA, "-cp", class_path(profile)]
    if not server.credentials:
        return command
    tls = {"client.secure": "true", "clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
           "ssl.keyStore.location": key_store(server), "ssl.trustStore.type": "PEM",
           "ssl.trustStore.location": f"{server.credentials}/members.crt"}
    return [*command, *(f"-Dzookeeper.{name}={value}" for name, value in tls.items())]


def java_options(properties: dict[str, str]) -> list[str]:
    return [f"-D{name}={value}" for name, value in properties.items()]


def name_host() -> str:
    """Give this network namespace an address and a name for frameworks to register.  Returns an option of Java."""
    run("ip", "address", "add", f"{HOST_ADDRESS}/32", "dev", "lo")
    write("hosts", f"127.0.0.1 localhost\n{HOST_ADDRESS} {HOST_NAME} {socket.gethostname()}\n")
    return "-Djdk.net.hosts.file=hosts"


class Dialog:
    """A program that answers each line of input with one line.  Its errors go to NAME.log."""

    def __init__(self, name: str, *command: str) -> None:
        with open(f"{name}.log", "a") as log:
            self.process = subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                            stderr=log)
        processes.append(self.process)

    def ask(self, command: str) -> str:
        assert self.process.stdin and self.process.stdout
        print(command, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline()
        assert answer, f"the Java program has failed at `{command}`"
        return answer.strip()
