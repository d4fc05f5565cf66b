/*
 * Why the checks of a registration do not pass, as its record publishes it
 * (client/record/failures.h).
 *
 * A reason is written together with the change of health that it explains.  Any other change, such
 * as a new reason for the same status, waits until REASONS_INTERVAL_MS after the last write.
 */
#ifndef CLIENT_DISCOVERY_REGISTER_REASONS_H
#define CLIENT_DISCOVERY_REGISTER_REASONS_H

#include "client/discovery/health/check.h"
#include "shared/base/buffer.h"

#define REASONS_INTERVAL_MS 10000

/* All zeros: every check passes. */
struct reasons {
	struct check_reason {
		enum synod_check_kind kind;
		enum synod_health status;
		uint64_t since_ms; /* Unix time */
		char output[CHECK_REASON_SIZE];
	} checks[CHECKS_MAX];
	uint64_t
		address_lost_ms; /* Unix time since when the host lacks the derived address, or 0 */
	bool has_changed;        /* since the last write */
	bool is_refused;         /* a write lacked space: leave them out until a status changes */
	uint64_t written_ms;
};

/* Take the latest STATUS of CHECK, which it had at the Unix time WALL_MS.  A command's output may
 * contain secrets, so it is omitted from WHY. */
void reasons_take(struct reasons *reasons, size_t check, enum synod_health status, const char *why,
                  uint64_t wall_ms);

/* Return how long a write for the reasons alone must still wait. */
unsigned reasons_wait_ms(const struct reasons *reasons, uint64_t now_ms);

/* Add them to TEXT, a record from record_write(), and count them as written. */
void reasons_write(struct reasons *reasons, struct buffer *text, uint64_t now_ms);

/* A write of the record has failed with ERROR.  The state matters more than its reasons, so the
 * next attempt leaves them out if there was no space.  Returns true if that begins now. */
bool reasons_on_error(struct reasons *reasons, int error);

#endif
