/* Opens a connection for watches, and chooses between it and the one for requests. */
#include "server/gateway/http/watch_client.h"

#include <stdlib.h>

#include "shared/base/check.h"

#define PREPARE_TIMEOUT_MS 3000

struct preparation {
	struct watch_client *watcher;
	watch_client_done *done;
	void *context;
};

void
watch_client_init(struct watch_client *watcher, struct member_client *requests)
{
	CHECK(requests->synod == NULL);
	*watcher = (struct watch_client){.client = *requests, .requests = requests};
}

struct synod *
watch_client_synod(struct watch_client *watcher)
{
	return member_client_synod(watcher->is_usable ? &watcher->client : watcher->requests);
}

/* A wrong secret is an answer too: the other connection would only try it again. */
static void
on_stat(void *context, const struct synod_result *result)
{
	struct preparation preparation = *(struct preparation *)context;
	bool is_read = result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND;

	free(context);
	if (is_read || result->error == SYNOD_DENIED || result->error == SYNOD_WRONG_LOGIN)
		preparation.watcher->is_usable = true;
	preparation.done(preparation.context, is_read ? result->revision : 0);
}

/* Once the connection has watches, a stat on it would wait for their events. */
void
watch_client_prepare(struct watch_client *watcher, const char *path, watch_client_done *done,
                     void *context)
{
	struct synod *synod =
		member_client_synod(watcher->is_usable ? watcher->requests : &watcher->client);
	struct preparation *preparation = check_malloc(sizeof *preparation);
	const struct synod_read_options options = {.call = {.done = on_stat,
	                                                    .context = preparation,
	                                                    .timeout_ms = PREPARE_TIMEOUT_MS}};

	*preparation = (struct preparation){watcher, done, context};
	if (synod == NULL || synod_stat(synod, path, &options, NULL) != SYNOD_OK) {
		free(preparation);
		done(context, 0);
	}
}

static void
on_connected(void *context, uint64_t revision)
{
	struct watch_client *watcher = context;

	(void)revision;
	watcher->is_connecting = false;
}

void
watch_client_connect(struct watch_client *watcher, const char *path)
{
	if (watcher->is_usable || watcher->is_connecting)
		return;
	watcher->is_connecting = true;
	watch_client_prepare(watcher, path, on_connected, watcher);
}
