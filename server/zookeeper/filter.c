/* What the streams of one ZooKeeper listener share: a timer, counters and a rate-limited log. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "server/base/log.h"
#include "server/zookeeper/stream.h"
#include "shared/base/check.h"

/* Well below the member's limits on pending requests, so that native clients keep their share. */
#define CROWDED_CALLS    32768
#define CROWDED_BYTES    (64U << 20)

#define LOG_PERIOD_MS    1000
#define LOG_PERIOD_LINES 10 /* for each cause */
#define ADDRESS_SIZE     80

struct log_limit {
	uint64_t period_ms; /* its start */
	unsigned lines, skipped;
};

struct zookeeper_filter {
	struct zookeeper_filter_options options;
	struct timer *timer;

	atomic_uint_fast64_t received, sent, outstanding, outstanding_bytes, responses;
	atomic_uint_fast64_t latency_min_ms, latency_max_ms, latency_total_ms;
	atomic_uint_fast64_t requests[ZOOKEEPER_OPCODES];
	atomic_uint_fast64_t closes[ZOOKEEPER_CLOSE_CAUSES];

	pthread_mutex_t mutex; /* for all below; taken after a stream's */
	TAILQ_HEAD(, zk_stream) scheduled;
	uint64_t timer_ms;
	struct log_limit close_logs[ZOOKEEPER_CLOSE_CAUSES], refusal_log;
};

/* ---- the timer ---- */

static void
set_timer(struct zookeeper_filter *filter, uint64_t due_ms, uint64_t now_ms)
{
	if (due_ms >= filter->timer_ms)
		return;
	filter->timer_ms = due_ms;
	transport_timer_set(filter->timer, due_ms > now_ms ? (unsigned)(due_ms - now_ms) : 0);
}

void
zk_filter_schedule(struct zk_stream *stream, uint64_t due_ms)
{
	struct zookeeper_filter *filter = stream->filter;

	pthread_mutex_lock(&filter->mutex);
	if (stream->due_ms != ZK_NEVER)
		TAILQ_REMOVE(&filter->scheduled, stream, link);
	stream->due_ms = due_ms;
	if (due_ms != ZK_NEVER)
		TAILQ_INSERT_TAIL(&filter->scheduled, stream, link);
	set_timer(filter, due_ms, stream->now_ms);
	pthread_mutex_unlock(&filter->mutex);
}

/* Remove the streams that are due from the list, and return them, each retained. */
static struct zk_stream *
take_due(struct zookeeper_filter *filter)
{
	uint64_t now_ms = clock_now_ms(filter->options.clock), next_ms = ZK_NEVER;
	struct zk_stream *due = NULL, *next;

	pthread_mutex_lock(&filter->mutex);
	for (struct zk_stream *stream = TAILQ_FIRST(&filter->scheduled); stream; stream = next) {
		next = TAILQ_NEXT(stream, link);
		if (stream->due_ms > now_ms) {
			next_ms = stream->due_ms < next_ms ? stream->due_ms : next_ms;
			continue;
		}
		TAILQ_REMOVE(&filter->scheduled, stream, link);
		stream->due_ms = ZK_NEVER;
		stream_retain(&stream->base);
		stream->next_due = due;
		due = stream;
	}
	filter->timer_ms = ZK_NEVER;
	set_timer(filter, next_ms, now_ms);
	pthread_mutex_unlock(&filter->mutex);
	return due;
}

static void
on_timer(void *context)
{
	struct zk_stream *next;

	for (struct zk_stream *stream = take_due(context); stream != NULL; stream = next) {
		next = stream->next_due;
		zk_stream_on_timer(stream);
		stream_release(&stream->base);
	}
}

/* ---- counters ---- */

static void
add(atomic_uint_fast64_t *counter, uint64_t number)
{
	atomic_fetch_add_explicit(counter, number, memory_order_relaxed);
}

static uint64_t
load(atomic_uint_fast64_t *counter)
{
	return atomic_load_explicit(counter, memory_order_relaxed);
}

bool
zk_filter_is_crowded(struct zookeeper_filter *filter)
{
	return load(&filter->outstanding) > CROWDED_CALLS ||
	       load(&filter->outstanding_bytes) > CROWDED_BYTES;
}

void
zk_count_request(struct zk_stream *stream, const struct zk_call *call)
{
	struct zookeeper_filter *filter = stream->filter;

	stream->statistics.traffic.received++;
	stream->statistics.traffic.outstanding++;
	add(&filter->received, 1);
	add(&filter->outstanding, 1);
	add(&filter->outstanding_bytes, call->cost);
	if (zk_opcode_name(call->opcode) != NULL)
		add(&filter->requests[zookeeper_opcode_index(call->opcode)], 1);
}

void
zk_count_abandoned(struct zk_stream *stream, const struct zk_call *call)
{
	stream->statistics.traffic.outstanding--;
	atomic_fetch_sub_explicit(&stream->filter->outstanding, 1, memory_order_relaxed);
	atomic_fetch_sub_explicit(&stream->filter->outstanding_bytes, call->cost,
	                          memory_order_relaxed);
}

void
zk_count_event(struct zk_stream *stream)
{
	stream->statistics.traffic.sent++;
	add(&stream->filter->sent, 1);
}

static void
count_latency(struct zk_stream *stream, uint64_t latency_ms)
{
	struct zookeeper_traffic *traffic = &stream->statistics.traffic;
	struct zookeeper_filter *filter = stream->filter;
	uint_fast64_t least = load(&filter->latency_min_ms), most = load(&filter->latency_max_ms);

	if (traffic->responses++ == 0 || latency_ms < traffic->latency_min_ms)
		traffic->latency_min_ms = latency_ms;
	if (latency_ms > traffic->latency_max_ms)
		traffic->latency_max_ms = latency_ms;
	traffic->latency_total_ms += latency_ms;

	add(&filter->responses, 1);
	if (latency_ms > 0)
		add(&filter->latency_total_ms, latency_ms);
	while (latency_ms < least &&
	       !atomic_compare_exchange_weak(&filter->latency_min_ms, &least, latency_ms))
		;
	while (latency_ms > most &&
	       !atomic_compare_exchange_weak(&filter->latency_max_ms, &most, latency_ms))
		;
}

void
zk_count_response(struct zk_stream *stream, const struct zk_call *call)
{
	struct zookeeper_stream_statistics *statistics = &stream->statistics;

	zk_count_abandoned(stream, call);
	zk_count_event(stream);
	statistics->last_opcode = call->opcode;
	if (call->xid >= 0)
		statistics->last_xid = call->xid;
	statistics->last_zxid = stream->session.zxid;
	statistics->last_latency_ms = stream->now_ms - call->started_ms;
	stream->last_response_ms = stream->now_ms;
	count_latency(stream, statistics->last_latency_ms);
}

void
zookeeper_filter_statistics(struct zookeeper_filter *filter,
                            struct zookeeper_statistics *statistics)
{
	uint64_t least = load(&filter->latency_min_ms);

	statistics->traffic = (struct zookeeper_traffic){
		.received = load(&filter->received),
		.sent = load(&filter->sent),
		.outstanding = load(&filter->outstanding),
		.responses = load(&filter->responses),
		.latency_min_ms = least == UINT64_MAX ? 0 : least,
		.latency_max_ms = load(&filter->latency_max_ms),
		.latency_total_ms = load(&filter->latency_total_ms),
	};
	for (unsigned i = 0; i < ZOOKEEPER_OPCODES; i++)
		statistics->requests[i] = load(&filter->requests[i]);
	for (unsigned i = 0; i < ZOOKEEPER_CLOSE_CAUSES; i++)
		statistics->closes[i] = load(&filter->closes[i]);
}

void
zookeeper_filter_reset(struct zookeeper_filter *filter)
{
	filter->received = 0;
	filter->sent = 0;
	filter->responses = 0;
	filter->latency_min_ms = UINT64_MAX;
	filter->latency_max_ms = 0;
	filter->latency_total_ms = 0;
}

const char *
zookeeper_close_cause_name(enum zookeeper_close_cause cause)
{
	static const char *const names[ZOOKEEPER_CLOSE_CAUSES] = {
		[ZOOKEEPER_CLOSE_BAD_INPUT] = "bad_input",
		[ZOOKEEPER_CLOSE_UNAVAILABLE] = "unavailable",
		[ZOOKEEPER_CLOSE_CLIENT_AHEAD] = "client_ahead",
		[ZOOKEEPER_CLOSE_SESSION_ENDED] = "session_ended",
		[ZOOKEEPER_CLOSE_SESSION_MOVED] = "session_moved",
		[ZOOKEEPER_CLOSE_AUTH_FAILED] = "auth_failed",
		[ZOOKEEPER_CLOSE_LIMIT] = "limit",
	};

	return names[cause];
}

/* ---- the log ---- */

/* Return true if a line may be written, and then in *SKIPPED how many were not before it. */
static bool
may_log(struct zk_stream *stream, struct log_limit *limit, unsigned *skipped)
{
	bool is_allowed;

	pthread_mutex_lock(&stream->filter->mutex);
	if (stream->now_ms >= limit->period_ms + LOG_PERIOD_MS) {
		limit->period_ms = stream->now_ms;
		limit->lines = 0;
	}
	is_allowed = limit->lines < LOG_PERIOD_LINES;
	limit->lines += is_allowed;
	*skipped = limit->skipped;
	limit->skipped = is_allowed ? 0 : limit->skipped + 1;
	pthread_mutex_unlock(&stream->filter->mutex);
	return is_allowed;
}

static void
report(struct zk_stream *stream, struct log_limit *limit, const char *what, const char *why)
{
	char address[ADDRESS_SIZE], more[32] = "";
	struct slice id = buffer_slice(&stream->session.sasl_id);
	unsigned skipped;

	if (!may_log(stream, limit, &skipped))
		return;
	if (skipped > 0)
		snprintf(more, sizeof more, " suppressed=%u", skipped);
	stream->inner->ops->peer_address(stream->inner, address, sizeof address);
	log_warning("%s: %s address=%s session=%" PRIu64 "%s%.*s%s", what, why, address,
	            stream->session.id, id.size > 0 ? " sasl=" : "", (int)id.size,
	            id.size > 0 ? (const char *)id.bytes : "", more);
}

void
zk_report_close(struct zk_stream *stream, enum zookeeper_close_cause cause, const char *why)
{
	add(&stream->filter->closes[cause], 1);
	if (why != NULL)
		report(stream, &stream->filter->close_logs[cause], "closed a ZooKeeper connection",
		       why);
}

void
zk_report_refusal(struct zk_stream *stream, const struct zk_call *call, const char *why)
{
	char what[80];

	snprintf(what, sizeof what, "refused a ZooKeeper %s request", zk_opcode_name(call->opcode));
	report(stream, &stream->filter->refusal_log, what, why);
}

/* ---- the filter ---- */

const struct zookeeper_filter_options *
zk_filter_options(const struct zookeeper_filter *filter)
{
	return &filter->options;
}

struct zookeeper_filter *
zookeeper_filter_new(const struct zookeeper_filter_options *options)
{
	struct zookeeper_filter *filter = check_calloc(1, sizeof *filter);

	filter->options = *options;
	filter->timer = options->transport->ops->timer_new(options->transport, on_timer, filter);
	CHECK(filter->timer != NULL);
	pthread_mutex_init(&filter->mutex, NULL);
	TAILQ_INIT(&filter->scheduled);
	filter->timer_ms = ZK_NEVER;
	zookeeper_filter_reset(filter);
	return filter;
}

void
zookeeper_filter_free(struct zookeeper_filter *filter)
{
	if (filter == NULL)
		return;
	transport_timer_free(filter->timer);
	pthread_mutex_destroy(&filter->mutex);
	free(filter);
}
