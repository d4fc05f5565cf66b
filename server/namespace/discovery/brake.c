/*
 * The brake: children of a service whose owner's time ran out become suspect
 * before they go, and stay when they are too many.
 *
 * A suspect is due twice at most.  Its stat.suspect_ms is the time from its owner's end
 * until then, so that the end itself is expires_ms - suspect_ms: first that of the
 * owner, when it is judged, and if the brake holds it BRAKE_MS, when it goes.  From feature
 * level 3 on, mass_expiry.c or outage.c judges and sets the second time.
 */
#include <stdlib.h>

#include "server/namespace/discovery/brake.h"
#include "server/namespace/discovery/mass_expiry.h"
#include "server/namespace/discovery/outage.h"
#include "server/namespace/discovery/program_drain.h"
#include "server/namespace/history/change.h"
#include "server/namespace/legacy.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"

struct node_life
brake_service_life(const struct namespace *namespace, const struct operation *operation)
{
	uint64_t percent = operation->brake_percent;

	return (struct node_life){
		.kind = NODE_SERVICE,
		.brake_percent = percent > 0 ? percent : BRAKE_PERCENT,
		.brake_mark = level_has(namespace->level, RULE_MASS_EXPIRY_EVENTS) &&
	                      percent == BRAKE_PERCENT,
	};
}

/* ---- becoming suspect ---- */

static bool
is_instance(const struct namespace *namespace, const struct node *parent, const struct node *node)
{
	uint8_t kind = node->stat.kind;

	if (kind == NODE_EPHEMERAL && node->stat.mode == BRAKE_EXEMPT)
		return false;
	return (kind == NODE_EPHEMERAL || kind == NODE_LEASED) &&
	       (parent->stat.kind == NODE_SERVICE || outage_is_instance(namespace, node));
}

bool
brake_spares(const struct namespace *namespace, const struct node *parent, const struct node *node)
{
	return namespace->cause == CAUSE_EXPIRED && is_instance(namespace, parent, node);
}

/* What has become of it is told by a change, but none of its data: the version stays. */
void
brake_suspect(struct namespace *namespace, struct node *node, uint64_t timeout_ms)
{
	uint64_t previous_owner = node->stat.owner;

	CHECK(node->stat.children == 0);
	CHECK(previous_owner != 0);

	node_begin_change(namespace, node);
	node->stat.kind = NODE_SUSPECT;
	node->stat.owner = 0;
	node->stat.suspect_ms = timeout_ms < SUSPECT_MAX_MS ? timeout_ms : SUSPECT_MAX_MS;
	node->stat.expires_ms = due_after(namespace->uptime_ms, node->stat.suspect_ms);
	node->stat.modified = revision_of_command(namespace);
	node->stat.modified_ms = namespace->wall_ms;
	node_set_due(namespace, node);
	node_end_change(namespace, node);
	outage_note_suspect(namespace, node);
	namespace->previous_owner = previous_owner;
	history_append(namespace, CHANGE_MODIFIED, node_path(node), &node->stat, node_data(node));
	namespace->previous_owner = 0;
}

/* ---- judging ---- */

struct brake_verdict {
	struct slice service; /* its path */
	bool holds;           /* below feature level 3 */
	struct mass_expiry event;
	struct outage_verdict outage;
};

static struct brake_verdict *
find_verdict(const struct brake *brake, struct slice service)
{
	for (size_t i = brake->count; i > 0; i--)
		if (slice_equal(brake->verdicts[i - 1].service, service))
			return &brake->verdicts[i - 1];
	return NULL;
}

/* All suspects of one service are judged by how many there were at the first of them: so it does
 * not matter which of them comes first, and their siblings are counted once. */
static int
verdict_on(struct namespace *namespace, struct brake *brake, const struct node *parent,
           struct slice service, struct brake_verdict **verdict)
{
	*verdict = find_verdict(brake, service);
	if (*verdict != NULL)
		return SYNOD_OK;
	ARRAY_RESERVE(brake->verdicts, brake->capacity, brake->count + 1);
	*verdict = &brake->verdicts[brake->count++];
	**verdict = (struct brake_verdict){.service = service};
	return level_has(namespace->level, RULE_MASS_EXPIRY_EVENTS)
	               ? SYNOD_OK
	               : legacy_brake_holds(namespace, parent, &(*verdict)->holds);
}

int
brake_judge(struct namespace *namespace, struct brake *brake, struct slice path,
            struct node *parent, struct node *node, bool *stays)
{
	struct brake_verdict *verdict;
	int error;

	CHECK(node->stat.kind == NODE_SUSPECT);

	error = verdict_on(namespace, brake, parent, path_parent(path), &verdict);
	if (error != SYNOD_OK)
		return error;
	if (outage_applies(namespace, parent))
		error = outage_judge(namespace, &verdict->outage, node, stays);
	else if (level_has(namespace->level, RULE_MASS_EXPIRY_EVENTS))
		error = mass_expiry_judge(namespace, &verdict->event, parent, node, stays);
	else
		*stays = verdict->holds && legacy_keep_suspect(namespace, node);
	if (error == SYNOD_OK && !*stays)
		*stays = program_drain_keep(namespace, node);
	return error;
}

void
brake_fini(struct brake *brake)
{
	free(brake->verdicts);
}
