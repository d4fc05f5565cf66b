"""An application's tests, which tests/packaging/pip/run.sh runs and type-checks against each installation."""

import asyncio
import importlib.metadata
import os
import re
import sys
from typing import TYPE_CHECKING

import synod
import synod.aio
from synod.testing import Ensemble

if TYPE_CHECKING:
    # --strict reports an unused ignore, so this passes only if mypy sees the package's types.
    synod.Client().get(7)  # type: ignore[arg-type]


def test_blocking(synod_client: synod.Client) -> None:
    revision: int = synod_client.put("/colour", "blue")
    assert revision > 0 and synod_client.get("/colour").data == b"blue"


def test_asyncio(synod_ensemble: Ensemble) -> None:
    async def main() -> None:
        async with synod_ensemble.aio_client() as client:
            await client.put("/colour", "red")
            assert (await client.get("/colour")).data == b"red"

    asyncio.run(main())


def test_the_library_comes_from_the_environment() -> None:
    with open("/proc/self/maps") as maps:
        files = set(re.findall(r"/.*/(?:lib)?synod\.so[^/\n]*$", maps.read(), re.MULTILINE))
    assert len(files) == 1 and all(file.startswith(os.path.realpath(sys.prefix) + "/") for file in files), files


def test_version(synod_ensemble: Ensemble) -> None:
    assert importlib.metadata.version("synod") == synod_ensemble.run("version").split()[-1]
