/* Chooses and sends the write of an update, and handles its result. */
#include "client/discovery/instance/update_state.h"
#include "client/internal/register_call.h"
#include "client/record/instance_error.h"
#include "shared/protocol/check_nodes.h"

/* A lease of this attempt can expire before the write; that of the registration stays missing. */
#define LOST_LEASES_MAX 2

static void on_written(void *context, const struct synod_result *result);

/* ---- what has to be written ---- */

static bool
changes_owner(const struct update_attempt *attempt)
{
	const struct instance_record *record = attempt->record;

	return record->is_registered && attempt->has_node &&
	       (record->stat.kind != (record->lease != 0 ? SYNOD_LEASED : SYNOD_PERSISTENT) ||
	        record->stat.owner != record->lease);
}

/*
 * A watch reports a suspect that becomes persistent like any other write to it, so readers would
 * keep it suspect.  The session therefore owns the record first.  Unlike deleting the suspect, this
 * needs no further permission and keeps its checks and its ACL.
 */
static bool
needs_interim_owner(const struct update_attempt *attempt)
{
	const struct instance_record *record = attempt->record;

	return changes_owner(attempt) && record->lease == 0 && record->stat.kind == SYNOD_SUSPECT &&
	       record->stat.children == 0;
}

/* Clients cannot read definitions, so the ensemble compares them. */
static bool
has_definitions(const struct instance_record *record)
{
	for (size_t i = 0; i < record->check_count; i++)
		if (check_kind_is_probe(record->checks[i].kind) &&
		    record->details[i].definition.bytes != NULL)
			return true;
	return false;
}

static bool
has_same_text(const struct update_attempt *attempt)
{
	return attempt->before.size > 0 && !attempt->record->has_wrong_state &&
	       slice_equal(buffer_slice(&attempt->before), buffer_slice(&attempt->after));
}

static bool
changes_check_nodes(const struct update *update)
{
	const struct update_attempt *attempt = &update->attempt;

	return update_has_grants(update) || has_definitions(attempt->record) ||
	       (attempt->had_check_nodes && attempt->record->has_new_checks &&
	        !has_same_text(attempt));
}

static struct synod_write_options
write_options(struct update *update)
{
	const struct instance_record *record = update->attempt.record;
	uint64_t lease = record->is_registered ? record->lease : 0;

	return (struct synod_write_options){
		.call = update_call(update, on_written, update),
		.conditions = update->conditions,
		.condition_count = 1 + update->options.condition_count,
		.kind = lease != 0 ? SYNOD_LEASED : SYNOD_PERSISTENT,
		.lease = lease,
	};
}

/* ---- REGISTER ---- */

struct node_changes {
	struct check_node_change changes[INSTANCE_CHECKS_MAX];
	char names[INSTANCE_CHECKS_MAX][CHECK_NODE_NAME_SIZE];
	struct buffer markers[INSTANCE_CHECKS_MAX];
	size_t count;
};

/* Add the node of the check at INDEX, if it has one.  Return false if memory ran out. */
static bool
add_change(struct node_changes *nodes, const struct update_attempt *attempt, size_t index)
{
	const struct synod_check_result *check = &attempt->record->checks[index];
	const struct synod_check_definition marker = {
		.kind = SYNOD_CHECK_TTL, .id = check->id, .ttl_ms = check->ttl_ms};
	struct check_node_change change = {.lease = attempt->leases[index].granted};

	if (check_kind_is_probe(check->kind)) {
		change.content = attempt->record->details[index].definition;
	} else if (change.lease != 0) {
		check_definition_encode(&marker, &nodes->markers[index]);
		change.content = buffer_slice(&nodes->markers[index]);
	} else if (check->lease == 0) {
		return true;
	}
	check_node_name(check->id, nodes->names[index]);
	change.name = slice_of(nodes->names[index]);
	change.action = change.content.bytes != NULL ? CHECK_NODE_SET : CHECK_NODE_KEEP;
	nodes->changes[nodes->count++] = change;
	return !nodes->markers[index].failed;
}

/* This write ignores the update's deadline and cancellation, which would leave the record to the
 * session. */
static int
send_persistent(struct update *update, uint64_t modified)
{
	const struct synod_condition unchanged = {.kind = SYNOD_IF_MODIFIED, .number = modified};
	const struct synod_write_options options = {
		.call = {.done = on_written, .context = update},
		.conditions = &unchanged,
		.condition_count = 1,
	};
	const struct register_request request = {
		.path = update->path,
		.data = update->attempt.after.bytes,
		.size = update->attempt.after.size,
		.sets_kind = true,
	};

	cancel_use(NULL);
	return register_call(update->synod, &request, &options, NULL);
}

static void
on_owned(void *context, const struct synod_result *result)
{
	struct update *update = context;

	if (result->error != SYNOD_OK)
		on_written(update, result);
	else if (send_persistent(update, result->revision) != SYNOD_OK)
		update_finish(update, SYNOD_UNKNOWN,
		              "the instance was written, but could not be made persistent");
}

static int
send_register(struct update *update)
{
	const struct update_attempt *attempt = &update->attempt;
	struct synod_write_options options = write_options(update);
	struct node_changes nodes = {0};
	struct register_request request = {
		.path = update->path,
		.data = attempt->after.bytes,
		.size = attempt->after.size,
		.sets_kind = attempt->record->is_registered,
		.checks = nodes.changes,
		.replaces_checks = true,
		.origin = update->options.origin,
	};
	int error = SYNOD_OK;

	for (size_t i = 0; i < attempt->record->check_count; i++)
		if (!add_change(&nodes, attempt, i))
			error = SYNOD_NO_MEMORY;
	request.check_count = nodes.count;
	options.brake_percent = update->options.brake_percent;
	if (needs_interim_owner(attempt)) {
		options.kind = SYNOD_EPHEMERAL;
		options.call.done = on_owned;
	}
	if (error == SYNOD_OK)
		error = register_call(update->synod, &request, &options, NULL);
	for (size_t i = 0; i < attempt->record->check_count; i++)
		buffer_fini(&nodes.markers[i]);
	return error;
}

/* ---- writes that change no check node ---- */

/* Create the service and the record in one transaction.  The first operation carries the update's
 * conditions. */
static int
send_with_service(struct update *update)
{
	const struct synod_write_options record = write_options(update);
	const struct synod_write_options life = {.kind = record.kind, .lease = record.lease};
	const struct synod_write_options service = {
		.conditions = record.conditions,
		.condition_count = record.condition_count,
		.make_parents = true,
		.kind = SYNOD_SERVICE,
		.brake_percent = update->options.brake_percent,
	};
	const struct synod_operation operations[] = {
		{.op = SYNOD_OP_CREATE, .path = update->service_path, .write = &service},
		{.op = SYNOD_OP_CREATE,
	         .path = update->path,
	         .data = update->attempt.after.bytes,
	         .size = update->attempt.after.size,
	         .write = &life},
	};
	const struct synod_transaction transaction = {.then_operations = operations,
	                                              .then_count = 2};
	const struct synod_write_options options = {.call = record.call};

	return synod_txn(update->synod, &transaction, &options, NULL);
}

static int
send_record(struct update *update)
{
	const struct update_attempt *attempt = &update->attempt;
	const struct buffer *text = &attempt->after;
	struct synod_write_options options = write_options(update);

	if (changes_check_nodes(update))
		return send_register(update);
	if (!attempt->has_node)
		return synod_create(update->synod, update->path, text->bytes, text->size, &options,
		                    NULL);
	if (changes_owner(attempt) && options.lease == 0)
		return send_register(update);
	if (changes_owner(attempt))
		return synod_put(update->synod, update->path, text->bytes, text->size, &options,
		                 NULL);
	options.kind = SYNOD_PERSISTENT;
	options.lease = 0;
	return synod_set(update->synod, update->path, text->bytes, text->size, &options, NULL);
}

static int
send_delete(struct update *update)
{
	const struct update_attempt *attempt = &update->attempt;
	const struct synod_write_options options = {
		.call = update_call(update, on_written, update),
		.conditions = update->conditions,
		.condition_count = 1 + update->options.condition_count,
	};
	const struct synod_write_options mark = {.conditions = options.conditions,
	                                         .condition_count = options.condition_count};
	const struct synod_operation operations[] = {
		{.op = SYNOD_OP_SET,
	         .path = update->path,
	         .data = attempt->after.bytes,
	         .size = attempt->after.size,
	         .write = &mark},
		{.op = SYNOD_OP_DELETE, .path = update->path},
	};
	const struct synod_transaction transaction = {.then_operations = operations,
	                                              .then_count = 2};

	if (!attempt->record->has_failed)
		return synod_delete(update->synod, update->path, &options, NULL);
	return synod_txn(update->synod, &transaction,
	                 &(struct synod_write_options){.call = options.call}, NULL);
}

/* ---- results ---- */

static bool
should_retry(struct update *update, int error)
{
	update->had_conflict = error == SYNOD_CONFLICT;
	if (update_can_skip_grants(update, error)) {
		update->skips_grants = true;
		return true;
	}
	if (error == SYNOD_NO_LEASE)
		return update_has_grants(update) && ++update->lost_leases < LOST_LEASES_MAX;
	return error == SYNOD_CONFLICT || error == SYNOD_EXISTS || error == SYNOD_NOT_FOUND;
}

static void
on_written(void *context, const struct synod_result *result)
{
	struct update *update = context;
	const char *message = result->message;
	int error = result->error;

	update_enter(update);
	if (error == SYNOD_NO_PARENT && !update->attempt.creates_service) {
		update->attempt.creates_service = true;
		error = send_with_service(update);
		if (error != SYNOD_OK)
			update_finish(update, error, NULL);
		return;
	}
	/* A full disk may refuse the mark, but must not keep a failed instance. */
	if (update->attempt.record->has_failed && error == SYNOD_NO_SPACE) {
		update->attempt.record->has_failed = false;
		update_write(update);
		return;
	}
	if (should_retry(update, error)) {
		update_retry(update);
		return;
	}
	if (result->failed_index >= 0 && (size_t)result->failed_index < result->result_count &&
	    message == NULL)
		message = result->results[result->failed_index].message;
	if (error == SYNOD_OK) {
		update->revision = result->revision;
		update_revoke_unused(update);
	}
	update_finish(update, error, message);
}

/* Return true if nothing has to be sent.  Without the write permission, the write is sent so that
 * the ensemble refuses and audits it. */
static bool
is_unchanged(const struct update *update)
{
	const struct update_attempt *attempt = &update->attempt;

	if (!attempt->record->exists)
		return !attempt->record->is_deregistered || !attempt->has_node;
	return attempt->may_write && has_same_text(attempt) && !changes_owner(attempt) &&
	       !changes_check_nodes(update);
}

void
update_write(struct update *update)
{
	struct update_attempt *attempt = &update->attempt;
	int error = SYNOD_OK;

	update->why[0] = '\0';
	if (attempt->record->exists)
		error = instance_record_encode(attempt->record, &attempt->after, update->why);
	else if (attempt->record->has_failed)
		attempt->record->has_failed =
			instance_record_encode(attempt->record, &attempt->after, NULL) == SYNOD_OK;
	if (error != SYNOD_OK || is_unchanged(update)) {
		update_finish(update, error, update->why);
		return;
	}
	error = attempt->record->exists ? send_record(update) : send_delete(update);
	if (error != SYNOD_OK)
		update_finish(update, error, NULL);
}
