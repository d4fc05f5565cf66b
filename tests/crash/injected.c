/*
 * Linked into synodd-crashing, a server for tests, with --wrap=op_put.  A PUT below /poison raises
 * the signal in the environment variable CRASH_SIGNAL (ABRT or KILL), after it has changed the
 * namespace.  SIGKILL stands for the kernel's OOM kill.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "server/namespace/op/operation.h"

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker prescribes these names */
__typeof__(op_put) __real_op_put, __wrap_op_put;

int
__wrap_op_put(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	static const char prefix[] = "/poison/";
	const char *name = getenv("CRASH_SIGNAL");
	int error = __real_op_put(namespace, operation, answer);

	if (name == NULL || operation->path.size < sizeof prefix ||
	    memcmp(operation->path.bytes, prefix, sizeof prefix - 1) != 0)
		return error;
	if (strcmp(name, "ABRT") == 0)
		abort();
	if (strcmp(name, "KILL") == 0)
		raise(SIGKILL);
	return error;
}
/* NOLINTEND(bugprone-reserved-identifier) */
