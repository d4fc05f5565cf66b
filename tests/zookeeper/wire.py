"""A raw client of ZooKeeper's protocol, for tests that need to control every request and see every response.

It has no threads, never reconnects and sends no ping by itself.

    client = Client("127.0.0.1:2181")
    client.ok(create("/a", b"x"))                   # the body of the response; raises Failure on an error
    client.call(get_data("/a", watch=True))         # Response(error, zxid, body, events)
    client.pipeline([set_data("/a", b"y"), sync("/")])
    Client("127.0.0.1:2182", resume=client)         # the same session at another server
"""

import collections
import select
import socket
import struct
from typing import Any, Callable, NamedTuple

CREATE, DELETE, EXISTS, GET_DATA, SET_DATA, GET_ACL, SET_ACL, GET_CHILDREN, SYNC = range(1, 10)
PING, GET_CHILDREN2, CHECK, MULTI, CREATE2, RECONFIG, CHECK_WATCHES, REMOVE_WATCHES, CREATE_CONTAINER = range(11, 20)
CREATE_TTL, MULTI_READ, CLOSE_SESSION = 21, 22, -11
AUTH, SET_WATCHES, SASL, GET_EPHEMERALS, COUNT_DESCENDANTS, SET_WATCHES2, ADD_WATCH, WHO_AM_I = range(100, 108)

OK, INCONSISTENT, MARSHALLING, UNIMPLEMENTED, BAD_ARGUMENTS = 0, -2, -5, -6, -8
NO_NODE, NO_AUTH, BAD_VERSION, NO_CHILDREN, NODE_EXISTS, NOT_EMPTY = -101, -102, -103, -108, -110, -111
SESSION_EXPIRED, INVALID_ACL, AUTH_FAILED, SESSION_MOVED, NO_WATCHER = -112, -114, -115, -118, -121
SYSTEM_ERROR, RECONFIG_DISABLED, SASL_REQUIRED, QUOTA_EXCEEDED = -1, -123, -124, -125

PERSISTENT, EPHEMERAL, SEQUENTIAL, EPHEMERAL_SEQUENTIAL, CONTAINER, TTL, TTL_SEQUENTIAL = range(7)
CREATED, DELETED, DATA_CHANGED, CHILDREN_CHANGED = range(1, 5)
READ, WRITE, CREATE_CHILD, DELETE_CHILD, ADMIN, ALL = 1, 2, 4, 8, 16, 31
OPEN_ACL = ((ALL, "world", "anyone"),)

EVENT_XID, PING_XID, AUTH_XID, SET_WATCHES_XID = -1, -2, -4, -8
TIMEOUT_S = 60

Stat = collections.namedtuple("Stat", "czxid mzxid ctime mtime version cversion aversion owner size children pzxid")
Event = collections.namedtuple("Event", "type path")


class Closed(ConnectionError):
    """The server has closed the connection."""


class Expired(Exception):
    """The server has refused to resume the session."""


class Failure(Exception):
    def __init__(self, request, error):
        super().__init__(f"{request.text} failed with {error}")
        self.error = error


class Reader:
    def __init__(self, data):
        self.data, self.offset = data, 0

    def unpack(self, layout):
        values = struct.unpack_from(">" + layout, self.data, self.offset)
        self.offset += struct.calcsize(">" + layout)
        return values

    def int(self):
        return self.unpack("i")[0]

    def buffer(self):
        size = self.int()
        return None if size < 0 else self.unpack(f"{size}s")[0]

    def string(self):
        data = self.buffer()
        return None if data is None else data.decode()

    def vector(self, read):
        count = self.int()
        return None if count < 0 else [read() for _ in range(count)]

    def strings(self):
        return self.vector(self.string)

    def stat(self):
        return Stat(*self.unpack("qqqqiiiqiiq"))

    def acl(self):
        return self.vector(lambda: (self.int(), self.string(), self.string()))

    def finish(self):
        assert self.offset == len(self.data), f"unexpected bytes at the end: {self.data[self.offset:]!r}"


def pack_int(*numbers):
    return struct.pack(f">{len(numbers)}i", *numbers)


def pack_buffer(data):
    if isinstance(data, str):
        data = data.encode(errors="surrogateescape")
    return pack_int(-1) if data is None else pack_int(len(data)) + data


def pack_vector(items, pack=pack_buffer):
    return pack_int(-1) if items is None else pack_int(len(items)) + b"".join(map(pack, items))


def pack_acl(acl):
    return pack_vector(acl, lambda entry: pack_int(entry[0]) + pack_buffer(entry[1]) + pack_buffer(entry[2]))


class Request(NamedTuple):
    opcode: int
    record: bytes
    read: Callable[[Reader], Any] = lambda reader: None
    text: str = ""
    xid: int = 0  # 0: the next one


class Response(NamedTuple):
    error: int
    zxid: int
    body: Any
    events: list  # those that arrived since the previous response


def _path_and_stat(reader):
    return reader.string(), reader.stat()


def create(path, data=b"", mode=PERSISTENT, acl=OPEN_ACL, ttl_ms=0, opcode=None):
    """The body is the path, or (path, Stat) for every opcode but CREATE."""
    opcode = opcode or {CONTAINER: CREATE_CONTAINER, TTL: CREATE_TTL, TTL_SEQUENTIAL: CREATE_TTL}.get(mode, CREATE)
    record = pack_buffer(path) + pack_buffer(data) + pack_acl(acl) + pack_int(mode)
    if opcode == CREATE_TTL:
        record += struct.pack(">q", ttl_ms)
    return Request(opcode, record, Reader.string if opcode == CREATE else _path_and_stat, f"create {path}")


def delete(path, version=-1):
    return Request(DELETE, pack_buffer(path) + pack_int(version), text=f"delete {path}")


def check(path, version=-1):
    return Request(CHECK, pack_buffer(path) + pack_int(version), text=f"check {path}")


def exists(path, watch=False):
    return Request(EXISTS, pack_buffer(path) + bytes([watch]), Reader.stat, f"exists {path}")


def get_data(path, watch=False):
    return Request(GET_DATA, pack_buffer(path) + bytes([watch]), lambda r: (r.buffer(), r.stat()), f"getData {path}")


def set_data(path, data, version=-1):
    return Request(SET_DATA, pack_buffer(path) + pack_buffer(data) + pack_int(version), Reader.stat, f"setData {path}")


def get_acl(path):
    return Request(GET_ACL, pack_buffer(path), lambda r: (r.acl(), r.stat()), f"getACL {path}")


def set_acl(path, acl, version=-1):
    return Request(SET_ACL, pack_buffer(path) + pack_acl(acl) + pack_int(version), Reader.stat, f"setACL {path}")


def get_children(path, watch=False):
    """The names are sorted, because the protocol defines no order."""
    return Request(GET_CHILDREN, pack_buffer(path) + bytes([watch]), lambda r: sorted(r.strings()),
                   f"getChildren {path}")


def get_children2(path, watch=False):
    return Request(GET_CHILDREN2, pack_buffer(path) + bytes([watch]), lambda r: (sorted(r.strings()), r.stat()),
                   f"getChildren2 {path}")


def sync(path="/"):
    return Request(SYNC, pack_buffer(path), Reader.string, f"sync {path}")


def ping():
    return Request(PING, b"", text="ping", xid=PING_XID)


def auth(credentials, scheme="digest"):
    return Request(AUTH, pack_int(0) + pack_buffer(scheme) + pack_buffer(credentials), text="auth", xid=AUTH_XID)


def sasl(token):
    """The body is the server's token, which a refusal has too."""
    return Request(SASL, pack_buffer(token), Reader.buffer, "sasl")


def who_am_i():
    return Request(WHO_AM_I, b"", lambda r: r.vector(lambda: (r.string(), r.string())), "whoAmI")


def get_ephemerals(prefix="/"):
    return Request(GET_EPHEMERALS, pack_buffer(prefix), lambda r: sorted(r.strings()), f"getEphemerals {prefix}")


def count_descendants(path):
    return Request(COUNT_DESCENDANTS, pack_buffer(path), Reader.int, f"getAllChildrenNumber {path}")


def add_watch(path, recursive=False):
    return Request(ADD_WATCH, pack_buffer(path) + pack_int(recursive), Reader.int, f"addWatch {path}")


def check_watches(path, kind):
    """KIND is 1 for child watches, 2 for data watches and 3 for any."""
    return Request(CHECK_WATCHES, pack_buffer(path) + pack_int(kind), text=f"checkWatches {path}")


def remove_watches(path, kind):
    return Request(REMOVE_WATCHES, pack_buffer(path) + pack_int(kind), text=f"removeWatches {path}")


def set_watches(zxid, data=(), exist=(), child=(), persistent=None, recursive=None):
    """This is setWatches2 if PERSISTENT or RECURSIVE is given."""
    lists = [data, exist, child]
    if persistent is not None or recursive is not None:
        lists += [persistent or (), recursive or ()]
    return Request(SET_WATCHES if len(lists) == 3 else SET_WATCHES2,
                   struct.pack(">q", zxid) + b"".join(map(pack_vector, lists)), text="setWatches", xid=SET_WATCHES_XID)


def close_session():
    return Request(CLOSE_SESSION, b"", text="closeSession")


_MULTI_BODIES = {-1: Reader.int, CREATE: Reader.string, CREATE2: _path_and_stat, SET_DATA: Reader.stat,
                 DELETE: lambda r: None, CHECK: lambda r: None,
                 GET_DATA: get_data("").read, GET_CHILDREN: get_children("").read}


def _read_multi(reader):
    results = []
    while True:
        opcode, done, error = reader.unpack("i?i")
        if done:
            assert (opcode, error) == (-1, -1)
            return results
        results.append((opcode, error, _MULTI_BODIES[opcode](reader)))


def multi(*requests, opcode=MULTI):
    """The body is a list of (opcode or -1, error, body)."""
    record = b"".join(struct.pack(">i?i", request.opcode, False, -1) + request.record for request in requests)
    return Request(opcode, record + struct.pack(">i?i", -1, True, -1), _read_multi, f"multi of {len(requests)}")


def multi_read(*requests):
    return multi(*requests, opcode=MULTI_READ)


def open_socket(address, tls=None, timeout_s=TIMEOUT_S):
    """TLS is an ssl.SSLContext or None."""
    host, _, port = address.rpartition(":")
    host = host.strip("[]")
    connection = socket.create_connection((host, int(port)), timeout_s)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return tls.wrap_socket(connection, server_hostname=host) if tls else connection


def four_letter(address, command, tls=None, timeout_s=TIMEOUT_S):
    with open_socket(address, tls, timeout_s) as connection:
        connection.sendall(command.encode())
        return b"".join(iter(lambda: connection.recv(65536), b"")).decode()


def connect_request(timeout_ms, session=0, password=bytes(16), last_zxid=0, read_only=False):
    """With READ_ONLY None, this is the 44-byte handshake of older clients."""
    record = struct.pack(">iqiq", 0, last_zxid, timeout_ms, session) + pack_buffer(password)
    return pack_buffer(record + (b"" if read_only is None else bytes([read_only])))


class Client:
    """One connection.  RESUME is an earlier Client, whose session and last zxid it takes.

    Raises Closed if the server refuses the connection, and Expired if it refuses the session.
    """

    def __init__(self, address, timeout_ms=40000, resume=None, tls=None, read_only=False):
        self.events = []  # not yet returned with a response
        self.event_zxids = []  # of all events so far
        self.zxid = resume.zxid if resume else 0
        self._xid = 0
        self._sent = collections.deque()
        self._input = bytearray()
        self.socket = open_socket(address, tls)
        try:
            self._handshake(timeout_ms, resume, read_only)
        except BaseException:
            self.socket.close()
            raise

    def _handshake(self, timeout_ms, resume, read_only):
        session = (resume.session, resume.password) if resume else (0, bytes(16))
        self.write(connect_request(timeout_ms, *session, self.zxid, read_only))
        reader = Reader(self._packet())
        _, self.timeout_ms, self.session = reader.unpack("iiq")
        self.password = reader.buffer()
        if read_only is not None:
            assert reader.unpack("?") == (False,)
        reader.finish()
        if self.timeout_ms <= 0:
            raise Expired

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.disconnect()

    def disconnect(self):
        """Close the connection; the session stays."""
        self.socket.close()

    def write(self, data):
        try:
            self.socket.sendall(data)
        except TimeoutError:
            raise
        except OSError as error:
            raise Closed(str(error)) from error

    def _read(self, size):
        while len(self._input) < size:
            try:
                data = self.socket.recv(1 << 18)
            except TimeoutError:
                raise
            except OSError as error:
                raise Closed(str(error)) from error
            if not data:
                raise Closed("the server closed the connection")
            self._input += data
        data = bytes(self._input[:size])
        del self._input[:size]
        return data

    def _packet(self):
        return self._read(Reader(self._read(4)).int())

    def _message(self):
        """Read one packet.  Return its header and a reader of its body, or None if it was no response."""
        reader = Reader(self._packet())
        xid, zxid, error = reader.unpack("iqi")
        if xid == PING_XID and all(sent_xid != xid for sent_xid, _ in self._sent):
            return None  # the member sends these while a pipeline waits for its turn
        if xid != EVENT_XID:
            return xid, zxid, error, reader
        kind, state = reader.unpack("ii")
        self.events.append(Event(kind, reader.string()))
        reader.finish()
        self.event_zxids.append(zxid)
        assert (error, state) == (OK, 3), f"event with error {error} and state {state}"
        return None

    def send(self, *requests):
        """Send REQUESTS in one write, without waiting."""
        packets = []
        for request in requests:
            self._xid += 1
            self._sent.append((request.xid or self._xid, request))
            packets.append(pack_buffer(pack_int(request.xid or self._xid, request.opcode) + request.record))
        self.write(b"".join(packets))

    def _take_request(self, xid):
        """Only responses to pings and authentication may overtake others, or be overtaken."""
        unordered = (PING_XID, AUTH_XID)
        for index, (sent_xid, request) in enumerate(self._sent):
            if sent_xid == xid:
                del self._sent[index]
                return request
            assert xid in unordered or sent_xid in unordered, f"response {xid} arrived before {sent_xid}"
        raise AssertionError(f"response {xid} has no request")

    def receive(self):
        """Return the next Response."""
        while not (message := self._message()):
            pass
        xid, zxid, error, reader = message
        request = self._take_request(xid)
        has_body = (error == OK or request.opcode == SASL
                    or (request.opcode in (MULTI, MULTI_READ) and reader.offset < len(reader.data)))
        body = request.read(reader) if has_body else None
        reader.finish()
        self.zxid = max(self.zxid, zxid)
        return Response(error, zxid, body, self.take_events())

    def pipeline(self, requests):
        self.send(*requests)
        return [self.receive() for _ in requests]

    def call(self, request):
        return self.pipeline([request])[0]

    def ok(self, request):
        """Return the body of the response.  Events stay in self.events."""
        response = self.call(request)
        self.events = response.events
        if response.error != OK:
            raise Failure(request, response.error)
        return response.body

    def take_events(self):
        events, self.events = self.events, []
        return events

    def next_event(self, timeout_s=TIMEOUT_S):
        """Wait for an event while no request is outstanding; None after TIMEOUT_S."""
        while not self.events:
            is_buffered = self._input or getattr(self.socket, "pending", int)()
            if not is_buffered and not select.select([self.socket], [], [], timeout_s)[0]:
                return None
            assert self._message() is None, "a response has no request"
        return self.events.pop(0)

    def wait_closed(self):
        """Discard input until the server closes the connection."""
        try:
            while True:
                self._packet()
        except Closed:
            self.disconnect()
