/* Ending all sessions at once, for a restore. */
#include "server/namespace/session/sessions_end.h"

#include <stdlib.h>

#include "server/namespace/history/change.h"
#include "server/namespace/session/ending.h"
#include "server/namespace/session/session.h"
#include "server/namespace/session/session_command.h"
#include "server/namespace/session/silence.h"
#include "server/namespace/state.h"
#include "shared/base/check.h"
#include "shared/base/error.h"

struct id_list {
	uint64_t *ids;
	size_t count;
};

static void
add_id(void *context, uint64_t id, uint64_t generation, uint64_t timeout_ms)
{
	struct id_list *list = context;

	(void)generation;
	(void)timeout_ms;
	list->ids[list->count++] = id;
}

int
namespace_end_sessions(struct namespace *namespace, uint64_t wall_ms)
{
	struct id_list list = {
		.ids = check_calloc(namespace->sessions.by_id.count + 1, sizeof *list.ids)};
	int error = namespace_each_session(namespace, add_id, &list);

	namespace->slot = namespace->applied + 1;
	namespace->wall_ms = wall_ms;
	history_begin_command(namespace);
	if (error == SYNOD_OK)
		error = ending_continue(namespace); /* all of it: the meter is off */
	for (size_t i = 0; i < list.count && error == SYNOD_OK; i++) {
		struct session *session = session_find(namespace, list.ids[i]);
		struct applied applied;
		uint64_t deleted;

		if (session->is_lease)
			silence_clear(namespace,
			              session); /* it may have been renewed after the backup */
		else
			error = session_command_end(namespace, session, CAUSE_REVOKED, &applied,
			                            &deleted);
	}
	free(list.ids);
	/* Locks are granted when the slot ends, so none goes to a session that is about to end. */
	return error == SYNOD_OK ? namespace_skip(namespace, namespace->slot) : error;
}
