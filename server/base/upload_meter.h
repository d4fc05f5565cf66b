/*
 * Decides whether a client's input counts as progress.
 *
 * Keepalives and pings wait behind the requests that a client has already sent.  So while those
 * arrive, the member renews the session for it.  A minimum rate bounds the time for which one
 * request can do that.
 */
#ifndef SERVER_BASE_UPLOAD_METER_H
#define SERVER_BASE_UPLOAD_METER_H

#include <stddef.h>
#include <stdint.h>

/* Libraries look for another member after 500 ms at the earliest. */
#define UPLOAD_INTERVAL_MS  200
#define UPLOAD_BYTES_PER_MS 4

struct upload_meter {
	uint64_t since_ms; /* the start of the current interval */
	size_t bytes;
};

/* Count SIZE bytes.  If they follow an interval with progress, return its bytes, or else 0. */
size_t upload_meter_add(struct upload_meter *meter, size_t size, uint64_t now_ms);

#endif
