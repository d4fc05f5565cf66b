"""The operations of the ZooKeeper port.  The client's CPU time is that of the tests' client, in Python."""
import driver
import wire
from harness import CONSTANT, LINEAR, fill, job, main

MANY, FEW = (10, 1000, 10000), (10, 100, 1000)
VALUE = b"x" * 100


def connect(**options):
    return wire.Client(driver.ZOOKEEPER["a"], **options)


def session(run):
    opened = run.enter_context(connect())
    run.callback(opened.ok, wire.close_session())
    return opened


def send(user, requests):
    for start in range(0, len(requests), 500):
        assert all(response.error == wire.OK for response in user.pipeline(requests[start:start + 500]))


def paths(run):
    return [f"{run.path}/{i}" for i in range(run.size)]


def value(run, user):
    user.ok(wire.set_data(run.path, b"x" * run.size))


def children(run, user):
    fill(paths(run), VALUE)


def ephemerals(run, user):
    send(user, [wire.create(path, mode=wire.EPHEMERAL) for path in paths(run)])


def watches(run, user):
    children(run, user)
    send(user, [wire.exists(path, watch=True) for path in paths(run)])


def persistent_watches(run, user):
    children(run, user)
    send(user, [wire.add_watch(path, recursive=True) for path in paths(run)])


def entries(run, user):
    run.acl = [*wire.OPEN_ACL, *((wire.READ, "ip", f"10.0.0.{i}") for i in range(1, run.size))]


STATES = {value: ("bytes", (100, 50_000, 500_000)), children: ("children", MANY), ephemerals: ("ephemerals", MANY),
          watches: ("watches", MANY), persistent_watches: ("persistent watches", MANY),
          entries: ("entries", (1, 3, 30))}


def operation(name, given, growth, requests, sizes=None):
    """Add a job that sends the list `requests(run)`, one request at a time."""
    @job(name, STATES[given][0], sizes or STATES[given][1], growth, ["ZooKeeper"])
    def measure(run):
        user = session(run)
        given(run, user)
        prepared = requests(run)
        run.repeat(lambda: ([user.ok(request) for request in prepared], user.take_events()))


def create_and_delete(mode, **options):
    return lambda run: [wire.create(run.path + "/new", VALUE, mode, **options), wire.delete(run.path + "/new")]


operation("getData", value, LINEAR, lambda run: [wire.get_data(run.path)])
operation("setData", value, LINEAR, lambda run: [wire.set_data(run.path, b"x" * run.size)])
operation("exists", value, CONSTANT, lambda run: [wire.exists(run.path)])
operation("create and delete", children, CONSTANT, create_and_delete(wire.PERSISTENT))
operation("create and delete an ephemeral", ephemerals, CONSTANT, create_and_delete(wire.EPHEMERAL))
operation("create and delete a container", children, CONSTANT, create_and_delete(wire.CONTAINER))
operation("create and delete with a TTL", children, CONSTANT, create_and_delete(wire.TTL, ttl_ms=60000))
operation("getChildren", children, LINEAR, lambda run: [wire.get_children(run.path)])
operation("getChildren2 after a change", children, LINEAR,
          lambda run: [*create_and_delete(wire.PERSISTENT)(run), wire.get_children2(run.path)])
operation("getAllChildrenNumber", children, LINEAR, lambda run: [wire.count_descendants(run.path)])
operation("getEphemerals", ephemerals, LINEAR, lambda run: [wire.get_ephemerals(run.path)])
operation("getEphemerals of a prefix", ephemerals, CONSTANT, lambda run: [wire.get_ephemerals(run.path + "/0")])
operation("setACL and getACL", entries, LINEAR, lambda run: [wire.set_acl(run.path, run.acl), wire.get_acl(run.path)])
operation("sync, ping and whoAmI", children, CONSTANT, lambda run: [wire.sync(), wire.ping(), wire.who_am_i()])
operation("multi", children, LINEAR,
          lambda run: [wire.multi(*(wire.set_data(path, VALUE) for path in paths(run)))], FEW)
operation("multiRead", children, LINEAR, lambda run: [wire.multi_read(*map(wire.get_data, paths(run)))], FEW)
operation("set and trigger a watch", watches, CONSTANT,
          lambda run: [wire.get_data(run.path + "/0", watch=True), wire.set_data(run.path + "/0", VALUE)])
operation("trigger a persistent watch", persistent_watches, CONSTANT,
          lambda run: [wire.set_data(run.path + "/0", VALUE)])
operation("addWatch, checkWatches and removeWatches", persistent_watches, CONSTANT,
          lambda run: [wire.add_watch(run.path), wire.check_watches(run.path, 3), wire.remove_watches(run.path, 3)])


@job("reconnect with setWatches", "watches", MANY, LINEAR, ["ZooKeeper"])
def reconnect(run):
    def resume():
        users.append(run.enter_context(connect(resume=users[-1])))
        users[-1].ok(request)

    users = [run.enter_context(connect())]
    watches(run, users[0])
    request = wire.set_watches(users[0].zxid, paths(run))
    run.repeat(resume)
    users[-1].ok(wire.close_session())


@job("closeSession", "ephemerals", MANY, LINEAR, ["ZooKeeper"])
def close_session(run):
    user = run.enter_context(connect())
    ephemerals(run, user)
    run.once(lambda: user.ok(wire.close_session()))


@job("connect, authenticate and close", "sessions", FEW, CONSTANT, ["ZooKeeper"])
def sessions(run):
    def visit():
        with connect() as user:
            user.ok(wire.auth("user:password"))
            user.ok(wire.close_session())

    for _ in range(run.size):
        session(run)
    run.repeat(visit)


@job("notify all watchers", "sessions", FEW, LINEAR, ["ZooKeeper"])
def notify(run):
    def change():
        users[0].ok(wire.set_data(run.path, VALUE))
        for user in users:
            assert user.ok(wire.get_data(run.path, watch=True)) and user.take_events()

    users = [session(run) for _ in range(run.size)]
    for user in users:
        user.ok(wire.get_data(run.path, watch=True))
    run.repeat(change)


@job("ruok, srvr and mntr", "children", MANY, CONSTANT, ["ZooKeeper"])
def four_letters(run):
    children(run, None)
    run.repeat(lambda: [wire.four_letter(driver.ZOOKEEPER["a"], word) for word in ("ruok", "srvr", "mntr")])


main()
