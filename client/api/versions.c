/* The calls for stored versions. */
#include "client/api/submit.h"
#include "client/session/pages.h"
#include "client/session/request.h"
#include "shared/base/error.h"

static int
encode(struct call *call, struct operation *operation, const char *path,
       const struct synod_past_options *options, const char **why)
{
	if (path == nullptr || (unsigned)options->consistency > SYNOD_ORDERED) {
		*why = path == nullptr ? "the path is NULL" : "unknown consistency";
		return SYNOD_BAD_ARGUMENT;
	}
	call->consistency = (uint8_t)options->consistency;
	call->at_least = options->at_least;
	operation->flags =
		op_row(operation->op)->flags & ((options->recursive ? OP_RECURSIVE : 0U) |
	                                        (options->with_data ? OP_WITH_DATA : 0U));
	operation->path = slice_of(path);
	operation->limit = options->limit;
	operation->from = options->from;
	operation->is_newest_first = options->newest_first;
	operation->only_differences = options->only_differences;
	if (operation->op != OP_VERSIONS && operation->op != OP_READ_AT)
		return request_read(&call->body, operation, why);
	call->pages = pages_new_past(operation, path, options->after);
	return call->pages != nullptr ? pages_request(call->pages, &call->body, why)
	                              : SYNOD_NO_MEMORY;
}

static int
request(struct synod *synod, struct operation operation, const char *path,
        const struct synod_past_options *options, struct synod_result **result)
{
	static const struct synod_past_options defaults;
	const char *why = nullptr;
	struct call *call;

	if (options == nullptr)
		options = &defaults;
	int error = submit_begin(synod, &options->call, operation.op, result, &call);

	if (error != SYNOD_OK)
		return error;
	error = encode(call, &operation, path, options, &why);
	return submit(synod, call, &options->call, error, why, result);
}

int
synod_versions(struct synod *synod, const char *path, const struct synod_past_options *options,
               struct synod_result **result)
{
	return request(synod, (struct operation){.op = OP_VERSIONS}, path, options, result);
}

int
synod_read_at(struct synod *synod, const char *path, uint64_t revision,
              const struct synod_past_options *options, struct synod_result **result)
{
	return request(synod, (struct operation){.op = OP_READ_AT, .as_of = revision}, path,
	               options, result);
}

int
synod_revision_at(struct synod *synod, const char *path, uint64_t time_ms,
                  const struct synod_past_options *options, struct synod_result **result)
{
	return request(synod, (struct operation){.op = OP_REVISION_AT, .time_ms = time_ms}, path,
	               options, result);
}

int
synod_version_scopes(struct synod *synod, const char *path,
                     const struct synod_past_options *options, struct synod_result **result)
{
	return request(synod, (struct operation){.op = OP_SCOPES}, path, options, result);
}

/*
 * A write that gets UNSUPPORTED after it was sent again is resent for ever, and blocks all later
 * ones.  So a read first proves that the ensemble has the level, which never falls.
 */
static int
require_level(struct synod *synod, const char *path, unsigned timeout_ms,
              struct synod_result **result)
{
	int error = synod_version_scopes(
		synod, path, &(struct synod_past_options){.call.timeout_ms = timeout_ms}, result);

	if (error == SYNOD_OK && result != nullptr)
		synod_result_free(*result);
	return error;
}

int
synod_keep_versions(struct synod *synod, const char *path, uint64_t bytes_max, unsigned timeout_ms,
                    struct synod_result **result)
{
	const struct synod_past_options options = {.call.timeout_ms = timeout_ms};
	int error = require_level(synod, path, timeout_ms, result);

	if (error != SYNOD_OK)
		return error;
	return request(synod, (struct operation){.op = OP_KEEP, .size_bytes = bytes_max}, path,
	               &options, result);
}

int
synod_forget_versions(struct synod *synod, const char *path, bool recursive, unsigned timeout_ms,
                      struct synod_result **result)
{
	const struct synod_past_options options = {.call.timeout_ms = timeout_ms,
	                                           .recursive = recursive};
	struct synod_result *page = nullptr;
	uint64_t erased = 0;
	int error = require_level(synod, path, timeout_ms, result);

	if (error != SYNOD_OK)
		return error;
	do {
		struct synod_result *previous = page;
		struct operation forget = {.op = OP_FORGET};

		if (previous != nullptr)
			forget.after = slice_of(previous->past->next);
		error = request(synod, forget, path, &options, &page);
		synod_result_free(previous);
		if (page != nullptr)
			erased = page->deleted += erased;
		else if (error == SYNOD_OK)
			error = SYNOD_NO_MEMORY;
	} while (error == SYNOD_OK && page->more);
	if (result != nullptr)
		*result = page;
	else
		synod_result_free(page);
	return error;
}
