/* Quota metrics: limits and usage by path. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/rest/rest.h"
#include "shared/base/error.h"

#define QUOTAS_TIMEOUT_MS   250
#define QUOTAS_EXPORTED_MAX 100 /* the fullest ones */

/* Return the fraction of LIMIT that is used, or 0 if there is no limit. */
static double
share_of(uint64_t use, uint64_t limit)
{
	if (limit == SYNOD_UNLIMITED)
		return 0;
	return limit > 0 ? (double)use / (double)limit : HUGE_VAL;
}

static double
fullness(const struct synod_quota *quota)
{
	return fmax(share_of(quota->nodes, quota->nodes_max),
	            share_of(quota->bytes, quota->bytes_max));
}

/* Sort the fullest first, then by path. */
static int
compare_quotas(const void *a, const void *b)
{
	const struct synod_quota *left = a, *right = b;
	double difference = fullness(right) - fullness(left);

	if (difference > 0 || difference < 0)
		return difference > 0 ? 1 : -1;
	return strcmp(left->path, right->path);
}

static void
add_quota(struct buffer *text, const char *name, const char *path, uint64_t value)
{
	if (value != SYNOD_UNLIMITED)
		metrics_add_labelled(text, name, "path", path, (double)value);
}

#define ADD_QUOTAS(text, result, field, help)                                                      \
	do {                                                                                       \
		static const char head[] = "# TYPE synod_quota_" #field " gauge\n"                 \
					   "# HELP synod_quota_" #field " " help "\n";             \
                                                                                                   \
		buffer_append(text, head, sizeof head - 1);                                        \
		for (size_t i = 0; i < (result)->quota_count && i < QUOTAS_EXPORTED_MAX; i++)      \
			add_quota(text, "synod_quota_" #field, (result)->quotas[i].path,           \
			          (result)->quotas[i].field);                                      \
	} while (0)

/* The metrics are omitted if the member does not respond in time. */
void
metrics_add_quotas(struct synod *synod, struct buffer *text)
{
	const struct synod_read_options options = {.call = {.timeout_ms = QUOTAS_TIMEOUT_MS},
	                                           .consistency = SYNOD_LOCAL};
	struct synod_result *result = NULL;

	if (synod_quotas(synod, "/", &options, &result) == SYNOD_OK && result->quota_count > 0) {
		qsort(result->quotas, result->quota_count, sizeof *result->quotas, compare_quotas);
		ADD_QUOTAS(text, result, nodes, "Number of nodes in the subtree.");
		ADD_QUOTAS(text, result, nodes_max,
		           "Maximum number of nodes that the quota allows.");
		ADD_QUOTAS(text, result, bytes, "Bytes of node data in the subtree.");
		ADD_QUOTAS(text, result, bytes_max,
		           "Maximum bytes of node data that the quota allows.");
	}
	synod_result_free(result);
}
