/*
 * Clients give locks data or an ACL, and guests, which never have the delete permission, try to
 * give those nodes a TTL.  No such node may be deleted, or be scheduled for deletion at the end.
 */
#include <stdio.h>
#include <string.h>

#include "server/member/state.h"
#include "tests/sim/workload/living_kv.h"

#define NODE_COUNT 4

static void
format_path(unsigned index, char path[LIVING_PATH])
{
	snprintf(path, LIVING_PATH, KEPT_ROOT "/n%u", index);
}

static void
give_ttl(struct living_client *client, const char *path)
{
	const struct synod_condition exists = {.kind = SYNOD_IF_EXISTS, .number = 1};
	struct ask *ask = ask_new(client, NULL);
	const struct synod_write_options options = {.call = ask_call(ask),
	                                            .kind = SYNOD_TTL,
	                                            .ttl_ms = 1000,
	                                            .conditions = &exists,
	                                            .condition_count = 1};

	ask_made(ask, synod_put(client->host->handle, path, "ttl", 3, &options, NULL));
}

/* The change log omits ACL changes, so a write gives their revision an entry. */
static void
give_content(struct living_client *client, const char *path, bool is_acl)
{
	static const struct synod_acl_entry entry = {SYNOD_ACL_READ | SYNOD_ACL_WRITE |
	                                                     SYNOD_ACL_CREATE | SYNOD_ACL_DELETE,
	                                             "world", "anyone"};
	static const struct synod_acl acl = {&entry, 1};
	static const struct synod_write_options with_acl = {.acl = &acl};
	const struct synod_operation operations[] = {
		{.op = SYNOD_OP_SET, .path = path, .data = is_acl ? NULL : "x", .size = !is_acl},
		{.op = SYNOD_OP_SET_ACL, .path = path, .write = &with_acl},
	};
	const struct synod_transaction transaction = {.then_operations = operations,
	                                              .then_count = is_acl ? 2 : 1};
	struct ask *ask = ask_new(client, NULL);
	const struct synod_write_options options = {.call = ask_call(ask)};

	ask_made(ask, synod_txn(client->host->handle, &transaction, &options, NULL));
}

void
lifetime_act(struct living_client *client)
{
	unsigned index = (unsigned)random_below(&client->random, NODE_COUNT);
	char path[LIVING_PATH];

	format_path(index, path);
	if (guest_name(client->host) == NULL) {
		kv_contend_natively(client, path, 0);
		give_content(client, path, index == 0);
		kv_withdraw_natively(client, path);
	} else if (client->living->closed_revision != 0) {
		give_ttl(client, path);
	}
}

static void
check_changes(struct living *living, const char *path)
{
	bool has_data = false;

	for (size_t i = 0; i < living->chronicle->count; i++) {
		const struct chronicled *change = &living->chronicle->changes[i];

		if (strcmp(change->path, path) != 0)
			continue;
		if (has_data && change->kind == SYNOD_DELETED)
			world_fail(living->world, "lifetime",
			           "%s was deleted with its data at revision %lu", path,
			           (unsigned long)change->revision);
		has_data |= change->data_hash != 0;
	}
}

/* Most runs end before an idle lock is due. */
static bool
check_row(void *context, const struct state_item *item)
{
	const struct node_stat *stat = &item->stat;
	bool is_needed = stat->has_data || stat->acl != 0 || stat->children > 0;

	if (is_needed == (stat->expires_ms != 0))
		world_fail(context, "lifetime", "%.*s %s", (int)item->path.size,
		           (const char *)item->path.bytes,
		           is_needed ? "will be deleted with its data or ACL"
		                     : "is empty, but will never be collected");
	return true;
}

void
check_lifetimes(struct living *living)
{
	struct world *world = living->world;
	char path[LIVING_PATH];

	for (unsigned i = 0; i < NODE_COUNT; i++) {
		format_path(i, path);
		check_changes(living, path);
	}
	for (unsigned i = 0; i < world->options.members; i++) {
		struct host *host = world->hosts[i];
		const struct namespace *namespace =
			host->is_up && !host->is_wiped ? executor_namespace(host->member->executor)
						       : NULL;

		if (namespace == NULL)
			continue;
		world->running = host;
		namespace_each_node((struct namespace *)namespace, slice_of(KEPT_ROOT),
		                    WATCH_CHILDREN, check_row, world);
		world->running = NULL;
	}
}
