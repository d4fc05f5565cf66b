/*
 * The checkers' ephemeral children of /synod/checkers:
 *
 *   member.NAME          the checker of that member is alive; the data is its peer host
 *   vote.KEY.SESSION     the checker with that session sees that check fail or recover, or with
 *                        the bits of KEY inverted, cannot reach the host of the failed check
 *
 * Keepalives are not logged, so live checkers write nothing.  After any doubt about its session, a
 * checker closes its handle and joins again, which also cancels its queued writes.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "server/gateway/catalog/members.h"
#include "server/health/assignment.h"
#include "server/health/checker_state.h"

#define MEMBER_PREFIX       CHECKERS_PATH "/member."
#define VOTE_PREFIX         CHECKERS_PATH "/vote."
#define RETRY_DOUBLINGS     4
#define LOSS_DOUBLINGS      3
#define LOSS_MEMORY_MS      120000
#define SETTLE_MS           2000
#define SETTLE_REACHABLE_MS 30000 /* a member that has just started loads its table first */

void
presence_member_path(const char *name, char path[CHECKER_PATH_SIZE])
{
	snprintf(path, CHECKER_PATH_SIZE, MEMBER_PREFIX "%s", name);
}

void
presence_vote_path(uint64_t key, uint64_t session, char path[CHECKER_PATH_SIZE])
{
	snprintf(path, CHECKER_PATH_SIZE, VOTE_PREFIX "%" PRIx64 ".%" PRIx64, key, session);
}

/* ---- the roster ---- */

static const char *
after_prefix(const char *path, const char *prefix)
{
	return strncmp(path, prefix, strlen(prefix)) == 0 ? path + strlen(prefix) : NULL;
}

/* OWNER is 0 for a deleted node.  Returns true if the node is that of a member. */
static bool
apply_node(struct check_table *table, const char *path, const char *data, uint64_t owner)
{
	const char *name = after_prefix(path, MEMBER_PREFIX);
	const char *vote = after_prefix(path, VOTE_PREFIX);

	if (name != NULL && owner != 0)
		roster_put(&table->roster, name, data != NULL ? data : "", owner);
	else if (name != NULL)
		roster_remove(&table->roster, name);
	if (vote != NULL) {
		char *end;
		uint64_t key = strtoull(vote, &end, 16);

		if (*end == '.')
			assignment_on_vote(table, key, strtoull(end + 1, NULL, 16), owner != 0);
	}
	return name != NULL;
}

static void
on_members_change(struct checker *checker)
{
	struct presence *presence = &checker->presence;

	assignment_on_members(&checker->table, presence->is_in_state ? 0 : presence->session);
	if (checker->table.session != 0) {
		presence->has_joined = true;
		presence->failures = 0;
	} else if (presence->has_joined) {
		presence->is_broken = true;
	}
}

static void
fail(struct checker *checker, int error, const char *message)
{
	if (error != SYNOD_CLOSED && checker->presence.failures == 1)
		log_warning("cannot run health checks: %s",
		            message != NULL ? message : synod_error_text(error));
	checker->presence.is_broken = true;
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct checker *checker = context;
	struct presence *presence = &checker->presence;
	bool has_member = event->kind == SYNOD_EVENT_STATE;

	(void)watch;
	if (event->kind == SYNOD_EVENT_END)
		fail(checker, event->error, event->message);
	if (event->kind == SYNOD_EVENT_STATE) {
		if (!presence->is_in_state || presence->state_revision != event->revision)
			roster_clear(&checker->table.roster);
		presence->is_in_state = event->more;
		presence->state_revision = event->revision;
	}
	for (size_t i = 0; i < event->node_count; i++)
		apply_node(&checker->table, event->nodes[i].path, event->nodes[i].data,
		           event->nodes[i].stat.owner);
	for (size_t i = 0; i < event->change_count; i++) {
		const struct synod_change *change = &event->changes[i];
		char host[ADDRESS_HOST_MAX + 1];

		snprintf(host, sizeof host, "%.*s", (int)change->size,
		         change->data != NULL ? (const char *)change->data : "");
		has_member |= apply_node(&checker->table, change->path, host,
		                         change->kind == SYNOD_DELETED ? 0 : change->owner);
	}
	if (has_member)
		on_members_change(checker);
}

/* ---- joining and leaving ---- */

static void
on_announced(void *context, const struct synod_result *result)
{
	struct checker *checker = context;

	if (result->error != SYNOD_OK) {
		fail(checker, result->error, result->message);
		return;
	}
	checker->presence.session = result->node.stat.owner;
	on_members_change(checker);
}

static int
announce(struct checker *checker, struct synod *synod, const char *host)
{
	const struct synod_watch_options watching = {.scope = SYNOD_WATCH_CHILDREN,
	                                             .initial = true,
	                                             .with_data = true,
	                                             .on_event = on_event,
	                                             .context = checker};
	const struct synod_write_options options = {
		.call = {.done = on_announced, .context = checker},
		.make_parents = true,
		.want_stat = true,
		.kind = SYNOD_EPHEMERAL,
	};
	char path[CHECKER_PATH_SIZE];
	struct synod_watch *watch; /* closed with the handle */
	int error = synod_watch_open(synod, CHECKERS_PATH, &watching, &watch);

	presence_member_path(checker->table.self, path);
	return error == SYNOD_OK ? synod_put(synod, path, host, strlen(host), &options, NULL)
	                         : error;
}

/* A dead member's checks wait for its session to expire, so the timeout follows the shortest
 * interval.  It has few steps, because changing it takes a new session.  On an overloaded machine
 * it grows with each lost session, so that the checker still gets work done. */
static unsigned
session_timeout_ms(const struct checker *checker)
{
	uint64_t period_ms = checker->table.shortest_period_ms;
	unsigned timeout_ms = period_ms < 5000 ? 1000 : period_ms < 10000 ? 2500 : 5000;

	return timeout_ms << checker->presence.losses;
}

static void
join(struct checker *checker)
{
	struct presence *presence = &checker->presence;
	const struct catalog_member *self =
		catalog_get_member(checker->inputs.view, checker->table.self);
	struct synod *synod;
	int error;

	if (self == NULL)
		return;
	presence->client = (struct member_client){
		.options = checker->reader.options,
		.loop = &checker->loop,
		.session_timeout_ms = session_timeout_ms(checker),
	};
	synod = member_client_synod(&presence->client);
	error = synod != NULL ? announce(checker, synod, self->host) : SYNOD_NO_MEMORY;
	if (error != SYNOD_OK)
		fail(checker, error, NULL);
}

void
presence_leave(struct checker *checker)
{
	struct presence *presence = &checker->presence;

	if (presence->client.synod != NULL)
		member_client_disconnect(&presence->client);
	presence->session = 0;
	presence->has_joined = presence->is_broken = presence->is_in_state = false;
	roster_clear(&checker->table.roster);
	assignment_on_members(&checker->table, 0);
	checker->table.abandoned_count = 0;
}

static void
rejoin_later(struct checker *checker)
{
	struct presence *presence = &checker->presence;

	if (presence->session != 0) {
		log_warning("the health checker lost its session: timeout_ms=%u",
		            presence->client.session_timeout_ms);
		presence->losses += presence->losses < LOSS_DOUBLINGS;
	}
	presence_leave(checker);
	presence->retry_ms =
		checker->loop.now_ms + ((uint64_t)CHECKER_RETRY_MS << presence->failures);
	presence->failures += presence->failures < RETRY_DOUBLINGS;
}

static uint64_t
settle_ms(const struct checker *checker)
{
	const struct catalog_members *members = catalog_view_members(checker->inputs.view);

	for (size_t i = 0; i < members->count; i++)
		if (members->rows[i].is_reachable &&
		    roster_find(&checker->table.roster, members->rows[i].name) == NULL)
			return SETTLE_REACHABLE_MS;
	return members->count > 1 ? SETTLE_MS : 0;
}

void
presence_turn(struct checker *checker, bool is_wanted)
{
	struct presence *presence = &checker->presence;
	struct synod *synod = presence->client.synod;

	if (is_wanted)
		checker->table.settle_ms = settle_ms(checker);
	if (presence->session != 0 && synod_session_id(synod) != presence->session)
		presence->is_broken = true;
	if (checker->loop.now_ms > presence->retry_ms + LOSS_MEMORY_MS)
		presence->losses = 0;
	if (presence->is_broken) {
		rejoin_later(checker);
	} else if (synod != NULL) {
		if (!is_wanted || session_timeout_ms(checker) < presence->client.session_timeout_ms)
			presence_leave(checker);
	} else if (is_wanted && checker->loop.now_ms >= presence->retry_ms &&
	           checker->table.instances.count > 0 && inputs_are_loaded(checker)) {
		join(checker);
	}
}
