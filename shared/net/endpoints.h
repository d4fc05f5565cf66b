/*
 * Endpoints: where members listen for clients.
 *
 * The user's list comes first and is never forgotten; addresses that members
 * tell are appended.  Of those the ones that no member has any more are retired: they
 * are tried last, and make room for others.  Any thread may use it.
 */
#ifndef SHARED_ENDPOINTS_H
#define SHARED_ENDPOINTS_H

#include <pthread.h>
#include <stdbool.h>

#include "shared/base/buffer.h"

#define ENDPOINTS_MAX         64
#define ENDPOINT_SIZE_MAX     280 /* a name of 253 bytes, brackets, a port */
#define ENDPOINT_PORT_DEFAULT "7400"

struct endpoint_text {
	struct endpoint_text *next;
	char text[];
};

struct endpoints {
	pthread_mutex_t lock;
	const char *addresses[ENDPOINTS_MAX];
	bool are_retired[ENDPOINTS_MAX];
	unsigned count;
	unsigned given_count;        /* the first of them, from the user */
	struct endpoint_text *texts; /* all that there ever were: somebody may still read one */
};

/*
 * Parse "HOST:PORT,HOST:PORT,...": names, IPv4 addresses, IPv6 addresses in
 * brackets; a missing port is 7400; blanks around commas are skipped.  Returns
 * SYNOD_OK, SYNOD_BAD_ARGUMENT or SYNOD_NO_MEMORY; on failure nothing is kept.
 */
int endpoints_init(struct endpoints *endpoints, const char *text);

/* What is wrong with the first word of TEXT that endpoints_init() does not take, for people; the
 * words are as they came.  An empty WHY: nothing. */
void endpoints_explain(const char *text, char *why, size_t size);
void endpoints_fini(struct endpoints *endpoints);

/* Append ADDRESS, which a member told, if it is one and not there yet.  True if it was. */
bool endpoints_learn(struct endpoints *endpoints, struct slice address);

/*
 * These are all that the members have now: learn them, and retire what was learnt before and is
 * not among them.  Bit i of the result: at place i there is a new address.
 */
uint64_t endpoints_renew(struct endpoints *endpoints, const struct slice *addresses,
                         unsigned count);
bool endpoints_is_retired(struct endpoints *endpoints, unsigned index);

/* By the user, not by a member. */
bool endpoints_is_given(const struct endpoints *endpoints, unsigned index);

unsigned endpoints_count(struct endpoints *endpoints);

/* The address stays valid until endpoints_fini(). */
const char *endpoints_at(struct endpoints *endpoints, unsigned index);

struct endpoint_problem {
	const char *address;
	const char *why; /* "": none */
};

/* All that have a problem, for people: "a:7400, b:7400: connection refused; c:7400: no answer in
 * time". */
void endpoints_describe(const struct endpoint_problem *problems, unsigned count, char *text,
                        size_t size);

#endif
