/* Puts, claims, acknowledges and releases jobs, and checks their history in the chronicle. */
#include "tests/sim/workload/living_queue.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "client/internal/local.h"
#include "shared/base/check.h"
#include "shared/protocol/protocol.h"
#include "tests/sim/workload/living.h"

#define QUEUE    LIVING_ROOT "/jobs"
#define RESULTS  LIVING_ROOT "/results/"  /* written with the ACK */
#define PROGRESS LIVING_ROOT "/progress/" /* written under the guard */

/* The chronicle has no arguments, so the token decides whether a NACK has is_unseen. */
static bool
is_unseen(uint64_t token)
{
	return token % 4 == 0;
}

/* Return false unless PATH is PREFIX and a job's number. */
static bool
parse_path(const char *path, const char *prefix, unsigned *number)
{
	if (strncmp(path, prefix, strlen(prefix)) != 0)
		return false;
	char *end = nullptr;

	*number = (unsigned)strtoul(path + strlen(prefix), &end, 10);
	return *end == '\0';
}

static struct slice
format_path(char path[LIVING_PATH], const char *prefix, unsigned number)
{
	snprintf(path, LIVING_PATH, "%s%010u", prefix, number);
	return slice_of(path);
}

/* ---- the clients ---- */

/* An item that is a container keeps its name when it is claimed. */
static void
put_job(struct living_client *client)
{
	bool stays = random_below(&client->random, 3) == 0;

	ask_send(ask_new(client, nullptr),
	         &(struct operation){.op = OP_CREATE,
	                             .flags = OP_SEQUENTIAL | OP_PARENTS,
	                             .path = slice_of(QUEUE "/item-"),
	                             .kind = stays ? NODE_CONTAINER : NODE_PERSISTENT});
}

static void
on_claimed(struct ask *ask, const struct synod_result *result)
{
	struct job_claims *all = &ask->client->living->job_claims;

	if (result->error != SYNOD_OK || result->token == 0)
		return;
	struct job_claim *claim = &all->claims[all->count++ % JOB_CLAIMS_MAX];

	claim->token = result->token;
	CHECK(parse_path(result->node.path, QUEUE "/item-", &claim->number));
}

static void
pack_step(struct buffer *body, const struct operation *operation)
{
	pack_array(body, 2);
	pack_u64(body, operation->op);
	operation_encode(body, operation, nullptr);
}

/* Store the token of CLAIM as the job's result with an ACK, or as its progress under the guard. */
static void
store(struct living_client *client, struct job_claim claim, bool acknowledges)
{
	char item[LIVING_PATH], path[LIVING_PATH], token[24];
	struct slice item_path = format_path(item, QUEUE "/item-", claim.number);
	struct ask *ask = ask_new(client, nullptr);
	const struct synod_call call = ask_call(ask);
	struct buffer body = BUFFER_EMPTY;

	snprintf(token, sizeof token, "%" PRIu64, claim.token);
	pack_array(&body, 2);
	pack_array(&body, acknowledges ? 0 : 1);
	if (!acknowledges)
		condition_encode(&body, &(struct condition){.kind = CONDITION_TOKEN,
		                                            .relation = RELATION_EQUAL,
		                                            .path = item_path,
		                                            .number = claim.token});
	pack_array(&body, acknowledges ? 2 : 1);
	pack_step(&body,
	          &(struct operation){.op = OP_PUT,
	                              .flags = OP_PARENTS,
	                              .path = format_path(path, acknowledges ? RESULTS : PROGRESS,
	                                                  claim.number),
	                              .data = slice_of(token)});
	if (acknowledges)
		pack_step(&body, &(struct operation){
					 .op = OP_ACK, .path = item_path, .token = claim.token});
	ask_made(ask, handle_txn(client->host->handle, body.bytes, body.size, &call, nullptr));
	buffer_fini(&body);
}

void
queue_act(struct living_client *client)
{
	const struct job_claims *all = &client->living->job_claims;
	uint64_t what = random_below(&client->random, all->count > 0 ? 100 : 35);
	char item[LIVING_PATH];

	if (what < 4) {
		put_job(client);
		return;
	}
	if (what < 35) {
		ask_send(ask_new(client, on_claimed),
		         &(struct operation){.op = OP_CLAIM,
		                             .path = slice_of(QUEUE),
		                             .level = op_row(OP_ACK)->level});
		return;
	}
	const struct job_claim claim =
		all->claims[random_below(&client->random, MIN(all->count, JOB_CLAIMS_MAX))];

	if (what < 60)
		store(client, claim, what < 47);
	else
		ask_send(
			ask_new(client, nullptr),
			&(struct operation){.op = OP_NACK,
		                            .path = format_path(item, QUEUE "/item-", claim.number),
		                            .token = claim.token,
		                            .is_unseen = is_unseen(claim.token)});
}

/* ---- at the end ---- */

struct job {
	uint64_t token; /* of its current claim, or 0 */
	uint64_t deliveries;
	uint64_t paused_until_ms;
	bool has_result;
};

/* Each function for a change returns what is wrong with it, or nullptr. */
static const char *
follow_claim(struct living *living, struct job *job, const struct chronicled *change)
{
	if (change->owner == 0) /* a pause */
		return nullptr;
	if (change->kind == SYNOD_CREATED) {
		job->token = change->revision;
		living->world->statistics.jobs_resumed += job->paused_until_ms != 0;
		job->deliveries++;
		if (job->has_result)
			return "was delivered again after its result was stored";
		return change->uptime_most_ms < job->paused_until_ms
		               ? "was delivered during its pause"
		               : nullptr;
	}
	job->paused_until_ms = 0;
	if (change->cause == SYNOD_CAUSE_REQUEST && job->deliveries >= 2 && !is_unseen(job->token))
		job->paused_until_ms =
			change->uptime_least_ms + MIN(100U << MIN(job->deliveries - 2, 20), 60000);
	job->token = 0;
	return nullptr;
}

static const char *
follow_write(struct living *living, struct job *job, const struct chronicled *change,
             bool is_result)
{
	if (job->has_result)
		return "was written after its result was stored";
	job->has_result = is_result;
	living->world->statistics.jobs_finished += is_result;
	return strtoull(change->text, nullptr, 10) != job->token
	               ? "was written with a claim that had ended"
	               : nullptr;
}

static const char *
follow(struct living *living, struct job *jobs, const struct chronicled *change, unsigned *number)
{
	if (parse_path(change->path, QUEUE "/item+claim-", number))
		return follow_claim(living, &jobs[*number], change);
	if (parse_path(change->path, RESULTS, number))
		return follow_write(living, &jobs[*number], change, true);
	if (parse_path(change->path, PROGRESS, number))
		return follow_write(living, &jobs[*number], change, false);
	if (change->kind != SYNOD_DELETED)
		return nullptr;
	/* The first claim deletes an item's first name. */
	if (parse_path(change->path, QUEUE "/item+data-", number) ||
	    (parse_path(change->path, QUEUE "/item-", number) &&
	     jobs[*number].token != change->revision))
		return jobs[*number].has_result ? nullptr : "was deleted without a result";
	return nullptr;
}

void
check_queue(struct living *living)
{
	const struct chronicle *chronicle = living->chronicle;
	/* A job's number counts earlier changes. */
	struct job *jobs = check_calloc(chronicle->count + 1, sizeof *jobs);

	for (size_t i = 0; i < chronicle->count && !living->world->has_failed; i++) {
		unsigned number = 0;
		const char *wrong = follow(living, jobs, &chronicle->changes[i], &number);

		if (wrong != nullptr)
			world_fail(living->world, "queue", "job %u %s, in revision %" PRIu64,
			           number, wrong, chronicle->changes[i].revision);
	}
	free(jobs);
}
