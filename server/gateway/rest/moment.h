/* Parses a parameter that names a past state: a revision, or a time. */
#ifndef SERVER_GATEWAY_REST_MOMENT_H
#define SERVER_GATEWAY_REST_MOMENT_H

#include "server/gateway/http/exchange.h"

struct moment {
	bool is_time;
	uint64_t value; /* a revision, or Unix milliseconds */
};

/* Parse the parameter NAME.  Return false after responding with an error. */
[[nodiscard]] bool request_moment(struct exchange *exchange, const char *name,
                                  struct moment *moment);

#endif
