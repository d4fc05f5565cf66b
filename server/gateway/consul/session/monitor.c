/*
 * Every member runs a monitor, with or without an HTTP server.  The monitors do not coordinate:
 * each acts on committed changes only, and revoking or renewing a lease twice does no harm.
 *
 * A check that fails only briefly must end its sessions too.  The catalog's subscription reports
 * each transition from the time that the monitor tracks a session.  For the time before that, as
 * after a restart, the monitor verifies the session against the history of its records.
 */
#include "server/gateway/consul/session/monitor.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/base/log.h"
#include "server/gateway/consul/session/bindings.h"
#include "server/gateway/consul/session/feed.h"
#include "server/gateway/consul/session/renewals.h"
#include "server/gateway/consul/session/session.h"
#include "server/gateway/member_client.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

#define POLL_MS       250
#define RETRY_MS      1000
#define WARNING_MS    60000
#define IN_FLIGHT_MAX 16 /* revocations and reads of the history */

TAILQ_HEAD(session_queue, tracked);

/* A session that has bindings. */
struct tracked {
	struct hash_entry by_lease;
	TAILQ_ENTRY(tracked) link;
	struct session_queue *queue; /* the one that it is in, or NULL */
	uint64_t lease;
	struct session_binding *bindings;
	size_t binding_count;
	size_t verified;                      /* so many bindings need no verification */
	const struct session_binding *broken; /* not NULL: the session must end */
};

struct session_monitor {
	struct event_loop loop;
	struct member_client client;
	struct session_feed feed;
	uint64_t poll_ms;                          /* when to poll the feed next */
	struct catalog_subscription *subscription; /* while there are bindings */
	const struct catalog_view *view;           /* of the subscription's last update, or NULL */
	struct hash_map sessions, bindings;
	struct session_queue to_verify, to_end;
	unsigned in_flight;
	uint64_t generation; /* changes when the verification of all sessions starts again */
	uint64_t paused_until_ms, warned_ms;
	struct session_renewals *renewals;
};

/* A call about one session, which may be gone when the result arrives. */
struct call {
	struct session_monitor *monitor;
	uint64_t lease, generation;
	size_t binding;
	bool reads_all; /* the history that is still kept */
};

static void
pause_after(struct session_monitor *monitor, int error, const char *action)
{
	uint64_t now_ms = monitor->loop.now_ms;

	monitor->paused_until_ms = now_ms + RETRY_MS;
	if (atomic_load(&monitor->loop.is_closing) || monitor->sessions.count == 0 ||
	    (monitor->warned_ms != 0 && now_ms < monitor->warned_ms + WARNING_MS))
		return;
	monitor->warned_ms = now_ms;
	log_warning("cannot %s: %s; retrying", action, error_text(error));
}

/* ---- tracked sessions ---- */

static struct tracked *
find(struct session_monitor *monitor, uint64_t lease)
{
	return HASH_ITEM(hash_map_find(&monitor->sessions, hash_integer(lease)), struct tracked,
	                 by_lease);
}

static void
move_to(struct tracked *session, struct session_queue *queue)
{
	if (session->queue != NULL)
		TAILQ_REMOVE(session->queue, session, link);
	session->queue = queue;
	if (queue != NULL)
		TAILQ_INSERT_TAIL(queue, session, link);
}

static void
untrack(struct session_monitor *monitor, struct tracked *session)
{
	if (session == NULL)
		return;
	move_to(session, NULL);
	session_bindings_remove(&monitor->bindings, session->bindings, session->binding_count);
	hash_map_remove(&monitor->sessions, &session->by_lease);
	free(session);
}

static void
track(struct session_monitor *monitor, const struct synod_node *node)
{
	cJSON *description = session_from_node(node);
	struct tracked *session;

	if (description == NULL)
		return;
	session = check_calloc(1, sizeof *session);
	session->lease = node->stat.owner;
	session->bindings = session_bindings_add(&monitor->bindings, description, &node->stat,
	                                         &session->binding_count);
	cJSON_Delete(description);
	hash_map_insert(&monitor->sessions, &session->by_lease, hash_integer(session->lease));
	if (session->binding_count > 0)
		move_to(session, &monitor->to_verify);
	else
		untrack(monitor, session);
}

static void
untrack_all(struct session_monitor *monitor)
{
	session_renewals_clear(monitor->renewals);
	monitor->generation++;
	HASH_MAP_EACH (entry, &monitor->sessions)
		untrack(monitor, HASH_ITEM(entry, struct tracked, by_lease));
}

static void
on_broken(void *context, const struct session_binding *binding)
{
	struct session_monitor *monitor = context;
	struct tracked *session = find(monitor, binding->lease);

	if (session->broken != NULL)
		return;
	session->broken = binding;
	move_to(session, &monitor->to_end);
}

/* ---- following the sessions ---- */

static void
on_session(void *context, uint64_t lease, const struct synod_node *node)
{
	struct session_monitor *monitor = context;

	session_renewals_set(monitor->renewals, lease, node);
	untrack(monitor, find(monitor, lease));
	if (node != NULL)
		track(monitor, node);
}

static void
on_sessions_reset(void *context)
{
	untrack_all(context);
}

static void
on_feed_error(void *context, int error)
{
	pause_after(context, error, "read the Consul sessions");
}

/* ---- following the catalog ---- */

static void
set_view(struct session_monitor *monitor, const struct catalog_view *view)
{
	catalog_view_release(monitor->view);
	monitor->view = view != NULL ? catalog_view_retain(view) : NULL;
}

static void
on_catalog_update(void *context, const struct catalog_update *update)
{
	struct session_monitor *monitor = context;

	monitor->poll_ms = 0; /* a new session may depend on what has changed */
	set_view(monitor, update->view);
	session_bindings_apply(&monitor->bindings, update->transitions, update->transition_count,
	                       on_broken, monitor);
	if (!update->is_reset)
		return;
	monitor->generation++;
	HASH_MAP_EACH (entry, &monitor->sessions) {
		struct tracked *session = HASH_ITEM(entry, struct tracked, by_lease);

		session->verified = 0;
		if (session->broken == NULL)
			move_to(session, &monitor->to_verify);
	}
}

/* A subscription keeps the catalog in memory, so there is one only while it is needed. */
static void
update_subscription(struct session_monitor *monitor)
{
	const struct catalog_subscription_options options = {
		.loop = &monitor->loop, .on_update = on_catalog_update, .context = monitor};

	if (monitor->bindings.count > 0 && monitor->subscription == NULL) {
		monitor->subscription =
			catalog_subscribe(monitor->client.options.catalog, &options);
	} else if (monitor->bindings.count == 0) {
		catalog_unsubscribe(monitor->subscription);
		monitor->subscription = NULL;
		set_view(monitor, NULL);
	}
}

/* ---- verifying ---- */

static struct call *
call_start(struct session_monitor *monitor, struct tracked *session)
{
	struct call *call = check_malloc(sizeof *call);

	*call = (struct call){monitor, session->lease, monitor->generation, session->verified,
	                      false};
	move_to(session, NULL);
	monitor->in_flight++;
	return call;
}

static void
call_end(struct call *call)
{
	call->monitor->in_flight--;
	free(call);
}

static void read_history(struct call *call, const struct session_binding *binding);

static void
on_history(void *context, const struct synod_result *result)
{
	struct call *call = context;
	struct session_monitor *monitor = call->monitor;
	struct tracked *session = find(monitor, call->lease);

	/* Otherwise the session has ended, is about to, or is verified again from the start. */
	if (session != NULL && session->queue == NULL && session->broken == NULL &&
	    call->generation == monitor->generation && call->binding == session->verified &&
	    call->binding < session->binding_count) {
		const struct session_binding *binding = &session->bindings[call->binding];

		if (result->error == SYNOD_COMPACTED && !call->reads_all) {
			call->reads_all = true;
			read_history(call, binding);
			return;
		}
		move_to(session, &monitor->to_verify);
		if (result->error != SYNOD_OK)
			pause_after(monitor, result->error,
			            "verify the checks of a Consul session");
		else if (session_binding_survives(binding, result->changes, result->change_count))
			session->verified++;
		else
			on_broken(monitor, binding);
	}
	call_end(call);
}

static void
read_history(struct call *call, const struct session_binding *binding)
{
	const struct synod_read_options options = {
		.call = {.done = on_history, .context = call},
		.consistency = SYNOD_LINEARIZABLE,
		.with_data = true,
		.from = call->reads_all ? 0 : binding->revision + 1,
	};
	char path[CONSUL_PATH_SIZE];
	int error;

	snprintf(path, sizeof path, SERVICES_PATH "/%s/%s", binding->service, binding->name);
	error = synod_log(call->monitor->client.synod, path, &options, NULL);
	if (error != SYNOD_OK)
		on_history(call, &(struct synod_result){.error = error});
}

static void
verify(struct session_monitor *monitor, struct tracked *session)
{
	for (; session->verified < session->binding_count; session->verified++) {
		const struct session_binding *binding = &session->bindings[session->verified];
		const struct catalog_instance *record =
			catalog_get_instance(monitor->view, binding->service, binding->name);

		if (!session_binding_holds(record, binding->check)) {
			on_broken(monitor, binding);
			return;
		}
		if (!session_binding_is_unchanged(binding, record)) {
			read_history(call_start(monitor, session), binding);
			return;
		}
	}
	move_to(session, NULL);
}

static bool
may_call(const struct session_monitor *monitor)
{
	return monitor->in_flight < IN_FLIGHT_MAX &&
	       monitor->loop.now_ms >= monitor->paused_until_ms;
}

/* A view that is older than a session may lack its checks, so such a session waits. */
static void
verify_sessions(struct session_monitor *monitor)
{
	struct tracked *next = TAILQ_FIRST(&monitor->to_verify);

	while (next != NULL && monitor->view != NULL && may_call(monitor)) {
		struct tracked *session = next;

		next = TAILQ_NEXT(session, link);
		if (catalog_view_revision(monitor->view) >= session->bindings[0].revision)
			verify(monitor, session);
	}
}

/* ---- ending ---- */

static void
on_revoked(void *context, const struct synod_result *result)
{
	struct call *call = context;
	struct tracked *session = find(call->monitor, call->lease);

	if (result->error != SYNOD_OK && result->error != SYNOD_NO_LEASE) {
		pause_after(call->monitor, result->error,
		            "end a Consul session whose check has failed");
		if (session != NULL && session->broken != NULL)
			move_to(session, &call->monitor->to_end);
	}
	call_end(call);
}

static void
end_session(struct session_monitor *monitor, struct tracked *session)
{
	const struct session_binding *binding = session->broken;
	const struct synod_call call = {.done = on_revoked,
	                                .context = call_start(monitor, session)};
	char id[SESSION_ID_SIZE];
	int error;

	consul_session_id(session->lease, id);
	log_info("ending a Consul session: its check is critical or deregistered session=%s "
	         "record=" SERVICES_PATH "/%.64s/%.64s check=%.100s",
	         id, binding->service, binding->name, binding->check != NULL ? binding->check : "");
	error = synod_lease_revoke(monitor->client.synod, session->lease, &call, NULL);
	if (error != SYNOD_OK)
		on_revoked(call.context, &(struct synod_result){.error = error});
}

/* ---- the thread ---- */

static void
work(struct session_monitor *monitor)
{
	struct synod *synod = member_client_synod(&monitor->client);

	if (synod == NULL) {
		pause_after(monitor, SYNOD_NO_MEMORY, "monitor the Consul sessions");
		return;
	}
	if (monitor->loop.now_ms >= monitor->poll_ms && session_feed_poll(&monitor->feed, synod))
		monitor->poll_ms = monitor->loop.now_ms + POLL_MS;
	update_subscription(monitor);
	verify_sessions(monitor);
	while (!TAILQ_EMPTY(&monitor->to_end) && may_call(monitor))
		end_session(monitor, TAILQ_FIRST(&monitor->to_end));
	session_renewals_turn(monitor->renewals, synod, monitor->loop.now_ms);
}

static void *
run(void *context)
{
	struct session_monitor *monitor = context;

	pthread_setname_np(pthread_self(), "consul-sessions");
	while (!atomic_load(&monitor->loop.is_closing)) {
		event_loop_turn(&monitor->loop, POLL_MS);
		if (monitor->loop.now_ms >= monitor->paused_until_ms)
			work(monitor);
	}
	member_client_disconnect(&monitor->client);
	untrack_all(monitor);
	update_subscription(monitor);
	return NULL;
}

int
session_monitor_open(const struct gateway_options *options, struct session_monitor **result)
{
	struct session_monitor *monitor = check_calloc(1, sizeof *monitor);
	int error = event_loop_init(&monitor->loop, false);

	monitor->client = (struct member_client){.options = *options, .loop = &monitor->loop};
	monitor->feed = (struct session_feed){.on_session = on_session,
	                                      .on_reset = on_sessions_reset,
	                                      .on_error = on_feed_error,
	                                      .context = monitor};
	monitor->renewals = session_renewals_new();
	TAILQ_INIT(&monitor->to_verify);
	TAILQ_INIT(&monitor->to_end);
	if (error == SYNOD_OK)
		error = event_loop_start(&monitor->loop, run, monitor);
	*result = error == SYNOD_OK ? monitor : NULL;
	if (error != SYNOD_OK) {
		event_loop_fini(&monitor->loop);
		session_renewals_free(monitor->renewals);
		free(monitor);
	}
	return error;
}

void
session_monitor_close(struct session_monitor *monitor)
{
	event_loop_stop(&monitor->loop);
	event_loop_fini(&monitor->loop);
	session_renewals_free(monitor->renewals);
	hash_map_fini(&monitor->sessions);
	hash_map_fini(&monitor->bindings);
	free(monitor);
}
