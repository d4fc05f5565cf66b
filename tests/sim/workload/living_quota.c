/*
 * Quotas: living clients that set and remove them, and make and delete nodes below, so that many
 * writes are refused.  What is used must be the same on every member, which the state hash tells,
 * and what is there, which check_state.c counts again.
 */
#include <stdio.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/quota.h"
#include "tests/sim/workload/living.h"

#define QUOTA_ROOT LIVING_ROOT "/quota"

/* Everybody needs the first two: their limits are never reached. */
static const char *const limited[] = {"/", LIVING_ROOT, QUOTA_ROOT, QUOTA_ROOT "/a",
                                      QUOTA_ROOT "/a/b"};

static void
then_count(struct ask *ask, const struct synod_result *result)
{
	(void)result;
	ask->client->living->world->statistics.quota_refusals += ask->error == SYNOD_QUOTA;
}

/* A refusal without a revision comes from a journal that cannot take another byte. */
static void
then_expect_no_refusal(struct ask *ask, const struct synod_result *result)
{
	if (ask->error == SYNOD_QUOTA || (ask->error == SYNOD_NO_SPACE && result->revision != 0))
		world_fail(ask->client->living->world, "safety",
		           "a transaction of %s that only deletes was refused: %s",
		           ask->client->host->name, error_name(ask->error));
}

static void
change_quota(struct living_client *client)
{
	size_t which = random_below(&client->random, 5);
	struct quota_limits limits = {
		.path = slice_of(limited[which]),
		.nodes = which < 2 ? 1000000 : random_below(&client->random, 30),
		.bytes = QUOTA_NONE,
		.soft_percent = 10 + random_below(&client->random, 91),
	};
	struct buffer path = BUFFER_EMPTY, text = BUFFER_EMPTY;
	struct ask *ask = ask_new(client, NULL);
	bool is_end = random_below(&client->random, 4) == 0;
	struct synod_write_options options = {
		.call = ask_call(ask), .make_parents = !is_end, .recursive = is_end};

	if (which >= 2 && random_below(&client->random, 2))
		limits.bytes = random_below(&client->random, 2000);
	quota_path(&path, limits.path);
	buffer_append(&path, "", 1);
	quota_format(&text, &limits);
	CHECK(!path.failed);
	CHECK(!text.failed);
	if (is_end)
		ask_made(ask, synod_delete(client->host->handle, (const char *)path.bytes, &options,
		                           NULL));
	else
		ask_made(ask, synod_put(client->host->handle, (const char *)path.bytes, text.bytes,
		                        text.size, &options, NULL));
	client->living->world->statistics.quotas++;
	buffer_fini(&path);
	buffer_fini(&text);
}

/* Up to three levels below QUOTA_ROOT. */
static void
draw_path(struct living_client *client, char path[LIVING_PATH])
{
	size_t size = (size_t)snprintf(path, LIVING_PATH, QUOTA_ROOT);

	for (uint64_t depth = 1 + random_below(&client->random, 3); depth > 0; depth--)
		size += (size_t)snprintf(path + size, LIVING_PATH - size, "/%c",
		                         (char)('a' + random_below(&client->random, 3)));
}

static void
change_nodes(struct living_client *client)
{
	static const struct synod_write_options how = {.make_parents = true};
	static const struct synod_write_options all = {.recursive = true};
	struct synod_operation operations[4] = {0};
	struct synod_transaction transaction = {.then_operations = operations};
	struct ask *ask = ask_new(client, then_expect_no_refusal);
	struct synod_write_options options = {.call = ask_call(ask)};
	char paths[4][LIVING_PATH], data[4][400];

	transaction.then_count = 1 + random_below(&client->random, 4);
	for (size_t i = 0; i < transaction.then_count; i++) {
		bool is_end = random_below(&client->random, 5) == 0;

		draw_path(client, paths[i]);
		operations[i].op = is_end ? SYNOD_OP_DELETE : SYNOD_OP_PUT;
		operations[i].write = is_end ? &all : &how;
		operations[i].path = paths[i];
		if (is_end)
			continue;
		ask->then = then_count;
		operations[i].data = data[i];
		operations[i].size = living_data(client, "q", data[i], sizeof data[i]);
	}
	ask_made(ask, synod_txn(client->host->handle, &transaction, &options, NULL));
}

void
quota_act(struct living_client *client)
{
	if (random_below(&client->random, 4) == 0)
		change_quota(client);
	else
		change_nodes(client);
}
