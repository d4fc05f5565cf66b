/*
 * QUEUE watches: the consumers that wait for an item of a queue, and their turns.
 *
 * Such a watch is always live and gets no changes.  A turn is an empty STATE, because unlike
 * CHANGES it may repeat a revision.  Turns follow from the present state: whatever may have freed
 * an item only schedules a check, which counts the free items in the queue's index.
 *
 * A check gives one turn for each new free item, to the watches that have had none for longest and
 * whose users may see a free item.  While any item is free, rounds repeat its turn.  If the same
 * item stays first, each round reaches more watches, and once it reaches all, rounds become rarer.
 */
#ifndef SERVER_WATCH_WAITERS_H
#define SERVER_WATCH_WAITERS_H

#include "server/watch/table.h"

/* WATCH is being added to TABLE, or removed from it. */
void waiters_join(struct watch_table *table, struct watch *watch);
void waiters_leave(struct watch_table *table, struct watch *watch);

/* CHANGE has been applied. */
void waiters_on_change(struct watch_table *table, const struct change *change);

/* Items or permissions of the queue of WATCH may have changed without waiters_on_change(). */
void waiters_recheck(struct watch_table *table, const struct watch *watch);

bool waiters_need_check(const struct watches *watches);

/* Make a bounded number of the checks that are due.  Returns SYNOD_OK, or a fault. */
int waiters_check(struct watches *watches, struct namespace *namespace);

#endif
