/* Encodes status, members and sessions. */
#include "client/json/ensemble.h"

#include <string.h>

#include "client/json/client.h"
#include "shared/base/error.h"

static void
write_stalls(struct json_writer *json, const struct synod_member_status *member)
{
	json_open(json, "stalls", '[');
	for (size_t i = 0; i < member->stall_count; i++) {
		json_open(json, NULL, '{');
		json_string(json, "cause", member->stalls[i].cause);
		json_number(json, "duration_us", member->stalls[i].duration_us);
		json_number(json, "ago_ms", member->stalls[i].ago_ms);
		json_close(json, '}');
	}
	json_close(json, ']');
}

static void
write_labelled_values(struct json_writer *json, const char *name, const char *label,
                      const struct synod_figures *values)
{
	json_open(json, name, '[');
	for (size_t i = 0; values != NULL && i < values->count; i++) {
		json_open(json, NULL, '{');
		json_string(json, label, values->figures[i].name);
		json_number(json, "value", values->figures[i].number);
		json_close(json, '}');
	}
	json_close(json, ']');
}

static void
write_status_number(struct json_writer *json, const char *key, uint64_t number,
                    enum status_format format)
{
	static const char *const access_names[] = {NULL, "open", "closed"};

	if (format == STATUS_FORMAT_CLI && strcmp(key, "access") == 0)
		json_string(json, key, access_names[number <= 2 ? number : 0]);
	else
		json_number(json, key, number);
}

static void
write_reported_fields(struct json_writer *json, const struct synod_member_status *member,
                      enum status_format format)
{
#define STATUS_TEXT(field, text)        json_string(json, #field, member->field);
#define STATUS_NUMBER(field, text)      write_status_number(json, #field, member->field, format);
#define STATUS_DETAIL(field, text)      json_number(json, #field, member->details->field);
#define STATUS_DETAIL_TEXT(field, text) json_string(json, #field, member->details->field);
#define STATUS_ROLE(field)              json_string(json, #field, member->field);
#define STATUS_STALLS(field)            write_stalls(json, member);
#define STATUS_FIGURES(field, label, text)                                                         \
	write_labelled_values(json, #field, #label, member->field);
#include "shared/protocol/status.def"
}

static void
write_member_status(struct json_writer *json, const struct synod_member_status *member,
                    const struct verdict *verdict, enum status_format format)
{
	bool is_reachable = member->error == SYNOD_OK;
	char reason[VERDICT_WHY_SIZE];

	json_open(json, NULL, '{');
	json_string(json, "endpoint", member->endpoint);
	json_bool(json, "reachable", is_reachable);
	json_string(json, "error", is_reachable ? NULL : error_name(member->error));
	if (is_reachable || format == STATUS_FORMAT_HTTP)
		write_reported_fields(json, member, format);
	else
		json_string(json, "name", member->name);
	if (is_reachable) {
		json_number(json, "lag", verdict_lag(verdict, member));
		json_string(json, "takes_no_part",
		            verdict_is_idle(verdict, member, reason) ? reason : NULL);
		json_bool(json, "in_other_ensemble", verdict_is_foreign(verdict, member));
	}
	json_close(json, '}');
}

void
json_status(struct json_writer *json, const struct synod_status *status,
            const struct verdict *verdict, enum status_format format)
{
	json_open(json, NULL, '{');
	json_open(json, "members", '[');
	for (size_t i = 0; i < status->member_count; i++)
		write_member_status(json, &status->members[i], verdict, format);
	json_close(json, ']');
	json_number(json, "voters", verdict->voters);
	json_number(json, "reachable", verdict->reachable);
	json_number(json, "taking_part", verdict->taking_part);
	json_number(json, "in_other_ensembles", verdict->foreign);
	json_number(json, "more_may_fail", verdict->more_may_fail);
	json_bool(json, "has_quorum", verdict->has_quorum);
	json_string(json, "leader", verdict->leader);
	if (verdict->hashes == HASHES_NOT_COMPARABLE)
		json_string(json, "hashes_agree", NULL);
	else
		json_bool(json, "hashes_agree", verdict->hashes == HASHES_AGREE);
	json_number(json, "hash_slot", verdict->hash_slot);
	json_number(json, "hash_members", verdict->hash_members);
	json_close(json, '}');
}

const char *
member_state_name(uint64_t standing)
{
	static const char *const names[] = {
		[SYNOD_GONE] = "gone",
		[SYNOD_INVITED] = "invited",
		[SYNOD_LEARNER] = "learner",
		[SYNOD_VOTER] = "voter",
	};

	return standing < sizeof names / sizeof names[0] ? names[standing] : NULL;
}

void
json_members(struct json_writer *json, const struct synod_members *members)
{
	json_open(json, NULL, '[');
	for (size_t i = 0; i < members->member_count; i++) {
		const struct synod_member *member = &members->members[i];

		json_open(json, NULL, '{');
		json_number(json, "id", member->id);
		json_string(json, "name", member->name);
		json_string(json, "role", member->role);
		json_string(json, "peer_address", member->peer_address);
		json_string(json, "client_address", member->client_address);
		json_bool(json, "reachable", member->reachable);
		json_number(json, "matched", member->matched);
		json_string(json, "state", member_state_name(member->standing));
		json_string(json, "becomes", member_state_name(member->aim));
		json_number(json, "lag", member->lag);
		json_close(json, '}');
	}
	json_close(json, ']');
}

void
json_owner(struct json_writer *json, const struct synod_owner *owner)
{
	json_number(json, "id", owner->id);
	json_string(json, "kind", owner->is_lease ? "lease" : "session");
	json_number(json, "timeout_ms", owner->timeout_ms);
	if (owner->has_remaining)
		json_number(json, "remaining_ms", owner->remaining_ms);
	json_client(json, owner);
}
