import re

import pytest

from network import Network
from runtime import Image


@pytest.fixture(scope="session")
def network():
    return Network()


@pytest.fixture(scope="session")
def image(tmp_path_factory):
    return Image(tmp_path_factory.mktemp("image"))


@pytest.fixture(autouse=True)
def logs(image):
    """Print the ends of the newest logs, which pytest shows after a failure, and fail on a sanitizer's report."""
    yield
    for name, container in {container.name: container for container in image.containers}.items():
        print(f"---- {name}", *container.log().splitlines()[-12:], sep="\n")
    for container in image.containers:
        assert not re.search(r"Sanitizer|: runtime error: ", container.log()), container.log()
