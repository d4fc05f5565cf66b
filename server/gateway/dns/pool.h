/*
 * Pools: the instances that a name stands for, cached so that a query does not scan its service.
 *
 * A pool is rebuilt when the permissions or the service's entry differ.  The index replaces that
 * entry whenever an instance or the record of its node changes, so the entries of a pool that is
 * still valid are those of the current view.
 */
#ifndef SERVER_GATEWAY_DNS_POOL_H
#define SERVER_GATEWAY_DNS_POOL_H

#include <sys/queue.h>

#include "server/gateway/dns/shuffle.h"
#include "server/gateway/dns/target.h"
#include "shared/base/hash_map.h"

#define DNS_POOLS_SIZE_MAX (16u << 20) /* in bytes, between queries */

enum dns_pool_form {
	DNS_POOL_INSTANCES,
	DNS_POOL_ENDPOINTS, /* each host and port once, with its greatest weight */
	/* Each address once, with the sum of the weights.  If there is none: the host names. */
	DNS_POOL_IPV4,
	DNS_POOL_IPV6,
	DNS_POOL_IDS, /* private: all instances of the service, by reversed ID */
};

struct dns_target {
	const struct catalog_instance *entry;
	const char *host; /* valid only if `ip` is empty */
	struct dns_ip ip;
	uint32_t first; /* the index of the first target with the same host */
	uint16_t weight;
	uint16_t offset; /* for the caller, which must leave it 0 */
};

struct dns_pool {
	struct dns_target *targets;
	size_t count;
	struct shuffle shuffle;
	bool exists; /* false for an instance name that has no instance, and none below it */

	/* The rest is private. */
	struct hash_entry by_key;
	TAILQ_ENTRY(dns_pool) by_use;
	const struct catalog_service *service;
	const struct catalog_members *members;
	uint64_t grant_hash, query;
	size_t capacity;
	bool has_native;
	char key[];
};

struct dns_pools {
	struct hash_map by_key;
	TAILQ_HEAD(, dns_pool) by_use; /* least recently used first */
	size_t size;
	uint64_t query, random;
};

void dns_pools_init(struct dns_pools *pools, uint64_t seed);
void dns_pools_fini(struct dns_pools *pools);

/* Evict the pools beyond the size limit, but none that this query has used. */
void dns_pools_end_query(struct dns_pools *pools);

/* Return the pool of NAME, with nothing drawn.  It is valid until the query ends.  SERVICE is NULL
 * if only the members provide it. */
struct dns_pool *dns_pool_get(struct dns_pools *pools, const struct dns_source *source,
                              const struct catalog_service *service, const struct dns_name *name,
                              enum dns_pool_form form);

/* Return the next target in weighted random order, or NULL. */
struct dns_target *dns_pool_draw(struct dns_pools *pools, struct dns_pool *pool);

#endif
