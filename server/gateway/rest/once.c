/* Keys that make a request count once. */
#include "server/gateway/rest/once.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "server/gateway/http/internal.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

#define KEYS_PATH "/idempotency"
#define KEPT_MS   86400000
#define HASH_SIZE 16

struct once {
	struct exchange *exchange;
	void (*answer)(struct exchange *exchange, const char *path, uint64_t revision);
	struct synod_write_options options; /* the request's, with a copy of its conditions */
	struct synod_condition *conditions;
	char key[sizeof KEYS_PATH + 2 * HASH_SIZE + 1];
	uint64_t revision; /* in which the key was seen first */
};

static void
once_free(struct once *once)
{
	free(once->conditions);
	free(once);
}

static const void *
body_of(const struct exchange *exchange)
{
	return exchange->body.size > 0 ? (const void *)exchange->body.bytes : "";
}

/* ---- below feature level 2: a transaction, and the history for a repeated request ---- */

/* Of the path too: one key may be used for several. */
static void
name_key(char *name, size_t size, const char *path, struct slice key)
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
	struct once *once = context;
	struct exchange *exchange = once->exchange;
	const char *wanted = tree_path(exchange);
	const char *path = NULL;

	for (size_t i = 0; i < result->change_count && path == NULL; i++) {
		const struct synod_change *change = &result->changes[i];

		if (change->revision == once->revision && change->kind == SYNOD_CREATED &&
		    strncmp(change->path, wanted, strlen(wanted)) == 0)
			path = change->path;
	}
	if (path != NULL)
		once->answer(exchange, path, once->revision);
	else if (result->error != SYNOD_OK && result->error != SYNOD_COMPACTED)
		exchange_fail(exchange, result->error, result->message);
	else
		exchange_refuse(exchange, 409,
		                "this Idempotency-Key was used, and its node was made",
		                "how it is called is no longer known: list the children");
	once_free(once);
}

static int
look_back(struct once *once, const char *parent)
{
	struct synod_read_options options = {
		.call = {.done = on_log, .context = once},
		.recursive = true,
		.from = once->revision,
		.limit = 1000,
	};

	return synod_log(once->exchange->door->gate.synod, parent, &options, NULL);
}

static void
on_done(void *context, const struct synod_result *result)
{
	struct once *once = context;
	struct exchange *exchange = once->exchange;
	char parent[PATH_SIZE_MAX + 2];
	int error = result->error;

	if (error == SYNOD_OK && result->then_taken) {
		once->answer(exchange, result->results[1].node.path, result->revision);
		once_free(once);
		return;
	}
	if (error == SYNOD_OK) {
		once->revision = result->results[0].node.stat.created;
		snprintf(parent, sizeof parent, "%s", tree_path(exchange));
		*strrchr(parent, '/') = '\0';
		error = look_back(once, parent[0] != '\0' ? parent : "/");
	}
	if (error == SYNOD_OK)
		return;
	exchange_fail(exchange, error, result->message);
	once_free(once);
}

static int
create_in_transaction(struct once *once)
{
	struct exchange *exchange = once->exchange;
	const struct synod_write_options keeping = {
		.make_parents = true, .kind = SYNOD_TTL, .ttl_ms = KEPT_MS};
	const struct synod_condition is_new = {.kind = SYNOD_IF_EXISTS, .path = once->key};
	const struct synod_operation first[] = {
		{.op = SYNOD_OP_CREATE, .path = once->key, .write = &keeping},
		{.op = SYNOD_OP_CREATE,
	         .path = tree_path(exchange),
	         .data = body_of(exchange),
	         .size = exchange->body.size,
	         .write = &once->options},
	};
	const struct synod_operation again = {.op = SYNOD_OP_STAT, .path = once->key};
	const struct synod_transaction transaction = {
		.conditions = &is_new,
		.condition_count = 1,
		.then_operations = first,
		.then_count = 2,
		.else_operations = &again,
		.else_count = 1,
	};
	const struct synod_write_options call = {.call = {.done = on_done, .context = once}};

	return synod_txn(exchange->door->gate.synod, &transaction, &call, NULL);
}

/* ---- from feature level 2 on ---- */

static void
on_created(void *context, const struct synod_result *result)
{
	struct once *once = context;
	const char *why = result->message;
	int error = result->error;

	/* The ensemble has older members, or had them when the key was first used. */
	if (error == SYNOD_UNSUPPORTED || error == SYNOD_EXISTS) {
		why = NULL;
		error = create_in_transaction(once);
		if (error == SYNOD_OK)
			return;
	}
	if (error == SYNOD_OK)
		once->answer(once->exchange, result->node.path, result->node.stat.created);
	else
		exchange_fail(once->exchange, error, why);
	once_free(once);
}

void
once_create(struct exchange *exchange, struct slice key, const struct synod_write_options *options,
            void (*answer)(struct exchange *exchange, const char *path, uint64_t revision))
{
	struct once *once = check_calloc(1, sizeof *once);
	struct synod_write_options keyed = *options;
	struct synod *synod = gate_synod(&exchange->door->gate);
	char *text = check_calloc(1, key.size + 1);
	int error = SYNOD_NO_MEMORY;

	*once = (struct once){.exchange = exchange, .answer = answer, .options = *options};
	once->conditions = check_calloc(options->condition_count + 1, sizeof *once->conditions);
	for (size_t i = 0; i < options->condition_count; i++)
		once->conditions[i] = options->conditions[i];
	once->options.conditions = once->conditions;
	name_key(once->key, sizeof once->key, tree_path(exchange), key);
	memcpy(text, key.bytes, key.size);
	keyed.call = (struct synod_call){.done = on_created, .context = once};
	keyed.idempotency_key = text;
	keyed.want_stat = true;
	if (synod != NULL)
		error = synod_create(synod, tree_path(exchange), body_of(exchange),
		                     exchange->body.size, &keyed, NULL);
	free(text);
	if (error == SYNOD_OK)
		return;
	exchange_fail(exchange, error, NULL);
	once_free(once);
}
