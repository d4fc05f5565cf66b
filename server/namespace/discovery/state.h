/* What service discovery keeps in struct namespace.  Only this folder uses the fields. */
#ifndef SERVER_NAMESPACE_DISCOVERY_STATE_H
#define SERVER_NAMESPACE_DISCOVERY_STATE_H

#include <stdbool.h>

#include "shared/base/buffer.h"
#include "shared/base/hash_map.h"

/* The hints spare most commands every lookup.  They list at least what the rows contain, and may
 * list more.  So they differ between members, and work that depends on them is never metered. */
struct outages {
	struct hash_map services;  /* with kept suspects, by path */
	struct hash_map endpoints; /* the paths of suspects, by address and port */
	bool are_hints_loaded;
	size_t loaded_count;

	/* Of the current command: */
	struct buffer written; /* packed: a path, and whether its address and port are new */
	bool reviews_all;      /* it has raised the feature level, or written a drained host */
	bool has_new_leader;
};

struct discovery_state {
	struct outages outages;
	struct buffer deleted_records; /* for check_tree_settle() */
	struct buffer deleted_drains;  /* for drain_settle() */
	struct buffer undrained;       /* for program_drain_settle() */
	struct buffer merged, drained; /* the record that was last prepared, after each step */
};

#endif
