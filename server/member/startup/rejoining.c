/* Decides whether an empty member rejoins an ensemble, founds one, or waits. */
#include "server/member/startup/rejoining.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/member/startup/rejoin_secret.h"
#include "server/member/startup/startup.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/endpoints.h"

#define MARKER "ensemble-exists"

/* What the endpoints have answered in one round. */
struct round {
	struct answer {
		int error;
		struct presence presence;
		char text[REJOINING_TEXT_SIZE]; /* why it is an obstacle; empty: it is none */
	} answers[ENDPOINTS_MAX];
	bool has_member;
};

/* ---- what is known here ---- */

static bool
is_founder(const struct member_options *options, const char *name)
{
	for (unsigned i = 0; i < options->peer_count && !options->peers_are_default; i++)
		if (strcmp(options->peers[i].name, name) == 0)
			return true;
	return false;
}

static int
open_marker(const struct member_options *options, unsigned mode)
{
	char path[STARTUP_PATH_SIZE];
	struct disk_file *file;
	int error;

	startup_path(options, MARKER, path);
	error = options->disk->ops->open(options->disk, path, mode, &file);
	if (error == SYNOD_OK)
		file->ops->close(file);
	return error;
}

/* After a failure, the next round tries again. */
static void
record_ensemble(struct rejoining *rejoining)
{
	const struct member_options *options = rejoining->options;

	if (rejoining->knows_ensemble && !rejoining->is_recorded)
		rejoining->is_recorded = open_marker(options, DISK_CREATE) == SYNOD_OK &&
		                         options->disk->ops->sync_directory(
						 options->disk, options->data) == SYNOD_OK;
}

int
rejoining_forget(const struct member_options *options)
{
	char path[STARTUP_PATH_SIZE];
	int error;

	startup_path(options, MARKER, path);
	error = options->disk->ops->remove(options->disk, path);
	return error == SYNOD_NOT_FOUND ? SYNOD_OK : error;
}

void
rejoining_begin(struct rejoining *rejoining, const uint8_t disk_id[DISK_ID_SIZE], bool has_history)
{
	const struct member_options *options = rejoining->options;

	CHECK(rejoining->endpoint_count <= ENDPOINTS_MAX);

	memcpy(rejoining->disk_id, disk_id, DISK_ID_SIZE);
	identity_cluster_id(options->peers, options->peer_count, rejoining->founders_id);
	rejoining->is_founder = is_founder(options, options->name);
	rejoining->is_recorded = open_marker(options, DISK_READ_ONLY) != SYNOD_NOT_FOUND;
	rejoining->knows_ensemble = has_history || rejoining->is_recorded;
	rejoining->listens_until_ms = rejoining->is_founder ? UINT64_MAX : 0;
}

void
rejoining_on_listening(struct rejoining *rejoining)
{
	rejoining->listens_until_ms = clock_now_ms(rejoining->options->clock) + REJOINING_LISTEN_MS;
}

/* Only a founder that has not voted yet is no sign of an ensemble. */
void
rejoining_on_hello(struct rejoining *rejoining, const struct hello *hello)
{
	const struct hello_pledge *pledge = &hello->pledge;

	if (hello->role == HELLO_CLIENT)
		return;
	if (hello->epoch > 1 || !pledge->is_known || pledge->promised[1] > 0 || pledge->length > 0)
		rejoining->knows_ensemble = true;
}

void
rejoining_presence(const struct rejoining *rejoining, struct presence *presence)
{
	*presence = (struct presence){.state = PRESENCE_NEW};
	if (clock_now_ms(rejoining->options->clock) < rejoining->listens_until_ms)
		presence->state = PRESENCE_LISTENING;
	if (rejoining->knows_ensemble)
		presence->state = PRESENCE_LOST;
	snprintf(presence->name, sizeof presence->name, "%s", rejoining->options->name);
	memcpy(presence->founders_id, rejoining->founders_id, CLUSTER_ID_SIZE);
}

/* ---- asking ---- */

static const char *
obstacle_of(const struct rejoining *rejoining, const struct presence *presence)
{
	switch (presence->state) {
	case PRESENCE_LISTENING: return "still listening for an existing ensemble";
	case PRESENCE_KNOWS_FORMER: return "has met this member with another data directory";
	case PRESENCE_LOST: return "has no data, but knows that there was an ensemble";
	case PRESENCE_MEMBER: return "belongs to the ensemble";
	case PRESENCE_NEW: break;
	}
	if (is_founder(rejoining->options, presence->name) &&
	    memcmp(presence->founders_id, rejoining->founders_id, CLUSTER_ID_SIZE) != 0)
		return "has different peers";
	return "";
}

static void
ask_presence(struct rejoining *rejoining, unsigned endpoint, struct answer *answer)
{
	const struct operation question = {.op = OP_PRESENCE,
	                                   .member = slice_of(rejoining->options->name)};
	struct buffer result = BUFFER_EMPTY;
	const char *text = NULL;

	answer->error =
		rejoining->ask(rejoining->context, endpoint, &question, &result, answer->text);
	if (answer->error == SYNOD_OK) {
		answer->error = presence_decode(buffer_slice(&result), &answer->presence);
		text = answer->error == SYNOD_OK ? obstacle_of(rejoining, &answer->presence)
		                                 : error_text(answer->error);
	}
	if (text != NULL)
		snprintf(answer->text, sizeof answer->text, "%s", text);
	buffer_fini(&result);
}

static bool
is_member(const struct answer *answer)
{
	return answer->error == SYNOD_OK && answer->presence.state == PRESENCE_MEMBER;
}

static bool
is_admitted(const struct rejoining *rejoining, struct configuration *configuration)
{
	const struct configured *self =
		configuration_named(configuration, slice_of(rejoining->options->name));

	return self != NULL && self->standing >= STANDING_LEARNER && self->has_disk_id &&
	       memcmp(self->disk_id, rejoining->disk_id, DISK_ID_SIZE) == 0;
}

static int
ask_to_rejoin(struct rejoining *rejoining, unsigned endpoint, struct answer *answer,
              struct configuration *configuration)
{
	uint8_t proof[REJOIN_PROOF_SIZE];
	struct operation rejoin = {
		.op = OP_REJOIN,
		.member = slice_of(rejoining->options->name),
		.disk = {rejoining->disk_id, DISK_ID_SIZE},
		.member_id = answer->presence.member_id,
	};
	struct buffer result = BUFFER_EMPTY;
	int error;

	if (rejoin.member_id == 0) {
		snprintf(answer->text, sizeof answer->text,
		         "the ensemble has no member with this name: run `synod member add`");
		return SYNOD_NO_MEMBER;
	}
	if (rejoining->key != NULL) {
		rejoin_secret_prove(rejoining->key, &rejoin, proof);
		rejoin.secret = (struct slice){proof, sizeof proof};
	}
	error = rejoining->ask(rejoining->context, endpoint, &rejoin, &result, answer->text);
	if (error == SYNOD_OK &&
	    (configuration_decode(buffer_slice(&result), configuration) != SYNOD_OK ||
	     !is_admitted(rejoining, configuration))) {
		snprintf(answer->text, sizeof answer->text,
		         "the request is registered, and is waiting for a majority of the voters");
		error = SYNOD_RETRY;
	}
	buffer_fini(&result);
	return error;
}

/* ---- deciding ---- */

static void
explain(const struct rejoining *rejoining, const struct round *round, const char *summary,
        char *why)
{
	struct endpoint_problem problems[ENDPOINTS_MAX];
	char details[MEMBER_WHY_SIZE * 3 / 4] = "";

	for (unsigned i = 0; i < rejoining->endpoint_count; i++)
		problems[i] =
			(struct endpoint_problem){rejoining->endpoints[i], round->answers[i].text};
	endpoints_describe(problems, rejoining->endpoint_count, details, sizeof details);
	snprintf(why, MEMBER_WHY_SIZE, "%.200s%s%s", summary, details[0] ? ": " : "", details);
}

static int
try_to_rejoin(struct rejoining *rejoining, struct round *round, struct configuration *configuration,
              char *why)
{
	int result = SYNOD_RETRY;

	for (unsigned i = 0; i < rejoining->endpoint_count; i++) {
		struct answer *answer = &round->answers[i];
		int error;

		if (answer->error == SYNOD_OK && !is_member(answer))
			answer->text[0] = '\0';
		if (!is_member(answer))
			continue;
		error = ask_to_rejoin(rejoining, i, answer, configuration);
		if (error == SYNOD_OK)
			return SYNOD_OK;
		if (error == SYNOD_DENIED)
			result = error;
	}
	explain(rejoining, round, "waiting for a quorum of the ensemble to admit this member", why);
	return result;
}

/* Return a founder other than this member that has not answered, or NULL. */
static const char *
find_missing_founder(const struct rejoining *rejoining, const struct round *round)
{
	const struct member_options *options = rejoining->options;

	for (unsigned i = 0; i < options->peer_count; i++) {
		const char *name = options->peers[i].name;
		bool has_answered = strcmp(name, options->name) == 0;

		for (unsigned k = 0; k < rejoining->endpoint_count; k++)
			has_answered |= strcmp(round->answers[k].presence.name, name) == 0;
		if (!has_answered)
			return name;
	}
	return NULL;
}

static int
try_to_found(const struct rejoining *rejoining, const struct round *round, char *why)
{
	const char *missing = find_missing_founder(rejoining, round);
	unsigned new_count = 0;
	struct presence own;

	rejoining_presence(rejoining, &own);
	for (unsigned i = 0; i < rejoining->endpoint_count; i++)
		new_count +=
			round->answers[i].error == SYNOD_OK && round->answers[i].text[0] == '\0';
	if (own.state == PRESENCE_LOST)
		explain(rejoining, round,
		        "waiting for the ensemble, which has existed before, so that this member "
		        "will not found another one",
		        why);
	else if (!rejoining->is_founder)
		explain(rejoining, round,
		        "waiting for an ensemble to join, because this member is not in peers",
		        why);
	else if (own.state != PRESENCE_NEW || new_count < rejoining->endpoint_count)
		explain(rejoining, round,
		        "waiting until every founder confirms that there is no ensemble yet", why);
	else if (missing != NULL)
		snprintf(why, MEMBER_WHY_SIZE,
		         "waiting for founder %s: add its client address to rejoin_endpoints",
		         missing);
	else
		return SYNOD_OK;
	return SYNOD_RETRY;
}

int
rejoining_round(struct rejoining *rejoining, struct configuration *configuration, char *why)
{
	struct round *round = check_calloc(1, sizeof *round);
	int error;

	for (unsigned i = 0; i < rejoining->endpoint_count; i++) {
		ask_presence(rejoining, i, &round->answers[i]);
		round->has_member |= is_member(&round->answers[i]);
	}
	if (round->has_member)
		rejoining->knows_ensemble = true;
	record_ensemble(rejoining);
	*configuration = (struct configuration){0};
	error = round->has_member ? try_to_rejoin(rejoining, round, configuration, why)
	                          : try_to_found(rejoining, round, why);
	free(round);
	return error;
}
