/* What members log, as lines of the trace: in place of server/base/log.c. */
#include "server/base/log.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include "tests/sim/check/check_divergence.h"
#include "tests/sim/run.h"

enum log_level log_threshold = LOG_LEVEL_INFO;

/* What is worth counting, by the beginning of the line or, after a "*", by any part of it. */
static const struct {
	const char *text;
	size_t counter;
} counted[] = {
	{"leader: ", offsetof(struct statistics, leaders)},
	{"lost leadership: no quorum", offsetof(struct statistics, lost_quorum)},
	{"lost leadership: a higher", offsetof(struct statistics, lost_ballot)},
	{"lost leadership: own", offsetof(struct statistics, lost_stalled)},
	{"truncated an incomplete", offsetof(struct statistics, torn_tails)},
	{"the journal is corrupt where", offsetof(struct statistics, holes)},
	{"cannot extend the journal", offsetof(struct statistics, full_journals)},
	{"cannot commit the database: disk full;", offsetof(struct statistics, waiting_commits)},
	{"*rolling back to the last commit", offsetof(struct statistics, rewinds)},
	{"database scrub found no damage", offsetof(struct statistics, scrubs)},
	{"the journal is corrupt", offsetof(struct statistics, journals_damaged)},
	{"background scrub failed", offsetof(struct statistics, damage_found)},
	{"*: fetching a snapshot from member", offsetof(struct statistics, snapshots_begun)},
	{"cannot fetch a snapshot", offsetof(struct statistics, snapshots_failed)},
	{"received and verified a snapshot", offsetof(struct statistics, snapshots_whole)},
	{"now using the snapshot", offsetof(struct statistics, snapshots_installed)},
	{"*moving the database aside", offsetof(struct statistics, set_aside)},
	{"rebuilt the recent change history", offsetof(struct statistics, histories_rebuilt)},
	{"*shortened, because the journal", offsetof(struct statistics, histories_cut)},
	{"*shortened, because the database", offsetof(struct statistics, histories_not_adopted)},
	{"*is missing entries chosen", offsetof(struct statistics, contradictions)},
	{"*has lost its Paxos promises", offsetof(struct statistics, kept_out)},
};

static void
count(struct statistics *statistics, const char *text)
{
	for (size_t i = 0; i < sizeof counted / sizeof *counted; i++) {
		const char *wanted = counted[i].text;
		bool is_found = wanted[0] == '*' ? strstr(text, wanted + 1) != NULL
		                                 : strncmp(text, wanted, strlen(wanted)) == 0;

		if (is_found)
			++*(uint64_t *)((char *)statistics + counted[i].counter);
	}
}

void
log_write(enum log_level level, const char *format, ...)
{
	struct world *world = run_world();
	char text[2 * LINE_SIZE];
	va_list arguments;
	uint64_t installed;

	(void)level;
	if (!world)
		return;
	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	installed = world->statistics.snapshots_installed;
	count(&world->statistics, text);
	if (world->divergence != NULL && world->statistics.snapshots_installed > installed)
		check_divergence_on_snapshot(world->divergence, world->running);
	world_trace(world, world->running, "%s", text);
}

/* Simulated clients send only printable text. */
void
log_defuse(char *text)
{
	(void)text;
}
