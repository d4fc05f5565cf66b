"""Stored versions, in the scope /config that a new ensemble has."""

import http.client
import time

import pytest

import synod

ENSEMBLE = {"size": 3, "secure": False, "gateways": ["http"]}


def test_versions_and_old_values(client, name):
    path = f"/config/{name}"
    first = client.put(path + "/a", "1", parents=True)
    second = client.put(path + "/a", "2")
    client.delete(path + "/a")

    versions = client.versions(path + "/a")
    assert [(v.kind, v.data, v.previous) for v in versions] == [
        ("created", b"1", 0), ("modified", b"2", first), ("deleted", None, second)]
    assert all(v.user and v.client_name and v.address and abs(v.time - time.time()) < 600 for v in versions)
    newest = client.versions(path, recursive=True, newest_first=True, limit=2)
    rest = client.versions(path, recursive=True, newest_first=True, after=newest.next)
    assert [v.kind for v in newest + rest] == ["deleted", "modified", "created", "created"] and rest.next is None

    assert client.get_at(path + "/a", first).data == b"1"
    assert client.revision_at(path, versions[-1].time) == versions[-1].revision
    with pytest.raises(synod.NotFound):
        client.get_at(path + "/a", versions[-1].revision)
    with pytest.raises(synod.Compacted, match="no versions are kept"):
        client.get_at("/elsewhere", first)


async def test_a_large_deleted_subtree_is_read_in_pages(aio_client, name):
    path = f"/config/{name}"
    async with aio_client as client:
        for index in range(600):
            before = await client.put(f"{path}/{index:03}", bytes([index % 256]) * 4000, parents=True)
        await client.delete(path, recursive=True)

        tree = await client.tree_at(path, before)
        assert [node.data for node in tree] == [None] + [bytes([index % 256]) * 4000 for index in range(600)]
        assert len(await client.versions(path, recursive=True)) == 2 * 601
        assert (await client.get_at(path + "/001", before)).modified < before
        assert await client.revision_at(path, time.time() + 600) > before


def test_http_callers_that_share_a_session_keep_their_addresses(ensemble, client, name):
    sources = ["127.0.0.7", "127.0.0.8"]
    client.put("/config")
    for member in ensemble.members:
        for source in sources:
            connection = http.client.HTTPConnection(member.gateways["http"], source_address=(source, 0))
            connection.request("PUT", f"/v1/tree/config/{name}", b"")
            assert connection.getresponse().status in (200, 201)
            connection.close()
    assert [(v.user, v.address) for v in client.versions(f"/config/{name}")] == 3 * [("anonymous", s) for s in sources]
