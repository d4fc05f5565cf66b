/*
 * Checks counters, queues and barriers, from feature level 8 on.  Clients also change the nodes of
 * a queue directly, as libraries of 0.9.0 do, and the first free item is computed from those nodes.
 */
#include <inttypes.h>
#include <stdio.h>

#include "shared/base/error.h"
#include "shared/protocol/recipe_nodes.h"
#include "tests/property/generate.h"

#define QUEUE     "/recipes/queue"
#define COUNTER   "/recipes/counter"
#define OLD_QUEUE "/recipes/old-queue"
#define RUN       "/recipes/run"
#define BARRIER   RUN "/barrier"
#define ITEMS     4

#define PATH_SIZE 64

struct item_view {
	struct node_view nodes[ITEM_NODES];
};

static struct slice
path_of(char path[PATH_SIZE], enum item_node node, unsigned number)
{
	snprintf(path, PATH_SIZE, QUEUE "/%s%u", item_prefix(node), number);
	return slice_of(path);
}

static void
inspect(const struct driver *driver, struct slice path, struct node_view *view)
{
	const struct group_member *member = &driver->group.members[0];

	member->ops->inspect(member->replica, path, view);
}

static void
inspect_items(const struct driver *driver, struct item_view items[ITEMS])
{
	char path[PATH_SIZE];

	for (unsigned i = 0; i < ITEMS; i++)
		for (enum item_node node = ITEM_CLAIM; node < ITEM_NODES; node++)
			inspect(driver, path_of(path, node, i), &items[i].nodes[node]);
}

static const struct node_view *
source_of(const struct item_view *item)
{
	return &item->nodes[item->nodes[ITEM_DATA].exists ? ITEM_DATA : ITEM_NEW];
}

/* Return ITEMS if none is free. */
static unsigned
first_free(const struct item_view items[ITEMS])
{
	unsigned returned = ITEMS, fresh = ITEMS;
	uint64_t place = UINT64_MAX;

	for (unsigned i = 0; i < ITEMS; i++) {
		const struct node_view *nodes = items[i].nodes;
		const struct node_view *counter =
			&nodes[nodes[ITEM_DATA].exists ? ITEM_DATA : ITEM_COUNT];
		uint64_t own = counter->stat.cversion > 0 ? counter->children_modified : 0;

		if (nodes[ITEM_CLAIM].exists || !source_of(&items[i])->exists)
			continue;
		if (!counter->exists && fresh == ITEMS)
			fresh = i;
		if (counter->exists && own < place) {
			returned = i;
			place = own;
		}
	}
	return fresh < ITEMS && items[fresh].nodes[ITEM_NEW].created < place ? fresh : returned;
}

static bool
is_delivered(const struct driver *driver, uint8_t op, const struct item_view *before,
             const struct item_view *after)
{
	if (op == OP_TAKE)
		return source_of(after)->created != source_of(before)->created ||
		       after->nodes[ITEM_DATA].exists != before->nodes[ITEM_DATA].exists;
	return after->nodes[ITEM_CLAIM].created == driver->revision &&
	       after->nodes[ITEM_CLAIM].owner == driver->client->session &&
	       !before->nodes[ITEM_CLAIM].exists && source_of(after)->exists &&
	       source_of(after)->value == source_of(before)->value;
}

static void
consume(struct driver *driver, uint8_t op)
{
	const struct operation request = {.op = op,
	                                  .path = slice_of(QUEUE),
	                                  .level = ONE_OF(driver->choice, 0, LEVEL_NEWEST)};
	struct item_view before[ITEMS], after[ITEMS];
	unsigned expected;
	int error;

	driver_open_session(driver);
	inspect_items(driver, before);
	error = driver_send_operation(driver, &request).error;
	inspect_items(driver, after);
	expected = error == SYNOD_OK ? first_free(before) : ITEMS;
	for (unsigned i = 0; i < ITEMS; i++)
		if (is_delivered(driver, op, &before[i], &after[i]) != (i == expected))
			property_fail("queue", "%s has %s item %u", op_name(op),
			              i == expected ? "not delivered" : "delivered", i);
}

static bool
has_ended(const struct operation *end, const struct item_view *before,
          const struct item_view *after)
{
	const struct node_view *nodes = before->nodes, *pause = &after->nodes[ITEM_CLAIM];
	enum item_node source = nodes[ITEM_DATA].exists ? ITEM_DATA : ITEM_NEW;

	if (end->op == OP_ACK)
		return !pause->exists && !after->nodes[source].exists &&
		       (source == ITEM_DATA
		                ? after->nodes[ITEM_NEW].exists == nodes[ITEM_NEW].exists
		                : !after->nodes[ITEM_COUNT].exists);
	return source_of(after)->created == source_of(before)->created &&
	       (!pause->exists || (pause->kind == NODE_TTL && !end->is_unseen));
}

/* Send ACK or NACK, or a PUT with the claim as its guard. */
static void
use_claim(struct driver *driver, uint8_t op)
{
	struct item_view before[ITEMS], after[ITEMS];
	unsigned number = choose(driver->choice, ITEMS);
	struct operation operation = {.op = op, .is_unseen = one_in(driver->choice, 4)};
	struct condition guard = {.kind = CONDITION_TOKEN, .relation = RELATION_EQUAL};
	struct buffer body = BUFFER_EMPTY;
	char path[PATH_SIZE];

	driver_open_session(driver);
	inspect_items(driver, before);
	for (unsigned i = 0; i < ITEMS && !before[number].nodes[ITEM_CLAIM].exists; i++)
		number = (number + 1) % ITEMS;
	const struct node_view *claim = &before[number].nodes[ITEM_CLAIM];

	guard.path = path_of(path, ITEM_NEW, number);
	guard.number = operation.token = claim->created + one_in(driver->choice, 4);
	operation.path = op == OP_PUT ? slice_of(QUEUE "/result") : guard.path;
	operation.condition_count = op == OP_PUT;
	operation_encode(&body, &operation, &guard);
	int error = driver_send(driver, op, &body).error;
	bool is_current = claim->exists && claim->kind == NODE_EPHEMERAL &&
	                  claim->created == guard.number &&
	                  level_has(driver->level, RULE_CLAIM_GUARDS);

	inspect_items(driver, after);
	if (is_current ? error == SYNOD_FENCED && op != OP_PUT : error == SYNOD_OK)
		property_fail("queue", "%s has misjudged the claim on item %u", op_name(op),
		              number);
	if (error == SYNOD_OK && op != OP_PUT &&
	    !has_ended(&operation, &before[number], &after[number]))
		property_fail("queue", "%s has left wrong nodes of item %u", op_name(op), number);
}

static void
add(struct driver *driver, int64_t *sum)
{
	int64_t delta = (int64_t)ONE_OF(driver->choice, 1, 10, UINT64_MAX, INT64_MAX);
	const struct operation operation = {
		.op = OP_ADD, .path = slice_of(COUNTER), .delta = (uint64_t)delta};
	char text[COUNTER_TEXT_SIZE];
	struct node_view view;

	if (driver_send_operation(driver, &operation).error == SYNOD_OK &&
	    __builtin_add_overflow(*sum, delta, sum))
		property_fail("counter", "an addition has overflowed");
	inspect(driver, operation.path, &view);
	if (view.exists ? view.value != value_digest(counter_format(*sum, text)) : *sum != 0)
		property_fail("counter", "it is not the sum of the successful additions");
}

static void
change_item(struct driver *driver, uint8_t op)
{
	struct choice *choice = driver->choice;
	enum item_node node = one_in(choice, 3) ? choose(choice, ITEM_NODES)
	                      : op == OP_DELETE ? ITEM_CLAIM
	                                        : ITEM_NEW;
	char path[PATH_SIZE];
	struct operation operation = {.op = op, .path = path_of(path, node, choose(choice, ITEMS))};

	if (op == OP_CREATE) {
		operation.flags = OP_PARENTS;
		operation.kind = one_in(choice, 4) ? NODE_EPHEMERAL : NODE_PERSISTENT;
		operation.data = generate_bytes(driver, ONE_OF(choice, 0, 1, 2, 100));
	}
	driver_send_operation(driver, &operation);
}

/* With IS_UNDONE, the transaction fails after it has deleted the queue. */
static void
delete_queue(struct driver *driver, bool is_undone)
{
	const struct operation deletion = {
		.op = OP_DELETE, .flags = OP_RECURSIVE, .path = slice_of(QUEUE)};
	struct buffer body = BUFFER_EMPTY;

	pack_array(&body, 3);
	pack_array(&body, 0);
	pack_array(&body, is_undone ? 2 : 1);
	for (unsigned i = 0; i < (is_undone ? 2 : 1); i++) {
		pack_array(&body, 2);
		pack_u64(&body, OP_DELETE);
		operation_encode(&body, &deletion, NULL);
	}
	pack_array(&body, 0);
	driver_send(driver, OP_TXN, &body);
}

void
act_recipe(struct driver *driver, int64_t *sum)
{
	struct choice *choice = driver->choice;

	driver->client = &driver->clients[one_in(choice, 4) ? choose(choice, CLIENTS) : 0];
	driver->space = COMMAND_SPACE_AMPLE;
	switch (choose(choice, 14)) {
	case 0: add(driver, sum); break;
	case 1: consume(driver, OP_TAKE); break;
	case 2:
	case 3:
	case 4: consume(driver, OP_CLAIM); break;
	case 5:
	case 6:
	case 7: change_item(driver, OP_CREATE); break;
	case 12:
	case 13:
		use_claim(driver,
		          level_has_op(driver->level, OP_ACK)
		                  ? (uint8_t)ONE_OF(choice, OP_PUT, OP_ACK, OP_NACK, OP_NACK)
		                  : OP_PUT);
		break;
	default:
		if (one_in(choice, 8))
			delete_queue(driver, one_in(choice, 2));
		else if (one_in(choice, 16))
			act_end_owner(driver);
		else
			change_item(driver, OP_DELETE);
	}
}

void
act_old_queue(struct driver *driver)
{
	const uint64_t first = ONE_OF(driver->choice, 9'999'999'999, 99'999'999'999);
	const struct operation queue = {.op = OP_CREATE,
	                                .flags = OP_PARENTS,
	                                .path = slice_of(OLD_QUEUE),
	                                .sequence_min = first};
	const struct operation item = {
		.op = OP_CREATE, .flags = OP_SEQUENTIAL, .path = slice_of(OLD_QUEUE "/item-")};
	const struct operation take = {.op = OP_TAKE, .path = queue.path};
	const struct operation *const steps[] = {&queue, &item, &item, &take};
	struct node_view second;

	driver->client = &driver->clients[0];
	for (size_t i = 0; i < COUNT_OF(steps); i++)
		if (driver_send_operation(driver, steps[i]).error != SYNOD_OK)
			return;
	inspect(driver,
	        slice_of(first < 10'000'000'000 ? OLD_QUEUE "/item-a10000000000"
	                                        : OLD_QUEUE "/item-b100000000000"),
	        &second);
	if (!second.exists && level_has(driver->level, RULE_SORTED_ITEM_NAMES))
		property_fail("queue", "the item after number %" PRIu64 " was taken before it",
		              first);
}

void
act_barrier(struct driver *driver)
{
	const struct operation ready = {.op = OP_CREATE,
	                                .path = slice_of(BARRIER "/" BARRIER_READY)};
	struct operation enter = {.op = OP_CREATE, .flags = OP_PARENTS, .kind = NODE_EPHEMERAL};
	char path[PATH_SIZE];

	driver->client = &driver->clients[0];
	driver_open_session(driver);
	snprintf(path, sizeof path, BARRIER "/" BARRIER_PARTICIPANT "%016" PRIx64,
	         driver->client->session);
	enter.path = slice_of(path);
	if (driver_send_operation(driver, &enter).error != SYNOD_OK)
		return;
	if (one_in(driver->choice, 2))
		driver_send_operation(driver, &ready);
	if (one_in(driver->choice, 2))
		driver_send_operation(driver,
		                      &(struct operation){.op = OP_DELETE, .path = enter.path});
	driver_propose(driver, (struct command){.type = COMMAND_EXPIRE,
	                                        .session = driver->client->session,
	                                        .generation = driver->client->generation,
	                                        .ballot = driver->ballot});
}

void
check_barrier_is_collected(const struct driver *driver)
{
	struct node_view run;

	inspect(driver, slice_of(RUN), &run);
	if (run.exists && level_has(driver->level, RULE_AUTOMATIC_BARRIERS))
		property_fail("barrier", "its nodes remain after its participant has gone");
}
