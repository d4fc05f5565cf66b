"""Checks how ZooKeeper's clients see what only Synod has, and listings of several pages.

    namespace.py ADDRESS

The node /lock must be a held lock, /leased a leased node, and /limited must have a quota of 3 nodes.
"""

import sys

import wire

CHILDREN = 10500  # more than one page


def errors(client, *requests):
    return [response.error for response in client.pipeline(requests)]


def results(client, *requests):
    return [error for _, error, _ in client.ok(wire.multi(*requests))]


def the_reserved_subtree_is_hidden(client):
    names, stat = client.ok(wire.get_children2("/"))
    assert names == ["leased", "limited", "lock", "zookeeper"], names
    found = client.ok(wire.exists("/"))
    assert stat == found and stat.children == len(names), (stat, found)
    assert client.ok(wire.count_descendants("/")) == 7
    assert errors(client, wire.exists("/synod"), wire.get_children("/synod"), wire.create("/synod/access/x"),
                  wire.delete("/synod"), wire.create("/synod")) == [wire.NO_NODE] * 4 + [wire.NO_AUTH]


def the_virtual_nodes_are_read_only(client):
    assert client.ok(wire.get_children("/zookeeper")) == ["config", "quota"]
    assert client.ok(wire.get_data("/zookeeper/config", watch=True))[0] == b""
    assert errors(client, *[wire.remove_watches("/zookeeper/config", 2)] * 2) == [wire.OK, wire.NO_WATCHER]
    assert errors(client, wire.create("/zookeeper"), wire.delete("/zookeeper/quota"), wire.create("/zookeeper/quota/a"),
                  wire.set_data("/zookeeper", b"")) == [wire.NODE_EXISTS, wire.BAD_ARGUMENTS] + [wire.NO_AUTH] * 2


def locks_and_leased_nodes_show_their_owner(client):
    (contender,) = client.ok(wire.get_children("/lock"))
    assert client.ok(wire.exists(f"/lock/{contender}")).owner != 0
    assert client.ok(wire.exists("/leased")).owner != 0
    assert errors(client, wire.create("/lock/a"), wire.create("/leased/a")) == [wire.BAD_ARGUMENTS, wire.NO_CHILDREN]


def a_quota_aborts_a_multi(client):
    creates = [wire.create(f"/limited/{number}") for number in range(5)]
    assert results(client, *creates, wire.check("/")) == [wire.OK] * 4 + [wire.QUOTA_EXCEEDED, wire.INCONSISTENT]
    assert errors(client, *creates)[-1] == wire.QUOTA_EXCEEDED


def an_earlier_error_precedes_an_invalid_path(client):
    assert errors(client, wire.create("/missing/a/"), wire.create("/limited/")) == [wire.NO_NODE, wire.BAD_ARGUMENTS]
    assert results(client, wire.delete("/missing"), wire.create("bad")) == [wire.NO_NODE, wire.INCONSISTENT]
    assert results(client, wire.create("/new"), wire.create("/new/.")) == [wire.OK, wire.BAD_ARGUMENTS]
    assert errors(client, wire.exists("/new")) == [wire.NO_NODE]


def listings_of_several_pages_are_complete(client):
    names = [f"{number:05}" for number in range(CHILDREN)]
    client.ok(wire.create("/many"))
    for part in names[:5000], names[5000:]:
        assert not any(results(client, *[wire.create(f"/many/{name}", mode=wire.EPHEMERAL) for name in part]))
    assert client.ok(wire.get_ephemerals("/many/")) == [f"/many/{name}" for name in names]
    reads = wire.multi_read(wire.get_children("/many"), wire.get_data("/missing"), wire.get_children("/many"),
                            wire.get_children("/zookeeper"))
    assert [body for _, _, body in client.ok(reads)] == [names, wire.NO_NODE, names, ["config", "quota"]]
    listing, deletion = client.pipeline([wire.get_children2("/many", watch=True), wire.delete(f"/many/{names[-1]}")])
    assert listing.body[0] == names and listing.body[1].children == CHILDREN
    assert (listing.events, deletion.events) == ([], [(wire.CHILDREN_CHANGED, "/many")])


def reconfig_and_sasl_are_refused(client):
    reconfig = wire.Request(wire.RECONFIG, wire.pack_buffer(None) * 3 + wire.pack_int(-1, -1))
    assert errors(client, reconfig, wire.sasl(b"")) == [wire.RECONFIG_DISABLED, wire.AUTH_FAILED]
    client.wait_closed()


if __name__ == "__main__":
    with wire.Client(sys.argv[1]) as connection:
        the_reserved_subtree_is_hidden(connection)
        the_virtual_nodes_are_read_only(connection)
        locks_and_leased_nodes_show_their_owner(connection)
        a_quota_aborts_a_multi(connection)
        an_earlier_error_precedes_an_invalid_path(connection)
        listings_of_several_pages_are_complete(connection)
        reconfig_and_sasl_are_refused(connection)
