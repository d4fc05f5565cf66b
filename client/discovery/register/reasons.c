/* Keeps the reasons of a registration's checks, and limits how often they are written. */
#include "client/discovery/register/reasons.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "client/record/failures.h"
#include "client/record/json_text.h"

_Static_assert(CHECKS_MAX <= FAILURES_MAX, "a record has a place for each check");

void
reasons_take(struct reasons *reasons, size_t check, enum synod_health status, const char *why,
             uint64_t wall_ms)
{
	struct check_reason *reason = &reasons->checks[check];
	struct slice output = json_text_prefix(why, sizeof reason->output - 1);

	if (reason->kind == SYNOD_CHECK_COMMAND)
		output.size = MIN(output.size, check_command_status_size(why));
	if (status != reason->status) {
		reason->status = status;
		reason->since_ms = wall_ms;
		reasons->is_refused = false;
	} else if (status == SYNOD_PASSING || slice_equal(output, slice_of(reason->output))) {
		return;
	}
	memcpy(reason->output, output.bytes, output.size);
	reason->output[output.size] = '\0';
	reasons->has_changed = !reasons->is_refused;
}

unsigned
reasons_wait_ms(const struct reasons *reasons, uint64_t now_ms)
{
	uint64_t due_ms = reasons->written_ms + REASONS_INTERVAL_MS;

	return due_ms > now_ms ? (unsigned)(due_ms - now_ms) : 0;
}

void
reasons_write(struct reasons *reasons, struct buffer *text, uint64_t now_ms)
{
	struct synod_check_result failures[CHECKS_MAX];
	char ids[CHECKS_MAX][sizeof "check-4294967295"];
	size_t count = 0;

	for (unsigned i = 0; i < CHECKS_MAX && !reasons->is_refused; i++) {
		const struct check_reason *reason = &reasons->checks[i];

		if (reason->status == SYNOD_PASSING)
			continue;
		snprintf(ids[i], sizeof ids[i], "check-%u", i + 1);
		failures[count++] = (struct synod_check_result){
			.id = ids[i],
			.name = "",
			.notes = "",
			.output = reason->output,
			.kind = reason->kind,
			.status = reason->status,
			.source = SYNOD_SOURCE_SELF,
			.since_ms = reason->since_ms,
		};
	}
	if (reasons->address_lost_ms != 0 && !reasons->is_refused && count < CHECKS_MAX)
		failures[count++] = (struct synod_check_result){
			.id = "address",
			.name = "",
			.notes = "",
			.output = "the host no longer has this address",
			.kind = SYNOD_CHECK_FUNCTION,
			.status = SYNOD_CRITICAL,
			.source = SYNOD_SOURCE_SELF,
			.since_ms = reasons->address_lost_ms,
		};
	record_failures_append(text, failures, count);
	reasons->has_changed = false;
	reasons->written_ms = now_ms;
}

bool
reasons_on_error(struct reasons *reasons, int error)
{
	if (reasons->is_refused || (error != SYNOD_QUOTA && error != SYNOD_NO_SPACE))
		return false;
	reasons->is_refused = true;
	return true;
}
