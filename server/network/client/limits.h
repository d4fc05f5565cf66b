/*
 * Limits: how much of a member one user, or one address, may take.
 *
 * Whoever uses a member is a payer: the address that a connection comes from (of IPv6, the network
 * of the first 64 bits), and the user who has logged in there.  What both may have is counted for
 * each.  Who is past a limit is refused at once, with words that name it: BUSY for requests, which
 * the library repeats more slowly by itself and which must keep the numbers of writes in order, and
 * for connections, which it then makes to another member; LIMIT for sessions and watches.
 *
 * The most comes from the member's settings, and for a user from /synod/access/limits/USER, whose
 * data is a text like "requests=1000, sessions=20"; 0 is no limit.  The ensemble's own connections
 * pay nothing.
 *
 * Memory: a payer is forgotten once it has nothing any more.
 */
#ifndef SERVER_NETWORK_CLIENT_LIMITS_H
#define SERVER_NETWORK_CLIENT_LIMITS_H

#include <stdbool.h>

#include "shared/base/buffer.h"
#include "shared/protocol/access.h"

#define LIMITS_PATH     ACCESS_PATH "/limits"
#define LIMITS_WHY_SIZE 256

enum limit {
	LIMIT_CONNECTIONS,
	LIMIT_SESSIONS, /* and leases, begun here, until they end */
	LIMIT_WATCHES,
	LIMIT_REQUESTS, /* per second */
	LIMIT_COUNT,
};

struct limits;
struct payer;

/* Who pays for a connection; NULL: nobody. */
struct payers {
	struct payer *address;
	struct payer *user;
};

/* MOST of each; 0: no limit.  But no address other than this machine's may have more than nine
 * tenths of ALL_CONNECTIONS, or it could keep everybody else out. */
struct limits *limits_new(const uint64_t most[LIMIT_COUNT], unsigned all_connections);
void limits_free(struct limits *limits); /* accepts NULL */

/* The payer of that name, with a reference. */
struct payer *limits_address(struct limits *limits, const char *address); /* "HOST:PORT" */
struct payer *limits_user(struct limits *limits, const char *user);
struct payers payers_retain(const struct payers *payers);
void payers_release(struct payers *payers);

/* One more of LIMIT for each of them: false, and WHY (LIMITS_WHY_SIZE bytes), if one may not. */
bool payers_take(const struct payers *payers, enum limit limit, char *why);
/* One less. */
void payers_give(const struct payers *payers, enum limit limit);
/* The same for a request. */
bool payers_ask(const struct payers *payers, uint64_t now_ms, char *why);
/* Return true if payers_ask() would succeed, without counting a request. */
bool payers_may_ask(const struct payers *payers, uint64_t now_ms);
/* Return true if one of them has a LIMIT, and it is below BOUND. */
bool payers_are_limited(const struct payers *payers, enum limit limit, uint64_t bound);

/* SESSION, which PAYERS have taken, has begun: it is theirs until it ends, whatever becomes of the
 * connection.  Once more does no harm: what was taken for it is given back. */
void limits_begin_session(struct limits *limits, uint64_t session, const struct payers *payers);
void limits_end_session(struct limits *limits, uint64_t session);

/* "requests=1000, sessions=20" into MOST, whose other numbers stay; false: it says something else.
 */
bool limits_parse(struct slice text, uint64_t most[LIMIT_COUNT]);

/* What users may have, of all who have limits of their own: [[name, text]...]. */
void limits_set_users(struct limits *limits, struct slice list);

/* For checks. */
unsigned limits_payer_count(const struct limits *limits);

#endif
