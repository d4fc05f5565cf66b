/*
 * The stored forms of counters, queues and barriers, which members and clients share.
 *
 * An item's nodes are children of its queue, and N is the item's number:
 *
 *     item-N         an item that was never claimed
 *     item+data-N    the same item from its first claim until it is acknowledged or taken
 *     item+claim-N   ephemeral: the current claim, whose token is the revision of its creation;
 *                    with a TTL instead: the pause after a NACK
 *     item+count-N   empty: the counter of an item that has been claimed and has kept its name
 *
 * Items are in the order of their names.  So from feature level 9 on, a number of more than ten
 * digits follows a letter for its length: item-9999999999 precedes item-a10000000000.
 *
 * An item with an ACL or a lifetime stays at item-N, because a copy would lose them.
 *
 * Each claim after the first creates and deletes a child of the item's counter, which is
 * item+data-N or item+count-N.  The counter's stat then has the number of these claims (`sequence`)
 * and the revision of the last (`children_modified`).  That needs no write permission and no quota.
 */
#ifndef SHARED_PROTOCOL_RECIPE_NODES_H
#define SHARED_PROTOCOL_RECIPE_NODES_H

#include <stdbool.h>
#include <stdint.h>

#include "shared/base/buffer.h"

/* In the order of a listing. */
enum item_node {
	ITEM_CLAIM,
	ITEM_COUNT,
	ITEM_DATA,
	ITEM_NEW,
	ITEM_NODES,
};

/* When a consumer that has got no item should ask again.  These go over the wire. */
enum queue_retry {
	QUEUE_RETRY_ON_ITEM,   /* when an item is created, or a claim ends and its item stays */
	QUEUE_RETRY_ON_CHANGE, /* after any change of an item's nodes */
	QUEUE_RETRY_NOW,
};

/* Return what precedes the number in the name of NODE. */
const char *item_prefix(enum item_node node);

/* Return false if NAME is not that of an item's node. */
bool item_parse_name(struct slice name, enum item_node *node, struct slice *number);

/* Set PATH to that of NODE, and return it.  It ends with a NUL, unless the buffer has failed. */
struct slice item_path(struct buffer *path, struct slice queue, enum item_node node,
                       struct slice number);

/* The children of a barrier.  A participant's name ends with its session, in 16 hex digits. */
#define BARRIER_PARTICIPANT  "in-"
#define BARRIER_READY        "ready"

#define COUNTER_TEXT_SIZE    24
#define COUNTER_NOT_A_NUMBER "the node's data is not a 64-bit decimal number"

/* Return DATA without the white space around it, such as the newline of `echo`. */
struct slice counter_trim(struct slice data);

/* Parse decimal digits with an optional '-'.  Absent DATA is 0. */
bool counter_parse(struct slice data, int64_t *value);
struct slice counter_format(int64_t value, char text[COUNTER_TEXT_SIZE]);

#endif
