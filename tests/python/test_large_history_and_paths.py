"""Revisions that exceed a response, and the longest and deepest paths, through every interface."""
# test: suite=nightly subject=namespace

import base64
import concurrent.futures
import contextlib
import http.client
import json
import socket
import ssl
from urllib.parse import quote

import pytest

import synod
from harness import WAIT

ENSEMBLE = {"size": 1, "gateways": ["http"]}
PASSWORD = "correct horse"
COUNT = 3000  # with long names, their deletion exceeds a response and the buffers of a socket


@pytest.fixture(scope="module")
def web(shared_ensemble):
    """A context manager that sends an HTTP request and yields its successful response."""
    shared_ensemble.add_user("web", {"/": "admin"}, PASSWORD)
    context = ssl.create_default_context(cafile=shared_ensemble.authority)
    headers = {"Authorization": "Basic " + base64.b64encode(f"web:{PASSWORD}".encode()).decode()}

    @contextlib.contextmanager
    def request(target, method="GET", body=None):
        address = shared_ensemble["a"].gateways["http"]
        with contextlib.closing(http.client.HTTPSConnection(address, context=context, timeout=WAIT)) as connection:
            connection.connect()
            connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 17)
            connection.request(method, quote(target, "/?&="), body, headers)
            with connection.getresponse() as response:
                assert response.status in (200, 201), response.read()[-300:]
                yield response

    return request


def fetch(web, *arguments):
    with web(*arguments) as response:
        return json.load(response)


@pytest.fixture(scope="module")
def history(shared_ensemble):
    """The revisions and ordinals of a small write, a large recursive delete and another small write below /large."""
    with shared_ensemble.client() as client:
        for start in range(0, COUNT, 300):
            client.transact([("put", f"/large/tree/{i:04000}", "", {"parents": True})
                             for i in range(start, start + 300)])
        first = client.put("/large/first", "1")
        large = client.write("delete", "/large/tree", recursive=True).revision
        last = client.put("/large/last", "1")
    return [(first, 0), *((large, i) for i in range(COUNT + 1)), (last, 0)]


def positions(changes):
    return [(change["revision"], change["ordinal"]) if isinstance(change, dict) else (change.revision, change.ordinal)
            for change in changes]


def test_library_reads_a_large_revision_whole_and_in_pages(client, history):
    assert positions(client.history("/large", recursive=True, start=history[0][0])) == history
    for at in range(0, len(history), 700):
        page = client.history("/large", recursive=True, start=history[at][0], start_ordinal=history[at][1], limit=700)
        assert positions(page) == history[at:at + 700]
        assert page.more == (at + 700 < len(history))


def test_command_prints_a_large_revision(ensemble, history):
    output = ensemble.run("--json", "log", "-r", "/large", "--from", str(history[0][0]))
    assert positions(map(json.loads, output.splitlines())) == history


def test_http_pages_have_whole_revisions_unless_the_client_names_an_ordinal(web, history):
    for expected in history[:1], history[1:-1], history[-1:]:
        page = fetch(web, f"/v1/log/large?recurse&limit=100&from={expected[0][0]}")
        assert positions(page["changes"]) == expected
        assert page["more"] == (expected[-1] != history[-1])
    page = fetch(web, f"/v1/log/large?recurse&limit=100&from={history[1][0]}&from_ordinal=2000")
    assert positions(page["changes"]) == history[2001:2101] and page["more"]


def test_slow_watchers_get_every_change_of_a_large_revision_once(client, web, history):
    def read_watch(watch):
        seen = []
        while history[-1] not in seen:
            seen += positions(watch.next(WAIT).changes)
        return seen

    with web(f"/v1/watch/large?recurse&from={history[0][0]}") as stream:
        with client.watch("/large", "subtree", start=history[0][0]) as slow:
            with client.watch("/large", "subtree", start=history[0][0]) as fast:
                assert read_watch(fast) == history
            assert read_watch(slow) == history
        seen = []
        while history[-1] not in seen and (line := stream.readline()):
            if line.startswith(b"data: "):
                seen += positions(json.loads(line[6:])["changes"])
        assert seen == history


@pytest.fixture(params=["long", "deep", "longest", "deepest"])
def node(request, path):
    """A path below `path`."""
    rest = {"long": "/" + "n" * 300 + "/x", "deep": "/d" * 70, "longest": "/" + "é" * 2000, "deepest": "/deep" * 255}
    result = path + rest[request.param]
    return result + "x" * (4096 - len(result.encode())) if request.param.endswith("est") else result


def test_rules_acls_and_quotas_cover_long_paths(ensemble, client, name, path, node):
    user = ensemble.client(credentials=ensemble.add_user(name, {path: "read,write,create,watch"}))
    ensemble.run("quota", "set", path, "--bytes", "10")
    with user.watch(node, initial=True) as watch:
        watch.next(WAIT)
        user.put(node, "value", parents=True)
        assert watch.next(WAIT).changes[0].path == node
    assert client.quotas(node)[0].nodes == node.count("/")
    with pytest.raises(synod.Error, match="may have 10 bytes"):
        user.put(node, "v" * 11)
    with pytest.raises(synod.Denied):
        user.delete(node)
    client.set_acl(node, [("world", "anyone", "r")])
    with pytest.raises(synod.Denied):
        user.put(node, "")


def test_long_paths_are_the_same_nodes_in_both_http_apis(client, web, path, node):
    fetch(web, f"/v1/tree{node}?parents", "PUT", "one")
    assert fetch(web, f"/v1/log{node}")["changes"][0]["path"] == node
    assert fetch(web, f"/v1/kv{path}/?keys") == [node[1:]]
    index = fetch(web, f"/v1/kv{node}")[0]["ModifyIndex"]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        queries = [pool.submit(fetch, web, f"/v1/kv{target}index={index}")
                   for target in (node + "?", node[:-1] + "?recurse&", path + "/?recurse&")]
        assert not concurrent.futures.wait(queries, 0.2).done
        assert fetch(web, f"/v1/kv{node}", "PUT", "two") is True
        assert [base64.b64decode(query.result()[0]["Value"]) for query in queries] == [b"two"] * 3
    assert client.get(node).data == b"two"
    assert fetch(web, f"/v1/kv{path}/?recurse", "DELETE") is True
    assert not client.exists(path)


def test_long_paths_can_be_dumped_and_cached(ensemble, client, path, node):
    ensemble.run("put", "-p", node, "value")
    assert node in ensemble.run("dump", path)
    with client.cache(path) as cache:
        cache.wait()
        assert cache.get(node).data == b"value"


def test_longest_paths_can_be_backed_up_exported_and_imported(ensemble, client, path, tmp_path):
    node = path + ("/" + "n" * 15) * 255
    client.put(node, "value", parents=True)
    ensemble.run("backup", str(tmp_path / "backup"))
    ensemble.run("export", path, str(tmp_path / "export"))
    ensemble.run("delete", "-r", path)
    ensemble.run("import", str(tmp_path / "export"), path)
    assert client.get(node).data == b"value"
