import re

import pytest

from cluster import Cluster
from installation import Installation
from network import GATEWAY, Network
from runtime import Image
from support import run


@pytest.fixture(scope="session")
def network():
    return Network()


@pytest.fixture(scope="session")
def image(tmp_path_factory):
    return Image(tmp_path_factory.mktemp("image"))


@pytest.fixture(scope="module")
def installed(request, tmp_path_factory, image, network):
    directory = tmp_path_factory.mktemp("cluster")
    # Clients in this mount namespace resolve names as those in a pod do.
    (directory / "resolv.conf").write_text(f"nameserver {GATEWAY}\n{Cluster.resolver_options('default')}")
    run("mount", "--bind", directory / "resolv.conf", "/etc/resolv.conf")
    cluster = Cluster(directory, image, network, getattr(request.module, "SPEED", 1))
    yield Installation(cluster)
    cluster.close()


@pytest.fixture
def site(installed):
    if not (installed.directory / "ensemble").exists():
        installed.follow("Installing")
        installed.synod("put", "/kept", "value")
    yield installed
    assert not installed.cluster.errors, installed.cluster.errors[0]


@pytest.fixture(autouse=True)
def logs(image):
    """Print the ends of the newest logs, which pytest shows after a failure, and fail on a sanitizer's report."""
    yield
    for name, container in {container.name: container for container in image.containers}.items():
        print(f"---- {name}", *container.log().splitlines()[-12:], sep="\n")
    for container in image.containers:
        assert not re.search(r"Sanitizer|: runtime error: ", container.log()), container.log()
