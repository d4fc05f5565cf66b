"""The parts of libsynod's credentials that the conformance suite cannot reach."""

import base64
import concurrent.futures
import hashlib
import os
import pathlib
import subprocess
import sys
from typing import Callable

import pytest

import synod
from harness import until
from synod.testing import Ensemble

ENSEMBLE = {"size": 1}


def write(file: pathlib.Path, ensemble: Ensemble, **settings: object) -> None:
    file.touch(0o600)
    settings["authority"] = ensemble.authority
    file.write_text("".join(f"{key} = {value}\n" for key, value in settings.items()))


def new_token(ensemble: Ensemble, user: str) -> str:
    ensemble.add_user(user, {"/": "read,create"}, password="correct horse")
    return ensemble.run("user", "token", user).strip()


def reconnect(ensemble: Ensemble, client: synod.Client) -> None:
    connections = client.statistics().connections
    ensemble.members[0].restart()
    until(lambda: client.statistics().connections > connections)


def test_a_relative_file_is_followed_and_the_environment_is_not(ensemble: Ensemble, tmp_path: pathlib.Path,
                                                                monkeypatch: pytest.MonkeyPatch) -> None:
    write(tmp_path / "credentials", ensemble, token=new_token(ensemble, "ann"))
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("SYNOD_CREDENTIALS", "credentials")
    with synod.Client(ensemble.endpoints) as client:
        client.get("/")
        write(tmp_path / "credentials", ensemble, token=new_token(ensemble, "bob"))
        monkeypatch.chdir("/")
        monkeypatch.setenv("SYNOD_TOKEN", new_token(ensemble, "eve"))
        reconnect(ensemble, client)
        assert client.access("/").user == "bob"


@pytest.mark.parametrize("wrapper", ["lock /job", "run --service job --port 1"])
def test_a_wrappers_endpoints_override_no_other_file(ensemble: Ensemble, tmp_path: pathlib.Path, wrapper: str) -> None:
    def run_with(file: pathlib.Path, timeout: float) -> subprocess.CompletedProcess[str]:
        program = f"import synod; synod.Client(credentials={str(file)!r}, timeout={timeout}).get('/')"
        command = [ensemble.synod, "-e", ensemble.endpoints, "--credentials", ensemble.credentials, *wrapper.split()]
        return subprocess.run([*command, "--", sys.executable, "-c", program], capture_output=True, text=True)

    token = new_token(ensemble, "ann")
    write(tmp_path / "elsewhere", ensemble, token=token, endpoints="127.0.0.1:1")
    write(tmp_path / "no-endpoints", ensemble, token=token)
    assert "127.0.0.1:1" in run_with(tmp_path / "elsewhere", 0.3).stderr
    assert run_with(tmp_path / "no-endpoints", 60).returncode == 0


def test_a_login_from_the_options_keeps_overriding_the_file(ensemble: Ensemble, tmp_path: pathlib.Path) -> None:
    file = tmp_path / "credentials"
    write(file, ensemble)
    client = ensemble.client(credentials=file, token=new_token(ensemble, "ann"))
    write(file, ensemble, token=new_token(ensemble, "bob"))
    reconnect(ensemble, client)
    assert client.access("/").user == "ann"


def test_the_file_may_name_another_certificate(ensemble: Ensemble, tmp_path: pathlib.Path) -> None:
    def name_files(user: str) -> None:
        directory = pathlib.Path(ensemble.add_user(user, {"/": "read"})).parent
        write(file, ensemble, certificate=directory / f"{user}.crt", key=directory / f"{user}.key")

    file = tmp_path / "credentials"
    name_files("ann")
    client = ensemble.client(credentials=file)
    client.get("/")
    write(file, ensemble, certificate="missing.crt", key="missing.key")
    reconnect(ensemble, client)
    assert client.access("/").user == "ann"
    name_files("bob")
    reconnect(ensemble, client)
    assert client.access("/").user == "bob"


def issue_untrusted(ensemble: Ensemble, directory: pathlib.Path, user: str) -> pathlib.Path:
    """Return the directory of a certificate from a new CA."""
    ensemble._output(ensemble._run(["init", str(directory), "--member", "a=127.0.0.1:1"], 60, connects=False))
    ensemble.run("cert", "issue", user, "--dir", str(directory))
    return directory / user


def files_of(directory: pathlib.Path) -> dict[str, pathlib.Path]:
    return {"certificate": directory / f"{directory.name}.crt", "key": directory / f"{directory.name}.key"}


def test_a_rejected_certificate_is_logged_and_tried_again(synod_ensemble_factory: Callable[..., Ensemble],
                                                          tmp_path: pathlib.Path,
                                                          caplog: pytest.LogCaptureFixture) -> None:
    ensemble, file = synod_ensemble_factory(1, secure=True), tmp_path / "credentials"
    write(file, ensemble, **files_of(pathlib.Path(ensemble.add_user("ann", {"/": "read"})).parent))
    client = ensemble.client(credentials=file)
    client.get("/")
    write(file, ensemble, **files_of(issue_untrusted(ensemble, tmp_path / "other", "bob")))
    reconnect(ensemble, client)
    assert client.access("/").user == "ann"
    until(lambda: "the new certificate was rejected" in caplog.text)
    with open(pathlib.Path(ensemble.directory, "pki", "a", "clients.crt"), "a") as trusted:
        trusted.write((tmp_path / "other" / "a" / "clients.crt").read_text())
    reconnect(ensemble, client)
    assert client.access("/").user == "bob"


def test_the_previous_certificate_does_not_bring_back_the_previous_ca(ensemble: Ensemble,
                                                                      tmp_path: pathlib.Path) -> None:
    file = tmp_path / "credentials"
    write(file, ensemble, **files_of(pathlib.Path(ensemble.add_user("ann", {"/": "read"})).parent))
    client = ensemble.client(credentials=file)
    client.get("/")
    other = issue_untrusted(ensemble, tmp_path / "other", "ann")
    write(file, ensemble, **files_of(other))
    reconnect(ensemble, client)
    file.write_text(file.read_text().replace(ensemble.authority, str(other / "members.crt")))
    ensemble.members[0].restart()
    with pytest.raises(synod.Untrusted, match="not a trusted CA"):
        client.get("/")


def test_revoking_the_previous_certificate_ends_its_watches(ensemble: Ensemble, tmp_path: pathlib.Path) -> None:
    file = tmp_path / "credentials"
    previous = files_of(pathlib.Path(ensemble.add_user("cy", {"/": "read,watch"})).parent)
    write(file, ensemble, **previous)
    client = ensemble.client(credentials=file)
    watch = client.watch("/unchanged")
    write(file, ensemble, **files_of(issue_untrusted(ensemble, tmp_path / "other", "cy")))
    reconnect(ensemble, client)
    ensemble.run("cert", "revoke", str(previous["certificate"]), "--dir", os.path.join(ensemble.directory, "pki"))
    with pytest.raises(synod.Untrusted, match="revoked"):
        watch.next(60)
    pytest.raises(synod.Untrusted, client.get, "/")


def test_claims_and_barriers_that_were_given_up_without_a_login_end_with_the_next_one(
        ensemble: Ensemble, tmp_path: pathlib.Path, path: str) -> None:
    ensemble.add_user("dan", {"/": "read,write,create,delete,watch"}, password="correct horse")
    file, admin, token = tmp_path / "credentials", ensemble.client(), ensemble.run("user", "token", "dan").strip()
    write(file, ensemble, token=token)
    client = ensemble.client(credentials=file, session_timeout=300)
    admin.put(path + "/gathering", parents=True)
    admin.queue(path + "/jobs").put("job")
    claim, entered = client.queue(path + "/jobs").claim(), client.barrier(path + "/entered", 1)
    entered.enter()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        entering = pool.submit(client.barrier(path + "/gathering", 2).enter)
        until(lambda: admin.names(path + "/gathering"))
        ensemble.run("user", "revoke", token)
        for call in entering.result, claim.release, entered.leave:
            pytest.raises(synod.WrongLogin, call)

    write(file, ensemble, token=ensemble.run("user", "token", "dan").strip())
    assert admin.queue(path + "/jobs").take(60).data == b"job"
    until(lambda: admin.names(path + "/gathering") == [] and admin.names(path + "/entered") == ["ready"])


def test_a_new_digest_replaces_the_old_one(ensemble: Ensemble, tmp_path: pathlib.Path, path: str) -> None:
    file, token = tmp_path / "credentials", new_token(ensemble, "ann")
    write(file, ensemble, token=token, digest="a:old")
    client = ensemble.client(credentials=file)
    for password in "old", "new":
        digest = base64.b64encode(hashlib.sha1(f"a:{password}".encode()).digest()).decode()
        client.create(f"{path}-{password}", acl=[("digest", f"a:{digest}", "cdrwa")])
    client.get(path + "-old")
    pytest.raises(synod.Denied, client.get, path + "-new")
    write(file, ensemble, token=token, digest="a:new")
    reconnect(ensemble, client)
    client.get(path + "-new")
    pytest.raises(synod.Denied, client.get, path + "-old")


def test_the_access_key_is_read_again_after_a_restart(ensemble: Ensemble) -> None:
    key, = pathlib.Path(ensemble.directory).glob("**/access.key")
    client = ensemble.client(tls=synod.Tls(ensemble.authority), access_key=key)
    client.get("/")
    reconnect(ensemble, client)
    client.get("/")


def test_a_pipe_is_read_once(ensemble: Ensemble) -> None:
    reader, writer = os.pipe()
    with open(reader, "rb", buffering=0) as input_end, open(writer, "wb", buffering=0) as output_end:
        output_end.write(f"authority = {ensemble.authority}\ntoken = {new_token(ensemble, 'ann')}\n".encode())
        output_end.close()
        client = ensemble.client(credentials=f"/dev/fd/{input_end.fileno()}")
        reconnect(ensemble, client)
        assert client.access("/").user == "ann"


def test_tls_without_files_never_connects_in_plain_text(synod_ensemble_factory: Callable[..., Ensemble]) -> None:
    with synod.Client(synod_ensemble_factory(1).endpoints, tls=synod.Tls()) as client:
        pytest.raises(synod.Untrusted, client.get, "/")


def test_tls_without_files_trusts_the_cas_of_the_system(ensemble: Ensemble, monkeypatch: pytest.MonkeyPatch) -> None:
    token = new_token(ensemble, "ann")
    with synod.Client(ensemble.endpoints, tls=synod.Tls(), token=token) as client:
        pytest.raises(synod.Untrusted, client.get, "/")
    monkeypatch.setenv("SSL_CERT_FILE", ensemble.authority)
    with synod.Client(ensemble.endpoints, tls=synod.Tls(), token=token) as client:
        assert client.access("/").user == "ann"
