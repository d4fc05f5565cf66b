/* Lists the nodes below /synod/access.  The member refuses all but administrators. */
#include "server/gateway/rest/access_reader.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"

#define LISTING_TIMEOUT_MS 3000 /* the worker also serves this user's /v1/status */

/* Only the first listing needs the leader: the others are at least as new. */
void
access_reader_each(struct access_reader *reader, const char *parent, const char *name,
                   access_visitor *visit, void *context)
{
	size_t size = strlen(parent) + strlen(name) + 2;
	struct synod_result *result = NULL;
	char *path;
	int error;

	if (reader->failure.error != SYNOD_OK)
		return;
	path = check_malloc(size);
	snprintf(path, size, "%s/%s", parent, name);
	error = synod_list(reader->synod, path, &reader->options, &result);
	if (error == SYNOD_OK && reader->options.consistency == SYNOD_LINEARIZABLE) {
		reader->options.consistency = SYNOD_AT_LEAST;
		reader->options.at_least = result->revision;
	}
	if (error != SYNOD_OK && error != SYNOD_NOT_FOUND)
		failure_set(&reader->failure, error, result != NULL ? result->message : NULL);
	for (size_t i = 0; error == SYNOD_OK && i < result->child_count; i++)
		visit(reader, path, &result->children[i], context);
	synod_result_free(result);
	free(path);
}

void
access_reader_run(struct exchange *exchange, exchange_handler *handler,
                  void (*write_fields)(struct access_reader *reader))
{
	struct access_reader reader = {.options = {.call = {.timeout_ms = LISTING_TIMEOUT_MS},
	                                           .with_stat = true,
	                                           .with_data = true}};

	if (!request_read_options(exchange, &reader.options))
		return;
	reader.synod = worker_blocking_synod(exchange, WORKER_BLOCKING, handler);
	if (reader.synod == NULL)
		return;
	json_open(&reader.json, NULL, '{');
	write_fields(&reader);
	json_close(&reader.json, '}');
	if (reader.failure.error != SYNOD_OK)
		exchange_fail(exchange, reader.failure.error, reader.failure.why);
	else
		exchange_answer_json(exchange, 200, &reader.json);
	json_fini(&reader.json);
}
