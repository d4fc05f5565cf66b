/*
 * The members that the agent forwards to, and the heartbeats that find out which of them work.
 *
 * The table has the addresses of --join, and those that ready members advertise.  The latter are
 * preferred, and are saved for the next start.
 */
#ifndef SERVER_AGENT_FORWARD_UPSTREAMS_H
#define SERVER_AGENT_FORWARD_UPSTREAMS_H

#include "server/agent/forward/address_list.h"
#include "server/agent/forward/channel.h"
#include "shared/net/naming.h"

#define JOIN_MAX      ADDRESS_LIST_MAX
#define UPSTREAMS_MAX 48

/* From the best to the worst. */
enum upstream_state {
	UPSTREAM_READY,
	UPSTREAM_SUSPECT, /* it was ready until a recent failure */
	UPSTREAM_UNREADY, /* it responds, and may serve stale reads */
	UPSTREAM_DOWN,
	/* These get only heartbeats. */
	UPSTREAM_NEW,      /* the first one is in flight */
	UPSTREAM_UNUSABLE, /* it has never responded, or does not support agents */
};

/* Whom a member serves.  If members differ, the last of these counts. */
enum upstream_access {
	UPSTREAM_ACCESS_UNKNOWN,
	UPSTREAM_ACCESS_CONTROLLED,
	UPSTREAM_ACCESS_OPEN,     /* it has no access control */
	UPSTREAM_ACCESS_LOOPBACK, /* nor the setting tls, so it serves only its own host */
};

#define LOOPBACK_ONLY_TEXT                                                                         \
	"the members serve only their own host: enable access control, or set tls = off on them"

/* Connections to one member, which belong to call.c. */
struct connection_pool {
	TAILQ_HEAD(channel_list, channel) idle; /* the last one used is first */
	/* The calls in `queued` get a connection first, so that a burst of blocking queries delays
	 * no renewal of a session. */
	TAILQ_HEAD(call_list, call) queued, queued_blocking, active;
	unsigned connecting;
};

struct upstream {
	char http[MEMBER_ADDRESS_MAX + 1];
	char dns[MEMBER_ADDRESS_MAX + 1];  /* numeric; "": it has none that the agent can reach */
	char peer[MEMBER_ADDRESS_MAX + 1]; /* the numeric form of `http` */
	enum upstream_state state;
	enum upstream_access access;
	char problem[400]; /* of the last heartbeat that failed */
	bool is_given;     /* in --join */
	bool is_advertised;
	bool has_refused;       /* the last heartbeat that failed */
	uint64_t advertised_ms; /* when a member last named it */
	unsigned failures;      /* heartbeats in a row */
	unsigned address_index; /* which address of a name to try first */
	uint64_t round_trip_ms;
	uint64_t dns_avoided_until_ms;
	uint64_t last_choice[2]; /* by enum upstream_use */
	/* Heartbeats never wait behind requests. */
	struct connection_pool requests, heartbeats;
	struct wakeup wakeup;
	struct call *heartbeat;
	uint64_t heartbeat_ms; /* when it began */
	bool announces_stop;   /* the last heartbeat that began */
};

struct upstreams {
	struct transport *transport;
	const char *join;
	const char *own_dns; /* the list of addresses at which the agent listens */
	struct upstream *all[UPSTREAMS_MAX];
	unsigned count;
	unsigned idle_left; /* how many more idle connections may be kept */
	uint64_t choices;
	uint64_t heard_ms; /* when a ready member last answered a heartbeat */
	bool announces_stop;
	enum upstream_access access;       /* it lasts through outages and restarts */
	char domain[256], datacenter[256]; /* of the members, or "" while unknown */
};

enum upstream_use {
	UPSTREAM_FOR_HTTP,
	UPSTREAM_FOR_DNS
};

/* Start heartbeats.  The caller has set `transport`, `join`, `own_dns` and `idle_left`. */
void upstreams_start(struct agent *agent);
/* Stop them, after all other calls have ended. */
void upstreams_stop(struct agent *agent);

/* Ask the members to keep this host in lookups while the agent restarts. */
void upstreams_announce_stop(struct agent *agent);
/* Return true while a ready member has not answered that request. */
bool upstreams_are_announcing(const struct agent *agent);

enum upstream_state upstreams_best_state(const struct agent *agent);

/* Return true until the first heartbeats have told whether other hosts may be served. */
bool upstreams_await_access(const struct agent *agent);

/* Return the member for the next request, or NULL.  The best ones take turns.  Of the ready ones,
 * those in AVOIDED come last, which has HTTP addresses between commas. */
struct upstream *upstreams_choose(struct agent *agent, enum upstream_use use, const char *avoided);

/* An address that no member has as its own can be a load balancer's.  A new connection to it may
 * then reach a better member.  To any other, it would only cost a member in trouble a handshake. */
static inline bool
upstream_may_be_balancer(const struct upstream *member)
{
	return !member->is_advertised;
}

/* Return the member with the address HTTP, or NULL. */
struct upstream *upstreams_find(const struct agent *agent, const char *http);

/* Write why no member is ready. */
void upstreams_explain(const struct agent *agent, char why[AGENT_WHY_SIZE]);

#endif
