/*
 * Probes: single runs of HTTP, TCP and gRPC checks, all on the thread of one event loop.
 *
 * A probe resolves its target, applies the address rules and connects.  Only then does it pass the
 * socket to libcurl, which therefore never chooses an address.  A redirect repeats these steps.
 *
 * Probes in libcurl share half of the memory budget.  Beyond that, a probe disconnects, waits, and
 * starts again with its whole timeout.  So waiting never fails a check, and a target that cannot be
 * reached is found without waiting.
 */
#ifndef SERVER_HEALTH_PROBE_H
#define SERVER_HEALTH_PROBE_H

#include "client/discovery.h"
#include "server/health/address_rules.h"
#include "server/health/outcome.h"

struct event_loop;
struct probe;
struct prober;

struct prober_options {
	const char *ca_file; /* NULL: the system's CAs */
	size_t output_bytes; /* of a response body */
	size_t probes_max;   /* in flight */
};

/* OUTPUT is UTF-8 without control characters, and is valid during the call.  The probe has ended.
 */
typedef void probe_done(void *context, enum probe_outcome outcome, const char *output);

/* Returns NULL if no descriptor is available.  Free it after cancelling all probes. */
struct prober *prober_new(struct event_loop *loop, const struct prober_options *options);
void prober_free(struct prober *prober);

/* Call this after each turn of the loop, and by prober_next_ms() at the latest. */
void prober_turn(struct prober *prober);
uint64_t prober_next_ms(const struct prober *prober);

/* Return whether another probe may start.  At the limit, the oldest probe fails to make room if it
 * has run for two seconds, so that targets that hang cannot block all other checks. */
bool prober_make_room(struct prober *prober);

/* Return how long the oldest probe has waited for memory. */
uint64_t prober_delay_ms(const struct prober *prober);

/* Return why this member cannot run some kinds of check that it was given, or NULL. */
const char *prober_problem(const struct prober *prober);

/* Start a probe.  DEFINITION and the pointers in RULES must stay valid until it ends.  DONE is
 * called once, in a later prober_turn() or prober_make_room(), unless the probe is cancelled. */
struct probe *prober_start(struct prober *prober, const struct synod_check_definition *definition,
                           const struct address_rules *rules, bool was_passing, probe_done *done,
                           void *context);
void probe_cancel(struct probe *probe); /* accepts NULL */

#endif
