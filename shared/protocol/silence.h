/*
 * The rule of mass-expiry protection, for sessions and for health checks.
 *
 * Instances that fall silent together are kept if they exceed the service's threshold.  Fewer than
 * BRAKE_MIN are kept only if they are all that failures have left of a larger service.  Otherwise
 * lookups would return nothing, or only instances that fell silent before them.
 */
#ifndef SHARED_PROTOCOL_SILENCE_H
#define SHARED_PROTOCOL_SILENCE_H

#include "shared/protocol/protocol.h"

struct silence {
	uint64_t silent, others; /* instances, without those that failed earlier */
	uint64_t percent;        /* the threshold */
	bool has_kept;           /* an earlier event still keeps instances */
	/* When an earlier instance failed while there were at least BRAKE_MIN, or 0. */
	uint64_t loss_ms;
	uint64_t now_ms;
	uint64_t window_ms; /* how much later than others these instances can be found silent */
};

enum silence_verdict {
	SILENCE_NOT_KEPT,
	SILENCE_BEGINS_EVENT, /* which replaces the earlier one */
	SILENCE_JOINS_EVENT,  /* the earlier one, without prolonging it */
};

/* One silent instance may simply have crashed.  It therefore displaces no others, and is kept alone
 * only if it may have fallen silent with those that were lost. */
static inline enum silence_verdict
silence_judge(struct silence silence)
{
	bool is_alone = silence.silent == 1;

	if (brake_holds(silence.silent, silence.silent + silence.others, silence.percent))
		return SILENCE_BEGINS_EVENT;
	if (silence.silent == 0 || silence.others > 0 || silence.percent == 100)
		return SILENCE_NOT_KEPT;
	if (silence.has_kept)
		return is_alone ? SILENCE_JOINS_EVENT : SILENCE_BEGINS_EVENT;
	if (silence.loss_ms != 0 &&
	    silence.now_ms - silence.loss_ms <= (is_alone ? silence.window_ms : BRAKE_MS))
		return SILENCE_BEGINS_EVENT;
	return SILENCE_NOT_KEPT;
}

#endif
