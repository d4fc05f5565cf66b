/*
 * The response to PRESENCE: what a process knows about the existence of an ensemble.
 *
 *   [state, name, founders' id, member id]
 */
#ifndef SERVER_MEMBER_STARTUP_PRESENCE_H
#define SERVER_MEMBER_STARTUP_PRESENCE_H

#include "server/storage/identity.h"
#include "shared/net/connection.h"

/* Only PRESENCE_NEW permits founding. */
enum presence_state {
	PRESENCE_LISTENING,    /* it is empty, and members of an ensemble may yet connect to it */
	PRESENCE_NEW,          /* it has never voted, and knows of no ensemble */
	PRESENCE_KNOWS_FORMER, /* the same, but it has met the asker with another disk */
	PRESENCE_LOST,         /* it is empty, and knows that there has been an ensemble */
	PRESENCE_MEMBER,       /* of an ensemble that has been founded */
};

struct presence {
	enum presence_state state;
	char name[MEMBER_NAME_MAX + 1];
	uint8_t founders_id[CLUSTER_ID_SIZE]; /* identity_cluster_id() of its peers */
	uint64_t member_id;                   /* that the asker's name has there; 0: none */
};

void presence_encode(struct buffer *out, const struct presence *presence);
/* Returns SYNOD_OK or SYNOD_BAD_MESSAGE. */
int presence_decode(struct slice bytes, struct presence *presence);

/* Send PRESENCE as the response to the request XID. */
void presence_send(struct connection *connection, uint64_t xid, const struct presence *presence);

#endif
