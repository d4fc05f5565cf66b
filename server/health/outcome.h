/* What a probe has found out. */
#ifndef SERVER_HEALTH_OUTCOME_H
#define SERVER_HEALTH_OUTCOME_H

#include <stdbool.h>

enum probe_outcome {
	PROBE_PASSING,
	PROBE_WARNING,
	/* The rest are failures. */
	PROBE_BAD_RESPONSE, /* includes a refused connection */
	PROBE_SILENT,       /* a response that timed out, or a name without an address */
	PROBE_UNREACHABLE,  /* silent too: the host neither accepted nor refused the connection */
	PROBE_NOT_RUN,      /* the cause is on the member, so nothing is known about the target */
};

static inline bool
probe_outcome_is_silent(enum probe_outcome outcome)
{
	return outcome == PROBE_SILENT || outcome == PROBE_UNREACHABLE;
}

#endif
