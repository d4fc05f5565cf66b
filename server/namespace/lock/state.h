/* What locks keep in struct namespace. */
#ifndef SERVER_NAMESPACE_LOCK_STATE_H
#define SERVER_NAMESPACE_LOCK_STATE_H

#include <stdbool.h>

#include "shared/base/hash_map.h"

struct lock_table {
	struct hash_map by_path;
	size_t contender_count; /* of all of them */
	size_t size_max;        /* locks and contenders that stay indexed between commands */
	struct lock **touched;
	size_t touched_count, touched_capacity;
	bool is_releasing; /* RELEASE is deleting a contender of the caller's user */
};

#endif
