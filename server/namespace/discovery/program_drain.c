/* Carries an operator's drain over to the next process; program_drain.h has the rules. */
#include "server/namespace/discovery/program_drain.h"

#include "server/namespace/discovery/discovery.h"
#include "server/namespace/discovery/record_scan.h"
#include "server/namespace/lifetime.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/json_span.h"

#define RECORD_SIZE_MAX (64U << 10) /* resolvers ignore larger records */
#define UNDRAINED_STATE "undrained_state"

static bool
has_operators_drain(const struct namespace *namespace, struct slice path, struct slice text)
{
	return level_has(namespace->level, RULE_DRAINS_SURVIVE_CRASHES) &&
	       check_is_record_path(path) && text.size <= RECORD_SIZE_MAX &&
	       json_span_has(text, "state", "draining") &&
	       json_span_string(text, UNDRAINED_STATE).bytes != NULL;
}

static bool
is_drained(const struct namespace *namespace, const struct node *node)
{
	return has_operators_drain(namespace, node_path(node), node_data(node));
}

/* ---- the next process ---- */

static bool
is_same_instance(struct slice a, struct slice b)
{
	return slice_equal(json_span_member(a, "address"), json_span_member(b, "address")) &&
	       slice_equal(json_span_member(a, "port"), json_span_member(b, "port"));
}

/* Write the record TEXT with a drain to MERGED, and return whether it fits. */
static bool
merge(struct buffer *merged, struct slice text, struct slice reason)
{
	struct slice state = json_span_member(text, "state");
	const struct json_change changes[] = {
		{"state", slice_of("\"draining\"")},
		{UNDRAINED_STATE, state.bytes != NULL ? state : slice_of("\"passing\"")},
		{"maintenance", reason},
	};

	buffer_clear(merged);
	json_span_change(merged, text, changes, sizeof changes / sizeof changes[0]);
	CHECK(!merged->failed);
	return merged->size <= RECORD_SIZE_MAX;
}

void
program_drain_inherit(const struct namespace *namespace, const struct node *node,
                      struct slice *data, struct buffer *merged)
{
	struct slice old = node_data(node);
	bool was_of_program = node->stat.kind == NODE_EPHEMERAL || node->stat.kind == NODE_SUSPECT;

	if (!was_of_program || node->stat.owner == namespace->session ||
	    !is_drained(namespace, node))
		return;
	if (data->size > RECORD_SIZE_MAX || !json_span_is_object(*data) ||
	    record_scan_is_draining(*data) || !is_same_instance(old, *data))
		return;
	if (merge(merged, *data, json_span_member(old, "maintenance")) ||
	    merge(merged, *data, (struct slice){NULL, 0}))
		*data = buffer_slice(merged);
}

/* ---- suspects ---- */

bool
program_drain_keep(struct namespace *namespace, struct node *suspect)
{
	if (suspect->stat.suspect_ms == DRAINED_SUSPECT_MS || !is_drained(namespace, suspect))
		return false;
	node_begin_change(namespace, suspect);
	suspect->stat.suspect_ms = DRAINED_SUSPECT_MS;
	suspect->stat.expires_ms = due_after(namespace->uptime_ms, DRAINED_SUSPECT_MS);
	node_set_due(namespace, suspect);
	node_end_change(namespace, suspect);
	return true;
}

void
program_drain_note_write(struct namespace *namespace, struct slice path, struct slice old,
                         struct slice data)
{
	if (!has_operators_drain(namespace, path, old) ||
	    has_operators_drain(namespace, path, data))
		return;
	pack_string(&namespace->discovery.undrained, path);
	CHECK(!namespace->discovery.undrained.failed);
}

/* The write may have been undone since it was noted. */
static int
settle_write(struct namespace *namespace, struct slice path)
{
	struct node *node;
	int error = node_find(namespace, path, &node);

	if (error != SYNOD_OK || node == NULL || node->stat.kind != NODE_SUSPECT ||
	    node->stat.modified != revision_of_command(namespace) || is_drained(namespace, node))
		return error;
	return discovery_expire(namespace, path);
}

int
program_drain_settle(struct namespace *namespace)
{
	struct cursor paths;
	int error = SYNOD_OK;

	cursor_init(&paths, buffer_slice(&namespace->discovery.undrained));
	while (error == SYNOD_OK && paths.at < paths.end) {
		error = nodes_trim(namespace);
		if (error == SYNOD_OK)
			error = settle_write(namespace, cursor_string(&paths));
	}
	buffer_clear(&namespace->discovery.undrained);
	return error;
}
