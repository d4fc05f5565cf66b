/*
 * Linked into synodd-crashing, a server for tests, with --wrap=op_put.  A PUT below /poison raises
 * the signal whose number is in the environment variable CRASH_SIGNAL, after it has changed the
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
	const char *number = getenv("CRASH_SIGNAL");
	int error = __real_op_put(namespace, operation, answer);

	if (number != NULL && operation->path.size >= sizeof prefix &&
	    memcmp(operation->path.bytes, prefix, sizeof prefix - 1) == 0)
		raise((int)strtol(number, NULL, 10));
	return error;
}
/* NOLINTEND(bugprone-reserved-identifier) */
