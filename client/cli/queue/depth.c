/*
 * Counts the items of a queue.  shared/protocol/recipe_nodes.h has their nodes.
 *
 * The items that were never claimed sort after all other nodes of the queue, so the number of
 * children gives their count without listing them.
 */
#include "client/cli/queue/depth.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "shared/protocol/recipe_nodes.h"

/* The first attempt lists this many children. */
constexpr uint64_t HEAD_CHILDREN = 1000;

static struct slice
name_of(const struct synod_node *child)
{
	const char *slash = strrchr(child->path, '/');

	return slice_of(slash != nullptr ? slash + 1 : child->path);
}

static int
compare_name(const void *name, const void *child)
{
	return slice_compare(slice_of(name), name_of(child));
}

static bool
has_node(const struct synod_result *listing, enum item_node node, struct slice number)
{
	char *name = must_format("%s%.*s", item_prefix(node), (int)number.size, number.bytes);
	bool is_found = bsearch(name, listing->children, listing->child_count,
	                        sizeof *listing->children, compare_name) != nullptr;

	free(name);
	return is_found;
}

/* Count the items in LISTING.  Return false if it has a claim or a counter without its item. */
static bool
count_listed(const struct synod_result *listing, struct queue_depth *depth)
{
	uint64_t items = 0, delivered = 0;
	bool is_matched = true;

	*depth = (struct queue_depth){};
	for (size_t i = 0; i < listing->child_count; i++) {
		const struct synod_node *child = &listing->children[i];
		enum item_node node;
		struct slice number;

		if (!item_parse_name(name_of(child), &node, &number))
			continue;
		if (node == ITEM_NEW || node == ITEM_DATA) {
			items++;
			delivered += node == ITEM_DATA;
		} else if (!has_node(listing, ITEM_DATA, number) &&
		           !has_node(listing, ITEM_NEW, number)) {
			is_matched = false;
		} else if (node == ITEM_COUNT) {
			delivered++;
		} else if (child->stat.owner != 0) {
			depth->claimed++;
		} else {
			depth->paused++;
		}
	}
	depth->waiting = items - depth->claimed - depth->paused;
	depth->returned = delivered > depth->claimed ? delivered - depth->claimed : 0;
	return is_matched;
}

/* HEAD has the first children, and TAIL any that follow the items.  Return false if the others may
 * be anything but items that were never claimed. */
static bool
count_ends(const struct synod_result *head, const struct synod_result *tail,
           struct queue_depth *depth)
{
	enum item_node node;
	struct slice number;

	if (head->error != SYNOD_OK || tail->error != SYNOD_OK)
		return false;
	if (!head->more) {
		count_listed(head, depth);
		return true;
	}
	if (tail->child_count > 0 || tail->more || head->child_count == 0 ||
	    !item_parse_name(name_of(&head->children[head->child_count - 1]), &node, &number) ||
	    node != ITEM_NEW || !count_listed(head, depth))
		return false;
	depth->waiting += head->node.stat.children - head->child_count;
	return true;
}

int
queue_depth_read(const struct cli *cli, const char *path, struct queue_depth *depth)
{
	const struct synod_read_options head = {.with_stat = true, .limit = HEAD_CHILDREN};
	const struct synod_read_options tail = {.after = "item-~", .limit = 1};
	const struct synod_operation lists[] = {{.op = SYNOD_OP_LIST, .path = path, .read = &head},
	                                        {.op = SYNOD_OP_LIST, .path = path, .read = &tail}};
	const struct synod_transaction ends = {.then_operations = lists, .then_count = 2};
	struct synod_result *result = nullptr;
	int error = synod_read_txn(cli->synod, &ends, nullptr, &result), code = 0;

	*depth = (struct queue_depth){};
	if (error == SYNOD_OK && !count_ends(&result->results[0], &result->results[1], depth)) {
		synod_result_free(result);
		error = synod_list(cli->synod, path,
		                   &(struct synod_read_options){.with_stat = true}, &result);
		*depth = (struct queue_depth){};
		if (error == SYNOD_OK)
			count_listed(result, depth);
	}
	if (error == SYNOD_OK || error == SYNOD_NOT_FOUND)
		depth->revision = result->revision;
	else
		code = cli_fail(cli, path, error, result);
	synod_result_free(result);
	return code;
}
