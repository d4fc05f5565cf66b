/* /v1/status, /v1/members and /v1/sessions: the ensemble about itself. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/json/ensemble.h"
#include "server/gateway/http/errand.h"
#include "server/gateway/http/internal.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define STATUS_MS   1000
#define LEARN_TRIES 4
#define LEARN_US    50000

/* ---- members ---- */

/* Of the others the handle hears from the first member that it speaks with: a moment after that. */
int
ensemble_refusal(struct synod_status *status)
{
	int error = SYNOD_OK;

	for (size_t i = 0; i < status->member_count; i++) {
		if (status->members[i].error == SYNOD_OK)
			return SYNOD_OK;
		if (status->members[i].error == SYNOD_DENIED ||
		    status->members[i].error == SYNOD_WRONG_LOGIN)
			error = status->members[i].error;
	}
	if (error != SYNOD_OK)
		synod_status_free(status);
	return error;
}

static int
ask_all(struct synod *synod, struct synod_status **status)
{
	struct synod_members *members = NULL;
	int error = synod_members(synod, STATUS_MS, &members);
	size_t count = error == SYNOD_OK ? members->member_count : 0;

	synod_members_free(members);
	error = synod_status(synod, STATUS_MS, status);
	for (unsigned i = 0; i < LEARN_TRIES && error == SYNOD_OK; i++) {
		if ((*status)->member_count >= count)
			break;
		synod_status_free(*status);
		usleep(LEARN_US);
		error = synod_status(synod, STATUS_MS, status);
	}
	return error;
}

/* With tls = optional, other members may not speak TLS yet.  Return a handle without TLS for them,
 * or NULL. */
static struct synod *
open_plain(const struct exchange *exchange)
{
	struct gate gate = {.options = exchange->door->gate.options,
	                    .who = exchange->door->gate.who};
	struct synod *synod = NULL;

	if (gate.options.authority == NULL || !door_whole(exchange->door)->tls.allows_plain)
		return NULL;
	gate.options.authority = NULL;
	gate_connect(&gate, false, &synod);
	return synod;
}

/* Ask MEMBER again without TLS if its handshake failed.  Returns NULL if that does not help. */
static struct synod_status *
retry_plain(const struct exchange *exchange, const struct synod_member_status *member)
{
	struct synod *plain = member->error == SYNOD_UNTRUSTED ? open_plain(exchange) : NULL;
	struct synod_status *status = NULL;

	if (plain != NULL &&
	    synod_status_of(plain, member->endpoint, STATUS_MS, &status) == SYNOD_OK &&
	    status->members[0].error == SYNOD_UNTRUSTED) {
		synod_status_free(status);
		status = NULL;
	}
	synod_close(plain);
	return status;
}

static void
write_status(const struct exchange *exchange, struct json_writer *document,
             const struct synod_status *status)
{
	size_t count = status->member_count;
	struct synod_status merged = {check_calloc(count + 1, sizeof *merged.members), count};
	struct synod_status **retried = check_calloc(count + 1, sizeof(struct synod_status *));
	struct verdict verdict;

	for (size_t i = 0; i < count; i++) {
		retried[i] = retry_plain(exchange, &status->members[i]);
		merged.members[i] =
			retried[i] != NULL ? retried[i]->members[0] : status->members[i];
	}
	verdict_of(&merged, &verdict);
	json_status(document, &merged, &verdict, STATUS_FORMAT_HTTP);
	for (size_t i = 0; i < count; i++)
		synod_status_free(retried[i]);
	free(retried);
	free(merged.members);
}

static int
tell_status(const struct exchange *exchange, struct json_writer *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_status *status;
	int error = ask_all(synod, &status);

	if (error == SYNOD_OK)
		error = ensemble_refusal(status);
	if (error != SYNOD_OK)
		return error;
	write_status(exchange, document, status);
	synod_status_free(status);
	return SYNOD_OK;
}

void
status_get(struct exchange *exchange)
{
	errand_send(exchange, status_get, NULL, tell_status);
}

/* Only the leader knows the progress of the others. */
static size_t
count_with_progress(const struct synod_members *members)
{
	size_t count = 0;

	for (size_t i = 0; i < members->member_count; i++)
		count += members->members[i].matched > 0;
	return count;
}

/* Replace *MEMBERS by the leader's list, if the leader does not speak TLS yet. */
static void
ask_plain_leader(const struct exchange *exchange, struct synod_members **members)
{
	bool is_complete = count_with_progress(*members) > 1 || (*members)->member_count < 2;
	struct synod *plain = is_complete ? NULL : open_plain(exchange);
	struct synod_members *better = NULL;

	if (plain != NULL && synod_members(plain, STATUS_MS, &better) == SYNOD_OK &&
	    count_with_progress(better) > 1) {
		synod_members_free(*members);
		*members = better;
	} else {
		synod_members_free(better);
	}
	synod_close(plain);
}

static int
tell_members(const struct exchange *exchange, struct json_writer *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_members *members;
	int error = synod_members(synod, STATUS_MS, &members);

	if (error != SYNOD_OK)
		return error;
	ask_plain_leader(exchange, &members);
	json_members(document, members);
	synod_members_free(members);
	return SYNOD_OK;
}

void
members_get(struct exchange *exchange)
{
	errand_send(exchange, members_get, NULL, tell_members);
}

/* ---- sessions and leases ---- */

static int
tell_sessions(const struct exchange *exchange, struct json_writer *document)
{
	struct synod *synod = exchange->door->gate.synod;
	struct synod_owners *owners;
	int error = synod_owners(synod, STATUS_MS, &owners);

	if (error != SYNOD_OK)
		return error;
	json_open(document, NULL, '[');
	for (size_t i = 0; i < owners->owner_count; i++) {
		json_open(document, NULL, '{');
		json_owner(document, &owners->owners[i]);
		json_close(document, '}');
	}
	json_close(document, ']');
	synod_owners_free(owners);
	return SYNOD_OK;
}

static void
on_owned(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer document = {0};

	if (result->error != SYNOD_OK) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	json_open(&document, NULL, '{');
	json_number(&document, "revision", result->revision);
	json_child_names(&document, "nodes", result);
	json_bool(&document, "more", result->more);
	json_close(&document, '}');
	answer_document(exchange, 200, &document);
}

void
sessions_get(struct exchange *exchange)
{
	struct synod_read_options options = {.call = {.done = on_owned, .context = exchange},
	                                     .limit = 10000};
	struct synod *synod;
	uint64_t id;
	int error = SYNOD_NO_MEMORY;

	if (exchange->path[0] == '\0' || strcmp(exchange->path, "/") == 0) {
		errand_send(exchange, sessions_get, NULL, tell_sessions);
		return;
	}
	if (!exchange_id(exchange, &id))
		return;
	synod = gate_synod(&exchange->door->gate);
	if (synod != NULL)
		error = synod_owned(synod, id, &options, NULL);
	if (error != SYNOD_OK)
		exchange_fail(exchange, error, NULL);
}

struct ending {
	struct exchange *exchange;
	uint64_t id;
	bool is_lease;
};

static void
on_ended(void *context, const struct synod_result *result)
{
	struct ending *ending = context;
	struct exchange *exchange = ending->exchange;
	struct synod_call call = {.done = on_ended, .context = ending};
	struct json_writer document = {0};

	/* Which of both the number is of, only the ensemble knows. */
	if (result->error == SYNOD_NO_LEASE && !ending->is_lease) {
		ending->is_lease = true;
		if (synod_lease_revoke(exchange->door->gate.synod, ending->id, &call, NULL) ==
		    SYNOD_OK)
			return;
	}
	free(ending);
	if (result->error != SYNOD_OK) {
		exchange_fail(exchange, result->error, result->message);
		return;
	}
	json_open(&document, NULL, '{');
	json_number(&document, "revision", result->revision);
	json_number(&document, "deleted", result->deleted);
	json_close(&document, '}');
	answer_document(exchange, 200, &document);
}

void
sessions_delete(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct ending *ending;
	struct synod_call call = {.done = on_ended};
	uint64_t id;
	int error = SYNOD_NO_MEMORY;

	if (!exchange_id(exchange, &id))
		return;
	ending = malloc(sizeof *ending);
	call.context = ending;
	if (ending != NULL && synod != NULL) {
		*ending = (struct ending){exchange, id, false};
		error = synod_session_end(synod, id, &call, NULL);
	}
	if (error != SYNOD_OK) {
		free(ending);
		exchange_fail(exchange, error, NULL);
	}
}
