/* Decides which hosts an operator's name or address means, for the command and the REST API. */
#ifndef CLIENT_RECORD_HOST_SELECTION_H
#define CLIENT_RECORD_HOST_SELECTION_H

#include "client/record/host_list.h"

/* The other names of hosts.  Each function returns the name of a node, or NULL. */
struct host_aliases {
	const char *(*of_member)(void *context, const char *name_or_address);
	const char *(*of_agent)(void *context, const char *address);
	/* The node that has taken over the drain of the removed member NAME. */
	const char *(*of_moved_drain)(void *context, const char *name);
	void *context;
};

/* The hosts of a drain. */
struct host_selection {
	const char *subject;
	const struct host *named; /* NULL: there is no such host */
};

/* Return the host of the member with this NAME or address, the node NAME, or the host of the agent
 * with this address; or NULL. */
struct host *host_list_resolve(const struct host_list *list, const struct host_aliases *aliases,
                               const char *name);

/* Return the subject of a drain of NAME: the node to which its drain has moved, or else NAME. */
const char *host_drain_subject(const struct host_list *list, const struct host_aliases *aliases,
                               const char *name);

/* Select the hosts of SUBJECT, which the result points to, and add the named one to LIST if
 * necessary.  A host can be drained before its first instance, but an unknown name is likely a
 * typing error.  It is accepted only if LIST IS_PARTIAL. */
struct host_selection host_list_select(struct host_list *list, const struct host_aliases *aliases,
                                       const char *subject, bool is_partial);

/* Return true if ADDRESS is that of the subject, in any spelling. */
bool host_selection_has_address(const struct host_selection *selection, const char *address);

/* An address also selects the nodes that have it, such as those of /v1/catalog. */
bool host_is_selected(const struct host_selection *selection, const struct host *host);

#endif
