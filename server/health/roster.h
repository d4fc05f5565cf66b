/* The members whose checkers are alive, and the failures that each of them wants confirmed. */
#ifndef SERVER_HEALTH_ROSTER_H
#define SERVER_HEALTH_ROSTER_H

#include <stdbool.h>

#include "shared/base/hash_map.h"
#include "shared/net/address.h"
#include "shared/net/naming.h"

struct roster_member {
	char name[MEMBER_NAME_MAX + 1];
	char host[ADDRESS_HOST_MAX + 1]; /* of its peer address */
	uint64_t session;
	uint64_t seed; /* a hash of the name */
};

/* A zeroed roster is empty. */
struct roster {
	struct roster_member *members;
	size_t count, capacity;
	struct hash_map votes;
};

/* The host of a member on which a check was registered. */
struct member_host {
	const char *member, *host;
};

struct placement {
	const struct roster_member *first, *second; /* NULL: there are too few members */
};

/* Remove all members and votes, and free the memory. */
void roster_clear(struct roster *roster);

/* Add the member NAME, or replace it. */
void roster_put(struct roster *roster, const char *name, const char *host, uint64_t session);
void roster_remove(struct roster *roster, const char *name);
const struct roster_member *roster_find(const struct roster *roster, const char *name);

/* A vote says that the checker with SESSION sees the check with KEY fail. */
void roster_set_vote(struct roster *roster, uint64_t key, uint64_t session, bool exists);
bool roster_has_vote(const struct roster *roster, uint64_t key, uint64_t session);

/* Return whether MEMBER runs on HOST.  Members with loopback peer addresses share one host. */
bool roster_is_on_host(const struct roster_member *member, const struct member_host *host);

/* Rank the members for the check with HASH by rendezvous hashing, so that a member that joins or
 * leaves moves only its own share.  Only members on HOST count, unless it is NULL. */
struct placement roster_place(const struct roster *roster, uint64_t hash,
                              const struct member_host *host);

#endif
