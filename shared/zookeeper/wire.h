/*
 * The numbers of ZooKeeper's client protocol, version 3.8.
 *
 * A packet is a length of 4 bytes and a body.  The first packet in each direction is the
 * handshake.  After it a request is [int xid, int opcode, record], and a response is
 * [int xid, long zxid, int error, record], where an error has no record.
 */
#ifndef SHARED_ZOOKEEPER_WIRE_H
#define SHARED_ZOOKEEPER_WIRE_H

#define ZK_PACKET_SIZE_MAX 0xfffff /* of a body: the default of jute.maxbuffer */
#define ZK_PASSWORD_SIZE   16
#define ZK_ANY_VERSION     (-1)
#define ZK_STATE_CONNECTED 3 /* in an event */

/* The names that clients use in DIGEST-MD5, whatever the server's address. */
#define ZK_SASL_SERVICE     "zookeeper"
#define ZK_SASL_DIGEST_HOST "zk-sasl-md5"

enum zk_opcode {
	ZK_OP_CLOSE_SESSION = -11,
	ZK_OP_CREATE_SESSION = -10, /* not sent by clients; names the handshake in statistics */
	ZK_OP_ERROR = -1,           /* a result in a multi */
	ZK_OP_CREATE = 1,
	ZK_OP_DELETE = 2,
	ZK_OP_EXISTS = 3,
	ZK_OP_GET_DATA = 4,
	ZK_OP_SET_DATA = 5,
	ZK_OP_GET_ACL = 6,
	ZK_OP_SET_ACL = 7,
	ZK_OP_GET_CHILDREN = 8,
	ZK_OP_SYNC = 9,
	ZK_OP_PING = 11,
	ZK_OP_GET_CHILDREN2 = 12,
	ZK_OP_CHECK = 13,
	ZK_OP_MULTI = 14,
	ZK_OP_CREATE2 = 15,
	ZK_OP_RECONFIG = 16,
	ZK_OP_CHECK_WATCHES = 17,
	ZK_OP_REMOVE_WATCHES = 18,
	ZK_OP_CREATE_CONTAINER = 19,
	ZK_OP_CREATE_TTL = 21,
	ZK_OP_MULTI_READ = 22,
	ZK_OP_AUTH = 100,
	ZK_OP_SET_WATCHES = 101,
	ZK_OP_SASL = 102,
	ZK_OP_GET_EPHEMERALS = 103,
	ZK_OP_GET_ALL_CHILDREN_NUMBER = 104,
	ZK_OP_SET_WATCHES2 = 105,
	ZK_OP_ADD_WATCH = 106,
	ZK_OP_WHO_AM_I = 107,
};

enum zk_xid {
	ZK_XID_EVENT = -1,
	ZK_XID_PING = -2,
	ZK_XID_AUTH = -4,
	ZK_XID_SET_WATCHES = -8,
};

enum zk_error {
	ZK_OK = 0,
	ZK_SYSTEM_ERROR = -1,
	ZK_RUNTIME_INCONSISTENCY = -2, /* in a multi: an earlier operation failed */
	ZK_CONNECTION_LOSS = -4,
	ZK_MARSHALLING_ERROR = -5,
	ZK_UNIMPLEMENTED = -6,
	ZK_BAD_ARGUMENTS = -8,
	ZK_NO_NODE = -101,
	ZK_NO_AUTH = -102,
	ZK_BAD_VERSION = -103,
	ZK_NO_CHILDREN_FOR_EPHEMERALS = -108,
	ZK_NODE_EXISTS = -110,
	ZK_NOT_EMPTY = -111,
	ZK_SESSION_EXPIRED = -112,
	ZK_INVALID_ACL = -114,
	ZK_AUTH_FAILED = -115,
	ZK_SESSION_MOVED = -118,
	ZK_NO_WATCHER = -121,
	ZK_RECONFIG_DISABLED = -123,
	ZK_SASL_REQUIRED = -124,
	ZK_QUOTA_EXCEEDED = -125,
	ZK_THROTTLED = -127,
};

/* The flags of a create request. */
enum zk_create_mode {
	ZK_PERSISTENT = 0,
	ZK_EPHEMERAL = 1,
	ZK_PERSISTENT_SEQUENTIAL = 2,
	ZK_EPHEMERAL_SEQUENTIAL = 3,
	ZK_CONTAINER = 4,
	ZK_TTL = 5,
	ZK_TTL_SEQUENTIAL = 6,
};

enum zk_permission {
	ZK_PERMIT_READ = 1,
	ZK_PERMIT_WRITE = 2,
	ZK_PERMIT_CREATE = 4,
	ZK_PERMIT_DELETE = 8,
	ZK_PERMIT_ADMIN = 16,
	ZK_PERMIT_ALL = 31,
};

enum zk_event_type {
	ZK_NODE_CREATED = 1,
	ZK_NODE_DELETED = 2,
	ZK_NODE_DATA_CHANGED = 3,
	ZK_NODE_CHILDREN_CHANGED = 4,
};

/* Of checkWatches and removeWatches.  The last two come from clients of 3.9. */
enum zk_watcher_type {
	ZK_WATCHER_CHILDREN = 1,
	ZK_WATCHER_DATA = 2,
	ZK_WATCHER_ANY = 3,
	ZK_WATCHER_PERSISTENT = 4,
	ZK_WATCHER_RECURSIVE = 5,
};

/* Of addWatch. */
enum zk_watch_mode {
	ZK_WATCH_PERSISTENT = 0,
	ZK_WATCH_RECURSIVE = 1,
};

/* ZooKeeper's name for OPCODE, such as "getData"; NULL if it has none. */
const char *zk_opcode_name(int opcode);

/* ERROR in words, such as "no such node". */
const char *zk_error_text(int error);

#endif
