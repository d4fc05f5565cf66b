/*
 * An HTTP request to a working member, with the agent's identity headers.
 *
 * A request that could not be sent goes to another member, and so does a read or a renewal whose
 * response is lost.  Any other write is sent twice only by call_duplicate().
 */
#ifndef SERVER_AGENT_FORWARD_CALL_H
#define SERVER_AGENT_FORWARD_CALL_H

#include "server/agent/forward/agent.h"
#include "server/gateway/http/head.h"

struct call;

struct call_options {
	enum method method;
	const char *target;      /* "/path?query", percent-encoded */
	const char *credentials; /* one header line without its end; NULL: anonymous */
	const char *fields;      /* further header lines, each with CRLF; may be NULL */
	struct slice body;
};

enum call_outcome {
	CALL_ANSWERED,
	CALL_NOT_SENT, /* no member has received the request */
	CALL_LOST,     /* a member may have executed it */
};

/* Valid during the callback.  Without a response, the status is 500 and the body is the cause. */
struct call_response {
	enum call_outcome outcome;
	unsigned status;
	const struct head *head; /* for head_field(); never NULL */
	struct slice body;       /* followed by a zero byte */
};

typedef void call_done(void *context, const struct call_response *response);

/* Start a call with a copy of OPTIONS.  DONE is called once, after this has returned and within 30
 * seconds, unless the call is cancelled.  The call is freed afterwards. */
struct call *call_start(struct agent *agent, const struct call_options *options, call_done *done,
                        void *context);
void call_cancel(struct call *call); /* accepts NULL; not from its own callback */

/* Send the request of CALL to a ready member that neither CALL nor its originals have used, with
 * the same deadline.  Returns NULL if there is none.  CALL's own callback may do this. */
struct call *call_duplicate(const struct call *call, call_done *done, void *context);

/* What the heartbeats have found. */
enum agent_contact {
	CONTACT_READY,   /* a member is ready, or was until a recent failure */
	CONTACT_NONE,    /* none is */
	CONTACT_REFUSED, /* each has answered that it does not serve this agent
	                  */
};

enum agent_contact agent_contact(const struct agent *agent);

/* Return the allocated credentials for TOKEN, or NULL if it has a control character. */
char *call_credentials(const char *token);

#endif
