/* What a probe has found out. */
#ifndef SERVER_HEALTH_OUTCOME_H
#define SERVER_HEALTH_OUTCOME_H

enum probe_outcome {
	PROBE_PASSING,
	PROBE_WARNING,
	/* The rest are failures. */
	PROBE_BAD_RESPONSE, /* includes a refused connection */
	PROBE_SILENT,       /* a timeout, an unreachable host, or a name without an address */
	PROBE_NOT_RUN,      /* the cause is on the member, so nothing is known about the target */
};

#endif
