/*
 * Makes the writes that the table asks for.
 *
 * A write can be delayed, so it carries what it was based on: the instance's creation, the check's
 * status, the revision of the definition, this member's presence, and the vote that it confirms.
 * It has no effect unless all of them are unchanged.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/discovery/instance/instance_update.h"
#include "server/base/checker_metrics.h"
#include "server/base/log.h"
#include "server/health/checker_state.h"
#include "server/health/decision.h"
#include "server/health/protection.h"
#include "shared/base/check.h"

#define WRITES_MAX       32
#define WRITE_TIMEOUT_MS 5000

#define UNDEFINED_OUTPUT "the check has no definition: register the instance again"

struct status_write {
	struct checker *checker;
	struct tracked_check *check; /* NULL once it is removed */
	enum check_action action;
	uint64_t vote_key;
	uint64_t created, absent_revision, sharers_endpoint;
	struct buffer sharers;
	struct synod_check_result expected;
	enum synod_health status;
	enum probe_failure failure;
	char *output;
	char id[];
};

void
status_write_detach(struct status_write *write)
{
	if (write != NULL)
		write->check = NULL;
}

/* ---- results ---- */

static bool
is_withdrawal(enum check_action action)
{
	return action == CHECK_ACTION_WITHDRAW_VOTE || action == CHECK_ACTION_WITHDRAW_ABSENT;
}

static bool
is_vote(enum check_action action)
{
	return action == CHECK_ACTION_VOTE || action == CHECK_ACTION_VOTE_ABSENT ||
	       is_withdrawal(action);
}

/* Return the key of the vote that ACTION writes or withdraws. */
static uint64_t
vote_key_of(const struct tracked_check *check, enum check_action action)
{
	return action == CHECK_ACTION_VOTE_ABSENT || action == CHECK_ACTION_WITHDRAW_ABSENT
	               ? tracked_check_absence_key(check)
	               : check->by_key.hash;
}

static void
log_success(const struct status_write *write)
{
	const struct tracked_instance *instance = write->check->instance;

	if (write->action == CHECK_ACTION_PROTECT)
		log_warning("a silent instance is kept, because its service has an outage: "
		            "service=%s instance=%s",
		            instance->service->name, instance->name);
	else if (write->action == CHECK_ACTION_WRITE_RESULT)
		log_debug("a check is %s: service=%s instance=%s check=%s",
		          synod_health_name(write->status), instance->service->name, instance->name,
		          write->id);
}

static void
end_write(struct status_write *write, int error, const char *message, uint64_t revision)
{
	struct checker *checker = write->checker;
	bool is_ok =
		error == SYNOD_OK || (is_withdrawal(write->action) && error == SYNOD_NOT_FOUND);

	checker->writes--;
	if (is_ok) {
		checker_metrics.writes++;
	} else if (error != SYNOD_CONFLICT && error != SYNOD_CLOSED) {
		checker_metrics.failed_writes++;
		log_warning("cannot store the result of a health check: %s",
		            message != NULL ? message : synod_error_text(error));
	}
	if (write->check != NULL) {
		if (is_ok)
			log_success(write);
		else if (write->action == CHECK_ACTION_WRITE_SHARERS)
			write->check->lacks_sharers = true;
		decision_on_written(&checker->table, write->check, is_ok,
		                    is_vote(write->action) ? 0 : revision);
	} else if (!is_ok && is_withdrawal(write->action)) {
		decision_abandon_vote(&checker->table, write->vote_key);
		checker->cleanup_ms = checker->loop.now_ms + CHECKER_RETRY_MS;
	}
	buffer_fini(&write->sharers);
	free(write->output);
	free(write);
}

static void
on_written(void *context, const struct synod_result *result)
{
	end_write(context, result->error, result->message, result->revision);
}

/* ---- records ---- */

static bool
is_unchanged(const struct status_write *write, const struct instance_record *record)
{
	const struct synod_check_result *check = instance_record_check(record, write->id);
	const struct synod_check_result *expected = &write->expected;

	return record->exists && record->stat.created == write->created && check != NULL &&
	       check->kind == expected->kind && check->status == expected->status &&
	       check->source == expected->source && check->since_ms == expected->since_ms &&
	       check->is_protected == expected->is_protected && check->lease == expected->lease &&
	       check_result_silence(check) == check_result_silence(expected) &&
	       check_result_absence(check) == check_result_absence(expected) &&
	       check->deregister_after_ms == expected->deregister_after_ms;
}

static void
add_sharers(const struct status_write *write, struct instance_record *record)
{
	instance_record_add_sharers(record, write->id, buffer_slice(&write->sharers),
	                            write->sharers_endpoint);
}

static int
edit_result(const struct status_write *write, struct instance_record *record, char *why)
{
	int error;

	instance_record_keep_absence(record, write->id, write->absent_revision);
	error = instance_record_probe(record, write->id, write->status, write->output,
	                              write->failure, why);
	if (write->expected.status != SYNOD_CRITICAL)
		add_sharers(write, record);
	return error;
}

static int
edit(void *context, struct instance_record *record, char *why)
{
	const struct status_write *write = context;

	if (!is_unchanged(write, record))
		return SYNOD_OK;
	switch (write->action) {
	case CHECK_ACTION_WRITE_RESULT: return edit_result(write, record, why);
	case CHECK_ACTION_WRITE_ABSENCE:
		instance_record_set_absence(record, write->id, write->absent_revision);
		[[fallthrough]];
	case CHECK_ACTION_WRITE_SHARERS: add_sharers(write, record); return SYNOD_OK;
	case CHECK_ACTION_REPORT_UNDEFINED:
		return instance_record_probe(record, write->id, SYNOD_CRITICAL, UNDEFINED_OUTPUT,
		                             FAILURE_DEFINITE, why);
	case CHECK_ACTION_EXPIRE:
		return instance_record_expire(record, write->id, write->expected.lease,
		                              write->failure == FAILURE_PROTECTED, why);
	case CHECK_ACTION_MAKE_DORMANT: return instance_record_make_dormant(record, write->id, why);
	case CHECK_ACTION_DEREGISTER: return instance_record_deregister_failed(record, why);
	default:
		return instance_record_protect(record, write->id,
		                               write->action == CHECK_ACTION_PROTECT, why);
	}
}

static struct synod_condition
presence_condition(const struct check_table *table, char path[CHECKER_PATH_SIZE])
{
	presence_member_path(table->self, path);
	return (struct synod_condition){
		.kind = SYNOD_IF_OWNER, .path = path, .number = table->session};
}

static struct synod_condition
definition_condition(const struct tracked_check *check, char path[CHECKER_PATH_SIZE])
{
	snprintf(path, CHECKER_PATH_SIZE, CHECK_NODES_PATH "/%s/%s/%s",
	         check->instance->service->name, check->instance->name, check->node_name);
	if (check->node != CHECK_NODE_PRESENT)
		return (struct synod_condition){.kind = SYNOD_IF_EXISTS, .path = path, .number = 0};
	return (struct synod_condition){
		.kind = SYNOD_IF_MODIFIED, .path = path, .number = check->node_modified};
}

static void
collect_sharers(struct status_write *write, bool is_failure)
{
	const struct checker *checker = write->checker;
	struct tracked_check *check = write->check;
	const struct catalog_instance *entry = NULL;

	if (write->action == CHECK_ACTION_WRITE_SHARERS)
		check->lacks_sharers = false; /* until the record changes, or this write fails */
	else if (!is_failure)
		return;
	if (checker->inputs.view != NULL)
		entry = catalog_get_instance(checker->inputs.view, check->instance->service->name,
		                             check->instance->name);
	if (entry == NULL || entry->instance.port == 0)
		return;
	successors_add_expired(&checker->successors, entry, &write->sharers);
	if (is_failure)
		write->sharers_endpoint =
			successors_add_others(checker->inputs.view, entry, &write->sharers);
	CHECK(!write->sharers.failed);
}

static int
update_record(struct status_write *write)
{
	const struct check_table *table = &write->checker->table;
	const struct tracked_check *check = write->check;
	bool is_result = write->action == CHECK_ACTION_WRITE_RESULT;
	bool is_absence = write->action == CHECK_ACTION_WRITE_ABSENCE;
	char paths[3][CHECKER_PATH_SIZE];
	struct synod_condition conditions[3] = {presence_condition(table, paths[0])};
	struct instance_update_options options = {
		.call = {.done = on_written, .context = write, .timeout_ms = WRITE_TIMEOUT_MS},
		.edit = edit,
		.edit_context = write,
		.conditions = conditions,
		.condition_count = 1,
	};

	if (is_result || is_absence || write->action == CHECK_ACTION_REPORT_UNDEFINED)
		conditions[options.condition_count++] = definition_condition(check, paths[1]);
	if (is_result && check->is_result_failure && check->role == CHECK_ROLE_CONFIRMER) {
		presence_vote_path(check->by_key.hash, check->voter, paths[2]);
		conditions[options.condition_count++] = (struct synod_condition){
			.kind = SYNOD_IF_EXISTS, .path = paths[2], .number = 1};
	}
	write->created = check->instance->created;
	write->absent_revision = is_absence ? table->revision : check->instance->absent_revision;
	collect_sharers(write, is_absence || (is_result && check->result == SYNOD_CRITICAL));
	write->expected = check->stored;
	write->status = check->result;
	if (!is_result || probe_outcome_is_silent(check->outcome))
		write->failure = protection_covers(table, check->instance) ? FAILURE_PROTECTED
		                                                           : FAILURE_SILENT;
	write->output = is_result ? check_strdup(check->output) : NULL;
	if (write->action == CHECK_ACTION_DEREGISTER || write->action == CHECK_ACTION_MAKE_DORMANT)
		log_info("deregistering an instance whose %s: service=%s "
		         "instance=%s check=%s may_return=%s",
		         check->output != NULL ? "address and port were registered again"
		                               : "check stays critical",
		         check->instance->service->name, check->instance->name, check->id,
		         write->action == CHECK_ACTION_DEREGISTER ? "no" : "yes");
	return instance_update(write->checker->presence.client.synod,
	                       check->instance->service->name, check->instance->name, &options);
}

/* ---- votes ---- */

static int
update_vote(struct status_write *write)
{
	const struct check_table *table = &write->checker->table;
	struct synod *synod = write->checker->presence.client.synod;
	char path[CHECKER_PATH_SIZE], member[CHECKER_PATH_SIZE];
	struct synod_condition condition = presence_condition(table, member);
	struct synod_write_options options = {
		.call = {.done = on_written, .context = write, .timeout_ms = WRITE_TIMEOUT_MS}};

	presence_vote_path(write->vote_key, table->session, path);
	if (is_withdrawal(write->action))
		return synod_delete(synod, path, &options, NULL);
	options.kind = SYNOD_EPHEMERAL;
	options.conditions = &condition;
	options.condition_count = 1;
	return synod_put(synod, path, NULL, 0, &options, NULL);
}

/* CHECK is NULL for an abandoned vote. */
static void
start_write(struct checker *checker, struct tracked_check *check, enum check_action action,
            uint64_t vote_key)
{
	const char *id = check != NULL ? check->id : "";
	struct status_write *write = check_calloc(1, sizeof *write + strlen(id) + 1);
	int error;

	write->checker = checker;
	write->check = check;
	write->action = action;
	write->vote_key = vote_key;
	memcpy(write->id, id, strlen(id) + 1);
	if (check != NULL)
		check->write = write;
	checker->writes++;
	error = check == NULL || is_vote(action) ? update_vote(write) : update_record(write);
	if (error != SYNOD_OK)
		end_write(write, error, NULL, 0);
}

bool
status_writer_has_room(const struct checker *checker)
{
	return checker->writes < WRITES_MAX;
}

void
status_writer_turn(struct checker *checker)
{
	struct check_table *table = &checker->table;
	struct tracked_check *check;
	enum check_action action;

	while (status_writer_has_room(checker) &&
	       (action = decision_next(table, &check)) != CHECK_ACTION_NONE)
		start_write(checker, check, action, vote_key_of(check, action));
	while (status_writer_has_room(checker) && table->abandoned_count > 0 &&
	       checker->loop.now_ms >= checker->cleanup_ms)
		start_write(checker, NULL, CHECK_ACTION_WITHDRAW_VOTE,
		            table->abandoned_votes[--table->abandoned_count]);
}
