/*
 * The configuration: who belongs to the ensemble, as the replicated state has it.
 *
 *   configuration  [version, epoch, begin, next id, cluster id, [member...]]
 *   member         [id, standing, aim, replaces, name, address, disk id or nil,
 *                   hash of the token or nil, true if the address is a former one]
 *
 * The last field exists from feature level 5 on, and is omitted if it is false.
 *
 * It stands among the records of members (RECORD_CONFIGURATION in command.h) from
 * feature level 1 on, when a leader records the members that the ensemble was founded
 * with as epoch 1.  Every change of anything in it raises the version.
 *
 * What a member is (its standing) and what it is to become (its aim) are two things.
 * People change the aim; the ensemble follows as soon as it can without losing its
 * quorum, with everything that is due at once: configuration_next().
 *
 * An id is used once.  Whoever comes with another disk is another member.
 *
 * A name belongs to one member, except between a REJOIN and the next STOP, which removes the former
 * member and makes its successor a learner.  Meanwhile the name means the successor.
 */
#ifndef SERVER_NAMESPACE_MEMBERSHIP_CONFIGURATION_H
#define SERVER_NAMESPACE_MEMBERSHIP_CONFIGURATION_H

#include "shared/net/naming.h"
#include "shared/protocol/protocol.h"

#define MEMBERS_MAX 16 /* that a member speaks with, itself included */
#define CONFIGURED_MAX                                                                             \
	15 /* of an ensemble: whoever is removed has to speak with all the others                  \
	    */
#define VOTERS_MAX      7
#define TOKEN_HASH_SIZE 32

struct configured {
	uint64_t id;
	uint8_t standing;  /* enum standing */
	uint8_t aim;       /* the same: what it is on its way to, or STANDING */
	uint64_t replaces; /* who goes in the change that makes this one a voter; 0: nobody */
	char name[MEMBER_NAME_MAX + 1];
	char address[MEMBER_ADDRESS_MAX + 1]; /* where its peers reach it */
	bool is_former;   /* ADDRESS may lead to another ensemble: see server/member/addresses.h */
	bool has_disk_id; /* not of founders that were never heard of, nor before it has joined */
	uint8_t disk_id[DISK_ID_SIZE];
	bool has_token; /* it was invited */
	uint8_t token_hash[TOKEN_HASH_SIZE];
};

struct configuration {
	uint64_t version; /* 0: there is none */
	uint64_t epoch;
	uint64_t begin;   /* slot of the STOP that led to it; 0: there was none */
	uint64_t next_id; /* above all that were ever used */
	uint8_t cluster_id[CLUSTER_ID_SIZE];
	unsigned count;
	struct configured members[CONFIGURED_MAX]; /* ascending ids */
};

void configuration_encode(struct buffer *out, const struct configuration *configuration);
/* SYNOD_OK or SYNOD_BAD_MESSAGE, also for what no configuration can be. */
int configuration_decode(struct slice bytes, struct configuration *configuration);

/* NULL: there is none. */
struct configured *configuration_find(struct configuration *configuration, uint64_t id);
struct configured *configuration_named(struct configuration *configuration, struct slice name);

/*
 * What people ask for.  SYNOD_OK, or an error with *WHY (static) in words; then nothing has
 * changed.  OPERATION was decoded from the body of a request of that kind, in which the
 * secret is hashed.
 */

/* MEMBER_ADD.  *ID is the new member's.  Asked again before it has joined: the last secret counts.
 */
int configuration_add(struct configuration *configuration, const struct operation *operation,
                      uint64_t *id, const char **why);
int configuration_change(struct configuration *configuration, const struct operation *operation,
                         const char **why); /* MEMBER_CHANGE */
/* JOIN: from now on the disk is the member's. */
int configuration_join(struct configuration *configuration, const struct operation *operation,
                       const char **why);
/*
 * REJOIN, which the caller has authenticated: the disk takes the place of the member with that name
 * and id, under a new id.  If that member is only invited, this is a JOIN without a token.
 */
int configuration_rejoin(struct configuration *configuration, const struct operation *operation,
                         const char **why);

/*
 * NEXT is the configuration with everything that is due: who has joined becomes a learner,
 * others what they are to be; a learner becomes a voter only if IS_READY says that it has
 * caught up, and then whoever it replaces goes.  False: nothing is due.
 */
bool configuration_next(const struct configuration *configuration,
                        bool (*is_ready)(const void *context, uint64_t id), const void *context,
                        struct configuration *next);

/* NEXT was made from an earlier version, and was chosen in slot BEGIN: standings are as in it, what
 * people have asked for since then stays. */
void configuration_enter(struct configuration *configuration, const struct configuration *next,
                         uint64_t begin);

#endif
