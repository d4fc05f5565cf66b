/*
 * The client behind a session or lease: when it was opened, from which address, and under which
 * name.  From feature level 2 on, the record is part of the replicated state.
 *
 * It has a row and a hash of its own, so the writes of a session do not touch it.  The address has
 * no port, so only a client that reconnects from another host changes it.
 */
#ifndef SERVER_NAMESPACE_SESSION_CLIENT_RECORD_H
#define SERVER_NAMESPACE_SESSION_CLIENT_RECORD_H

#include "server/namespace/namespace.h"
#include "shared/protocol/client_info.h"

struct answer;
struct session;

struct client_record {
	uint64_t opened_ms; /* Unix time; 0: unknown */
	struct client_info info;
};

/* Return the record, whose slices are valid until it changes.  Unknown texts are empty. */
struct client_record client_record_of(const struct session *session);

/* Store CLIENT, the argument of a request (absent: do nothing).  Empty texts keep their values. */
void client_record_set(struct namespace *namespace, struct session *session, struct slice client);

int client_record_write(struct namespace *namespace, struct session *session);
int client_record_delete(struct namespace *namespace, struct session *session);
int client_records_load(struct namespace *namespace);
/* Add the hashes of the stored rows to SUM. */
int client_records_hash(struct namespace *namespace, struct state_hash *sum);

/* Apply SESSION_LOCATE.  It does not renew the session. */
int session_command_locate(struct namespace *namespace, const struct command *command,
                           struct answer *answer);

/* Return true if the session ID has a record with another address than ADDRESS. */
bool namespace_session_has_moved(struct namespace *namespace, uint64_t id, struct slice address);

#endif
