/*
 * Groups instances by host, and decides the state of each host.  Nothing here does I/O.
 *
 * Add the members first, then the node records, then the instances, and call host_list_sort().
 * Check `has_failed` before using the result.
 */
#ifndef CLIENT_RECORD_HOST_LIST_H
#define CLIENT_RECORD_HOST_LIST_H

#include "client/base/arena.h"
#include "client/record/host_check.h"
#include "client/record/host_record.h"
#include "client/record/record.h"
#include "shared/base/hash_map.h"

/* A Consul registration that publishes another address than its node's is on both hosts. */
struct host_instance {
	const char *service;
	struct record *record;
	const char *node; /* of a Consul registration; otherwise NULL */
	bool is_pending;  /* the leader has yet to copy the state of its hosts into it */
	bool is_full;     /* it cannot, because the record has no room for the check */
};

/* A node of Consul's catalog: it has a member, a node record or an instance. */
struct host {
	struct host_identity identity;
	struct record *node; /* or NULL */
	const struct host_instance **instances;
	size_t instance_count;

	/* Private. */
	struct hash_entry by_name;
	size_t instance_capacity;
	size_t heard, unheard; /* of its instances */
	size_t silent;         /* of the unheard ones: the others are shown as draining */
	size_t failing;        /* of the heard ones: failed checks are their only sign of life */
	bool lacks_heartbeats; /* for one of its instances */
	bool has_reachable_member;
};

/* All zero is empty. */
struct host_list {
	struct host **hosts;
	size_t count;
	struct host_instance **instances; /* each once, in the order in which they were added */
	size_t instance_count;
	bool has_failed; /* memory ran out */

	/* Private. */
	size_t capacity, instance_capacity;
	struct hash_map by_name;
	struct arena arena;
};

void host_list_fini(struct host_list *list);

/* Return the host whose node is NAME, in any letter case, or NULL. */
struct host *host_list_find(const struct host_list *list, const char *name);

/* Return the host with the name in IDENTITY, and add it if necessary; NULL if memory ran out. */
struct host *host_list_add(struct host_list *list, struct host_identity identity);

/* The same for the host of a member. */
struct host *host_list_add_member(struct host_list *list, const char *name, const char *address,
                                  bool is_reachable);

/* The same for the host that is named after ADDRESS. */
struct host *host_list_add_address(struct host_list *list, const char *address);

/* Add and retain the RECORD of the node NAME.  The caller has verified that it has the node's path.
 */
void host_list_add_node(struct host_list *list, const char *name, struct record *record);

/* Add and retain the RECORD of an instance of SERVICE, unless it is dormant.  It is from
 * record_decode_node().  NODE_ADDRESS is that of placement->node.  TEXT is the record's data, or
 * absent if `is_full` is not needed. */
void host_list_add_instance(struct host_list *list, const char *service, struct record *record,
                            const struct host_placement *placement, const char *node_address,
                            struct slice text);

/* Sort the hosts by name, with numbers in numerical order. */
void host_list_sort(struct host_list *list);

bool host_is_drained(const struct host *host);

bool host_has_agent(const struct host *host);
bool host_has_silent_agent(const struct host *host);

/* Return true if the agent or an instance of HOST is silent, and none shows a sign of life. */
bool host_is_dead(const struct host *host);

/* Return "draining", "dead", or else the state of the node's checks.  Instead of "passing", it is
 * "unknown" if the host has a member or instances with checks, and none proves that it is up, or if
 * it has nothing but a record. */
const char *host_state_name(const struct host *host);

/* Return the reason for that state, or "". */
const char *host_reason(const struct host *host);

#endif
