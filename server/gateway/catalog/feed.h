/*
 * Feeds a builder from the member: lists the records and the access rules, and then watches them
 * from the revision of the first listing.  Unlike a watch's initial state, that has no size limit.
 *
 * A feed belongs to the thread that dispatches its handle.  After an error it does nothing more.
 */
#ifndef SERVER_GATEWAY_CATALOG_FEED_H
#define SERVER_GATEWAY_CATALOG_FEED_H

#include "server/gateway/catalog/builder.h"

struct catalog_feed;

struct catalog_feed *catalog_feed_open(struct synod *synod);
/* Call this before closing the handle, and not in one of its callbacks.  Accepts NULL. */
void catalog_feed_close(struct catalog_feed *feed);

/* Return why the feed has ended, or SYNOD_OK. */
int catalog_feed_error(const struct catalog_feed *feed);

/* Return true once the watches have caught up with the listings. */
bool catalog_feed_is_loaded(const struct catalog_feed *feed);

/* Return the builder if it is loaded and holds whole revisions, or else NULL. */
struct catalog_builder *catalog_feed_builder(struct catalog_feed *feed);

/* Refresh the list of members. */
void catalog_feed_ask_members(struct catalog_feed *feed);

/* Return the data of MEMBER_CHANGES_PATH, or "". */
const char *catalog_feed_member_changes(const struct catalog_feed *feed);

/* Have DONE called when a loaded feed has everything that the member has applied, and at least
 * revision AT_LEAST, with the revision of that state.  It is called once, even if the feed is
 * closed before. */
void catalog_feed_sync(struct catalog_feed *feed, uint64_t at_least,
                       void (*done)(void *context, int error, uint64_t revision), void *context);

#endif
