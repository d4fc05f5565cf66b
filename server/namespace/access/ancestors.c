/* Reports whether a node above a granted subtree exists. */
#include "server/namespace/access/ancestors.h"

#include "server/namespace/tree/node.h"
#include "shared/base/error.h"

int
access_reveal_ancestor(struct namespace *namespace, struct slice user, struct slice body,
                       int *error, struct buffer *result)
{
	struct operation stat;
	struct node *node;
	int fault;

	if (operation_decode(OP_STAT, body, &stat, NULL) != SYNOD_OK || stat.flags != 0)
		return SYNOD_OK;
	if (!namespace_permits_some(namespace, user, ACCESS_READ, stat.path))
		return SYNOD_OK;
	fault = node_find(namespace, stat.path, &node);
	if (fault != SYNOD_OK)
		return fault;
	*error = node != NULL ? SYNOD_OK : SYNOD_NOT_FOUND;
	buffer_clear(result);
	if (node != NULL)
		pack_array(result, 0);
	return SYNOD_OK;
}
