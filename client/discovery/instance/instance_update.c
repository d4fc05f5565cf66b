/* Starts an update, reads and edits the record, and delivers the outcome. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/discovery/instance/update_state.h"
#include "client/recipes/monitor.h"
#include "client/record/instance_error.h"
#include "client/record/record.h"
#include "shared/base/clock.h"
#include "shared/protocol/path.h"

/* Every conflict means that another writer succeeded. */
#define ATTEMPTS_MAX 256

static void
clear_attempt(struct update *update)
{
	instance_record_free(update->attempt.record);
	buffer_fini(&update->attempt.before);
	buffer_fini(&update->attempt.after);
	update->attempt = (struct update_attempt){0};
}

static void
free_update(struct update *update)
{
	if (update->options.free_context != NULL)
		update->options.free_context(update->options.edit_context);
	cancel_part(&update->cancel);
	clear_attempt(update);
	arena_fini(&update->arena);
	free(update);
}

void
update_finish(struct update *update, int error, const char *message)
{
	const struct synod_call call = update->options.call;
	char text[INSTANCE_WHY_SIZE];
	const struct synod_result result = {
		.error = error,
		.message = message != NULL && message[0] != '\0' ? text : NULL,
		.revision = update->revision,
		.failed_index = -1,
	};

	instance_error(text, error, "%s", message != NULL ? message : "");
	cancel_use(NULL);
	/* After SYNOD_UNKNOWN the record may use the leases; if it does not, they expire. */
	if (error != SYNOD_OK && error != SYNOD_UNKNOWN)
		update_revoke_grants(update);
	free_update(update);
	call.done(call.context, &result);
}

/* The library restores the thread's token when the callback returns. */
void
update_enter(struct update *update)
{
	cancel_use(update->cancel.cancel);
}

struct synod_call
update_call(struct update *update, synod_done *done, void *context)
{
	uint64_t now_ms = clock_now_ms(clock_real());
	struct synod_call call = {.done = done, .context = context};

	if (update->deadline_ms != 0)
		call.timeout_ms =
			update->deadline_ms > now_ms ? (unsigned)(update->deadline_ms - now_ms) : 1;
	return call;
}

/* ---- reading and editing ---- */

static int read_record(struct update *update);

static int
load(struct update *update, const struct synod_result *found)
{
	struct update_attempt *attempt = &update->attempt;
	struct instance_record *record = instance_record_new(clock_wall_ms(clock_real()));
	int error;

	attempt->record = record;
	if (record == NULL)
		return SYNOD_NO_MEMORY;
	if (found->error == SYNOD_NOT_FOUND)
		return SYNOD_OK;
	attempt->has_node = true;
	record->stat = found->node.stat;
	error = instance_record_decode(record, (struct slice){found->node.data, found->node.size},
	                               NULL);
	if (error != SYNOD_OK)
		return error == SYNOD_BAD_MESSAGE ? SYNOD_OK : error;
	for (size_t i = 0; i < record->check_count; i++) {
		const struct synod_check_result *check = &record->checks[i];

		attempt->had_check_nodes |= check->kind != SYNOD_CHECK_EXTERNAL;
		attempt->old_leases[i] = (struct old_lease){update, check->id, check->lease, false};
	}
	error = instance_record_encode(record, &attempt->before, NULL);
	return error == SYNOD_TOO_LARGE ? SYNOD_OK : error;
}

static int
edit(struct update *update, const struct synod_result *found)
{
	bool exists = found->error == SYNOD_OK;
	const struct synod_condition unchanged = {
		.kind = exists ? SYNOD_IF_MODIFIED : SYNOD_IF_EXISTS,
		.path = update->path,
		.number = exists ? found->node.stat.modified : 0,
	};
	int error;

	update->why[0] = '\0';
	if (update->had_conflict && update->options.condition_count > 0 &&
	    unchanged.number == update->conditions[0].number)
		return instance_error(update->why, SYNOD_CONFLICT,
		                      "a condition of the update does not hold");
	update->conditions[0] = unchanged;
	error = load(update, found);
	if (error == SYNOD_OK)
		error = update->options.edit(update->options.edit_context, update->attempt.record,
		                             update->why);
	return error;
}

static void
on_found(struct update *update, const struct synod_result *found, bool may_write)
{
	int error;

	if (found->error != SYNOD_OK && found->error != SYNOD_NOT_FOUND) {
		update_finish(update, found->error, found->message);
		return;
	}
	error = edit(update, found);
	update->attempt.may_write = may_write;
	if (error != SYNOD_OK)
		update_finish(update, error, update->why);
	else
		update_renew_leases(update);
}

static void
on_read(void *context, const struct synod_result *result)
{
	struct update *update = context;

	update_enter(update);
	update->revision = result->revision;
	if (result->error != SYNOD_OK || result->result_count != 2) {
		update_finish(update, result->error != SYNOD_OK ? result->error : SYNOD_BAD_MESSAGE,
		              result->message);
	} else {
		on_found(update, &result->results[0],
		         (result->results[1].permissions & SYNOD_MAY_WRITE) != 0);
	}
}

static int
read_record(struct update *update)
{
	const struct synod_read_options options = {.call = update_call(update, on_read, update)};
	const struct synod_operation operations[] = {
		{.op = SYNOD_OP_GET, .path = update->path},
		{.op = SYNOD_OP_ACCESS, .path = update->path},
	};
	const struct synod_transaction transaction = {.then_operations = operations,
	                                              .then_count = 2};

	return synod_read_txn(update->synod, &transaction, &options, NULL);
}

void
update_retry(struct update *update)
{
	int error;

	update_revoke_grants(update);
	clear_attempt(update);
	if (++update->attempts == ATTEMPTS_MAX) {
		update_finish(update, SYNOD_CONFLICT,
		              "other clients keep changing the instance: try again");
		return;
	}
	if (update->deadline_ms != 0 && clock_now_ms(clock_real()) >= update->deadline_ms)
		error = SYNOD_TIMEOUT;
	else
		error = read_record(update);
	if (error != SYNOD_OK)
		update_finish(update, error, NULL);
}

/* ---- starting ---- */

static const char *
join_path(struct arena *arena, const char *parent, const char *name)
{
	size_t size = strlen(parent) + strlen(name) + 2;
	char *path = arena_alloc(arena, size);

	if (path == NULL)
		return "";
	snprintf(path, size, "%s/%s", parent, name);
	return path;
}

static int
check_name(const char *what, const char *name, char *why)
{
	const char *problem = "missing";

	if (name != NULL && path_check_short_component(slice_of(name), &problem) == SYNOD_OK)
		return SYNOD_OK;
	return instance_error(why, SYNOD_BAD_PATH, "invalid %s name: %s", what, problem);
}

static int
copy_arguments(struct update *update, const char *service, const char *id, char *why)
{
	struct instance_update_options *options = &update->options;
	int error = check_name("service", service, why);

	if (error == SYNOD_OK)
		error = check_name("instance", id, why);
	if (error != SYNOD_OK)
		return error;
	if (options->condition_count > INSTANCE_CONDITIONS_MAX || options->brake_percent > 100)
		return instance_error(why, SYNOD_BAD_ARGUMENT, "%s",
		                      options->brake_percent > 100
		                              ? "the brake must be 1 to 100 percent"
		                              : "too many conditions");
	update->service_path = join_path(&update->arena, SERVICES_PATH, service);
	update->path = join_path(&update->arena, update->service_path, id);
	if (options->origin != NULL)
		options->origin = arena_copy(&update->arena, slice_of(options->origin));
	for (size_t i = 0; i < options->condition_count; i++) {
		update->conditions[1 + i] = options->conditions[i];
		update->conditions[1 + i].path =
			arena_copy(&update->arena, slice_of(options->conditions[i].path));
	}
	if (options->call.timeout_ms != 0)
		update->deadline_ms = clock_now_ms(clock_real()) + options->call.timeout_ms;
	return update->arena.has_failed ? SYNOD_NO_MEMORY : SYNOD_OK;
}

/* The update holds the token only to pass it to its calls, which end by themselves. */
static void
on_cancel(void *context)
{
	(void)context;
}

static int
refuse(const struct instance_update_options *options, int error)
{
	if (options->free_context != NULL)
		options->free_context(options->edit_context);
	return error;
}

static int
start(struct synod *synod, const char *service, const char *id,
      const struct instance_update_options *options, char *why)
{
	struct update *update = calloc(1, sizeof *update);
	int error;

	if (update == NULL)
		return refuse(options, SYNOD_NO_MEMORY);
	update->synod = synod;
	update->options = *options;
	update->cancel.wake = on_cancel;
	error = copy_arguments(update, service, id, why);
	if (error == SYNOD_OK)
		error = cancel_join(&update->cancel, cancel_of_thread());
	if (error == SYNOD_OK)
		error = read_record(update);
	if (error != SYNOD_OK)
		free_update(update);
	return error;
}

/* ---- blocking ---- */

struct blocked_caller {
	struct monitor monitor;
	bool is_done;
	int error;
	char *why;
};

static void
on_done(void *context, const struct synod_result *result)
{
	struct blocked_caller *caller = context;

	monitor_lock(&caller->monitor);
	caller->error = instance_error(caller->why, result->error, "%s",
	                               result->message != NULL ? result->message : "");
	caller->is_done = true;
	monitor_signal(&caller->monitor);
	monitor_unlock(&caller->monitor);
}

static int
start_and_wait(struct synod *synod, const char *service, const char *id,
               struct instance_update_options options, char *why)
{
	struct blocked_caller caller = {.why = why};
	int error = monitor_init(&caller.monitor, synod);

	if (error != SYNOD_OK)
		return refuse(&options, error);
	options.call.done = on_done;
	options.call.context = &caller;
	error = start(synod, service, id, &options, why);
	monitor_lock(&caller.monitor);
	while (error == SYNOD_OK && !caller.is_done)
		monitor_wait(&caller.monitor);
	monitor_unlock(&caller.monitor);
	monitor_fini(&caller.monitor);
	return error != SYNOD_OK ? error : caller.error;
}

static int
block(struct synod *synod, const char *service, const char *id,
      const struct instance_update_options *options, char *why)
{
	int error;

	if (synod_in_callback())
		return refuse(options,
		              instance_error(why, SYNOD_BAD_ARGUMENT,
		                             "a blocking call is not allowed inside a callback"));
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return refuse(options, error);
	error = start_and_wait(synod, service, id, *options, why);
	synod_leave(synod);
	return error;
}

int
instance_update(struct synod *synod, const char *service, const char *id,
                const struct instance_update_options *options)
{
	char why[INSTANCE_WHY_SIZE] = "";
	int error;

	if (options->message != NULL && options->message_size > 0)
		options->message[0] = '\0';
	if (options->call.done != NULL)
		error = start(synod, service, id, options, why);
	else
		error = block(synod, service, id, options, why);
	if (error != SYNOD_OK)
		instance_copy_error(options->message, options->message_size, why);
	return error;
}
