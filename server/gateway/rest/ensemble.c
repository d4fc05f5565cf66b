/* /v1/status, /v1/members and /v1/sessions: the ensemble about itself. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/gateway/http/errand.h"
#include "server/gateway/http/internal.h"
#include "shared/base/error.h"

#define STATUS_MS   1000
#define LEARN_TRIES 4
#define LEARN_US    50000

/* ---- members ---- */

static void
add_stalls(struct json_writer *document, const struct synod_member_status *member)
{
	json_open(document, "stalls", '[');
	for (size_t i = 0; i < member->stall_count; i++) {
		json_open(document, NULL, '{');
		json_string(document, "cause", member->stalls[i].cause);
		json_number(document, "duration_us", member->stalls[i].duration_us);
		json_number(document, "ago_ms", member->stalls[i].ago_ms);
		json_close(document, '}');
	}
	json_close(document, ']');
}

static void
add_figures(struct json_writer *document, const char *name, const char *label,
            const struct synod_figures *figures)
{
	json_open(document, name, '[');
	for (size_t i = 0; figures != NULL && i < figures->count; i++) {
		json_open(document, NULL, '{');
		json_string(document, label, figures->figures[i].name);
		json_number(document, "value", figures->figures[i].number);
		json_close(document, '}');
	}
	json_close(document, ']');
}

static void
add_member(struct json_writer *document, const struct synod_member_status *member)
{
	json_open(document, NULL, '{');
	json_string(document, "endpoint", member->endpoint);
	json_bool(document, "reachable", member->error == SYNOD_OK);
	json_string(document, "error", member->error ? error_name(member->error) : NULL);
#define STATUS_TEXT(field, text)           json_string(document, #field, member->field);
#define STATUS_NUMBER(field, text)         json_number(document, #field, member->field);
#define STATUS_DETAIL(field, text)         json_number(document, #field, member->details->field);
#define STATUS_ROLE(field)                 json_string(document, #field, member->field);
#define STATUS_STALLS(field)               add_stalls(document, member);
#define STATUS_FIGURES(field, label, text) add_figures(document, #field, #label, member->field);
#include "shared/protocol/status.def"
	json_close(document, '}');
}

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

/* Add MEMBER; if the TLS handshake with it failed, what it says in plain text instead. */
static void
add_member_or_plain(const struct exchange *exchange, struct json_writer *document,
                    const struct synod_member_status *member)
{
	struct synod *plain = member->error == SYNOD_UNTRUSTED ? open_plain(exchange) : NULL;
	struct synod_status *status = NULL;

	if (plain != NULL &&
	    synod_status_of(plain, member->endpoint, STATUS_MS, &status) == SYNOD_OK &&
	    status->members[0].error != SYNOD_UNTRUSTED)
		member = &status->members[0];
	add_member(document, member);
	synod_status_free(status);
	synod_close(plain);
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
	json_open(document, NULL, '{');
	json_open(document, "members", '[');
	for (size_t i = 0; i < status->member_count; i++)
		add_member_or_plain(exchange, document, &status->members[i]);
	json_close(document, ']');
	json_close(document, '}');
	synod_status_free(status);
	return SYNOD_OK;
}

void
status_get(struct exchange *exchange)
{
	errand_send(exchange, status_get, NULL, tell_status);
}

static const char *
name_of_standing(uint64_t standing)
{
	static const char *const names[] = {NULL, "gone", "invited", "learner", "voter"};

	return standing < sizeof names / sizeof names[0] ? names[standing] : NULL;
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
	json_open(document, NULL, '[');
	for (size_t i = 0; i < members->member_count; i++) {
		const struct synod_member *member = &members->members[i];

		json_open(document, NULL, '{');
		json_number(document, "id", member->id);
		json_string(document, "name", member->name);
		json_string(document, "role", member->role);
		json_string(document, "peer_address", member->peer_address);
		json_string(document, "client_address", member->client_address);
		json_bool(document, "reachable", member->reachable);
		json_number(document, "matched", member->matched);
		json_string(document, "state", name_of_standing(member->standing));
		json_string(document, "becomes", name_of_standing(member->aim));
		json_number(document, "lag", member->lag);
		json_close(document, '}');
	}
	json_close(document, ']');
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
		const struct synod_owner *owner = &owners->owners[i];

		json_open(document, NULL, '{');
		json_number(document, "id", owner->id);
		json_string(document, "kind", owner->is_lease ? "lease" : "session");
		json_number(document, "timeout_ms", owner->timeout_ms);
		if (owner->has_remaining)
			json_number(document, "remaining_ms", owner->remaining_ms);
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
	json_open(&document, "nodes", '[');
	for (size_t i = 0; i < result->child_count; i++)
		json_string(&document, NULL, result->children[i].path);
	json_close(&document, ']');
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
