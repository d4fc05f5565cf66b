/* Derives the status of an instance, and its projections. */
#include "client/record/instance_status.h"

#include <stdio.h>

#include "client/record/host_check.h"

static enum life_sign
sign_of(const struct synod_check_result *check)
{
	if (check->kind == SYNOD_CHECK_EXTERNAL)
		return SIGN_HOST;
	return strcmp(check->id, HEARTBEAT_CHECK_ID) == 0 ? SIGN_HEARTBEAT : SIGN_CHECK;
}

struct instance_status
instance_status_of(const struct synod_instance *instance)
{
	const struct synod_check_result *host = host_check_of(instance);
	struct instance_status status = {
		.stored = instance->health,
		.is_drained = instance->health == SYNOD_DRAINING,
		.host_drain = host_check_is_drain(host) ? host : NULL,
		.signs = instance->owner != 0 || instance->is_suspect ? SIGN_SESSION : 0,
		.silent_signs = instance->is_suspect ? SIGN_SESSION : 0,
	};

	for (size_t i = 0; i < instance->check_count; i++) {
		const struct synod_check_result *check = &instance->checks[i];
		enum life_sign sign = sign_of(check);

		status.signs |= sign;
		if (check_result_silence(check) != CHECK_NOT_SILENT)
			status.silent_signs |= sign;
		status.is_kept |= check->is_protected;
		status.is_dormant |= check_result_silence(check) == CHECK_DORMANT;
	}
	status.own =
		status.is_kept && status.stored <= SYNOD_WARNING ? SYNOD_CRITICAL : status.stored;
	return status;
}

/* ---- one instance ---- */

static bool
has_expired(struct instance_status status)
{
	return (status.silent_signs & SIGN_SESSION) != 0;
}

static bool
lacks_a_sign(struct instance_status status)
{
	return status.silent_signs != 0 || status.is_kept;
}

enum synod_health
status_health(struct instance_status status)
{
	return status.host_drain != NULL ? SYNOD_DRAINING : status.own;
}

bool
status_is_silent(struct instance_status status)
{
	return status_health(status) == SYNOD_DRAINING ? has_expired(status) : lacks_a_sign(status);
}

bool
status_matches(struct instance_status status, unsigned healths)
{
	return (healths & (1U << status.stored | 1U << status_health(status))) != 0;
}

static const char *
format(char text[STATUS_TEXT_SIZE], enum synod_health health, const char *suffix)
{
	snprintf(text, STATUS_TEXT_SIZE, "%s%s", synod_health_name(health), suffix);
	return text;
}

const char *
status_text(char text[STATUS_TEXT_SIZE], struct instance_status status)
{
	return format(text, status_health(status), status_is_silent(status) ? ",silent" : "");
}

/* Scripts rely on these words, also during a drain. */
const char *
status_event_text(char text[STATUS_TEXT_SIZE], struct instance_status status)
{
	if (status.is_kept && !has_expired(status))
		return format(text, status_health(status), ",kept");
	return format(text, status_health(status), lacks_a_sign(status) ? ",silent" : "");
}

const char *
status_check_text(char text[STATUS_TEXT_SIZE], const struct synod_check_result *check)
{
	const struct synod_instance alone = {
		.health = check->status, .checks = check, .check_count = 1};
	struct instance_status status = instance_status_of(&alone);

	return format(text, status_health(status), lacks_a_sign(status) ? ",silent" : "");
}

/* ---- states and counts ---- */

const char *
instance_state_name(enum instance_state state)
{
	static const char *const names[INSTANCE_STATES] = {
		[INSTANCE_CRITICAL] = "critical", [INSTANCE_MALFORMED] = "malformed",
		[INSTANCE_SUSPECT] = "suspect",   [INSTANCE_WARNING] = "warning",
		[INSTANCE_STARTING] = "starting", [INSTANCE_DRAINING] = "draining",
		[INSTANCE_PASSING] = "passing",
	};

	return names[state];
}

enum instance_state
instance_state_for(enum synod_health health)
{
	static const enum instance_state states[] = {
		[SYNOD_PASSING] = INSTANCE_PASSING,   [SYNOD_WARNING] = INSTANCE_WARNING,
		[SYNOD_STARTING] = INSTANCE_STARTING, [SYNOD_CRITICAL] = INSTANCE_CRITICAL,
		[SYNOD_DRAINING] = INSTANCE_DRAINING,
	};

	return states[health];
}

enum instance_state
status_state(struct instance_status status)
{
	if (status.is_malformed)
		return INSTANCE_MALFORMED;
	return has_expired(status) ? INSTANCE_SUSPECT : instance_state_for(status_health(status));
}

enum instance_state
status_column(struct instance_status status)
{
	return status_is_silent(status) ? INSTANCE_SUSPECT : status_state(status);
}

void
instance_counts_add(struct instance_counts *counts, struct instance_status status)
{
	counts->all[status_state(status)]++;
	counts->silent[status_state(status)] += status_is_silent(status);
}

size_t
instance_counts_column(const struct instance_counts *counts, enum instance_state column)
{
	size_t count = counts->all[column] - counts->silent[column];

	for (unsigned state = 0; column == INSTANCE_SUSPECT && state < INSTANCE_STATES; state++)
		count += counts->silent[state];
	return count;
}
