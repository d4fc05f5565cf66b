"""The installed manylinux wheel with TLS, where the system's libraries are absent and where they are loaded too."""

import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from synod.testing import Ensemble

LIBRARIES = ("libssl.so.3", "libcrypto.so.3", "libcjson.so.1", "libxxhash.so.0")

# Replaces the directory of the system's libraries by one that links to all others, and empties OpenSSL's directories.
BARE_MACHINE = """
set -eu
system=$(dirname "$(realpath "$(cc -print-file-name=libssl.so.3)")")
mkdir original kept
mount --bind "$system" original
ls "$system" | grep -Ev '^(lib(ssl|crypto|cjson|xxhash|msgpack|nng|curl|zstd|synod)|ossl-modules|engines-)' |
    sed "s|^|$PWD/original/|" | xargs ln -s -t kept
mount --bind kept "$system"
for directory in /usr/lib/ssl /etc/ssl; do mount -t tmpfs none $directory; done
mkdir /etc/ssl/certs
cp "$AUTHORITY" /etc/ssl/certs/ca-certificates.crt
exec "$@"
"""

USE_SYNOD = """
import synod
with synod.Client() as client, client.lock("/lock") as lock, client.register("web", "127.0.0.1", 80):
    client.put("/colour", "blue", guard=lock)
    assert client.get("/colour").data == b"blue" and len(client.names("/services/web")) == 1
"""

USE_SSL = """
import os, socket, ssl
context = ssl.create_default_context(cafile=os.environ["AUTHORITY"])
host, port = os.environ["SYNOD_ENDPOINTS"].split(":")
with context.wrap_socket(socket.create_connection((host, int(port))), server_hostname=host) as connection:
    assert connection.version() == "TLSv1.3"
"""

LOAD_GLOBALLY = f"import ctypes\nfor name in {LIBRARIES}: ctypes.CDLL(name, ctypes.RTLD_GLOBAL)\n"

ASSERT_ABSENT = f"""
import ctypes
for name in {LIBRARIES}:
    try:
        ctypes.CDLL(name)
    except OSError:
        continue
    raise AssertionError(name + " is still installed")
"""

USE_SYSTEM_CAS = """
import os, synod
admin = os.path.dirname(os.environ["SYNOD_CREDENTIALS"]) + "/admin"
synod.Client(tls=synod.Tls(None, admin + ".crt", admin + ".key")).get("/")
"""


@pytest.fixture(scope="module")
def environment() -> Iterator["dict[str, str]"]:
    with Ensemble(secure=True) as ensemble:
        variables = {**ensemble.environment(), "AUTHORITY": ensemble.authority}
        yield {name: value for name, value in variables.items() if not name.startswith("SSL_CERT_")}


def run_bare(source: str, environment: "dict[str, str]", directory: Path) -> "subprocess.CompletedProcess[str]":
    unshare = ["unshare", "--mount", *(["--map-root-user"] if os.geteuid() else [])]
    return subprocess.run([*unshare, "sh", "-c", BARE_MACHINE, "sh", sys.executable, "-c", source], cwd=directory,
                          env=environment, stderr=subprocess.PIPE, text=True, timeout=120, check=False)


def test_bare_machine(environment: "dict[str, str]", tmp_path: Path) -> None:
    result = run_bare(ASSERT_ABSENT + USE_SYNOD + USE_SYSTEM_CAS, environment, tmp_path)
    assert result.returncode == 0, result.stderr


def test_bare_machine_trusts_only_the_cas_in_ssl_cert_file(environment: "dict[str, str]", tmp_path: Path) -> None:
    result = run_bare(USE_SYSTEM_CAS, {**environment, "SSL_CERT_FILE": os.devnull}, tmp_path)
    assert "synod.Untrusted" in result.stderr


@pytest.mark.parametrize("parts", [(USE_SSL, USE_SYNOD, USE_SSL), (USE_SYNOD, USE_SSL, USE_SYNOD),
                                   (LOAD_GLOBALLY, USE_SSL, USE_SYNOD, USE_SSL)], ids=["after", "before", "global"])
def test_beside_the_systems_openssl(environment: "dict[str, str]", parts: "tuple[str, ...]") -> None:
    subprocess.run([sys.executable, "-c", "".join(parts)], env=environment, timeout=120, check=True)
