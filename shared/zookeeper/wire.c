/* Names for the numbers of ZooKeeper's client protocol. */
#include "shared/zookeeper/wire.h"

#include <stddef.h>

const char *
zk_opcode_name(int opcode)
{
	switch (opcode) {
	case ZK_OP_CLOSE_SESSION: return "closeSession";
	case ZK_OP_CREATE_SESSION: return "createSession";
	case ZK_OP_CREATE: return "create";
	case ZK_OP_DELETE: return "delete";
	case ZK_OP_EXISTS: return "exists";
	case ZK_OP_GET_DATA: return "getData";
	case ZK_OP_SET_DATA: return "setData";
	case ZK_OP_GET_ACL: return "getACL";
	case ZK_OP_SET_ACL: return "setACL";
	case ZK_OP_GET_CHILDREN: return "getChildren";
	case ZK_OP_SYNC: return "sync";
	case ZK_OP_PING: return "ping";
	case ZK_OP_GET_CHILDREN2: return "getChildren2";
	case ZK_OP_CHECK: return "check";
	case ZK_OP_MULTI: return "multi";
	case ZK_OP_CREATE2: return "create2";
	case ZK_OP_RECONFIG: return "reconfig";
	case ZK_OP_CHECK_WATCHES: return "checkWatches";
	case ZK_OP_REMOVE_WATCHES: return "removeWatches";
	case ZK_OP_CREATE_CONTAINER: return "createContainer";
	case ZK_OP_CREATE_TTL: return "createTTL";
	case ZK_OP_MULTI_READ: return "multiRead";
	case ZK_OP_AUTH: return "auth";
	case ZK_OP_SET_WATCHES: return "setWatches";
	case ZK_OP_SASL: return "sasl";
	case ZK_OP_GET_EPHEMERALS: return "getEphemerals";
	case ZK_OP_GET_ALL_CHILDREN_NUMBER: return "getAllChildrenNumber";
	case ZK_OP_SET_WATCHES2: return "setWatches2";
	case ZK_OP_ADD_WATCH: return "addWatch";
	case ZK_OP_WHO_AM_I: return "whoAmI";
	default: return NULL;
	}
}

const char *
zk_error_text(int error)
{
	switch (error) {
	case ZK_OK: return "no error";
	case ZK_SYSTEM_ERROR: return "system error";
	case ZK_RUNTIME_INCONSISTENCY: return "an earlier operation failed";
	case ZK_CONNECTION_LOSS: return "connection lost";
	case ZK_MARSHALLING_ERROR: return "malformed request";
	case ZK_UNIMPLEMENTED: return "the operation is not implemented";
	case ZK_BAD_ARGUMENTS: return "invalid argument";
	case ZK_NO_NODE: return "no such node";
	case ZK_NO_AUTH: return "permission denied";
	case ZK_BAD_VERSION: return "version mismatch";
	case ZK_NO_CHILDREN_FOR_EPHEMERALS: return "an ephemeral node cannot have children";
	case ZK_NODE_EXISTS: return "the node already exists";
	case ZK_NOT_EMPTY: return "the node has children";
	case ZK_SESSION_EXPIRED: return "the session has expired";
	case ZK_INVALID_ACL: return "invalid ACL";
	case ZK_AUTH_FAILED: return "authentication failed";
	case ZK_SESSION_MOVED: return "the session has moved to another server";
	case ZK_NO_WATCHER: return "no such watch";
	case ZK_RECONFIG_DISABLED: return "reconfiguration is disabled";
	case ZK_SASL_REQUIRED: return "the server requires SASL";
	case ZK_QUOTA_EXCEEDED: return "quota exceeded";
	case ZK_THROTTLED: return "the request was throttled";
	default: return "unknown error";
	}
}
