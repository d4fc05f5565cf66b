"""Uses the instance calls of the Python module against $SYNOD_ENDPOINTS, for tests/system/discovery/instances.sh."""

import synod


def resolved(client):
    with client.resolver("python") as resolver:
        resolver.wait(0, timeout=60)
        return resolver.instances()[0]


def raises(error, text, function, *arguments):
    try:
        function(*arguments)
    except error as raised:
        return text in str(raised)
    return False


with synod.Client() as client:
    checks = [synod.Check("ttl", ttl=600, notes="queue"), synod.Check("external", id="disk", status="warning")]
    client.add_instance("python", "a", "h", 1, checks, tags=["blue"])
    assert resolved(client).health == "starting"
    client.report("python", "a", output="empty", check="ttl")
    client.drain("python", "a", "upgrade")
    instance = resolved(client)
    assert (instance.health, instance.maintenance, instance.tags, len(instance)) == (
        "draining", "upgrade", ["blue"], 10)
    assert [(check.id, check.kind, check.status, check.output, check.notes) for check in instance.checks] == [
        ("ttl", "ttl", "passing", "empty", "queue"), ("disk", "external", "warning", "", "")]
    client.undrain("python", "a")
    assert resolved(client).health == "warning"

    bad_header = synod.Check("http", "http://127.0.0.1/", headers={"A": ["1", "2\n"]})
    assert raises(synod.BadArgument, "header value", client.add_instance, "python", "b", "h", 1, [bad_header])
    present, missing = client.get_many(["/services/python/a", "/services/python/b"])
    assert b"blue" in present.data and missing is None
    client.remove_instance("python", "a")
    assert raises(synod.NotFound, "not registered", client.report, "python", "a")
