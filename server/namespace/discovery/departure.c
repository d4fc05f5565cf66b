/* Marks who has deleted an instance's record; departure.h has the rules. */
#include "server/namespace/discovery/departure.h"

#include "server/namespace/state.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/json_span.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/path.h"

static bool
is_record_of_program(const struct namespace *namespace, const struct node *node)
{
	return level_has(namespace->level, RULE_DEREGISTRATION_CAUSE) &&
	       node->stat.kind == NODE_EPHEMERAL && check_is_record_path(node_path(node));
}

bool
departure_is_deregistration(const struct namespace *namespace, const struct operation *operation,
                            const struct node *node)
{
	struct cursor conditions = operation->conditions;

	if (!is_record_of_program(namespace, node) || node->stat.owner != namespace->session)
		return false;
	for (uint32_t i = 0; i < operation->condition_count; i++) {
		struct condition condition;

		condition_next(&conditions, &condition);
		if (condition.kind == CONDITION_OWNER)
			return true;
	}
	return false;
}

static bool
is_leaving(struct slice record)
{
	return slice_equal(json_span_member(json_span_member(record, "sharing"), "leaving"),
	                   slice_of("true"));
}

int
departure_cancel(struct namespace *namespace, struct node *node)
{
	struct buffer sharing = BUFFER_EMPTY, record = BUFFER_EMPTY;
	int error;

	if (namespace->cause != CAUSE_REQUEST || !is_record_of_program(namespace, node) ||
	    !is_leaving(node_data(node)))
		return SYNOD_OK;
	json_span_change(&sharing, json_span_member(node_data(node), "sharing"),
	                 &(struct json_change){.name = "leaving"}, 1);
	json_span_change(&record, node_data(node),
	                 &(struct json_change){"sharing", buffer_slice(&sharing)}, 1);
	CHECK(!sharing.failed && !record.failed);
	error = node_write(namespace, node, stored_verbatim(buffer_slice(&record)));
	buffer_fini(&sharing);
	buffer_fini(&record);
	return error;
}

static bool
gather_leaving(void *paths, const struct state_item *item)
{
	if (item->stat.kind == NODE_EPHEMERAL && is_leaving(item->data))
		pack_string(paths, item->path);
	return true;
}

int
departure_cancel_below(struct namespace *namespace, struct slice path)
{
	struct buffer paths = BUFFER_EMPTY;
	struct cursor cursor;
	int error;

	if (!level_has(namespace->level, RULE_TOMBSTONES_END_HANDOVERS) ||
	    !path_is_within(path, slice_of(SERVICES_PATH)) || path_depth(path) > 2)
		return SYNOD_OK;
	error = namespace_each_node(namespace, path, WATCH_SUBTREE, gather_leaving, &paths);
	CHECK(!paths.failed);
	cursor_init(&cursor, buffer_slice(&paths));
	while (error == SYNOD_OK && cursor.at < cursor.end) {
		struct node *node;

		error = node_find(namespace, cursor_string(&cursor), &node);
		if (error == SYNOD_OK)
			error = departure_cancel(namespace, node);
	}
	buffer_fini(&paths);
	return error;
}
