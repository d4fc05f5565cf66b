/* Fetch a backup piece by piece.  synod_copy() blocks, so this sends its requests from events. */
#include "tests/sim/backup_fetch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/api/handle.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/piece.h"
#include "tests/sim/network.h"

#define POLL_US          50000
#define PIECE_TIMEOUT_MS 3000
#define END_OF_COPY      UINT64_MAX

static void
take_piece(struct backup_fetch *fetch, struct slice result)
{
	struct piece piece;
	struct slice bytes;
	uint64_t offset;

	CHECK(piece_decode(result, &piece) == SYNOD_OK);
	if (fetch->copy == 0) {
		buffer_clear(&fetch->image);
		while (fetch->image.size < piece.size_bytes)
			buffer_append(&fetch->image, (const uint8_t[512]){0}, 512);
	}
	while (piece_next_run(&piece, &offset, &bytes)) {
		CHECK(offset + bytes.size <= fetch->image.size);
		memcpy(fetch->image.bytes + offset, bytes.bytes, bytes.size);
	}
	fetch->copy = piece.copy;
	fetch->revision = piece.revision;
	fetch->position = piece.next != 0 ? piece.next : END_OF_COPY;
}

static void
on_end(struct question *question)
{
	struct backup_fetch *fetch = question->context;

	if (fetch->position == END_OF_COPY) {
		fetch->is_complete = true;
		fetch->world->statistics.backups++;
		world_trace(fetch->world, fetch->client, "has a backup of revision %lu",
		            (unsigned long)fetch->revision);
	} else if (question->error == SYNOD_OK) {
		take_piece(fetch, question->result);
	} else {
		fetch->copy = fetch->position = 0;
	}
	fetch->deadline_us = 0; /* the next poll frees the question */
}

static void
request_piece(struct backup_fetch *fetch, struct host *client)
{
	struct world *world = fetch->world;
	struct operation backup = {
		.op = OP_BACKUP, .copy = fetch->copy, .position = fetch->position};

	if (fetch->copy == 0)
		snprintf(fetch->address, sizeof fetch->address, "10.0.0.%u:%u",
		         1 + (unsigned)random_below(&fetch->random, world->options.members),
		         CLIENT_PORT);
	buffer_clear(&fetch->body);
	request_body_encode(&fetch->body, &backup);
	fetch->client = client;
	fetch->incarnation = client->incarnation;
	fetch->deadline_us = world->now_us + PIECE_TIMEOUT_MS * 1000;
	fetch->question = check_malloc(sizeof *fetch->question);
	*fetch->question = (struct question){
		.transport = &client->place.transport,
		.actor = client->handle->session->actor,
		.address = fetch->address,
		.hello = buffer_slice(&fetch->hello),
		.op = OP_BACKUP,
		.body = buffer_slice(&fetch->body),
		.on_end = on_end,
		.context = fetch,
	};
	question_ask(fetch->question, PIECE_TIMEOUT_MS, host_now_us(client) / 1000);
	host_wake(client);
}

static void
forget_question(struct backup_fetch *fetch)
{
	if (fetch->question != NULL)
		question_fini(fetch->question);
	free(fetch->question);
	fetch->question = NULL;
}

static void
poll_transfer(struct world *world, void *argument, uint64_t number)
{
	struct backup_fetch *fetch = argument;
	struct host *client = world->hosts[MEMBERS_LIMIT];

	/* A transfer survives the crash of its client, as it survives a broken connection. */
	if (fetch->deadline_us == 0 || client->incarnation != fetch->incarnation)
		forget_question(fetch);
	if (fetch->is_complete)
		return;
	world_schedule(world, POLL_US, poll_transfer, fetch, number);
	if (!client->is_up || host_is_paused(client))
		return;
	if (fetch->question == NULL) {
		request_piece(fetch, client);
	} else if (world->now_us > fetch->deadline_us) {
		question_settle(fetch->question, SYNOD_TIMEOUT, NULL);
		host_wake(client);
	}
}

/* Wait for the drawn time, or for the end of the faults if that comes first. */
static void
await_start(struct world *world, void *argument, uint64_t start_us)
{
	if (world->is_quiet || world->now_us >= start_us)
		poll_transfer(world, argument, 0);
	else
		world_schedule(world, POLL_US, await_start, argument, start_us);
}

struct backup_fetch *
backup_fetch_new(struct world *world)
{
	struct backup_fetch *fetch;

	if (world->options.backup_at_ms == 0 || world->options.living == 0)
		return NULL;
	fetch = check_calloc(1, sizeof *fetch);
	fetch->world = world;
	fetch->random = random_for(world->seed, 'B');
	uplink_write_hello(&fetch->hello);
	await_start(world, fetch, world->now_us + world->options.backup_at_ms * 1000);
	return fetch;
}

void
backup_fetch_free(struct backup_fetch *fetch)
{
	if (fetch == NULL)
		return;
	forget_question(fetch);
	buffer_fini(&fetch->image);
	buffer_fini(&fetch->hello);
	buffer_fini(&fetch->body);
	free(fetch);
}
