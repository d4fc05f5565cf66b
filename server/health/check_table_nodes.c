/* Attaches definitions and TTL markers, the nodes below /synod/checks, to the table's checks. */
#include <stdlib.h>
#include <string.h>

#include "server/health/address_rules.h"
#include "server/health/assignment.h"
#include "server/health/check_table.h"
#include "server/health/target.h"
#include "shared/base/check.h"
#include "shared/protocol/check_nodes.h"

#define LIMIT_REFRESH_MS 1000

void
check_table_invalidate(struct check_table *table, struct tracked_instance *instance,
                       uint64_t revision)
{
	if (revision > instance->nodes_revision)
		instance->nodes_revision = revision;
	if (!instance->is_queued)
		TAILQ_INSERT_TAIL(&table->unread, instance, unread_link);
	instance->is_queued = true;
}

struct tracked_instance *
check_table_next_unread(struct check_table *table)
{
	struct tracked_instance *instance = TAILQ_FIRST(&table->unread);

	if (instance != NULL) {
		TAILQ_REMOVE(&table->unread, instance, unread_link);
		instance->is_queued = false;
	}
	return instance;
}

void
check_table_drop_node(struct check_table *table, struct tracked_check *check)
{
	bool was_defined =
		check->node == CHECK_NODE_PRESENT && check_kind_is_probe(check->stored.kind);

	check->node = CHECK_NODE_UNKNOWN;
	if (!was_defined)
		return;
	assignment_release(table, check);
	hash_map_remove(&table->definitions, &check->by_key);
	free(check->definition);
	free(check->origin_host);
	free(check->origin_member);
	check->definition = NULL;
	check->origin_host = check->origin_member = NULL;
	check->is_pinned = check->has_reached_host = false;
}

static char *
copy_text(struct slice text)
{
	char *copy = check_calloc(1, text.size + 1);

	if (text.size > 0)
		memcpy(copy, text.bytes, text.size);
	return copy;
}

static void
read_definition(struct tracked_check *check, struct slice data)
{
	struct synod_check_definition *definition;
	char why[INSTANCE_WHY_SIZE];
	struct check_node node;
	struct http_url url;

	if (!check_node_decode(data, &node) ||
	    check_definition_decode(node.content, &definition, why) != SYNOD_OK)
		return;
	if (definition->kind != check->stored.kind || target_parse(definition, &url) != NULL) {
		free(definition);
		return;
	}
	check->definition = definition;
	check->origin_host = copy_text(node.host);
	check->origin_member = node.member.size > 0 ? copy_text(node.member) : NULL;
	check->is_pinned = node.member.size > 0 && address_rules_means_origin(url.address.host);
}

static void
put_definition(struct check_table *table, struct tracked_check *check,
               const struct synod_node *node)
{
	read_definition(check, (struct slice){node->data, node->size});
	check->interval_ms =
		check->definition != NULL ? check->definition->interval_ms : CHECK_INTERVAL_MS;
	if (check->interval_ms < table->interval_min_ms)
		check->interval_ms = table->interval_min_ms;
	if (check->interval_ms < table->shortest_period_ms)
		table->shortest_period_ms = check->interval_ms;
	hash_map_insert(&table->definitions, &check->by_key,
	                hash_integer(check->hash ^ hash_integer(node->stat.modified)));
}

static void
put_node(struct check_table *table, struct tracked_check *check, const struct synod_node *node)
{
	if (node != NULL && check->node == CHECK_NODE_PRESENT &&
	    check->node_modified == node->stat.modified)
		return;
	if (node == NULL && check->node != CHECK_NODE_MISSING)
		check->expiry_ms = table->uptime_ms + check_result_extra_ttl_ms(&check->stored);
	check_table_drop_node(table, check);
	check->node = node != NULL ? CHECK_NODE_PRESENT : CHECK_NODE_MISSING;
	if (node != NULL) {
		check->node_created = node->stat.created;
		check->node_modified = node->stat.modified;
		if (check_kind_is_probe(check->stored.kind))
			put_definition(table, check, node);
	}
	check_table_touch_service(table, check->instance->service);
	assignment_update(table, check);
}

void
check_table_put_nodes(struct check_table *table, struct tracked_instance *instance,
                      uint64_t revision, const struct synod_node *nodes, size_t count)
{
	if (revision < instance->nodes_revision) {
		check_table_invalidate(table, instance, revision);
		return;
	}
	instance->nodes_revision = revision;
	for (struct tracked_check *check = LIST_FIRST(&instance->checks); check != NULL;
	     check = LIST_NEXT(check, link)) {
		bool is_ttl = check->stored.kind == SYNOD_CHECK_TTL;
		const struct synod_node *node = NULL;

		for (size_t i = 0; i < count; i++)
			if (strcmp(nodes[i].path, check->node_name) == 0 &&
			    (!is_ttl || nodes[i].stat.owner == check->stored.lease))
				node = &nodes[i];
		put_node(table, check, node);
	}
}

/* ---- checks_max ---- */

static int
compare_revisions(const void *one, const void *other)
{
	uint64_t a = *(const uint64_t *)one, b = *(const uint64_t *)other;

	return (a > b) - (a < b);
}

/* The oldest definitions run, so all members agree, and a new check never displaces one. */
static uint64_t
last_allowed_revision(const struct check_table *table)
{
	uint64_t *revisions = check_calloc(table->definitions.count, sizeof *revisions), revision;
	size_t count = 0;

	HASH_MAP_EACH (entry, &table->definitions)
		revisions[count++] = HASH_ITEM(entry, struct tracked_check, by_key)->node_created;
	qsort(revisions, count, sizeof *revisions, compare_revisions);
	revision = revisions[table->checks_max] - 1;
	free(revisions);
	return revision;
}

const char *
check_table_refusal(struct check_table *table, const struct tracked_check *check)
{
	if (check->definition == NULL)
		return "the check cannot be run: its definition is invalid; register it again";
	if (table->definitions.count <= table->checks_max)
		return NULL;
	if (table->now_ms >= table->limit_due_ms) {
		table->limit_due_ms = table->now_ms + LIMIT_REFRESH_MS;
		table->limit_revision = last_allowed_revision(table);
	}
	return check->node_created > table->limit_revision
	               ? "the check is not run: the ensemble has more checks than checks_max"
	               : NULL;
}
