/* Asks the member for the user and its revision, and then waits until the index has that revision.
 */
#include "server/gateway/catalog/request.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/internal/local.h"
#include "server/gateway/http/api.h"
#include "shared/base/check.h"
#include "shared/protocol/op.h"

struct request {
	struct exchange *exchange;
	catalog_request_done *done;
	void *context;
	typeof(catalog_index_read) *start_read;
	struct catalog_read *read;
	uint64_t revision;
	char user[ACCESS_NAME_MAX + 1];
};

static void
finish(struct request *request, const struct catalog_access *access)
{
	request->done(request->exchange, access, request->context);
	free(request);
}

static void
fail(struct request *request, int error, const char *why)
{
	exchange_fail(request->exchange, error, why);
	finish(request, NULL);
}

static void
on_view(void *context, int error, const struct catalog_view *view)
{
	struct request *request = context;

	request->exchange->on_gone = NULL;
	request->exchange->work = NULL;
	if (error != SYNOD_OK)
		fail(request, error, NULL);
	else
		finish(request,
		       &(struct catalog_access){view, catalog_grant_of(view, request->user),
		                                request->revision, request->user});
}

/* Identical requests that share the response may still have their clients. */
static void
on_gone(struct exchange *exchange)
{
	struct request *request = exchange->work;

	if (exchange->followers != NULL && !user_context_is_closing(exchange->user)) {
		exchange->on_gone = on_gone; /* to be called again if the server stops */
		return;
	}
	catalog_read_cancel(request->read);
	on_view(request, SYNOD_CLOSED, NULL);
}

static void
on_user(void *context, const struct synod_result *result)
{
	struct request *request = context;
	struct exchange *exchange = request->exchange;
	struct member_client *client = &exchange->user->client;

	if (result->error != SYNOD_OK) {
		fail(request, result->error, result->message);
		return;
	}
	if (client->is_disconnected || client->loop == NULL) {
		fail(request, SYNOD_CLOSED, NULL);
		return;
	}
	snprintf(request->user, sizeof request->user, "%s",
	         result->node.data != NULL ? (const char *)result->node.data : "");
	request->revision = result->revision;
	request->read = request->start_read(client->options.catalog, client->loop, SYNOD_AT_LEAST,
	                                    result->revision, on_view, request);
	exchange->work = request;
	exchange->on_gone = on_gone;
}

static void
start(struct exchange *exchange, enum synod_consistency consistency, catalog_request_done *done,
      void *context, typeof(catalog_index_read) *start_read)
{
	struct request *request = check_malloc(sizeof *request);
	struct synod *synod = exchange_synod(exchange);
	const struct synod_read_options options = {
		.call = {.done = on_user, .context = request},
		.consistency = consistency,
	};
	int error;

	*request = (struct request){
		.exchange = exchange, .done = done, .context = context, .start_read = start_read};
	error = synod != NULL ? handle_call(synod, OP_ACCESS, "/", NULL, 0, &options, NULL)
	                      : SYNOD_NO_MEMORY;
	if (error != SYNOD_OK)
		fail(request, error, NULL);
}

void
catalog_request_start(struct exchange *exchange, enum synod_consistency consistency,
                      catalog_request_done *done, void *context)
{
	start(exchange, consistency, done, context, catalog_index_read);
}

void
catalog_lookup_start(struct exchange *exchange, enum synod_consistency consistency,
                     catalog_request_done *done, void *context)
{
	start(exchange, consistency, done, context, catalog_index_look_up);
}
