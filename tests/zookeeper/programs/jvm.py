"""Compiles and starts the Java programs of these tests."""

from environment import SOURCES
from harness import run
from zookeeper_server import JAVA

JARS = ["zookeeper", "curator-recipes", "curator-x-discovery", "jackson-core", "slf4j-nop",
        "netty-resolver", "netty-codec", "netty-transport-native-unix-common"]  # for TLS; Debian's manifest lacks them
CLASS_PATH = ":".join([".", *(f"/usr/share/java/{name}.jar" for name in JARS)])


def compile_class(name):
    run("javac", *(f"-J{option}" for option in JAVA[1:]), "-nowarn", "-proc:none", "-cp", CLASS_PATH, "-d", ".",
        str(SOURCES / f"{name}.java"))


def java_command(server):
    """Return the command line up to the name of the class."""
    if not server.credentials:
        return [*JAVA, "-cp", CLASS_PATH]
    with open("client.pem", "w") as store:
        store.write(run("cat", f"{server.credentials}/program.key", f"{server.credentials}/program.crt"))
    tls = {"client.secure": "true", "clientCnxnSocket": "org.apache.zookeeper.ClientCnxnSocketNetty",
           "ssl.keyStore.location": "client.pem", "ssl.trustStore.type": "PEM",
           "ssl.trustStore.location": f"{server.credentials}/members.crt"}
    return [*JAVA, "-cp", CLASS_PATH, *(f"-Dzookeeper.{name}={value}" for name, value in tls.items())]
