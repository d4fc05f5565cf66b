/*
 * Whether a folder key is where 0.2.0 stored it, among the metadata nodes (kv_key.h).
 *
 * Only a walk of all metadata below a prefix finds such keys.  Hardly any ensemble has them, so
 * reads skip that walk while there is none.  Each member remembers its last search, but the answer
 * depends only on the replicated state, because the meter charges for the walk.
 */
#ifndef SERVER_NAMESPACE_KV_OLD_FOLDERS_H
#define SERVER_NAMESPACE_KV_OLD_FOLDERS_H

#include <stdbool.h>

#include "server/namespace/local.h"
#include "shared/protocol/kv_key.h"

struct namespace;

/* A zeroed structure knows nothing. */
struct kv_old_folders {
	bool are_absent;
	struct kv_text example; /* the path that the last search has found, or "" */
};

MEMBER_LOCAL int kv_old_folders_are_absent(struct namespace *namespace, bool *result);
/* The node at PATH has changed, and has data. */
MEMBER_LOCAL void kv_old_folders_note(struct namespace *namespace, struct slice path);

#endif
