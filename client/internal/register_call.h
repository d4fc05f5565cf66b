/*
 * The REGISTER operation, on which the instance API is built.  This header is not installed, and
 * libsynod does not export the function.
 */
#ifndef CLIENT_INTERNAL_REGISTER_CALL_H
#define CLIENT_INTERNAL_REGISTER_CALL_H

#include <stdbool.h>
#include <stddef.h>

struct check_node_change; /* shared/protocol/check_nodes.h */
struct synod;
struct synod_result;
struct synod_write_options;

struct register_request {
	const char *path; /* /services/SERVICE/ID */
	const void *data;
	size_t size;
	/* Give an existing record the kind in the options even if that is persistent.  Otherwise,
	 * as with synod_put(), persistent leaves its kind and owner unchanged, also of a suspect.
	 */
	bool sets_kind;
	const struct check_node_change *checks;
	size_t check_count;
	bool replaces_checks; /* also remove every check node that CHECKS does not name */
	/* For gateways: the numeric address of their client, without a port.  NULL: the address of
	 * this connection.  With access control, other clients get SYNOD_DENIED. */
	const char *origin;
};

/*
 * Write the record and change its check nodes, in one revision.  A missing service node is created
 * with options->brake_percent.  Of OPTIONS, call, conditions, guard, kind (persistent, ephemeral or
 * leased), lease, brake_percent and want_stat apply.  The user needs the write permission on the
 * record, the create permission if it is missing, and must own the leases.
 *
 * Returns as synod_put(), or SYNOD_LIMIT (too many checks).
 */
int register_call(struct synod *synod, const struct register_request *request,
                  const struct synod_write_options *options, struct synod_result **result);

#endif
