/* Ending all sessions at once, for a restore. */
#include "server/namespace/sessions_end.h"

#include "server/namespace/internal.h"
#include "shared/error.h"

struct ending {
	struct namespace *namespace;
	int error;
};

/* namespace_each_session() walks a copy of the table, so the current session may be freed. */
static void
end_session(void *context, uint64_t id, uint64_t generation, uint64_t timeout_ms)
{
	struct ending *ending = context;
	struct session *session = session_find(ending->namespace, id);
	struct applied applied;
	uint64_t deleted;

	(void)generation;
	(void)timeout_ms;
	if (ending->error == SYNOD_OK && !session->is_lease)
		ending->error = session_command_end(ending->namespace, session, CAUSE_REVOKED,
		                                    &applied, &deleted);
}

int
namespace_end_sessions(struct namespace *namespace, uint64_t wall_ms)
{
	struct ending ending = {namespace, SYNOD_OK};

	namespace->slot = namespace->applied + 1;
	namespace->wall_ms = wall_ms;
	history_begin_command(namespace);
	int error = namespace_each_session(namespace, end_session, &ending);

	if (error == SYNOD_OK)
		error = ending.error;
	/* Locks are granted when the slot ends, so none goes to a session that is about to end. */
	return error == SYNOD_OK ? namespace_skip(namespace, namespace->slot) : error;
}
