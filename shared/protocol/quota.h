/*
 * Quotas: how much a subtree may hold, as the nodes below /synod/quotas say it.
 *
 *   /synod/quotas/KEY          one quota.  KEY: that of the rules for its path
 * (shared/protocol/access.h) /synod/quotas/KEY/warning  is there while its use is above the soft
 * share: made and deleted by the ensemble itself.  Data: what is used, "bytes 850 of 1000"
 *
 * The data of a quota is the path in the first line, and a limit in each of the others:
 *
 *   /teams/web
 *   nodes 10000      the path itself and all that is below it
 *   bytes 67108864   their data
 *   soft 90          percent of both; 80 unless it is there
 *
 * They are ordinary nodes, persistent ones, changed in transactions like all others; but what is no
 * quota is refused, so that nobody counts on a limit that does not hold.  How use is counted and
 * limits are enforced is in server/namespace/access/quotas.h.
 */
#ifndef SHARED_QUOTA_H
#define SHARED_QUOTA_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define QUOTAS_PATH        "/synod/quotas"
#define QUOTA_WARNING      "warning"

#define QUOTAS_MAX         1000
#define QUOTA_NONE         INT64_MAX /* no limit of this kind */
#define QUOTA_SOFT_PERCENT 80

struct quota_limits {
	struct slice path;
	uint64_t nodes;
	uint64_t bytes;
	uint64_t soft_percent; /* 10 to 100 */
};

/* False: TEXT is no quota, and WHY (may be NULL) receives a static text.  The path points into
 * TEXT. */
bool quota_parse(struct slice text, struct quota_limits *limits, const char **why);

/* Append the same as text. */
void quota_format(struct buffer *out, const struct quota_limits *limits);

/* Append the path of the quota of PATH. */
void quota_path(struct buffer *out, struct slice path);

#endif
