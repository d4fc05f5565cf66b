/*
 * Linked into synodd-crashing, a server for tests, with the linker's --wrap.  A PUT below /poison
 * crashes after it has changed the namespace, as the environment variable CRASH_KIND says: ABRT,
 * KILL (which stands for the kernel's OOM kill), or COMMIT (an abort in the next database commit).
 * With DIVERGE it stores a wrong value instead.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "server/member/member.h"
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
__typeof__(member_new) __real_member_new, __wrap_member_new;

/* Tests count the crashes, so a member that would crash again does not retry during a test. */
int
__wrap_member_new(const struct member_options *options, struct member **result, char *why)
{
	struct member_options changed = *options;
	const char *name = getenv("CRASH_KIND");

	if (name != NULL && name[0] != '\0')
		changed.crash_retry_ms = 600000;
	return __real_member_new(&changed, result, why);
}

int
__wrap_op_put(struct namespace *namespace, const struct operation *operation, struct answer *answer)
{
	static const char prefix[] = "/poison/";
	const char *name = getenv("CRASH_KIND");
	struct operation changed = *operation;
	int error;

	if (name == NULL || operation->path.size < sizeof prefix ||
	    memcmp(operation->path.bytes, prefix, sizeof prefix - 1) != 0)
		return __real_op_put(namespace, operation, answer);
	if (strcmp(name, "DIVERGE") == 0)
		changed.data = slice_of("a wrong value");
	error = __real_op_put(namespace, &changed, answer);
	if (strcmp(name, "ABRT") == 0)
		abort();
	if (strcmp(name, "KILL") == 0)
		raise(SIGKILL);
	if (strcmp(name, "COMMIT") == 0)
		sqlite3_commit_hook(namespace->db, abort_commit, NULL);
	return error;
}
/* NOLINTEND(bugprone-reserved-identifier) */
