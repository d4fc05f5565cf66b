/*
 * Permissions on the metadata of Consul keys.
 *
 * The gateway keeps the flags and the lock of the key at /a/b below /consul/keys/a/b, and touches
 * that path whenever the key is read, watched, written or deleted.  So a user who may read, watch
 * or delete at /a/b may do the same at /consul/keys/a/b, in addition to what rules grant there.
 * Creating and writing are not inherited, because they would bypass a quota on /a.
 *
 * This begins with feature level 2.
 */
#ifndef SERVER_NAMESPACE_CONSUL_KEYS_H
#define SERVER_NAMESPACE_CONSUL_KEYS_H

#include "server/namespace/state.h"
#include "shared/protocol/access.h"
#include "shared/protocol/path.h"

#define CONSUL_KEYS_PATH      "/consul/keys"
#define CONSUL_KEYS_INHERITED (ACCESS_READ | ACCESS_WATCH | ACCESS_DELETE)

/* Return true, and the key's path in *KEY, if PATH inherits permissions from a key. */
static inline bool
consul_key_of(const struct namespace *namespace, struct slice path, struct slice *key)
{
	const size_t size = sizeof CONSUL_KEYS_PATH - 1;

	if (namespace->level < 2 || !path_is_within(path, slice_of(CONSUL_KEYS_PATH)))
		return false;
	*key = path.size > size ? (struct slice){path.bytes + size, path.size - size}
	                        : slice_of("/");
	return !path_is_reserved(*key);
}

#endif
