/*
 * GET /v1/log: the history of a node or subtree.  A page has whole revisions, unless the client
 * shows with `from_ordinal` that it can continue inside one.
 *
 * A client that follows the log with `from` relies on a 410 when it has missed changes.  The stored
 * versions lack those of ephemeral and unversioned nodes, so it gets them only with `all`.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/json/history.h"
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

/* ---- pages ---- */

/* Return the number of entries of PAGE that form whole revisions: at most LIMIT, or else the first
 * revision.  Return 0 if PAGE may end inside that. */
static size_t
whole_revisions(const struct history_page *page, size_t limit)
{
	size_t count = 0;

	for (size_t i = 1; i < page->count && (i <= limit || count == 0); i++)
		if (page->entries[i].change.revision != page->entries[i - 1].change.revision)
			count = i;
	return count > 0 || (page->more && page->next_ordinal > 0) ? count : page->count;
}

/* PAGE has only a part of its first revision.  Return a higher limit, or 0 after responding. */
static uint64_t
grow_page(struct exchange *exchange, const struct history_page *page)
{
	size_t size = page->count * sizeof(struct synod_change);
	char why[100];

	for (size_t i = 0; i < page->count; i++)
		size += strlen(page->entries[i].change.path) + page->entries[i].change.size;
	if (size < GROWN_PAGE_SIZE_MAX)
		return 2 * page->count;
	snprintf(why, sizeof why, "the changes of revision %" PRIu64 " do not fit in one page",
	         page->entries[0].change.revision);
	exchange_refuse(exchange, 413, why, "read it in parts, starting with from_ordinal=0");
	return 0;
}

static void
respond(struct exchange *exchange, const struct synod_result *log,
        const struct history_entry *entries, size_t count, bool has_more)
{
	struct json_writer json = {};

	json_open(&json, nullptr, '{');
	json_string(&json, "path", request_path(exchange));
	json_number(&json, "revision", log->revision);
	json_number(&json, "oldest_revision", log->oldest_revision);
	if (log->message != nullptr && log->message[0] != '\0')
		json_string(&json, "withheld", log->message);
	json_open(&json, "changes", '[');
	for (size_t i = 0; i < count; i++) {
		json_open(&json, nullptr, '{');
		json_history_entry(&json, &entries[i]);
		json_close(&json, '}');
	}
	json_close(&json, ']');
	json_bool(&json, "more", has_more);
	json_close(&json, '}');
	exchange_field(exchange, "Cache-Control", "no-store");
	exchange_answer_json(exchange, 200, &json);
}

/* Respond with the beginning of PAGE and return 0, or return the limit to read it again with.  Only
 * a recent change has an ordinal at which a client can continue. */
static uint64_t
respond_or_grow(struct exchange *exchange, const struct synod_result *log,
                const struct history_page *page)
{
	size_t count = page->count;
	uint64_t limit;

	if (!exchange_number(exchange, "limit", LIST_LIMIT_DEFAULT, &limit))
		return 0;
	if (limit > 0 && count > limit)
		count = exchange_has(exchange, "from_ordinal") && page->entries[limit - 1].is_recent
		                ? limit
		                : whole_revisions(page, limit);
	if (count == 0 && page->count > 0)
		return grow_page(exchange, page);
	respond(exchange, log, page->entries, count, page->more || count < page->count);
	return 0;
}

/* Return false after responding with an error. */
static bool
read_options(struct exchange *exchange, struct synod_read_options *options)
{
	*options = (struct synod_read_options){.recursive = exchange_has(exchange, "recurse"),
	                                       .with_data = exchange_has(exchange, "data")};
	if (!request_read_options(exchange, options) ||
	    !exchange_number(exchange, "from", 0, &options->from) ||
	    !exchange_number(exchange, "from_ordinal", 0, &options->from_ordinal) ||
	    !exchange_number(exchange, "limit", LIST_LIMIT_DEFAULT, &options->limit))
		return false;
	/* One more change shows whether the limit falls inside a revision. */
	options->limit += options->limit > 0;
	return true;
}

/* ---- recent changes only ---- */

static void read_recent(struct exchange *exchange, uint64_t grown_limit);

static void
get_recent(struct exchange *exchange)
{
	read_recent(exchange, 0);
}

static void
on_log(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct history_page page = {};

	if (request_has_failed(exchange, result))
		return;
	if (worker_is_needed(exchange, result->change_count)) {
		worker_submit(exchange, get_recent);
		return;
	}
	history_merge(&page, result, nullptr);
	uint64_t grown_limit = respond_or_grow(exchange, result, &page);

	history_page_fini(&page);
	if (grown_limit > 0)
		read_recent(exchange, grown_limit);
}

static void
read_recent(struct exchange *exchange, uint64_t grown_limit)
{
	struct synod *synod = exchange_synod(exchange);
	struct synod_read_options options;
	int error = SYNOD_NO_MEMORY;

	if (!read_options(exchange, &options))
		return;
	options.call = (struct synod_call){.done = on_log, .context = exchange};
	options.limit = worker_read_limit(exchange, grown_limit > 0 ? grown_limit : options.limit);
	if (synod != nullptr)
		error = synod_log(synod, request_path(exchange), &options, nullptr);
	if (error != SYNOD_OK)
		request_fail(exchange, error, nullptr);
}

/* ---- with stored versions, on a worker ---- */

/* Replace PAGE.  Return false after responding with an error. */
static bool
read_page(struct exchange *exchange, struct synod *synod, const struct synod_read_options *options,
          struct history_page *page)
{
	history_page_fini(page);
	int error = history_read(synod, request_path(exchange), options, page);

	if (error != SYNOD_OK)
		request_fail(exchange, error,
		             page->failure != nullptr ? page->failure->message : nullptr);
	return error == SYNOD_OK;
}

/* Would the next page begin before the recent changes? */
static bool
continues_in_versions(const struct history_page *page, uint64_t limit)
{
	size_t end = limit > 0 && page->count >= limit ? limit - 1 : page->count;

	return end > 0 && (page->more || end < page->count) && !page->entries[end - 1].is_recent;
}

static void
get_merged(struct exchange *exchange)
{
	struct synod *synod = worker_blocking_synod(exchange, WORKER_BLOCKING, get_merged);
	struct synod_read_options options;
	struct history_page page = {};

	if (synod == nullptr || !read_options(exchange, &options))
		return;
	while (read_page(exchange, synod, &options, &page)) {
		if (!exchange_has(exchange, "all") && options.from == 0 &&
		    page.log->oldest_revision > 0 && continues_in_versions(&page, options.limit))
			options.from = page.log->oldest_revision;
		else if ((options.limit = respond_or_grow(exchange, page.log, &page)) == 0)
			break;
	}
	history_page_fini(&page);
}

/* Return a revision from which on there are more than COUNT changes, or 0.  An error here only
 * widens the read that follows, which reports it. */
static uint64_t
find_start(struct synod *synod, const char *path, struct synod_read_options options, uint64_t count)
{
	const struct synod_past_options newest = {.consistency = options.consistency,
	                                          .at_least = options.at_least,
	                                          .recursive = options.recursive,
	                                          .newest_first = true,
	                                          .limit = count + 1};
	struct synod_result *log, *versions;
	uint64_t from = 0;

	options.with_data = false;
	if (synod_log(synod, path, &options, &log) == SYNOD_OK && log->change_count > count)
		from = log->changes[log->change_count - count - 1].revision;
	if (synod_versions(synod, path, &newest, &versions) == SYNOD_OK &&
	    versions->past->version_count > count &&
	    versions->past->versions[count].revision > from)
		from = versions->past->versions[count].revision;
	synod_result_free(log);
	synod_result_free(versions);
	return from;
}

static void
get_last(struct exchange *exchange)
{
	struct synod_read_options options;
	struct history_page page = {};
	uint64_t count;

	if (!read_options(exchange, &options) || !exchange_number(exchange, "last", 0, &count))
		return;
	if (count == 0 || count > LIST_LIMIT_DEFAULT || exchange_has(exchange, "limit") ||
	    exchange_has(exchange, "from") || exchange_has(exchange, "from_ordinal")) {
		exchange_refuse(exchange, 400,
		                "last must be from 1 to 10000, without from, from_ordinal or limit",
		                "to read more, use all and page with from");
		return;
	}
	struct synod *synod = worker_blocking_synod(exchange, WORKER_BLOCKING, get_last);

	if (synod == nullptr)
		return;
	options.limit = 0;
	options.from = find_start(synod, request_path(exchange), options, count);
	if (read_page(exchange, synod, &options, &page)) {
		size_t first = page.count > count ? page.count - count : 0;

		respond(exchange, page.log, page.entries + first, page.count - first, first > 0);
	}
	history_page_fini(&page);
}

/* A path without versions needs no worker.  The log checks the permissions itself. */
static void
on_scopes(void *context, const struct synod_result *result)
{
	bool has_versions = false;

	if (result->error != SYNOD_UNSUPPORTED && result->error != SYNOD_DENIED &&
	    request_has_failed(context, result))
		return;
	for (size_t i = 0; result->error == SYNOD_OK && i < result->past->scope_count; i++)
		has_versions |= result->past->scopes[i].bytes_max > 0;
	if (has_versions)
		get_merged(context);
	else
		get_recent(context);
}

void
changes_get(struct exchange *exchange)
{
	struct synod *synod = exchange_synod(exchange);
	const struct synod_past_options options = {.call = {.done = on_scopes, .context = exchange},
	                                           .consistency = SYNOD_LOCAL};

	if (exchange_has(exchange, "last"))
		get_last(exchange);
	else if (exchange_has(exchange, "all"))
		get_merged(exchange);
	else if (exchange_has(exchange, "from") || exchange_has(exchange, "from_ordinal") ||
	         synod == nullptr ||
	         synod_version_scopes(synod, request_path(exchange), &options, nullptr) != SYNOD_OK)
		get_recent(exchange);
}
