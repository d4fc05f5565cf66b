/* Makes operations of wishes: each says what must still be so. */
#include "server/gateway/consul/plan.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"

__attribute__((format(printf, 2, 3))) static void
deny(struct wish *wish, const char *format, ...)
{
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(wish->why, sizeof wish->why, format, arguments);
	va_end(arguments);
}

/* ---- steps ---- */

static struct step *
add_step(struct plan *plan, enum synod_op op, const char *path)
{
	struct synod_operation *operation = &plan->operations[plan->count];
	struct step *step = &plan->steps[plan->count];

	if (plan->count == TXN_OPERATIONS_MAX)
		plan->is_full = true;
	else
		plan->count++;
	*step = (struct step){0};
	snprintf(step->path, sizeof step->path, "%s", path);
	step->write.conditions = step->conditions;
	*operation = (struct synod_operation){.op = op, .path = step->path, .write = &step->write};
	return step;
}

static void
give_data(struct plan *plan, const struct step *step, struct slice data)
{
	struct synod_operation *operation = &plan->operations[step - plan->steps];

	operation->data = data.size > 0 ? (const void *)data.bytes : "";
	operation->size = data.size;
}

static void
require(struct step *step, enum synod_condition_kind kind, const char *path, uint64_t number)
{
	step->conditions[step->write.condition_count++] =
		(struct synod_condition){.kind = kind, .path = path, .number = number};
}

/* STEP is right only if what is known of its wish is. */
static void
require_facts(struct step *step, const struct wish *wish)
{
	const struct key_facts *facts = &wish->facts;

	if (facts->is_ahead)
		return;
	if (!wish->deal->is_informed) {
		require(step, SYNOD_IF_EXISTS, wish->side, 0);
		return;
	}
	require(step, SYNOD_IF_EXISTS, wish->flags_node, facts->flags != 0);
	if (facts->exists)
		require(step, SYNOD_IF_MODIFIED, wish->node, facts->modified);
	else
		require(step, SYNOD_IF_EXISTS, wish->node, 0);
}

/* ---- writing ---- */

static void
plan_flags(struct plan *plan, struct wish *wish)
{
	char text[24];
	struct step *step;

	if (wish->flags == wish->facts.flags)
		return;
	if (wish->flags == 0) {
		add_step(plan, SYNOD_OP_DELETE, wish->flags_node);
		return;
	}
	snprintf(text, sizeof text, "%" PRIu64, wish->flags);
	step = add_step(plan, SYNOD_OP_PUT, wish->flags_node);
	step->write.make_parents = true;
	/* The text is in the step behind the path's end, which is shorter than that. */
	memcpy(step->path + PLACE_SIZE - sizeof text, text, sizeof text);
	give_data(plan, step, slice_of(step->path + PLACE_SIZE - sizeof text));
}

static struct step *
plan_value(struct plan *plan, struct wish *wish, enum synod_op op)
{
	struct step *step = add_step(plan, op, wish->node);

	give_data(plan, step, wish->data);
	step->write.make_parents = true;
	step->write.want_stat = true;
	step->wish = wish;
	plan_flags(plan, wish);
	return step;
}

/* Without being informed only the transaction can tell whether the index fits. */
static bool
index_fits(const struct wish *wish)
{
	const struct key_facts *facts = &wish->facts;

	if (!wish->has_index || !wish->deal->is_informed)
		return true;
	return wish->index == 0 ? !facts->has_data
	                        : facts->has_data && facts->modified == wish->index;
}

static void
plan_set(struct plan *plan, struct wish *wish)
{
	struct step *step;

	if (!index_fits(wish)) {
		deny(wish, "failed to set key \"%.200s\", index is stale", wish->key);
		return;
	}
	step = plan_value(plan, wish, SYNOD_OP_PUT);
	if (!wish->has_index && wish->deal->is_informed && !wish->facts.is_ahead)
		require(step, SYNOD_IF_EXISTS, wish->flags_node, wish->facts.flags != 0);
	else
		require_facts(step, wish);
	if (wish->has_index && !wish->deal->is_informed)
		require(step, wish->index != 0 ? SYNOD_IF_MODIFIED : SYNOD_IF_EXISTS, NULL,
		        wish->index);
}

static void
plan_lock(struct plan *plan, struct wish *wish)
{
	const struct key_facts *facts = &wish->facts;
	char path[PLACE_SIZE + 4];
	struct step *step;

	if (!wish->session_lives) {
		deny(wish, "invalid session");
		wish->is_wrong = true;
		return;
	}
	if (facts->held_by != 0 && facts->held_by != wish->session) {
		deny(wish, "failed to lock key \"%.200s\", lock is already held", wish->key);
		return;
	}
	if (facts->held_by == 0 && facts->has_delay) {
		deny(wish,
		     "failed to lock key \"%.200s\" due to lock delay: its holder was lost a "
		     "short while ago",
		     wish->key);
		return;
	}
	if (facts->held_by == 0) {
		snprintf(path, sizeof path, "%s/h", wish->lock_node);
		step = add_step(plan, SYNOD_OP_CREATE, path);
		step->write.sequential = true;
		step->write.make_parents = true;
		step->write.kind = SYNOD_LEASED;
		step->write.lease = wish->session;
		if (facts->has_lock && !facts->is_ahead)
			require(step, SYNOD_IF_CHILDREN_VERSION, wish->lock_node,
			        facts->lock_version);
		else if (!facts->is_ahead)
			require(step, SYNOD_IF_EXISTS, wish->lock_node, 0);
	}
	if (facts->held_by == 0 && wish->shadow != 0) {
		step = add_step(plan, SYNOD_OP_CREATE, wish->delay_node);
		step->write.kind = SYNOD_LEASED;
		step->write.lease = wish->shadow;
	}
	step = plan_value(plan, wish, SYNOD_OP_PUT);
	require_facts(step, wish);
	if (wish->session_deletes) {
		step->write.kind = SYNOD_LEASED;
		step->write.lease = wish->session;
	}
}

static void
plan_unlock(struct plan *plan, struct wish *wish)
{
	const struct key_facts *facts = &wish->facts;
	char path[PLACE_SIZE + PATH_COMPONENT_MAX + 2];

	if (facts->held_by == 0 || facts->held_by != wish->session || facts->holder[0] == '\0') {
		deny(wish,
		     "failed to unlock key \"%.200s\", lock isn't held, or is held by another "
		     "session",
		     wish->key);
		return;
	}
	snprintf(path, sizeof path, "%s/%s", wish->lock_node, facts->holder);
	add_step(plan, SYNOD_OP_DELETE, path);
	if (facts->has_delay)
		add_step(plan, SYNOD_OP_DELETE, wish->delay_node);
	/* A node that was to go with its session is made anew: it stays from now on. */
	if (facts->owner == wish->session) {
		require_facts(add_step(plan, SYNOD_OP_DELETE, wish->node), wish);
		plan_value(plan, wish, SYNOD_OP_CREATE);
	} else {
		require_facts(plan_value(plan, wish, SYNOD_OP_PUT), wish);
	}
}

/* What is below a key stays: then the node does, too, without data. */
static void
plan_delete(struct plan *plan, struct wish *wish)
{
	const struct key_facts *facts = &wish->facts;
	bool is_informed = wish->deal->is_informed;
	bool has_children = is_informed && facts->children > 0;
	struct step *step;

	if (wish->has_index && is_informed && facts->has_data && facts->modified != wish->index) {
		deny(wish, "failed to delete key \"%.200s\", index is stale", wish->key);
		return;
	}
	if (is_informed && !facts->has_data)
		return;
	step = add_step(plan, has_children ? SYNOD_OP_SET : SYNOD_OP_DELETE, wish->node);
	require_facts(step, wish);
	if (!is_informed)
		require(step, SYNOD_IF_CHILDREN, NULL, 0);
	if (wish->has_index && !is_informed)
		require(step, SYNOD_IF_MODIFIED, NULL, wish->index);
	if (facts->flags != 0)
		add_step(plan, SYNOD_OP_DELETE, wish->flags_node);
	if (facts->has_lock)
		add_step(plan, SYNOD_OP_DELETE, wish->lock_node)->write.recursive = true;
	if (facts->has_delay && facts->held_by != 0)
		add_step(plan, SYNOD_OP_DELETE, wish->delay_node);
}

/* ---- reading, and checking ---- */

static void
plan_get(struct plan *plan, struct wish *wish)
{
	if (wish->facts.has_data)
		add_step(plan, SYNOD_OP_GET, wish->node)->wish = wish;
	else if (wish->verb == WISH_GET)
		deny(wish, "key \"%.200s\" doesn't exist", wish->key);
}

static void
plan_check(struct plan *plan, struct wish *wish)
{
	const struct key_facts *facts = &wish->facts;
	char session[SESSION_SIZE] = "", wanted[SESSION_SIZE] = "";

	if (facts->held_by != 0)
		consul_session_name(facts->held_by, session);
	if (wish->session != 0)
		consul_session_name(wish->session, wanted);
	if (wish->verb == WISH_CHECK_ABSENT && facts->has_data)
		deny(wish, "key \"%.200s\" exists", wish->key);
	else if (wish->verb != WISH_CHECK_ABSENT && !facts->has_data)
		deny(wish, "failed %s check for key \"%.200s\", key doesn't exist",
		     wish->verb == WISH_CHECK_INDEX ? "index" : "session", wish->key);
	else if (wish->verb == WISH_CHECK_INDEX && facts->modified != wish->index)
		deny(wish,
		     "failed index check for key \"%.200s\", current modify index %" PRIu64
		     " != %" PRIu64,
		     wish->key, facts->modified, wish->index);
	else if (wish->verb == WISH_CHECK_SESSION && facts->held_by != wish->session)
		deny(wish,
		     "failed session check for key \"%.200s\", current session \"%s\" != \"%s\"",
		     wish->key, session, wanted);
	else if (!facts->is_ahead) {
		struct step *step = add_step(plan, SYNOD_OP_CHECK, wish->node);

		require_facts(step, wish);
		if (wish->verb == WISH_CHECK_SESSION && facts->has_lock)
			require(step, SYNOD_IF_CHILDREN_VERSION, wish->lock_node,
			        facts->lock_version);
	}
}

/* ---- all of them ---- */

/* What will be known of the key once WISH is true. */
static struct key_facts
facts_after(const struct wish *wish)
{
	struct key_facts facts = wish->facts;

	facts.is_ahead = true;
	if (wish->verb == WISH_DELETE) {
		facts = (struct key_facts){.is_ahead = true,
		                           .has_delay = facts.has_delay && facts.held_by == 0,
		                           .exists = facts.children > 0,
		                           .children = facts.children};
	} else if (wish->verb <= WISH_UNLOCK) {
		facts.exists = facts.has_data = true;
		facts.flags = wish->flags;
		facts.modified = 0;
	}
	if (wish->verb == WISH_LOCK && facts.held_by == 0) {
		facts.has_lock = true;
		facts.has_delay = wish->shadow != 0;
		facts.held_by = wish->session;
		facts.holder[0] = '\0';
		facts.locks++;
	} else if (wish->verb == WISH_UNLOCK) {
		facts.held_by = 0;
		facts.has_delay = false;
	}
	return facts;
}

static void
tell_later(struct deal *deal, size_t index)
{
	struct wish *wish = &deal->wishes[index];

	if (wish->verb > WISH_DELETE || wish->why[0] != '\0')
		return;
	for (size_t i = index + 1; i < deal->count; i++)
		if (strcmp(deal->wishes[i].key, wish->key) == 0)
			deal->wishes[i].facts = facts_after(wish);
}

struct plan *
plan_new(struct deal *deal)
{
	static void (*const planners[])(struct plan * plan, struct wish * wish) = {
		[WISH_SET] = plan_set,
		[WISH_LOCK] = plan_lock,
		[WISH_UNLOCK] = plan_unlock,
		[WISH_DELETE] = plan_delete,
		[WISH_GET] = plan_get,
		[WISH_GET_OR_NONE] = plan_get,
		[WISH_CHECK_INDEX] = plan_check,
		[WISH_CHECK_SESSION] = plan_check,
		[WISH_CHECK_ABSENT] = plan_check,
	};
	struct plan *plan = check_calloc(1, sizeof *plan);

	plan->deal = deal;
	for (size_t i = 0; i < deal->count; i++) {
		deal->wishes[i].why[0] = '\0';
		planners[deal->wishes[i].verb](plan, &deal->wishes[i]);
		tell_later(deal, i);
	}
	return plan;
}
