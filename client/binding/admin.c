/* Status, membership and permissions.  The blocking functions run as jobs. */
#include "client/binding/admin.h"

#include "client/binding/call.h"
#include "client/binding/encode.h"

#define COUNT_OF(array) (sizeof(array) / sizeof *(array))

static void
put_fields(struct buffer *out, const char *const *texts, size_t text_count, const uint64_t *numbers,
           size_t number_count)
{
	for (size_t i = 0; i < text_count; i++)
		binding_put_text(out, texts[i]);
	for (size_t i = 0; i < number_count; i++)
		binding_put_u64(out, numbers[i]);
}

/* ---- status ---- */

static void
put_metrics(struct buffer *out, const struct synod_figures *metrics)
{
	uint32_t count = metrics != NULL ? (uint32_t)metrics->count : 0;

	binding_put_u32(out, count);
	for (uint32_t i = 0; i < count; i++) {
		binding_put_text(out, metrics->figures[i].name);
		binding_put_u64(out, metrics->figures[i].number);
	}
}

static void
put_stalls(struct buffer *out, const struct synod_member_status *status)
{
	binding_put_u32(out, (uint32_t)status->stall_count);
	for (uint64_t i = 0; i < status->stall_count; i++) {
		binding_put_text(out, status->stalls[i].cause);
		binding_put_u64(out, status->stalls[i].duration_us);
		binding_put_u64(out, status->stalls[i].ago_ms);
	}
}

static void
put_status(struct buffer *out, const struct synod_member_status *status)
{
	const char *const texts[] = {
		status->endpoint,
		status->name,
		status->role,
		status->leader,
		status->ballot,
		status->state_hash,
		status->software,
		status->problem,
		status->cluster_id,
		status->outside,
		status->details->site,
		status->details->leader_site,
		status->details->level_blockers,
	};
	const uint64_t numbers[] = {
		status->member_id,
		status->epoch,
		status->chosen,
		status->applied,
		status->length,
		status->revision,
		status->nodes,
		status->sessions,
		status->clients,
		status->pending,
		status->database_bytes,
		status->journal_bytes,
		status->voters,
		status->tolerates,
		status->level,
		status->leader_changes,
		status->watches,
		status->cache_lookups,
		status->cache_hits,
		status->lock_holders,
		status->lock_waiters,
		status->details->zookeeper_port,
		status->details->zookeeper_clients,
		status->details->acl_nodes,
		status->details->write_window_bytes,
		status->details->level_supported,
		status->details->level_held,
		status->sync_p99_us,
		status->uptime_ms,
		status->details->blocked_ms,
		status->clock_ms,
		status->certificate_ends,
		status->access,
	};

	binding_put_u32(out, (uint32_t)status->error);
	put_fields(out, texts, COUNT_OF(texts), numbers, COUNT_OF(numbers));
	put_stalls(out, status);
	put_metrics(out, status->suspects);
	put_metrics(out, status->round_trip_us);
}

static int
query_status(struct binding_work *work)
{
	const char *endpoint = work->texts[0];
	struct synod_status *status = NULL;
	int error = endpoint != NULL
	                    ? synod_status_of(work->synod, endpoint, work->timeout_ms, &status)
	                    : synod_status(work->synod, work->timeout_ms, &status);

	if (error == SYNOD_OK) {
		binding_put_u32(&work->payload, (uint32_t)status->member_count);
		for (size_t i = 0; i < status->member_count; i++)
			put_status(&work->payload, &status->members[i]);
	}
	synod_status_free(status);
	return error;
}

int
synod_binding_status(uint64_t id, uint64_t client, const char *trace, const char *endpoint,
                     unsigned timeout_ms)
{
	const struct binding_work work = {.texts = {endpoint}, .timeout_ms = timeout_ms};

	return binding_job_start(id, client, trace, query_status, &work);
}

/* ---- members, owners and permissions ---- */

static void
put_member(struct buffer *out, const struct synod_member *member)
{
	const char *const texts[] = {member->name, member->peer_address, member->client_address,
	                             member->role};
	const uint64_t numbers[] = {member->id, member->matched, member->standing, member->aim,
	                            member->lag};

	put_fields(out, texts, COUNT_OF(texts), numbers, COUNT_OF(numbers));
	binding_put_bool(out, member->reachable);
}

static int
query_members(struct binding_work *work)
{
	struct synod_members *members;
	int error = synod_members(work->synod, work->timeout_ms, &members);

	if (error != SYNOD_OK)
		return error;
	binding_put_u32(&work->payload, (uint32_t)members->member_count);
	for (size_t i = 0; i < members->member_count; i++)
		put_member(&work->payload, &members->members[i]);
	synod_members_free(members);
	return SYNOD_OK;
}

int
synod_binding_members(uint64_t id, uint64_t client, const char *trace, unsigned timeout_ms)
{
	const struct binding_work work = {.timeout_ms = timeout_ms};

	return binding_job_start(id, client, trace, query_members, &work);
}

static int
query_owners(struct binding_work *work)
{
	struct buffer *out = &work->payload;
	struct synod_owners *owners;
	int error = synod_owners(work->synod, work->timeout_ms, &owners);

	if (error != SYNOD_OK)
		return error;
	binding_put_u32(out, (uint32_t)owners->owner_count);
	for (size_t i = 0; i < owners->owner_count; i++)
		binding_put_owner(out, &owners->owners[i]);
	synod_owners_free(owners);
	return SYNOD_OK;
}

int
synod_binding_owners(uint64_t id, uint64_t client, const char *trace, unsigned timeout_ms)
{
	const struct binding_work work = {.timeout_ms = timeout_ms};

	return binding_job_start(id, client, trace, query_owners, &work);
}

static int
query_access(struct binding_work *work)
{
	struct buffer *out = &work->payload;
	struct synod_access *access;
	int error = synod_access(work->synod, work->texts[0], work->texts[1], work->timeout_ms,
	                         &access);

	if (error != SYNOD_OK)
		return error;
	binding_put_bool(out, access->closed);
	binding_put_u64(out, access->rights);
	binding_put_text(out, access->user);
	binding_put_u32(out, (uint32_t)access->rule_count);
	for (size_t i = 0; i < access->rule_count; i++) {
		binding_put_text(out, access->rules[i].path);
		binding_put_text(out, access->rules[i].subject);
		binding_put_u64(out, access->rules[i].rights);
	}
	synod_access_free(access);
	return SYNOD_OK;
}

int
synod_binding_access(uint64_t id, uint64_t client, const char *trace, const char *path,
                     const char *user, unsigned timeout_ms)
{
	const struct binding_work work = {.texts = {path, user}, .timeout_ms = timeout_ms};

	return binding_job_start(id, client, trace, query_access, &work);
}

/* ---- changes ---- */

static int
transfer_leadership(struct binding_work *work)
{
	return synod_transfer(work->synod, work->texts[0], work->timeout_ms);
}

int
synod_binding_transfer(uint64_t id, uint64_t client, const char *trace, const char *name,
                       unsigned timeout_ms)
{
	const struct binding_work work = {.texts = {name}, .timeout_ms = timeout_ms};

	return binding_job_start(id, client, trace, transfer_leadership, &work);
}

int
synod_binding_member_add(uint64_t id, uint64_t client, const char *trace, const char *name,
                         const char *address, int standing, const char *token, const char *replaces,
                         unsigned timeout_ms)
{
	struct synod_member_options options = {.call.timeout_ms = timeout_ms,
	                                       .standing = standing,
	                                       .token = token,
	                                       .replaces = replaces};
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	error = synod_member_add(call->object.synod, name, address, &options, &call->refusal);
	return binding_call_end(call, error);
}

int
synod_binding_member_change(uint64_t id, uint64_t client, const char *trace, const char *name,
                            const char *address, int standing, unsigned timeout_ms)
{
	struct synod_member_options options = {
		.call.timeout_ms = timeout_ms, .standing = standing, .address = address};
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &options.call, &call);

	if (error != SYNOD_OK)
		return error;
	error = synod_member_change(call->object.synod, name, &options, &call->refusal);
	return binding_call_end(call, error);
}

int
synod_binding_revision_raise(uint64_t id, uint64_t client, const char *trace, uint64_t at_least,
                             unsigned timeout_ms)
{
	struct synod_call how = {.timeout_ms = timeout_ms};
	struct binding_call *call;
	int error = binding_call_begin(id, client, trace, &how, &call);

	if (error != SYNOD_OK)
		return error;
	error = synod_revision_raise(call->object.synod, at_least, &how, &call->refusal);
	return binding_call_end(call, error);
}
