/* Reports to the member: progress, rollbacks, and scans of sessions and members. */
#include <stdlib.h>
#include <string.h>

#include "server/executor/internal.h"
#include "server/namespace/level.h"
#include "server/namespace/membership/member.h"
#include "server/namespace/revision.h"
#include "server/namespace/session/silence.h"
#include "server/namespace/settings.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

_Static_assert(SETTING_NAME_MAX == MEMBER_NAME_MAX, "leader_site must be able to name any site");

struct scan_context {
	struct scan_item *item;
	struct namespace *namespace;
};

static void scan_member(void *context, const struct command *recorded);

/* Return the recorded members if they have changed since the last report, else NULL. */
static struct scan_item *
new_members(struct executor *executor)
{
	struct scan_context scan = {.namespace = executor->namespace};

	if (executor->is_down || !records_take_change(executor->namespace))
		return NULL;
	scan.item = check_calloc(1, sizeof *scan.item);
	if (namespace_each_member(executor->namespace, scan_member, &scan) == SYNOD_OK)
		return scan.item;
	free(scan.item); /* the repair of the database loads them again */
	return NULL;
}

/* Return a copy of the configuration if it has changed since the last report, else NULL. */
static struct configuration *
new_configuration(struct executor *executor)
{
	const struct configuration *present;
	struct configuration *copy;

	if (executor->is_down)
		return NULL;
	present = namespace_configuration(executor->namespace);
	if (present->version == executor->reported_version)
		return NULL;
	executor->reported_version = present->version;
	copy = check_malloc(sizeof *copy);
	*copy = *present;
	return copy;
}

void
report_progress(struct executor *executor)
{
	uint64_t applied = executor->is_down ? 0 : namespace_applied(executor->namespace);
	uint64_t offset = executor->is_down ? 0 : namespace_revision_offset(executor->namespace);
	size_t events_size = executor->session_count * sizeof *executor->session_events;
	struct buffer ended_watches = watches_take_ended(executor->watches);
	struct progress_item *item;

	if (applied > executor->floor)
		executor->floor = applied;
	if (applied == executor->reported && !executor->must_report && !executor->done &&
	    ended_watches.size == 0 && executor->reported_lacks_room == executor->lacks_room &&
	    offset <= executor->reported_offset)
		return;
	item = check_calloc(1, sizeof *item + events_size);
	item->item.kind = EXECUTOR_ITEM_PROGRESS;
	item->applied = applied;
	if (!executor->is_down)
		item->hash = namespace_hash(executor->namespace);
	item->highest_applied = executor->floor;
	if (offset > executor->reported_offset)
		executor->reported_offset = offset;
	item->revision_offset = executor->reported_offset;
	item->lacks_room = executor->reported_lacks_room = executor->lacks_room;
	item->uptime_ms = executor->is_down ? 0 : namespace_uptime_ms(executor->namespace);
	item->next_due_ms =
		executor->is_down ? UINT64_MAX : namespace_next_due_ms(executor->namespace);
	item->level = executor->is_down ? 0 : namespace_level(executor->namespace);
	item->safe_level = executor->is_down ? 0 : level_first_safe(executor->namespace);
	item->is_level_held = !executor->is_down && settings_is_level_held(executor->namespace);
	item->is_restricted = !executor->is_down && namespace_is_closed(executor->namespace);
	item->naming = executor->is_down
	                       ? ENSEMBLE_UNNAMED
	                       : namespace_ensemble(executor->namespace, item->ensemble_id);
	if (!executor->is_down)
		memcpy(item->leader_site, settings_leader_site(executor->namespace),
		       sizeof item->leader_site);
	item->configuration = new_configuration(executor);
	item->members = new_members(executor);
	item->done = executor->done;
	item->ended_watches = ended_watches;
	item->checkpoint_slot = executor->checkpoint_slot;
	item->checkpoint = executor->checkpoint;
	item->has_ended_logins = executor->has_ended_logins;
	executor->has_ended_logins = false;
	item->session_count = executor->session_count;
	if (events_size > 0)
		memcpy(item->sessions, executor->session_events, events_size);
	executor->done = NULL;
	executor->session_count = 0;
	executor->reported = applied;
	executor->must_report = false;
	actor_post(executor->options.member, &item->item);
}

void
report_rewound(struct executor *executor)
{
	struct rewound_item *item = check_calloc(1, sizeof *item);

	item->item.kind = EXECUTOR_ITEM_REWOUND;
	item->applied = executor->reported;
	item->generation = executor->generation;
	/* A snapshot may bring a new level, ensemble id and access state, and no write may follow.
	 */
	executor->must_report = !executor->is_down;
	item->configuration = new_configuration(executor);
	actor_post(executor->options.member, &item->item);
}

static void
scan_session(void *context, uint64_t session, uint64_t generation, uint64_t timeout_ms)
{
	struct scan_context *source = context;
	struct scan_item *scan = source->item;
	bool is_lease = namespace_is_lease(source->namespace, session);

	ARRAY_RESERVE(scan->sessions, scan->session_capacity, scan->session_count + 1);
	scan->sessions[scan->session_count++] =
		(struct scan_session){session, generation, timeout_ms, is_lease,
	                              namespace_silent_since_ms(source->namespace, session)};
}

static void
copy_text(char *to, size_t size, struct slice from)
{
	size_t length = from.size < size ? from.size : size - 1;

	if (length > 0)
		memcpy(to, from.bytes, length);
	to[length] = '\0';
}

static bool
has_left(const struct namespace *namespace, uint64_t id)
{
	const struct configuration *configuration = namespace_configuration(namespace);

	return id < configuration->next_id &&
	       configuration_find((struct configuration *)configuration, id) == NULL;
}

static void
scan_member(void *context, const struct command *recorded)
{
	const struct scan_context *scanning = context;
	struct scan_item *scan = scanning->item;
	struct scan_member *member;

	/* Members that have left keep their records, which would crowd out the present ones. */
	if (scan->member_count == MEMBERS_MAX || has_left(scanning->namespace, recorded->member))
		return;
	member = &scan->members[scan->member_count++];
	member->id = recorded->member;
	copy_text(member->name, sizeof member->name, recorded->name);
	copy_text(member->peer_address, sizeof member->peer_address, recorded->peer_address);
	copy_text(member->client_address, sizeof member->client_address, recorded->client_address);
	member->has_disk_id = recorded->disk_id.size == DISK_ID_SIZE;
	if (member->has_disk_id)
		memcpy(member->disk_id, recorded->disk_id.bytes, DISK_ID_SIZE);
}

void
report_scan(struct executor *executor, struct scan_item *item)
{
	int error;

	if (executor->is_down || namespace_applied(executor->namespace) < item->asked_at) {
		scan_free(item); /* the member asks again when the feed restarts */
		return;
	}
	error = namespace_each_session(executor->namespace, scan_session,
	                               &(struct scan_context){item, executor->namespace});
	if (!error)
		error = namespace_each_member(executor->namespace, scan_member,
		                              &(struct scan_context){item, executor->namespace});
	if (error) {
		recover_from_error(executor, error, "cannot read sessions and members");
		scan_free(item); /* as above */
		return;
	}
	item->uptime_ms = namespace_uptime_ms(executor->namespace);
	item->item.kind = EXECUTOR_ITEM_SCAN;
	report_progress(executor);
	actor_post(executor->options.member, &item->item);
}

void
progress_free(struct progress_item *item)
{
	buffer_fini(&item->ended_watches);
	free(item->members);
	free(item->configuration);
	free(item);
}

void
rewound_free(struct rewound_item *item)
{
	free(item->configuration);
	free(item);
}

void
scan_free(struct scan_item *item)
{
	free(item->sessions);
	free(item);
}
