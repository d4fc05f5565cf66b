/* The parts of call.c that only the forwarder uses. */
#ifndef SERVER_AGENT_FORWARD_CALL_PLAN_H
#define SERVER_AGENT_FORWARD_CALL_PLAN_H

#include "server/agent/forward/request.h"
#include "server/agent/forward/upstreams.h"

#define CALL_TIMEOUT_MS 30000
#define WAIT_DIGITS     "00000"

struct call_plan {
	/* The call takes these two.  It adds the agent's identity and Content-Length. */
	struct buffer head, body;
	bool is_read;        /* it may be sent more than once */
	bool is_head;        /* the response has no body */
	bool monitors_lock;  /* it fails as soon as no member is ready */
	bool is_renewal;     /* it is also repeated after 500, Consul's status for an outage */
	unsigned timeout_ms; /* for all attempts */
	unsigned wait_ms;    /* how long a member may hold it back, or 0 */
	size_t wait_offset;  /* of WAIT_DIGITS in `head`, for what is left of that time; or 0 */
	struct upstream *heartbeat_of; /* NULL: any member */
	/* If set, the body of a long response goes there as it arrives, after a call of on_stream.
	 */
	struct channel *client;
	call_done *on_stream;
};

/* Return the plan for forwarding REQUEST, without the body. */
struct call_plan call_plan_of(const struct agent_request *request);

struct call *call_start_plan(struct agent *agent, const struct call_plan *plan, call_done *done,
                             void *context);

/* A heartbeat to MEMBER has failed.  Move the calls that can do better elsewhere.  If the member
 * IS_LOST, end all others. */
void calls_review(struct upstream *member, bool is_lost);

void connection_pool_init(struct connection_pool *pool);
/* Close the connections that have long been idle, or all idle ones. */
void connection_pool_trim(struct agent *agent, struct connection_pool *pool, bool closes_all);

#endif
