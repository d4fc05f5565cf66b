/* Fills the trees of a view from a whole listing, which is much cheaper than single updates. */
#ifndef SERVER_GATEWAY_CATALOG_TABLE_LOAD_H
#define SERVER_GATEWAY_CATALOG_TABLE_LOAD_H

#include "server/gateway/catalog/tables.h"

struct table_items {
	const void **items;
	size_t count, capacity;
};

/* The records of a listing.  A zeroed one is empty. */
struct table_load {
	struct table_items tables[TABLE_COUNT];
	struct table_items others; /* records of nodes, and dormant instances */
};

/* Take over the reference to ENTRY.  Each path may be added once. */
void table_load_add(struct table_load *load, const struct catalog_instance *entry);

/* Move the records, if there are any, into VIEW, which must have none. */
void table_load_finish(struct table_load *load, struct catalog_view *view);

#endif
