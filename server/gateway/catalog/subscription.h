/* The subscriptions of the catalog index, as its thread sees them.  index.h has their interface. */
#ifndef SERVER_GATEWAY_CATALOG_SUBSCRIPTION_H
#define SERVER_GATEWAY_CATALOG_SUBSCRIPTION_H

#include <pthread.h>
#include <sys/queue.h>

#include "server/gateway/catalog/builder.h"
#include "shared/base/hash_map.h"

LIST_HEAD(subscription_list, catalog_subscription);

struct catalog_subscribers {
	pthread_mutex_t mutex; /* also for the state of each subscription */
	struct subscription_list all;
	struct subscription_list unfiltered;
	struct hash_map by_service, by_node;
	const struct catalog_view *view; /* the newest, or NULL */
};

void catalog_subscribers_init(struct catalog_subscribers *subscribers);
void catalog_subscribers_fini(struct catalog_subscribers *subscribers);

struct catalog_subscription *
catalog_subscribers_add(struct catalog_subscribers *subscribers,
                        const struct catalog_subscription_options *options);
bool catalog_subscribers_exist(struct catalog_subscribers *subscribers);

/* Return the newest view, which the caller releases, or NULL. */
const struct catalog_view *catalog_subscribers_view(struct catalog_subscribers *subscribers);

/* Make VIEW the newest, taking over its reference, and pass BATCH on to the subscriptions. */
void catalog_subscribers_publish(struct catalog_subscribers *subscribers,
                                 const struct catalog_view *view,
                                 const struct catalog_batch *batch);

/* Drop the view, and report ERROR to the subscriptions unless it is SYNOD_OK. */
void catalog_subscribers_invalidate(struct catalog_subscribers *subscribers, int error);

#endif
