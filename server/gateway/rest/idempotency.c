/* Creates sequential nodes with an idempotency key. */
#include "server/gateway/rest/idempotency.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "server/gateway/rest/rest.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

#define KEYS_PATH "/idempotency"
#define HASH_SIZE 16

struct keyed_create {
	struct exchange *exchange;
	void (*respond)(struct exchange *exchange, const char *path, uint64_t revision);
	char key[sizeof KEYS_PATH + 2 * HASH_SIZE + 1];
	uint64_t revision; /* in which the key was first used */
};

/* ---- keys that release 0.2.0 stored ---- */

/* The hash covers the path, because a key may be used for several paths. */
static void
format_key_path(char *name, size_t size, const char *path, struct slice key)
{
	uint8_t hash[HASH_SIZE];
	crypto_generichash_state state;
	size_t used = (size_t)snprintf(name, size, "%s/", KEYS_PATH);

	crypto_generichash_init(&state, NULL, 0, sizeof hash);
	crypto_generichash_update(&state, (const uint8_t *)path, strlen(path) + 1);
	crypto_generichash_update(&state, key.bytes, key.size);
	crypto_generichash_final(&state, hash, sizeof hash);
	sodium_bin2hex(name + used, size - used, hash, sizeof hash);
}

static void
on_log(void *context, const struct synod_result *result)
{
	struct keyed_create *request = context;
	struct exchange *exchange = request->exchange;
	const char *wanted = request_path(exchange);
	const char *path = NULL;

	for (size_t i = 0; i < result->change_count && path == NULL; i++) {
		const struct synod_change *change = &result->changes[i];

		if (change->revision == request->revision && change->kind == SYNOD_CREATED &&
		    strncmp(change->path, wanted, strlen(wanted)) == 0)
			path = change->path;
	}
	if (path != NULL)
		request->respond(exchange, path, request->revision);
	else if (result->error != SYNOD_OK && result->error != SYNOD_COMPACTED)
		exchange_fail(exchange, result->error, result->message);
	else
		exchange_refuse(exchange, 409,
		                "a node was already created with this Idempotency-Key",
		                "its name is no longer in the history; list the parent's children "
		                "to find it");
	free(request);
}

static int
search_history(struct keyed_create *request, const char *parent)
{
	struct synod_read_options options = {
		.call = {.done = on_log, .context = request},
		.recursive = true,
		.from = request->revision,
		.limit = 1000,
	};

	return synod_log(request->exchange->user->client.synod, parent, &options, NULL);
}

static void
on_key_found(void *context, const struct synod_result *result)
{
	struct keyed_create *request = context;
	struct exchange *exchange = request->exchange;
	char parent[PATH_SIZE_MAX + 2];
	int error = result->error;

	if (error == SYNOD_OK) {
		request->revision = result->node.stat.created;
		snprintf(parent, sizeof parent, "%s", request_path(exchange));
		*strrchr(parent, '/') = '\0';
		error = search_history(request, parent[0] != '\0' ? parent : "/");
	}
	if (error == SYNOD_OK)
		return;
	if (error == SYNOD_NOT_FOUND)
		exchange_fail(exchange, SYNOD_EXISTS, NULL);
	else
		exchange_fail(exchange, error, result->message);
	free(request);
}

static int
find_key(struct keyed_create *request)
{
	const struct synod_read_options options = {
		.call = {.done = on_key_found, .context = request}};

	return synod_stat(request->exchange->user->client.synod, request->key, &options, NULL);
}

/* ---- creating ---- */

static void
on_created(void *context, const struct synod_result *result)
{
	struct keyed_create *request = context;

	if (result->error == SYNOD_EXISTS && find_key(request) == SYNOD_OK)
		return;
	if (result->error == SYNOD_OK)
		request->respond(request->exchange, result->node.path, result->node.stat.created);
	else
		exchange_fail(request->exchange, result->error, result->message);
	free(request);
}

void
idempotent_create(struct exchange *exchange, struct slice key,
                  const struct synod_write_options *options,
                  void (*respond)(struct exchange *exchange, const char *path, uint64_t revision))
{
	struct keyed_create *request = check_calloc(1, sizeof *request);
	struct synod_write_options keyed = *options;
	struct synod *synod = exchange_synod(exchange);
	char *text = check_calloc(1, key.size + 1);
	int error = SYNOD_NO_MEMORY;

	*request = (struct keyed_create){.exchange = exchange, .respond = respond};
	format_key_path(request->key, sizeof request->key, request_path(exchange), key);
	memcpy(text, key.bytes, key.size);
	keyed.call = (struct synod_call){.done = on_created, .context = request};
	keyed.idempotency_key = text;
	keyed.want_stat = true;
	if (synod != NULL)
		error = synod_create(synod, request_path(exchange), request_value(exchange),
		                     exchange->body.size, &keyed, NULL);
	free(text);
	if (error == SYNOD_OK)
		return;
	exchange_fail(exchange, error, NULL);
	free(request);
}
