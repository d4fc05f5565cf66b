/* Queues of calls with their back-off. */
#include "client/session/backlog.h"

#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

#define PAUSE_MIN_US 5000
#define PAUSE_MAX_US 250000

void
backlog_init(struct backlog *backlog)
{
	*backlog = (struct backlog){.window = SESSION_WINDOW};
	TAILQ_INIT(&backlog->queue);
	TAILQ_INIT(&backlog->sent);
}

bool
backlog_is_open(const struct backlog *backlog)
{
	return backlog->retry_us == 0 && backlog->sent_count < backlog->window &&
	       (backlog->sent_bytes < BACKLOG_SENT_MAX ||
	        backlog->sent_bytes < backlog->distant_bytes) &&
	       !TAILQ_EMPTY(&backlog->queue);
}

struct call *
backlog_send(struct backlog *backlog)
{
	struct call *call = TAILQ_FIRST(&backlog->queue);

	TAILQ_REMOVE(&backlog->queue, call, link);
	TAILQ_INSERT_TAIL(&backlog->sent, call, link);
	backlog->is_alone = backlog->sent_count == 0;
	backlog->sent_count++;
	call->sent_bytes = call->body.size;
	backlog->sent_bytes += call->sent_bytes;
	return call;
}

void
backlog_remove(struct backlog *backlog, struct call *call, bool is_sent)
{
	if (is_sent) {
		TAILQ_REMOVE(&backlog->sent, call, link);
		backlog->sent_count--;
		backlog->sent_bytes -= call->sent_bytes;
	} else {
		TAILQ_REMOVE(&backlog->queue, call, link);
	}
}

void
backlog_go_back(struct backlog *backlog)
{
	TAILQ_CONCAT(&backlog->sent, &backlog->queue, link);
	TAILQ_CONCAT(&backlog->queue, &backlog->sent, link);
	backlog->sent_count = 0;
	backlog->sent_bytes = 0;
	backlog->retry_us = 0;
}

void
backlog_insert_by_seq(struct backlog *backlog, struct call *call)
{
	struct call *later = TAILQ_FIRST(&backlog->queue);

	while (later != NULL && later->seq != 0 && later->seq <= call->seq)
		later = TAILQ_NEXT(later, link);
	if (later != NULL)
		TAILQ_INSERT_BEFORE(later, call, link);
	else
		TAILQ_INSERT_TAIL(&backlog->queue, call, link);
}

void
backlog_on_refusal(struct backlog *backlog, int error, uint64_t now_us, uint64_t chance)
{
	uint64_t pause;

	backlog->trouble_error = error;
	backlog->refused_us = now_us;
	backlog->window = 1;
	if (backlog->trouble_since_us == 0)
		backlog->trouble_since_us = now_us;
	if (backlog->retry_us != 0)
		return;
	pause = (now_us - backlog->trouble_since_us) / 8;
	if (pause < PAUSE_MIN_US)
		pause = PAUSE_MIN_US;
	if (pause > PAUSE_MAX_US)
		pause = PAUSE_MAX_US;
	backlog->retry_us = now_us + pause * 3 / 4 + chance % (pause / 2);
}

/* Long enough for the caller of a failed call to ask for the reason. */
#define REFUSAL_KEPT_US 2000000

void
backlog_expire_refusals(struct backlog *backlog, uint64_t now_us)
{
	if (!TAILQ_EMPTY(&backlog->queue) || !TAILQ_EMPTY(&backlog->sent) ||
	    now_us < backlog->refused_us + REFUSAL_KEPT_US)
		return;
	backlog->trouble_since_us = 0;
	backlog->trouble_error = SYNOD_OK;
}

void
backlog_on_answer(struct backlog *backlog)
{
	backlog->trouble_since_us = 0;
	backlog->trouble_error = SYNOD_OK;
	if (backlog->window < SESSION_WINDOW)
		backlog->window++;
}

void
backlog_measure(struct backlog *backlog, const struct call *call, uint64_t now_us)
{
	/* A repeated write may get a stored response, without the way to a majority. */
	if (call->attempts > 1)
		return;
	distance_note(&backlog->distance, now_us - call->sent_us,
	              backlog->is_alone && call->sent_bytes <= DISTANCE_QUIET_BYTES);
	window_note(&backlog->path, call->sent_bytes, call->sent_us, now_us,
	            distance_us(&backlog->distance));
	backlog->distant_bytes = window_bytes(&backlog->path, now_us, BACKLOG_DISTANT_MAX);
}

void
backlog_on_connection(struct backlog *backlog)
{
	backlog->distant_bytes = 0;
	backlog->path = (struct window){0};
	backlog->retry_us = 0;
	backlog->window = backlog->trouble_since_us != 0 ? 1 : SESSION_WINDOW;
}
