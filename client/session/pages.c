/* Fetching listings, logs and what an owner owns page by page. */
#include "client/session/pages.h"

#include <stdlib.h>
#include <string.h>

#include "client/session/request.h"
#include "shared/base/error.h"

#define PAGE_LIMIT_MAX (LIST_LIMIT_MAX < OWNED_LIMIT_MAX ? LIST_LIMIT_MAX : OWNED_LIMIT_MAX)

static void
start(struct pages *pages)
{
	outcome_clear(pages->outcome);
	pages->is_first = true;
	pages->operation = pages->first;
}

static bool
copy_texts(struct pages *pages, const char *path, const char *after)
{
	pages->path = strdup(path);
	pages->after = after != NULL ? strdup(after) : NULL;
	return pages->path != NULL && (after == NULL || pages->after != NULL);
}

struct pages *
pages_new(uint8_t op, const char *path, const struct synod_read_options *options)
{
	struct pages *pages = calloc(1, sizeof *pages);

	if (pages == NULL)
		return NULL;
	pages->outcome = outcome_new();
	if (pages->outcome == NULL ||
	    !copy_texts(pages, path, op != OP_LOG ? options->after : NULL)) {
		pages_free(pages);
		return NULL;
	}
	pages->limit = options->limit;
	pages->first.op = op;
	pages->first.flags = request_read_flags(op, options);
	pages->first.with_owner = options->with_owner != 0;
	pages->first.path = slice_of(pages->path);
	if (pages->after != NULL)
		pages->first.after = slice_of(pages->after);
	if (op == OP_LOG) {
		pages->first.from = options->from;
		pages->first.position =
			options->from_ordinal + (options->from_ordinal < UINT64_MAX);
	}
	if (op == OP_OWNED)
		pages->first.owner = options->from;
	start(pages);
	return pages;
}

struct pages *
pages_new_past(const struct operation *first, const char *path, const char *after)
{
	struct pages *pages =
		pages_new(first->op, path,
	                  &(struct synod_read_options){.after = after, .limit = first->limit});
	struct operation operation = *first;

	if (pages == NULL)
		return NULL;
	operation.path = pages->first.path;
	operation.after = pages->first.after;
	pages->first = pages->operation = operation;
	return pages;
}

void
pages_free(struct pages *pages)
{
	if (pages == NULL)
		return;
	outcome_free(pages->outcome);
	free(pages->path);
	free(pages->after);
	free(pages);
}

static size_t
count_of(const struct pages *pages)
{
	const struct synod_result *result = &pages->outcome->result;

	if (result->past != NULL)
		return result->past->version_count + result->past->node_count;
	return pages->operation.op == OP_LOG ? result->change_count : result->child_count;
}

static uint64_t
page_limit(const struct pages *pages)
{
	uint64_t limit;

	if (pages->limit == 0)
		return 0;
	limit = pages->limit - count_of(pages);
	return limit < PAGE_LIMIT_MAX || pages->operation.op == OP_LOG ? limit : PAGE_LIMIT_MAX;
}

int
pages_request(struct pages *pages, struct buffer *body, const char **why)
{
	pages->operation.limit = page_limit(pages);
	return request_read(body, &pages->operation, why);
}

/* Changes made after the first page was read belong to another revision than the result's. */
static void
cut_log(struct pages *pages)
{
	struct synod_result *result = &pages->outcome->result;

	while (result->change_count > 0 &&
	       result->changes[result->change_count - 1].revision > pages->revision) {
		result->change_count--;
		result->more = false;
	}
}

static void
set_next(struct pages *pages)
{
	const struct synod_result *result = &pages->outcome->result;

	if (pages->operation.op == OP_LOG) {
		const struct synod_change *last = &result->changes[result->change_count - 1];

		pages->operation.from = last->revision;
		pages->operation.position = last->ordinal + 2;
	} else if (result->past != NULL) {
		pages->operation.after = slice_of(result->past->next);
	} else {
		pages->operation.after = slice_of(result->children[result->child_count - 1].path);
	}
	if (pages->operation.op == OP_LIST)
		pages->operation.as_of = pages->revision;
	pages->operation.flags &= ~(uint32_t)OP_WITH_WATCH;
}

bool
pages_on_response(struct pages *pages, struct slice body, const struct response *response)
{
	struct synod_result *result = &pages->outcome->result;
	size_t had = count_of(pages);

	if (response->error == SYNOD_CONFLICT && !pages->is_first &&
	    pages->restarts < PAGES_RESTARTS_MAX) {
		pages->restarts++;
		start(pages);
		return true;
	}
	/* A failed listing has no children, whichever page failed. */
	if (response->error != SYNOD_OK && pages->operation.op != OP_LOG)
		outcome_clear(pages->outcome);
	outcome_decode(pages->outcome, pages->operation.op, body, response);
	if (result->error != SYNOD_OK)
		return false;
	if (pages->is_first)
		pages->revision = result->revision;
	pages->is_first = false;
	result->revision = pages->revision;
	if (pages->operation.op == OP_LOG)
		cut_log(pages);
	if (!result->more || (pages->limit > 0 && count_of(pages) >= pages->limit))
		return false;
	if (result->past != NULL ? slice_equal(slice_of(result->past->next), pages->operation.after)
	                         : count_of(pages) == had) {
		outcome_fail(pages->outcome, SYNOD_BAD_MESSAGE, "paging made no progress");
		return false;
	}
	set_next(pages);
	return true;
}
