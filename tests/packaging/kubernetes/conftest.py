import pytest

import cluster
from installation import Installation
from support import attempt


@pytest.fixture(scope="session")
def manifests():
    return Installation()


@pytest.fixture
def site(manifests):
    if not (manifests.directory / "ensemble").exists():
        manifests.install()
    return manifests


@pytest.fixture(autouse=True)
def logs():
    """Print the pods, the latest events and the ends of the logs, which pytest shows after a failure."""
    yield
    print(attempt("kubectl", "-n", "synod", "get", "pods", "-o", "wide").stdout)
    print(*attempt("kubectl", "-n", "synod", "events").stdout.splitlines()[-30:], sep="\n")
    for pod in cluster.items("pods"):
        name = pod["metadata"]["name"]
        print(f"---- {name}", *cluster.Pod(name).log().splitlines()[-20:], sep="\n")
