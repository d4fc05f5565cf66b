/* Is what was counted what there is?  Counted again, node by node. */
#ifndef TESTS_SUPPORT_RECOUNT_H
#define TESTS_SUPPORT_RECOUNT_H

#include <xxhash.h>

#include "server/namespace/access/quota_table.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/discovery/discovery.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/state.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

struct recount {
	const struct quota *quota;
	uint64_t nodes, bytes;
};

static inline bool
recount_node(void *context, const struct state_item *item)
{
	struct recount *recount = context;
	const struct quota *quota = recount->quota;

	if (path_is_reserved(item->path))
		return true;
	if (!slice_equal(item->path, quota->limits.path) &&
	    !quota_has_counted(quota, path_parent(item->path), path_name(item->path)))
		return true;
	recount->nodes++;
	recount->bytes += item->data.size + discovery_check_bytes(item->path, &item->stat);
	return true;
}

/* The first quota that has miscounted, or NULL. */
static inline const struct quota *
recount_quotas(struct namespace *namespace, struct recount *recount)
{
	for (size_t i = 0; i < namespace->quotas.count; i++) {
		const struct quota *quota = namespace->quotas.quotas[i];

		*recount = (struct recount){.quota = quota};
		if (namespace_each_node(namespace, quota->limits.path, WATCH_SUBTREE, recount_node,
		                        recount) != SYNOD_OK ||
		    recount->nodes != quota->use.nodes || recount->bytes != quota->use.bytes)
			return quota;
	}
	return NULL;
}

/* Who holds locks and waits for them, and the suspects of each service. */
struct recounted {
	uint64_t holders, waiters;
	uint64_t suspects;   /* of all services */
	uint64_t by_service; /* a sum that differs if they are those of others */
};

static inline void
recount_service(void *context, struct slice service, uint64_t count)
{
	struct recounted *recounted = context;

	recounted->suspects += count;
	recounted->by_service += count * XXH3_64bits(service.bytes, service.size);
}

static inline struct recounted
recount_known(const struct namespace *namespace)
{
	struct recounted recounted = {0};

	namespace_locks(namespace, &recounted.holders, &recounted.waiters);
	namespace_each_suspected(namespace, recount_service, &recounted);
	return recounted;
}

/* From the rows, to which everything was written back. */
static inline struct recounted
recount_rows(const struct namespace *namespace)
{
	static const char sql[] =
		"SELECT kind, token != 0, parent, ttl_ms FROM node WHERE kind IN (6, 8)";
	struct recounted recounted = {0};
	sqlite3_stmt *statement = NULL;

	if (sqlite3_prepare_v2(namespace->db, sql, -1, &statement, NULL) != SQLITE_OK)
		return recounted;
	while (sqlite3_step(statement) == SQLITE_ROW) {
		if (sqlite3_column_int(statement, 0) == 8)
			recount_service(&recounted, column_text(statement, 2),
			                column_u64(statement, 3) != DRAINED_SUSPECT_MS);
		else if (sqlite3_column_int(statement, 1))
			recounted.holders++;
		else
			recounted.waiters++;
	}
	sqlite3_finalize(statement);
	return recounted;
}

static inline bool
recount_is_same(struct recounted one, struct recounted other)
{
	return one.holders == other.holders && one.waiters == other.waiters &&
	       one.suspects == other.suspects && one.by_service == other.by_service;
}

#endif
