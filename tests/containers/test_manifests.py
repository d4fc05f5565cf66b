"""Renders the manifests as an upgrade does.  A tool that prunes deletes every object that is no longer rendered."""
import pathlib
import re
import shutil

import pytest
import yaml

from support import SOURCE, attempt, run

# The manifests first appeared in 0.3.0.
RELEASES = dict(re.findall(r"^declare_release (?!0\.[12]\.)(\S+) \d+ (\w+)$",
                           (SOURCE / "tests/support/released.sh").read_text(), re.M))


def render(directory: pathlib.Path) -> dict[tuple[str, str, str], dict[str, dict[str, str]]]:
    """Return the metadata of each object by kind, namespace and name.  A ConfigMap's name ends in a hash."""
    for name in re.findall(r"- (ensemble/\S+)", (directory / "kustomization.yaml").read_text()):
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).touch()
    objects = {}
    for item in yaml.safe_load_all(run("kubectl", "kustomize", directory)):
        metadata = item["metadata"]
        name = metadata["name"].rpartition("-")[0] if item["kind"] == "ConfigMap" else metadata["name"]
        objects[item["kind"], metadata.get("namespace", ""), name] = metadata
    return objects


def copy_manifests(directory: pathlib.Path, *kept: str) -> None:
    shutil.copytree(SOURCE / "etc/kubernetes", directory, dirs_exist_ok=True,
                    ignore=lambda parent, _: ["ensemble", *kept] if parent.endswith("kubernetes") else [])


@pytest.mark.parametrize("kept", [[], ["kustomization.yaml"]], ids=["all files", "own kustomization"])
@pytest.mark.parametrize("version", RELEASES)
def test_upgrade_renders_every_released_object(tmp_path: pathlib.Path, version: str, kept: list[str]) -> None:
    archive, copy = tmp_path / "released.tar", tmp_path / "etc/kubernetes"
    if attempt("git", "-C", SOURCE, "cat-file", "-e", RELEASES[version]).returncode != 0:
        pytest.skip("the git history lacks this release")
    run("git", "-C", SOURCE, "archive", "-o", archive, RELEASES[version], "etc/kubernetes")
    run("tar", "-xf", archive, "-C", tmp_path)
    released = render(copy)
    copy_manifests(copy, *kept)
    assert released.keys() - render(copy).keys() == set()


def test_namespace_has_no_label_and_data_is_never_pruned(tmp_path: pathlib.Path) -> None:
    copy_manifests(tmp_path)
    objects = render(tmp_path)
    namespace, claim = objects["Namespace", "", "synod"], objects["PersistentVolumeClaim", "synod", "synod-backups"]
    assert "labels" not in namespace
    assert namespace["annotations"] == claim["annotations"] == {
        "argocd.argoproj.io/sync-options": "Prune=false,Delete=false", "kustomize.toolkit.fluxcd.io/prune": "disabled"}
