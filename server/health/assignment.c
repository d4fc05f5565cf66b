/* Derives this member's role for each check, and spreads the probes over time. */
#include "server/health/assignment.h"

#include "server/health/decision.h"
#include "server/health/protection.h"

#define FIRST_PROBE_SPREAD_MS 250

/* Each check has a fixed phase in its interval.  The second member is half an interval apart. */
static void
schedule_from(struct check_table *table, struct tracked_check *check, uint64_t due_ms)
{
	uint64_t interval_ms = check->interval_ms;
	uint64_t phase_ms = check->hash % interval_ms;

	if (check->role != CHECK_ROLE_RUNNER)
		phase_ms += interval_ms / 2;
	due_ms += (phase_ms + interval_ms - due_ms % interval_ms) % interval_ms;
	deadlines_set(&table->probes, &check->next_probe,
	              due_ms > table->now_ms ? due_ms : table->now_ms);
}

void
assignment_schedule(struct check_table *table, struct tracked_check *check, uint64_t started_ms)
{
	schedule_from(table, check, started_ms + check->interval_ms / 2);
}

void
assignment_discard_probe(struct check_table *table, struct tracked_check *check)
{
	if (check->role == CHECK_ROLE_NONE || check->is_paused || check->next_probe.position != 0)
		return;
	table->cancel(check, false);
	assignment_schedule(table, check, table->now_ms);
}

/* A check that is new or was taken over is probed soon, and falls into its phase afterwards. */
static void
schedule_first(struct check_table *table, struct tracked_check *check)
{
	uint64_t spread_ms =
		tracked_check_is_initial(check) ? FIRST_PROBE_SPREAD_MS : check->interval_ms / 4;

	switch (check->role) {
	case CHECK_ROLE_NONE: deadlines_remove(&table->probes, &check->next_probe); break;
	case CHECK_ROLE_RUNNER:
		deadlines_set(&table->probes, &check->next_probe,
		              table->now_ms + check->hash % spread_ms);
		break;
	case CHECK_ROLE_CONFIRMER:
		deadlines_set(&table->probes, &check->next_probe, table->now_ms);
		break;
	case CHECK_ROLE_OBSERVER: assignment_schedule(table, check, table->now_ms); break;
	}
}

static void
set_role(struct check_table *table, struct tracked_check *check, enum check_role role)
{
	if (role == check->role)
		return;
	table->assigned -= check->role != CHECK_ROLE_NONE;
	table->assigned += role != CHECK_ROLE_NONE;
	table->cancel(check, false);
	check->role = role;
	check->is_paused = false;
	decision_on_role_change(check);
	schedule_first(table, check);
}

static void
set_own_vote(struct check_table *table, struct tracked_check *check, bool exists)
{
	table->unconfirmed -= check->is_unconfirmed;
	check->is_unconfirmed = exists && check->is_first && !tracked_check_has_failed(check);
	table->unconfirmed += check->is_unconfirmed;
	check->has_own_vote = exists;
}

void
assignment_release(struct check_table *table, struct tracked_check *check)
{
	set_role(table, check, CHECK_ROLE_NONE);
	if (check->has_own_vote)
		decision_abandon_vote(table, check->by_key.hash);
	if (check->has_own_absence_vote)
		decision_abandon_vote(table, tracked_check_absence_key(check));
	set_own_vote(table, check, false);
	check->has_absence_vote = check->has_own_absence_vote = false;
	check->voter = 0;
}

static uint64_t
voter_of(const struct check_table *table, const struct tracked_check *check,
         const struct roster_member *member)
{
	if (member == NULL || !roster_has_vote(&table->roster, check->by_key.hash, member->session))
		return 0;
	return member->session;
}

static bool
has_voted_absent(const struct check_table *table, const struct tracked_check *check,
                 const struct roster_member *member)
{
	return member != NULL &&
	       roster_has_vote(&table->roster, tracked_check_absence_key(check), member->session);
}

static enum check_role
role_of(const struct tracked_check *check, bool is_second)
{
	if (check->is_first)
		return CHECK_ROLE_RUNNER;
	if (is_second && tracked_check_has_failed(check))
		return CHECK_ROLE_OBSERVER;
	return is_second && check->voter != 0 ? CHECK_ROLE_CONFIRMER : CHECK_ROLE_NONE;
}

/* Stop probing while the other member counts successes.  If both begin at once, the second wins. */
static void
update_pause(struct check_table *table, struct tracked_check *check, bool has_second_voted)
{
	bool is_paused = check->role == CHECK_ROLE_RUNNER && has_second_voted;

	if (check->role == CHECK_ROLE_OBSERVER)
		is_paused = check->voter != 0 && !has_second_voted && !check->wants_vote;
	if (is_paused == check->is_paused)
		return;
	check->is_paused = is_paused;
	if (is_paused) {
		table->cancel(check, false);
		deadlines_remove(&table->probes, &check->next_probe);
		decision_on_pause(check);
	} else {
		schedule_from(table, check, table->now_ms);
	}
}

void
assignment_update(struct check_table *table, struct tracked_check *check)
{
	const struct member_host origin = {check->origin_member, check->origin_host};
	const struct roster_member *self =
		table->session != 0 ? roster_find(&table->roster, table->self) : NULL;
	struct placement placement =
		roster_place(&table->roster, check->hash, check->is_pinned ? &origin : NULL);

	if (placement.first == NULL)
		placement = roster_place(&table->roster, check->hash, NULL);
	check->is_first = self != NULL && placement.first == self;
	if (check->node == CHECK_NODE_PRESENT && check_kind_is_probe(check->stored.kind)) {
		uint64_t voter = voter_of(table, check, placement.first);

		if (voter != check->voter)
			protection_suspect(table, check);
		check->voter = voter;
		check->has_second = placement.second != NULL;
		set_own_vote(table, check, voter_of(table, check, self) != 0);
		check->has_absence_vote = has_voted_absent(table, check, placement.first);
		check->has_own_absence_vote = has_voted_absent(table, check, self);
		check->is_origin_local =
			self != NULL && origin.member != NULL && roster_is_on_host(self, &origin);
		set_role(table, check, role_of(check, self != NULL && placement.second == self));
		update_pause(table, check, voter_of(table, check, placement.second) != 0);
	}
	decision_review(table, check);
}

void
assignment_on_members(struct check_table *table, uint64_t session)
{
	const struct roster_member *self = roster_find(&table->roster, table->self);

	table->session = self != NULL && self->session == session ? session : 0;
	table->roster_changed_ms = table->uptime_ms;
	protection_on_failover(table);
	HASH_MAP_EACH (entry, &table->instances) {
		struct tracked_instance *instance =
			HASH_ITEM(entry, struct tracked_instance, by_name);

		for (struct tracked_check *check = LIST_FIRST(&instance->checks); check != NULL;
		     check = LIST_NEXT(check, link))
			assignment_update(table, check);
	}
}

void
assignment_on_vote(struct check_table *table, uint64_t key, uint64_t session, bool exists)
{
	struct hash_entry *entry = hash_map_find(&table->definitions, key);

	if (entry == NULL) /* see tracked_check_absence_key() */
		entry = hash_map_find(&table->definitions, ~key);
	roster_set_vote(&table->roster, key, session, exists);
	if (entry != NULL)
		assignment_update(table, CONTAINER_OF(entry, struct tracked_check, by_key));
	else if (exists && session == table->session)
		decision_abandon_vote(table, key);
}
