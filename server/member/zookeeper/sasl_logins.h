/*
 * The SASL logins of ZooKeeper clients.
 *
 * The filter passes each token as an AUTH_ADD of the scheme sasl, and gets [token or nil,
 * is_complete, id].  Only DENIED means that the credentials are wrong.  LIMIT means that the login
 * is throttled.  A worker thread takes the steps.
 *
 * A login belongs to its connection, and comes after the session has been opened.  So it does not
 * change the session's owner: each write names the mapped user in an identity (ACL_USER).
 *
 * All functions but the last two run in the member.
 */
#ifndef SERVER_MEMBER_ZOOKEEPER_SASL_LOGINS_H
#define SERVER_MEMBER_ZOOKEEPER_SASL_LOGINS_H

#include "server/member/pending/pending.h"

#define SASL_LOGINS_ITEM_STEPPED 0x610

struct member;
struct sasl_logins;

/* Returns NULL if the member's options have no SASL. */
struct sasl_logins *sasl_logins_new(struct member *member);

/* Take the TOKEN of PENDING, and respond now or later. */
void sasl_logins_take(struct member *member, struct pending *pending, struct slice token);
void sasl_logins_on_stepped(struct member *member, struct actor_item *item);
/* The executor has looked up whether the login's user was removed. */
void sasl_logins_on_found(struct member *member, struct pending *pending);

/* Return the login to record in the session of CLIENT, which has no user; usually none. */
struct slice sasl_logins_session_owner(const struct member *member, const struct client *client);

/* The connection of CLIENT has closed. */
void sasl_logins_forget(struct member *member, const struct client *client);

/* Close the connections whose logins a changed file has revoked. */
void sasl_logins_tick(struct member *member);

/* Return why SASL needs the operator's attention, as a static text; or NULL. */
const char *sasl_logins_problem(const struct member *member);

/* Stop the worker before the member's actor, and free afterwards. */
void sasl_logins_stop(struct member *member);
void sasl_logins_free(struct sasl_logins *logins); /* accepts NULL */

#endif
