/*
 * The nodes of a queue's item.  They are children of the queue, and N is the item's number:
 *
 *     item-N         an item that was never claimed
 *     item+data-N    the same item from its first claim until it is acknowledged or taken
 *     item+claim-N   ephemeral: the current claim, whose token is the revision of its creation
 *     item+count-N   empty: the counter of an item that has been claimed and has kept its name
 *
 * An item with an ACL or a lifetime stays at item-N, because a copy would lose them.
 *
 * Each claim after the first creates and deletes a child of the item's counter, which is
 * item+data-N or item+count-N.  The counter's stat then has the number of these claims (`sequence`)
 * and the revision of the last (`children_modified`).  That needs no write permission and no quota.
 */
#ifndef CLIENT_RECIPES_QUEUE_ITEM_H
#define CLIENT_RECIPES_QUEUE_ITEM_H

#include "client/recipes/queue_scan.h"
#include "client/synod.h"
#include "shared/protocol/path.h"

/* In the order of a listing. */
#define ITEM_CLAIM "item+claim-"
#define ITEM_COUNT "item+count-"
#define ITEM_DATA  "item+data-"
#define ITEM       "item-"

/* Longer paths are refused by the calls that they are given to. */
#define ITEM_PATH_SIZE (PATH_SIZE_MAX + 64)

struct queue_item {
	const char *path, *data_path, *claim_path, *count_path;
	const char *source;       /* the node with the data: `path` or `data_path` */
	const char *counter;      /* `data_path` or `count_path`; NULL: it was never claimed */
	const char *tick;         /* the child of `counter` that a claim creates and deletes */
	struct synod_stat listed; /* of `counter`, or else of `source` */
	uint64_t reservation;     /* the revision of queue_item_reserve(); 0: none */
	char storage[];
};

/* Return the number in the child's NAME, or NULL if it does not begin with PREFIX. */
const char *queue_item_number(const char *name, const char *prefix);

/* Describe CANDIDATE of QUEUE.  Free it with free().  NULL if memory ran out. */
struct queue_item *queue_item_new(const char *queue, const struct queue_candidate *candidate);

/* Return the number of the item's claims, including the next. */
uint64_t queue_item_deliveries(const struct queue_item *item);

/* Delete the item unless it is claimed, and return it in result->previous. */
int queue_item_take(struct synod *synod, const struct queue_item *item,
                    const struct synod_call *call, struct synod_result **refusal);

/* Keep other consumers from the item without sending its data, if its source is still NODE.  Set
 * item->reservation to result->revision, and then claim the item or cancel the claim. */
int queue_item_reserve(struct synod *synod, const struct queue_item *item,
                       const struct synod_node *node, const struct synod_call *call,
                       struct synod_result **refusal);

/* Claim the item if its source is still NODE.  result->revision is the token. */
int queue_item_claim(struct synod *synod, const struct queue_item *item,
                     const struct synod_node *node, const struct synod_call *call,
                     struct synod_result **refusal);

/* Remove a reservation, or what a write with an unknown outcome has created, in the background.
 * READ_REVISION, at which its node was read, is not below that of any earlier claim of the handle.
 */
void queue_item_cancel_claim(struct synod *synod, const struct queue_item *item,
                             uint64_t read_revision);

/* Remove item+count-N in the background, unless its item exists. */
void queue_item_remove_counter(struct synod *synod, const struct queue_item *item);

#endif
