/* Each round asks which members are reachable, and then visits every session.  The next round
 * repeats a call that has failed. */
#include "server/gateway/consul/session/renewals.h"

#include <stdlib.h>
#include <sys/queue.h>

#include "client/internal/lease_renew.h"
#include "client/internal/local.h"
#include "server/base/log.h"
#include "server/gateway/catalog/heartbeats.h"
#include "server/gateway/catalog/members.h"
#include "server/gateway/consul/session/session.h"
#include "server/gateway/consul_format/agent_identity.h"
#include "shared/base/check.h"
#include "shared/base/hash_map.h"
#include "shared/protocol/op.h"

#define ROUND_MS      3000
#define IN_FLIGHT_MAX 500

/* A session that is watched or has no TTL, or a host lease. */
struct tracked {
	struct hash_entry by_lease;
	TAILQ_ENTRY(tracked) link;
	uint64_t lease;
	uint64_t renewed_lease; /* `lease`, its host lease, or 0 */
	uint64_t session_lease; /* only for a host lease */
	char *node, *host;      /* NULL: the host is not watched */
	struct heartbeat_watch *node_watch, *host_watch;
	bool has_machine;
	uint64_t heartbeats; /* the host's count at the last visit */
	uint64_t due_ms;
};

struct session_renewals {
	struct hash_map leases;
	TAILQ_HEAD(, tracked) queue;     /* all of them, in the order of their next visit */
	size_t visits_left;              /* in this round */
	struct catalog_members *members; /* NULL: unknown */
	bool is_asking_members;
	unsigned in_flight;
	uint64_t now_ms, next_round_ms;
};

struct call {
	struct session_renewals *renewals;
	uint64_t lease;
};

/* ---- the table ---- */

static struct tracked *
find(const struct session_renewals *renewals, uint64_t lease)
{
	return HASH_ITEM(hash_map_find(&renewals->leases, hash_integer(lease)), struct tracked,
	                 by_lease);
}

static void
untrack(struct session_renewals *renewals, struct tracked *tracked)
{
	if (tracked == NULL)
		return;
	heartbeats_unwatch(tracked->node_watch);
	heartbeats_unwatch(tracked->host_watch);
	TAILQ_REMOVE(&renewals->queue, tracked, link);
	hash_map_remove(&renewals->leases, &tracked->by_lease);
	free(tracked->node);
	free(tracked->host);
	free(tracked);
}

static struct tracked *
track(struct session_renewals *renewals, uint64_t lease)
{
	struct tracked *tracked = check_calloc(1, sizeof *tracked);

	tracked->lease = lease;
	hash_map_insert(&renewals->leases, &tracked->by_lease, hash_integer(lease));
	TAILQ_INSERT_TAIL(&renewals->queue, tracked, link);
	return tracked;
}

static void
track_watched(struct session_renewals *renewals, uint64_t lease, const cJSON *description)
{
	struct machine machine =
		machine_parse(slice_of(consul_json_string(description, SESSION_MACHINE)));
	struct tracked *session = track(renewals, lease);

	session->renewed_lease = session_ttl_ms(description) == 0
	                                 ? lease
	                                 : session_get_lease(description, SESSION_HOST_LEASE);
	session->node = check_strdup(consul_json_string(description, "Node"));
	session->host = check_strdup(consul_json_string(description, SESSION_HOST));
	session->has_machine = machine_is_known(&machine);
	if (machine.boot[0] != '\0') /* the session's process does not survive a reboot */
		machine.name[0] = '\0';
	session->node_watch = heartbeats_watch(session->node, &machine);
	session->host_watch = heartbeats_watch(session->host, &machine);
}

void
session_renewals_set(struct session_renewals *renewals, uint64_t lease,
                     const struct synod_node *node)
{
	cJSON *json = node != NULL ? session_parse_node(node) : NULL;

	untrack(renewals, find(renewals, lease));
	if (json == NULL)
		return;
	if (cJSON_HasObjectItem(json, HOST_LEASE_OF))
		track(renewals, lease)->session_lease = session_get_lease(json, HOST_LEASE_OF);
	else if (session_is_watched(json))
		track_watched(renewals, lease, json);
	else if (session_ttl_ms(json) == 0)
		track(renewals, lease)->renewed_lease = lease;
	cJSON_Delete(json);
}

void
session_renewals_clear(struct session_renewals *renewals)
{
	HASH_MAP_EACH (entry, &renewals->leases)
		untrack(renewals, HASH_ITEM(entry, struct tracked, by_lease));
}

/* ---- visits ---- */

static void
on_done(void *context, const struct synod_result *result)
{
	struct call *call = context;
	struct tracked *session = find(call->renewals, call->lease);

	call->renewals->in_flight--;
	if (result->error == SYNOD_OK && session != NULL && session->host == NULL)
		session->due_ms = call->renewals->now_ms + result->ttl_ms / 4;
	free(call);
}

static struct synod_call
start_call(struct session_renewals *renewals, const struct tracked *session)
{
	struct call *call = check_malloc(sizeof *call);

	*call = (struct call){renewals, session->lease};
	renewals->in_flight++;
	return (struct synod_call){.done = on_done, .context = call};
}

static bool
hears_host(const struct session_renewals *renewals, struct tracked *session)
{
	uint64_t before = session->heartbeats;

	session->heartbeats = heartbeats_count(session->host_watch);
	if (host_is_agent(session->host))
		return session->heartbeats != before;
	session->heartbeats += heartbeats_count(session->node_watch);
	return session->heartbeats != before ||
	       (!session->has_machine && renewals->members != NULL &&
	        catalog_members_reach(renewals->members, session->node, session->host));
}

/* The node of a host lease is written first, and must name the session in return. */
static bool
has_lost_host_lease(const struct session_renewals *renewals, const struct tracked *session)
{
	const struct tracked *other = find(renewals, session->renewed_lease);

	return other != session && (other == NULL || other->session_lease != session->lease);
}

static void
visit(struct session_renewals *renewals, struct synod *synod, struct tracked *session)
{
	struct synod_call call;
	char id[SESSION_ID_SIZE];
	int error = SYNOD_OK;

	if (session->renewed_lease == 0 || renewals->now_ms < session->due_ms)
		return;
	if (has_lost_host_lease(renewals, session)) {
		consul_session_id(session->lease, id);
		log_info("ending a Consul session: its host is silent session=%s", id);
		call = start_call(renewals, session);
		error = synod_lease_revoke(synod, session->lease, &call, NULL);
	} else if (session->host == NULL || hears_host(renewals, session)) {
		call = start_call(renewals, session);
		error = lease_renew_call(synod, session->renewed_lease, &call);
	}
	if (error != SYNOD_OK)
		on_done(call.context, &(struct synod_result){.error = error});
}

/* ---- rounds ---- */

static void
forget_members(struct session_renewals *renewals)
{
	if (renewals->members != NULL)
		catalog_item_release(&renewals->members->item);
	renewals->members = NULL;
}

static void
on_members(void *context, const struct synod_result *result)
{
	struct session_renewals *renewals = context;

	forget_members(renewals);
	if (result->error == SYNOD_OK)
		renewals->members = catalog_members_decode(
			(struct slice){result->node.data, result->node.size});
	renewals->is_asking_members = false;
	renewals->visits_left = renewals->leases.count;
}

static void
start_round(struct session_renewals *renewals, struct synod *synod)
{
	const struct synod_read_options options = {
		.call = {.done = on_members, .context = renewals}};
	int error;

	renewals->next_round_ms = renewals->now_ms + ROUND_MS;
	renewals->is_asking_members = true;
	error = handle_call(synod, OP_MEMBERS, "/", NULL, 0, &options, NULL);
	if (error != SYNOD_OK)
		on_members(renewals, &(struct synod_result){.error = error});
}

void
session_renewals_turn(struct session_renewals *renewals, struct synod *synod, uint64_t now_ms)
{
	renewals->now_ms = now_ms;
	if (TAILQ_EMPTY(&renewals->queue))
		return;
	if (now_ms >= renewals->next_round_ms && !renewals->is_asking_members)
		start_round(renewals, synod);
	while (renewals->visits_left > 0 && renewals->in_flight < IN_FLIGHT_MAX) {
		struct tracked *next = TAILQ_FIRST(&renewals->queue);

		renewals->visits_left--;
		TAILQ_REMOVE(&renewals->queue, next, link);
		TAILQ_INSERT_TAIL(&renewals->queue, next, link);
		visit(renewals, synod, next);
	}
}

struct session_renewals *
session_renewals_new(void)
{
	struct session_renewals *renewals = check_calloc(1, sizeof *renewals);

	TAILQ_INIT(&renewals->queue);
	return renewals;
}

void
session_renewals_free(struct session_renewals *renewals)
{
	session_renewals_clear(renewals);
	forget_members(renewals);
	hash_map_fini(&renewals->leases);
	free(renewals);
}
