/* The command leader: print the value of an election's leader, once or after every change. */
#include <stdatomic.h>
#include <stdlib.h>

#include "client/cli/cli.h"
#include "client/cli/util/escape.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/outage.h"
#include "client/cli/util/outlet.h"
#include "client/cli/util/signals.h"

#define LOOK_MS 1000

struct observation {
	const struct cli *cli;
	char *message; /* set before `error` */
	atomic_int error;
};

/* Print one line, which is empty if there is no leader. */
static void
print_leader(const struct cli *cli, const struct synod_leader *leader)
{
	if (cli->json) {
		struct json_writer json = json_begin('{');

		json_number(&json, "token", leader->token);
		json_number(&json, "session", leader->session);
		json_data(&json, "value", leader->value, leader->size);
		json_end(&json, '}');
	} else if (leader->token != 0 && leader->size == 0 &&
	           cli->options.given[OPTION_FOLLOW_CHANGES]) {
		puts("\"\""); /* an empty line means that there is no leader */
	} else {
		escape_print(stdout, leader->value != NULL ? leader->value : "", leader->size,
		             ESCAPE_LINE);
		putchar('\n');
	}
	fflush(stdout);
}

/* A leader that is unknown must not look like an election without one. */
static void
on_leader(void *context, const struct synod_leader *leader)
{
	struct observation *observation = context;

	if (observation->error != SYNOD_OK)
		return;
	if (leader->error == SYNOD_OK) {
		print_leader(observation->cli, leader);
		return;
	}
	observation->message = must_copy(leader->message != NULL ? leader->message : "");
	observation->error = leader->error;
	signals_wake();
}

/* The last line may name a former leader while the ensemble is unavailable.  *HEARD_NS is when it
 * was last available. */
static void
report_outage(struct outage *outage, uint64_t *heard_ns)
{
	uint64_t age_ms = (monotonic_ns() - *heard_ns) / NANOSECONDS_PER_MS;

	if (synod_problem(outage->cli->synod, NULL, 0) == SYNOD_OK) {
		*heard_ns = monotonic_ns();
		outage_note_current(outage);
	} else if (outage->is_stale || age_ms >= OUTAGE_AFTER_MS) {
		outage_note_stale(outage, age_ms, SYNOD_OK);
	}
}

static int
watch_leader(struct cli *cli, const char *path)
{
	struct observation observation = {.cli = cli};
	struct synod_observer *observer = NULL;
	int error = synod_election_observe(cli->synod, path, on_leader, &observation, &observer);
	int code = 128 + SIGPIPE;
	uint64_t heard_ns = monotonic_ns();
	struct outage outage;

	outage_init(&outage, cli, path);
	while (error == SYNOD_OK && !outlet_is_broken() && !ferror(stdout)) {
		signals_wait(LOOK_MS);
		report_outage(&outage, &heard_ns);
		error = observation.error;
	}
	synod_observer_close(observer);
	if (error != SYNOD_OK)
		code = cli_fail(cli, path, error,
		                &(struct synod_result){.message = observation.message});
	free(observation.message);
	return code;
}

int
command_leader(struct cli *cli)
{
	bool watches = cli->options.given[OPTION_FOLLOW_CHANGES];
	const char *path = cli->words[0];
	struct synod_result *result = NULL;
	int code, error;

	if (watches)
		signals_prepare_wake();
	code = cli_open(cli);
	if (code != 0)
		return code;
	/* Also before a watch, which would wait silently for an ensemble that is unavailable. */
	error = synod_election_leader(cli->synod, path, NULL, &result);
	if (error != SYNOD_OK && error != SYNOD_NOT_FOUND)
		code = cli_fail(cli, path, error, result);
	else if (watches)
		code = watch_leader(cli, path);
	else if (error == SYNOD_NOT_FOUND)
		code = cli_refuse(path, error, "the election has no leader",
		                  "`synod locks` lists the elections, and the keys that Consul "
		                  "sessions hold");
	else
		print_leader(cli, &(struct synod_leader){.token = result->node.stat.token,
		                                         .session = result->node.stat.owner,
		                                         .value = result->node.data,
		                                         .size = result->node.size});
	synod_result_free(result);
	return code;
}
