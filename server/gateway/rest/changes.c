/* GET /v1/log: the change history of a node or subtree.  A page has whole revisions, unless the
 * client shows with `from_ordinal` that it can continue inside one. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/gateway/rest/rest.h"

/* A page does not grow further beyond its limit once it has this size. */
#define GROWN_PAGE_SIZE_MAX (32U << 20)

void
changes_write(struct json_writer *json, const struct synod_change *changes, size_t count)
{
	json_open(json, "changes", '[');
	for (size_t i = 0; i < count; i++) {
		json_open(json, NULL, '{');
		json_change(json, &changes[i]);
		json_close(json, '}');
	}
	json_close(json, ']');
}

static void read_changes(struct exchange *exchange, uint64_t count);

/* Return the number of changes of RESULT that form a page of whole revisions: at most LIMIT, or
 * else the first revision.  Return 0 if RESULT may end inside that. */
static size_t
whole_revisions(const struct synod_result *result, size_t limit)
{
	size_t count = 0;

	for (size_t i = 1; i < result->change_count && (i <= limit || count == 0); i++)
		if (result->changes[i].revision != result->changes[i - 1].revision)
			count = i;
	return count > 0 || result->more ? count : result->change_count;
}

/* Read again with a higher limit, because RESULT has only a part of its first revision. */
static void
grow_page(struct exchange *exchange, const struct synod_result *result)
{
	size_t size = result->change_count * sizeof *result->changes;
	char why[100];

	for (size_t i = 0; i < result->change_count; i++)
		size += strlen(result->changes[i].path) + result->changes[i].size;
	if (size < GROWN_PAGE_SIZE_MAX) {
		read_changes(exchange, 2 * result->change_count);
		return;
	}
	snprintf(why, sizeof why, "the changes of revision %" PRIu64 " do not fit in one page",
	         result->changes[0].revision);
	exchange_refuse(exchange, 413, why, "read it in parts, starting with from_ordinal=0");
}

static void
on_log(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer json = {0};
	size_t count = result->change_count;
	uint64_t limit;

	if (request_has_failed(exchange, result) ||
	    !exchange_number(exchange, "limit", LIST_LIMIT_DEFAULT, &limit))
		return;
	if (worker_is_needed(exchange, result->change_count)) {
		worker_submit(exchange, changes_get);
		return;
	}
	if (limit > 0 && count > limit)
		count = exchange_has(exchange, "from_ordinal") ? limit
		                                               : whole_revisions(result, limit);
	if (count == 0 && result->change_count > 0) {
		grow_page(exchange, result);
		return;
	}
	json_open(&json, NULL, '{');
	json_string(&json, "path", request_path(exchange));
	json_number(&json, "revision", result->revision);
	json_number(&json, "oldest_revision", result->oldest_revision);
	if (result->message != NULL && result->message[0] != '\0')
		json_string(&json, "withheld", result->message);
	changes_write(&json, result->changes, count);
	json_bool(&json, "more", result->more || count < result->change_count);
	json_close(&json, '}');
	exchange_answer_json(exchange, 200, &json);
}

static void
read_changes(struct exchange *exchange, uint64_t count)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options = {
		.call = {.done = on_log, .context = exchange},
		.recursive = exchange_has(exchange, "recurse"),
		.with_data = exchange_has(exchange, "data"),
	};
	int error = SYNOD_NO_MEMORY;

	if (!request_read_options(exchange, &options) ||
	    !exchange_number(exchange, "from", 0, &options.from) ||
	    !exchange_number(exchange, "from_ordinal", 0, &options.from_ordinal))
		return;
	options.limit = worker_read_limit(exchange, count);
	if (synod != NULL)
		error = synod_log(synod, request_path(exchange), &options, NULL);
	if (error != SYNOD_OK)
		request_fail(exchange, error, NULL);
}

void
changes_get(struct exchange *exchange)
{
	uint64_t limit;

	/* One more change shows whether the limit falls inside a revision. */
	if (exchange_number(exchange, "limit", LIST_LIMIT_DEFAULT, &limit))
		read_changes(exchange, limit > 0 ? limit + 1 : 0);
}
