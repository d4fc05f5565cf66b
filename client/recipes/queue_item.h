/*
 * The nodes of a queue's item.  They are children of the queue, and N is the item's number:
 *
 *     item-N         an item that was never claimed
 *     item+data-N    the same item from its first claim until it is acknowledged or taken
 *     item+claim-N   ephemeral: the current claim, whose token is the revision of its creation
 *
 * Libraries before 0.4.0 list only the names after "item-", so they never take a claimed item.
 * But an item with an ACL or a lifetime stays at item-N, because a copy would lose them.
 */
#ifndef CLIENT_RECIPES_QUEUE_ITEM_H
#define CLIENT_RECIPES_QUEUE_ITEM_H

#include "client/synod.h"
#include "shared/protocol/path.h"

/* In the order of a listing. */
#define ITEM_CLAIM "item+claim-"
#define ITEM_DATA  "item+data-"
#define ITEM       "item-"

/* Longer paths are refused by the calls that they are given to. */
#define ITEM_PATH_SIZE (PATH_SIZE_MAX + 64)

struct queue_item {
	const char *path, *data_path, *claim_path;
	const char *source; /* the node with the data: `path` or `data_path` */
	char storage[];
};

/* Return whether a child in a queue's LISTING is an item without a claim. */
bool queue_item_is_available(const struct synod_result *listing, size_t index);

/* Describe the available child NAME of QUEUE.  Free it with free().  NULL if memory ran out. */
struct queue_item *queue_item_new(const char *queue, const char *name);

/* Delete the item unless it is claimed, and return it in result->previous. */
int queue_item_take(struct synod *synod, const struct queue_item *item,
                    const struct synod_call *call, struct synod_result **refusal);

/* Claim the item if its source is still NODE.  result->revision is the token. */
int queue_item_claim(struct synod *synod, const struct queue_item *item,
                     const struct synod_node *node, const struct synod_call *call,
                     struct synod_result **refusal);

/* Remove what a queue_item_claim() with an unknown outcome may have created, in the background.
 * READ_REVISION, at which its node was read, is not below that of any earlier claim of the handle.
 */
void queue_item_cancel_claim(struct synod *synod, const struct queue_item *item,
                             uint64_t read_revision);

#endif
