/*
 * The members of the ensemble, which Consul's API shows as nodes.
 *
 * The index asks its member for membership and reachability every two seconds, and each view has
 * the last response.  member_changes.h gives their changes a revision.
 */
#ifndef SERVER_GATEWAY_CATALOG_MEMBERS_H
#define SERVER_GATEWAY_CATALOG_MEMBERS_H

#include "server/gateway/catalog/view.h"
#include "shared/base/buffer.h"
#include "shared/net/address.h"

#define MEMBERS_SERVICE "consul" /* has an instance on each member */

struct catalog_member {
	char name[64];
	char host[ADDRESS_HOST_MAX + 1]; /* of its peer address, like the port */
	unsigned port;
	bool is_reachable; /* from this member */
	/* Its serfHealth: it is reachable, or a session that would end with its host still exists.
	 */
	bool is_host_alive;
	/* Entries that are in no table: its instance of MEMBERS_SERVICE, and a node record with the
	 * check serfHealth. */
	const struct catalog_instance *service, *node;
};

struct catalog_members {
	struct catalog_item item;
	size_t count;
	struct catalog_member rows[]; /* by name */
};

/* Decode the result of MEMBERS, without the members that have not joined.  Return NULL if it is
 * malformed. */
struct catalog_members *catalog_members_decode(struct slice result);
bool catalog_members_equal(const struct catalog_members *a, const struct catalog_members *b);

/* Return true if any member is reachable on the host of the member NAME or, if there is no such
 * member, at ADDRESS. */
bool catalog_members_reach(const struct catalog_members *members, const char *name,
                           const char *address);

const struct catalog_members *catalog_view_members(const struct catalog_view *view);

/* Return the member called NAME in any letter case, or NULL. */
const struct catalog_member *catalog_get_member(const struct catalog_view *view, const char *name);

#endif
