"""Renders the manifests as an upgrade does.  A tool that prunes deletes the objects that are no longer rendered."""
import pathlib
import re
import shutil

import pytest
import yaml

from support import SOURCE, attempt, run

# The manifests first appeared in 0.3.0.
RELEASES = dict(re.findall(r"^declare_release (?!0\.[12]\.)(\S+) \d+ (\w+)$",
                           (SOURCE / "tests/support/released.sh").read_text(), re.M))
WITHOUT_ANNOTATIONS = ("0.3.0", "0.4.0")
NAMESPACE, BACKUPS = ("Namespace", "", "synod"), ("PersistentVolumeClaim", "synod", "synod-backups")

Key = tuple[str, str, str]
Objects = dict[Key, dict[str, dict[str, str]]]


def render(directory: pathlib.Path) -> Objects:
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


def copy_release(directory: pathlib.Path, version: str) -> None:
    archive = directory / "released.tar"
    if attempt("git", "-C", SOURCE, "cat-file", "-e", RELEASES[version]).returncode != 0:
        pytest.skip("the git history lacks this release")
    run("git", "-C", SOURCE, "archive", "-o", archive, f"{RELEASES[version]}:etc/kubernetes")
    run("tar", "-xf", archive, "-C", directory)


def edit_kustomization(directory: pathlib.Path, script: str) -> None:
    run("sed", "-i", script, directory / "kustomization.yaml")


def pruned(live: Objects, rendered: Objects) -> set[Key]:
    """Return what Argo CD or Flux would delete.  Both read the annotations of the object in the cluster."""
    def is_protected(annotations: dict[str, str]) -> bool:
        return ("Prune=false" in annotations.get("argocd.argoproj.io/sync-options", "").split(",")
                and annotations.get("kustomize.toolkit.fluxcd.io/prune") == "disabled")
    return {key for key in live.keys() - rendered.keys() if not is_protected(live[key].get("annotations", {}))}


@pytest.mark.parametrize("namespace", ["synod", "other"])
def test_delete_reaches_neither_the_namespace_nor_a_claim(tmp_path: pathlib.Path, namespace: str) -> None:
    copy_manifests(tmp_path)
    edit_kustomization(tmp_path, f"s/^namespace: .*/namespace: {namespace}/")
    objects = render(tmp_path)
    assert ("StatefulSet", namespace, "synod") in objects
    assert {kind for kind, _, _ in objects}.isdisjoint({"Namespace", "PersistentVolumeClaim"})


@pytest.mark.parametrize("version", RELEASES)
def test_upgrade_with_own_kustomization_renders_every_object(tmp_path: pathlib.Path, version: str) -> None:
    copy_release(tmp_path, version)
    live = render(tmp_path)
    copy_manifests(tmp_path, "kustomization.yaml")
    assert live.keys() - render(tmp_path).keys() == set()


@pytest.mark.parametrize("version", RELEASES)
def test_upgrade_of_all_files_prunes_nothing(tmp_path: pathlib.Path, version: str) -> None:
    copy_release(tmp_path, version)
    live = render(tmp_path)
    copy_manifests(tmp_path)
    shipped = render(tmp_path)
    if version in WITHOUT_ANNOTATIONS:  # these need the first sync of "Kubernetes manifests" in older-releases.md
        assert pruned(live, shipped) == {NAMESPACE, BACKUPS}
        edit_kustomization(tmp_path, "s/^components/#&/")
        released, live = live, render(tmp_path)
        assert released.keys() - live.keys() == set()
    assert pruned(live, shipped) == set()


def test_managed_namespace_has_no_label_and_data_is_protected(tmp_path: pathlib.Path) -> None:
    copy_manifests(tmp_path)
    edit_kustomization(tmp_path, "s/^components/#&/")
    objects = render(tmp_path)
    assert "labels" not in objects[NAMESPACE]
    assert objects[NAMESPACE]["annotations"] == objects[BACKUPS]["annotations"] == {
        "argocd.argoproj.io/compare-options": "IgnoreExtraneous",
        "argocd.argoproj.io/sync-options": "Prune=false,Delete=false", "kustomize.toolkit.fluxcd.io/prune": "disabled"}
