/* Finds out from the namespace whether access control has been enabled. */
#include "server/auth/access_setup.h"

#include "shared/base/error.h"
#include "shared/protocol/access.h"
#include "shared/protocol/protocol.h"

static bool
was_enabled(struct namespace *namespace)
{
	const struct operation stat = {.op = OP_STAT, .path = slice_of(ACCESS_PATH "/founded")};
	struct buffer body = BUFFER_EMPTY, answer = BUFFER_EMPTY;
	uint64_t revision;
	int error = SYNOD_OK, fault;

	operation_encode(&body, &stat, NULL);
	fault = namespace_read(namespace, slice_of(ACCESS_ENSEMBLE), OP_STAT, buffer_slice(&body),
	                       &error, &revision, &answer);
	buffer_fini(&body);
	buffer_fini(&answer);
	return fault == SYNOD_OK && error == SYNOD_OK;
}

void
access_setup_look(atomic_bool *is_pending, struct namespace *namespace)
{
	if (access_setup_is_pending(is_pending) &&
	    (namespace_is_closed(namespace) || was_enabled(namespace)))
		atomic_store(is_pending, false);
}
