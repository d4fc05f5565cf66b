/* Decides what a host's state means for an instance, and writes it into the instance's record. */
#include "client/record/host_check.h"

#include <stdio.h>
#include <string.h>

#include "client/base/arena.h"
#include "client/record/instance_error.h"
#include "client/record/json_access.h"
#include "client/record/json_text.h"
#include "client/record/record.h"

#define CHECK_ID_SHOWN_MAX 100

/* ---- the decision ---- */

static int
severity(const struct host_check *check)
{
	if (check->status == SYNOD_CRITICAL)
		return check->is_silent ? 2 : 3;
	return check->status == SYNOD_WARNING;
}

/* Every reader of the instance sees the output, so it has neither the reason for a drain nor the
 * output of a node's check. */
static struct host_check
describe(const struct synod_instance *node, enum synod_health status, bool is_silent,
         const char *what)
{
	struct host_check check = {.status = status, .is_silent = is_silent};

	snprintf(check.output, sizeof check.output, "host %.63s %s", node->id, what);
	return check;
}

static struct host_check
from_node_check(const struct synod_instance *node, const struct synod_check_result *check)
{
	struct slice id = json_text_prefix(check->id, CHECK_ID_SHOWN_MAX);
	char what[CHECK_ID_SHOWN_MAX + 32];

	snprintf(what, sizeof what, "has the %s check '%.*s'", synod_health_name(check->status),
	         (int)id.size, (const char *)id.bytes);
	return describe(node, check->status, check_result_silence(check) != CHECK_NOT_SILENT, what);
}

static struct host_check
drain_of(const char *name)
{
	struct host_check check = {.status = SYNOD_CRITICAL};

	snprintf(check.output, sizeof check.output, HOST_DRAINED_OUTPUT, name);
	return check;
}

struct host_check
host_check_wanted(const struct synod_instance *node)
{
	struct host_check worst = {.status = SYNOD_PASSING};

	if (node->health == SYNOD_DRAINING)
		return drain_of(node->id);
	for (size_t i = 0; i < node->check_count; i++) {
		struct host_check next = from_node_check(node, &node->checks[i]);

		/* Only an agent's own registrations depend on it, and they have that check too. */
		if (strcmp(node->checks[i].id, HEARTBEAT_CHECK_ID) != 0 &&
		    severity(&next) > severity(&worst))
			worst = next;
	}
	return worst;
}

struct host_check
host_check_for(const struct host_placement *placement, host_node_finder *find, const void *context)
{
	struct host_check worst = {.status = SYNOD_PASSING};
	struct host_names hosts;

	host_names_of(placement, &hosts);
	for (size_t i = 0; i < hosts.count; i++) {
		const struct synod_instance *node = find(context, hosts.names[i]);
		struct host_check next;

		if (node == NULL || (i >= hosts.checked_count && node->health != SYNOD_DRAINING))
			continue;
		next = host_check_wanted(node);
		if (node->health == SYNOD_DRAINING)
			return next;
		if (severity(&next) > severity(&worst))
			worst = next;
	}
	return worst;
}

bool
host_check_is_drain_of(const struct synod_check_result *check, const char *name)
{
	const struct host_check drain = drain_of(name);

	return check != NULL && strcmp(check->output, drain.output) == 0;
}

bool
host_check_drained_node(const struct synod_check_result *check, char name[RECORD_NAME_MAX + 1])
{
	return check != NULL && sscanf(check->output, "host %63s", name) == 1 &&
	       host_check_is_drain_of(check, name);
}

bool
host_check_is_drain(const struct synod_check_result *check)
{
	char name[RECORD_NAME_MAX + 1];

	return host_check_drained_node(check, name);
}

const struct synod_check_result *
host_check_of(const struct synod_instance *instance)
{
	return check_results_find(instance->checks, instance->check_count, HOST_CHECK_ID);
}

static bool
has_status(const struct synod_check_result *check, const struct host_check *wanted)
{
	return check->status == wanted->status && check->source == SYNOD_SOURCE_PROBE &&
	       (check_result_silence(check) != CHECK_NOT_SILENT) == wanted->is_silent;
}

bool
host_check_is_current(const struct synod_instance *instance, const struct host_check *wanted)
{
	const struct synod_check_result *check = host_check_of(instance);

	if (instance->health == SYNOD_DRAINING || instance_is_dormant(instance))
		return true;
	if (check == NULL || wanted->status == SYNOD_PASSING)
		return check == NULL && wanted->status == SYNOD_PASSING;
	return has_status(check, wanted) && strcmp(check->output, wanted->output) == 0 &&
	       instance->health >= check_result_health(check);
}

/* ---- fields that the check replaces ---- */

/* Give the field NAME the VALUE, and keep the first earlier one as SAVED in the check at INDEX. */
static void
replace_field(struct instance_record *record, size_t index, const char *name, const char *saved,
              struct slice value)
{
	struct slice own = instance_record_field(record, name);

	if (instance_record_check_field(record, index, saved).bytes == NULL)
		instance_record_set_check_field(record, index, saved,
		                                own.bytes != NULL ? own : slice_of("null"));
	instance_record_set_field(record, name, value);
}

static void
restore_field(struct instance_record *record, size_t index, const char *name, const char *saved)
{
	const struct slice absent = {NULL, 0};
	struct slice own = instance_record_check_field(record, index, saved);

	if (own.bytes == NULL)
		return;
	instance_record_set_field(record, name, slice_equal(own, slice_of("null")) ? absent : own);
	instance_record_set_check_field(record, index, saved, absent);
}

/* A client can write "own_checks" itself, and must not get checks that need a further permission by
 * having the leader restore them. */
static void
restore_foreign_checks(struct instance_record *record, size_t index)
{
	struct synod_check_result checks[INSTANCE_CHECKS_MAX];
	cJSON *array;

	restore_field(record, index, "checks", "own_checks");
	array = instance_record_parse_field(record, "checks");
	if (array == NULL || check_results_read(array, checks) > 0)
		instance_record_set_field(record, "checks", (struct slice){NULL, 0});
	cJSON_Delete(array);
}

/* A standby takes an unusable record that has "expected" (sharing.h).
 * That would erase the check, and the processes would take turns for as long as it is critical. */
static int
hold_standbys(struct instance_record *record, size_t index)
{
	cJSON *sharing = instance_record_parse_field(record, "sharing");
	int error = SYNOD_OK;

	if (json_get_flag(sharing, "expected")) {
		char *text;

		cJSON_DeleteItemFromObjectCaseSensitive(sharing, "expected");
		text = cJSON_PrintUnformatted(sharing);
		if (text != NULL)
			replace_field(record, index, "sharing", "own_sharing", slice_of(text));
		else
			error = SYNOD_NO_MEMORY;
		cJSON_free(text);
	}
	cJSON_Delete(sharing);
	return error;
}

/* Curator's ServiceProvider reads only "enabled", and has no fallback on kept instances. */
static int
set_other_fields(struct instance_record *record, size_t index, const struct host_check *wanted)
{
	bool is_critical = wanted->status == SYNOD_CRITICAL;

	if (!is_critical || wanted->is_silent)
		restore_field(record, index, "enabled", "own_enabled");
	else if (instance_record_field(record, "serviceType").bytes != NULL &&
	         instance_record_field(record, "registrationTimeUTC").bytes != NULL)
		replace_field(record, index, "enabled", "own_enabled", slice_of("false"));
	if (is_critical)
		return hold_standbys(record, index);
	restore_field(record, index, "sharing", "own_sharing");
	return SYNOD_OK;
}

/* ---- the check ---- */

static void
add_check(struct instance_record *record)
{
	size_t index = record->check_count++;

	record->details[index] = (struct instance_check){0};
	record->checks[index] = (struct synod_check_result){
		.id = HOST_CHECK_ID, .name = "Host", .notes = "", .kind = SYNOD_CHECK_EXTERNAL};
	if (instance_record_field(record, "checks").bytes != NULL) /* a program's own field */
		replace_field(record, index, "checks", "own_checks", (struct slice){NULL, 0});
}

static void
set_status(struct instance_record *record, size_t index, const struct host_check *wanted)
{
	struct synod_check_result *check = &record->checks[index];
	const char *output = arena_copy(record->arena, slice_of(wanted->output));

	check->output = output != NULL ? output : "";
	if (has_status(check, wanted))
		return;
	check->status = wanted->status;
	check->source = SYNOD_SOURCE_PROBE;
	check->since_ms = record->now_ms;
	check->is_protected = false;
	check_result_set_silence(check, wanted->is_silent ? CHECK_SILENT : CHECK_NOT_SILENT);
}

int
instance_record_set_host(struct instance_record *record, const struct host_check *wanted, char *why)
{
	const struct synod_check_result *old = instance_record_check(record, HOST_CHECK_ID);
	size_t index = old != NULL ? (size_t)(old - record->checks) : record->check_count;
	int error;

	if (!record->exists || record->is_draining ||
	    (old == NULL && wanted->status == SYNOD_PASSING))
		return SYNOD_OK;
	if (index == INSTANCE_CHECKS_MAX)
		return instance_error(why, SYNOD_LIMIT, "the instance already has %d checks",
		                      INSTANCE_CHECKS_MAX);
	if (old == NULL)
		add_check(record);
	error = set_other_fields(record, index, wanted);
	if (wanted->status != SYNOD_PASSING) {
		set_status(record, index, wanted);
		return error;
	}
	restore_foreign_checks(record, index);
	instance_record_remove_at(record, index);
	return error;
}

int
host_check_rewrite(struct slice text, const struct host_check *wanted, uint64_t now_ms,
                   struct buffer *out, char *why)
{
	struct instance_record *record = instance_record_new(now_ms);
	int error = record != NULL ? instance_record_decode(record, text, why) : SYNOD_NO_MEMORY;

	if (error == SYNOD_OK)
		error = instance_record_set_host(record, wanted, why);
	if (error == SYNOD_OK)
		error = instance_record_encode(record, out, why);
	instance_record_free(record);
	return error;
}

bool
host_check_fits(struct slice text, const struct host_check *wanted)
{
	const uint64_t any_time_ms = 2000000000000; /* with as many digits as the present */
	struct buffer out = BUFFER_EMPTY;
	char why[INSTANCE_WHY_SIZE];
	int error = host_check_rewrite(text, wanted, any_time_ms, &out, why);

	buffer_fini(&out);
	return error != SYNOD_LIMIT && error != SYNOD_TOO_LARGE;
}
