/*
 * The reverse index: maps an IP address to the services that have instances there.
 *
 * The first lookup opens a watch on all service records, which is closed after ten minutes without
 * a lookup.  The index ignores health: it only says which services to look up.  Lookups fail if the
 * records exceed the size limit of a watch (16 MiB) or REVERSE_RECORDS_MAX.
 *
 * Watch events are queued, and reverse_process() parses them in small batches so that the event
 * loop stays responsive.
 */
#ifndef SERVER_GATEWAY_DNS_REVERSE_H
#define SERVER_GATEWAY_DNS_REVERSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/synod.h"

#define REVERSE_RECORDS_MAX  100000
#define REVERSE_SERVICES_MAX 100 /* per address; further services are omitted */

struct reverse;

/* An IPv6 address, or an IPv4-mapped one (RFC 4291, 2.5.5.2). */
struct reverse_key {
	uint8_t bytes[16];
};

/* Return false if TEXT is not an IP address. */
bool reverse_key_parse(const char *text, struct reverse_key *key);

/* SERVICES are valid during the call.  With an ERROR there are none: SYNOD_NO_QUORUM if the
 * index was not loaded in time, SYNOD_LIMIT or SYNOD_TOO_LARGE for too many records, or the
 * watch's error. */
typedef void reverse_callback(void *context, int error, const char *const *services, size_t count);

struct reverse *reverse_new(void);
/* Call this before closing the client handle.  Pending lookups get SYNOD_CLOSED.  Accepts NULL. */
void reverse_free(struct reverse *reverse);

/* CALLBACK is called once, immediately or within five seconds. */
void reverse_lookup(struct reverse *reverse, struct synod *synod, const struct reverse_key *key,
                    uint64_t now_ms, reverse_callback *callback, void *context);

/* Queue an event of the watch on /services.  Only tests call this directly. */
void reverse_queue_event(struct reverse *reverse, const struct synod_event *event);

/* Index one batch of queued records and complete pending lookups.  Call this once per loop
 * iteration.  Return true if more records are queued. */
bool reverse_process(struct reverse *reverse);

/* Call this once a second. */
void reverse_tick(struct reverse *reverse, uint64_t now_ms);

#endif
