/*
 * Greetings: HELLO as this member says it, what it expects of the other's, and
 * how refusals are logged.  Shared by links and clients.
 */
#ifndef SERVER_NETWORK_GREETING_H
#define SERVER_NETWORK_GREETING_H

#include "server/paxos/durable.h"
#include "server/storage/identity.h"
#include "shared/net/connection.h"
#include "shared/tls/tls_member.h"

#define GREETING_WHY_MAX 256

/* Append this member's HELLO to a ROLE, a whole frame; HELLO_COPIER: as one, to another member.
 * Members are told the cluster id, the hash of the first peers, and PLEDGE, unless it is NULL;
 * clients the id that the ensemble has agreed on.
 */
void greeting_append(struct buffer *out, enum hello_role role, const struct identity *identity,
                     const struct durable_state *pledge, const char *software);

/*
 * Read HELLO from FRAME and check it against IDENTITY, as sent by ROLE: versions,
 * role, cluster, and for a member also epoch and id.  SYNOD_OK, BAD_MESSAGE,
 * WRONG_PROTOCOL, BAD_ARGUMENT (the other role: it is at the wrong port),
 * WRONG_CLUSTER or WRONG_MEMBER; WHY (GREETING_WHY_MAX bytes) says so in words.
 * HELLO's slices point into the frame.  A copier is a member as well: HELLO's role tells.
 */
int greeting_check(const struct frame *frame, enum hello_role role, const struct identity *identity,
                   struct hello *hello, char *why);

/* The member that sent HELLO must also have its own certificate (shared/tls/tls_member.h), where
 * certificates are required.  Returns SYNOD_OK, or UNTRUSTED with the reason in WHY. */
int greeting_prove(const struct connection *connection, const struct identity *identity,
                   const struct hello *hello, char *why);

/* Do the same for a MEMBER of IDENTITY. */
int greeting_prove_member(const struct connection *connection, const struct identity *identity,
                          const struct member_identity *member, char *why);

/* Return what the certificate of MEMBER must support.  The result points to all three arguments. */
struct tls_claim greeting_claim(const struct identity *identity,
                                const struct member_identity *member,
                                struct tls_member others[MEMBERS_MAX]);

/* The member of the configuration with that id, NULL if there is none. */
const struct member_identity *greeting_member(const struct identity *identity, member_id id);

/* The body [number] of PING: SYNOD_OK or SYNOD_BAD_MESSAGE. */
int greeting_read_number(const struct frame *frame, uint64_t *number);

struct greeting_news {
	uint64_t away_ms; /* without a leader in touch, or unable to follow it */
	uint64_t members; /* another number than before: others have come, gone or moved */
};

/* Answer PING; a client is also told NEWS (NULL: nothing). */
int greeting_answer_ping(struct connection *connection, const struct frame *frame,
                         const struct greeting_news *news);

/* The same to a client that has not asked: a PONG with number 0. */
void greeting_tell_news(struct connection *connection, const struct greeting_news *news);

/* A warning at most once per second for each error, with the number left out in between. */
#define REFUSAL_CAUSES 128
struct refusal_log {
	uint64_t logged_ms[REFUSAL_CAUSES]; /* by error; 0: never */
	unsigned skipped[REFUSAL_CAUSES];
};

/* WHO, "a client" or "a member", at the other end of CONNECTION was refused (or refused us). */
void refusal_log(struct refusal_log *log, uint64_t now_ms, const char *what,
                 struct connection *connection, int error, const char *why);

#endif
