/*
 * Linked into synodd-crashing, a server for tests, with --wrap=op_put.  A PUT below /poison
 * crashes after it has changed the namespace, as the environment variable CRASH_KIND says: ABRT,
 * KILL (which stands for the kernel's OOM kill), or COMMIT (an abort in the next database commit).
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "server/namespace/op/operation.h"
#include "server/namespace/state.h"

static int
abort_commit(void *context)
{
	(void)context;
	abort();
}

/* NOLINTBEGIN(bugprone-reserved-identifier): the linker prescribes these names */
__typeof__(op_put) __real_op_put, __wrap_op_put;

int
__wrap_op_put(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	static const char prefix[] = "/poison/";
	const char *name = getenv("CRASH_KIND");
	int error = __real_op_put(namespace, operation, answer);

	if (name == NULL || operation->path.size < sizeof prefix ||
	    memcmp(operation->path.bytes, prefix, sizeof prefix - 1) != 0)
		return error;
	if (strcmp(name, "ABRT") == 0)
		abort();
	if (strcmp(name, "KILL") == 0)
		raise(SIGKILL);
	if (strcmp(name, "COMMIT") == 0)
		sqlite3_commit_hook(namespace->db, abort_commit, NULL);
	return error;
}
/* NOLINTEND(bugprone-reserved-identifier) */
