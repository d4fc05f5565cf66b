/* Answers DNS queries from a catalog that the test writes, without a member. */
#ifndef TESTS_SUPPORT_DNS_RIG_H
#define TESTS_SUPPORT_DNS_RIG_H

#include <string.h>

#include "server/gateway/catalog/builder.h"
#include "server/gateway/dns/answer.h"
#include "shared/base/check.h"

struct dns_rig {
	struct catalog_builder *builder;
	const struct catalog_view *view;
	struct dns_answerer answerer;
	uint64_t revision;
};

static inline void
dns_rig_init(struct dns_rig *rig)
{
	*rig = (struct dns_rig){.builder = catalog_builder_new()};
	dns_pools_init(&rig->answerer.pools, 1);
}

static inline void
dns_rig_fini(struct dns_rig *rig)
{
	dns_pools_fini(&rig->answerer.pools);
	catalog_view_release(rig->view);
	catalog_builder_free(rig->builder);
}

/* Write the node PATH, or delete it if TEXT is NULL.  Single quotes stand for double quotes. */
static inline void
dns_rig_write(struct dns_rig *rig, const char *path, const char *text)
{
	char *data = check_strdup(text != NULL ? text : "");

	for (char *at = data; (at = strchr(at, '\'')) != NULL;)
		*at = '"';
	catalog_builder_apply(
		rig->builder,
		&(struct synod_change){.revision = ++rig->revision,
	                               .path = path,
	                               .kind = text != NULL ? SYNOD_CREATED : SYNOD_DELETED,
	                               .data = data,
	                               .size = strlen(data)});
	free(data);
}

/* Append the response to MESSAGE to OUT, and return its size limit. */
static inline size_t
dns_rig_ask(struct dns_rig *rig, const struct dns_zone *zone, struct slice message, bool is_tcp,
            struct buffer *out)
{
	struct catalog_batch *batch;
	const struct catalog_view *view = catalog_builder_publish(rig->builder, &batch);
	struct dns_query query;

	if (view != NULL) {
		catalog_item_release(&batch->item);
		catalog_view_release(rig->view);
		rig->view = view;
	}
	if (dns_query_parse(zone, message, is_tcp, &query, out) == DNS_LOOK_UP)
		dns_answer(&rig->answerer, &query, rig->view, 0, out);
	dns_query_fini(&query);
	return query.size_max > 0 ? query.size_max : DNS_HEADER_SIZE;
}

#endif
