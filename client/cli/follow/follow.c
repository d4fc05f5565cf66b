/* The command follow: give a command the whole state of subtrees and services when it changes. */
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/param.h>

#include "client/cli/follow/handler.h"
#include "client/cli/follow/resolvers.h"
#include "client/cli/follow/trees.h"
#include "client/cli/service/offer.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/outage.h"
#include "client/cli/util/signals.h"
#include "shared/base/error.h"

#define SETTLE_DEFAULT_MS 200
#define SETTLE_TIMES_MAX  10 /* a burst delays the command for at most so many settle times */
#define LOOK_MS           500

struct follow {
	struct cli *cli;
	size_t path_count;
	size_t service_count;
	const char *services[OPTION_REPEAT_MAX];
	uint64_t settle_ns;
	uint64_t deadline_ns; /* of --once */
	bool allows_stale;

	struct trees *trees;
	struct resolvers *resolvers;
	int *errors; /* of each path and then each service, as reported */
	struct outage outage;

	_Atomic uint64_t first_change_ns; /* since the state was last read; 0: none */
	_Atomic uint64_t last_change_ns;
	bool is_reading;
	struct handler handler;
};

/* ---- the command line ---- */

static int
read_arguments(struct follow *follow)
{
	const struct cli *cli = follow->cli;
	const struct options *options = &cli->options;
	struct synod_read_options read = {0};
	int code = cli_read_options(cli, &read);

	if (code != 0)
		return code;
	if (options->trailing_count == 0)
		return cli_usage(cli, "COMMAND is missing: give it after '--'");
	follow->path_count = (size_t)(cli->word_count - options->trailing_count);
	follow->service_count = options_list(options, OPTION_SERVICES, follow->services);
	if (follow->path_count + follow->service_count == 0)
		return cli_usage(cli, "nothing to follow: give a PATH or --service NAME");
	for (size_t i = 0; i < follow->service_count && code == 0; i++)
		code = check_discovery_name(cli, "a service", follow->services[i]);
	follow->settle_ns = (options->given[OPTION_SETTLE] ? options->number[OPTION_SETTLE]
	                                                   : SETTLE_DEFAULT_MS) *
	                    NANOSECONDS_PER_MS;
	follow->allows_stale = read.consistency == SYNOD_LOCAL;
	follow->handler = (struct handler){
		.cli = cli,
		.words = cli->words + follow->path_count,
		.is_once = options->given[OPTION_ONCE],
	};
	return code;
}

/* ---- the sources ---- */

static void
on_change(void *context)
{
	struct follow *follow = context;
	uint64_t now_ns = monotonic_ns(), none = 0;

	atomic_store(&follow->last_change_ns, now_ns);
	if (atomic_compare_exchange_strong(&follow->first_change_ns, &none, now_ns))
		signals_wake();
}

static int
fail_source(const struct follow *follow, const struct source_status *status)
{
	return cli_fail(follow->cli, status->name,
	                status->error != SYNOD_OK ? status->error : SYNOD_TIMEOUT,
	                &(struct synod_result){.failed_index = -1, .message = status->message});
}

static bool
is_refusal(int error)
{
	return error != SYNOD_OK && error_exit_code(error) != EXIT_NO_QUORUM;
}

/* Report the start and the end of a refusal.  Returns its exit code if it is new, or else 0. */
static int
report_error(struct follow *follow, size_t index, const struct source_status *status)
{
	int *reported = &follow->errors[index];

	if (is_refusal(status->error) && status->error != *reported) {
		*reported = status->error;
		return fail_source(follow, status);
	}
	if (status->error == SYNOD_OK && status->is_loaded && *reported != SYNOD_OK) {
		*reported = SYNOD_OK;
		cli_warn(status->name, "readable again");
	}
	return 0;
}

static void
report_outage(struct follow *follow, const struct source_status *stalest)
{
	struct outage *outage = &follow->outage;

	if (!stalest->is_stale)
		outage_note_current(outage);
	else if (follow->handler.input.size == 0)
		outage_note_waiting(outage);
	else if (outage->is_stale || stalest->stale_ms >= OUTAGE_AFTER_MS)
		outage_note_stale(outage, stalest->stale_ms, stalest->error);
}

/* Set *ARE_READY if all sources can be read.  Returns the exit code with which --once ends, or 0.
 */
static int
check_sources(struct follow *follow, bool *are_ready)
{
	bool is_once = follow->handler.is_once;
	struct source_status stalest = {0};
	bool is_overdue = is_once && monotonic_ns() >= follow->deadline_ns;

	*are_ready = true;
	for (size_t i = 0; i < follow->path_count + follow->service_count; i++) {
		struct source_status status;
		int code;

		if (i < follow->path_count)
			trees_status(follow->trees, i, &status);
		else
			resolvers_status(follow->resolvers, i - follow->path_count, &status);
		code = report_error(follow, i, &status);
		if (is_once && code != 0)
			return code;
		if (is_overdue && !status.is_loaded)
			return fail_source(follow, &status);
		*are_ready &= status.is_loaded && (status.error == SYNOD_OK || status.has_gap);
		if (status.is_stale && !is_refusal(status.error) &&
		    status.stale_ms >= stalest.stale_ms)
			stalest = status;
	}
	if (is_overdue)
		return cli_fail(follow->cli, "follow", SYNOD_TIMEOUT, NULL);
	report_outage(follow, &stalest);
	return 0;
}

/* ---- the state ---- */

/* Return how long the present burst of changes may still take, or LOOK_MS if there is none. */
static uint64_t
settle_left_ms(struct follow *follow)
{
	uint64_t first_ns = atomic_load(&follow->first_change_ns);

	if (first_ns == 0)
		return LOOK_MS;
	return monotonic_left_ms(MIN(atomic_load(&follow->last_change_ns) + follow->settle_ns,
	                             first_ns + SETTLE_TIMES_MAX * follow->settle_ns));
}

/* Offer the state to the handler.  Returns false if it cannot be read yet. */
static bool
read_state(struct follow *follow)
{
	struct json_writer json = {.treats_nul_as_binary = true};
	bool is_read;

	json_open(&json, NULL, '{');
	is_read = trees_write(follow->trees, &json, "nodes") &&
	          resolvers_write(follow->resolvers, &json, "services");
	json_close(&json, '}');
	buffer_append(&json.text, "\n", 1);
	if (json.text.failed)
		must(NULL);
	if (is_read && follow->allows_stale && follow->handler.input.size == 0)
		outage_warn_if_local(follow->cli, "follow");
	if (is_read)
		handler_offer(&follow->handler, &json.text);
	json_fini(&json);
	return is_read;
}

/* Read the state if that is due, and return how long nothing needs to be done. */
static unsigned
read_when_settled(struct follow *follow)
{
	uint64_t left_ms = follow->handler.input.size > 0 ? settle_left_ms(follow) : 0;

	if (!follow->is_reading && left_ms > 0)
		return (unsigned)MIN(left_ms, LOOK_MS);
	if (!follow->is_reading)
		atomic_store(&follow->first_change_ns, 0);
	follow->is_reading = !read_state(follow);
	return follow->is_reading ? LOOK_MS : 0;
}

/* ---- running ---- */

static int
run_once(struct follow *follow)
{
	struct handler *handler = &follow->handler;

	while (!handler->has_run && handler->signal == 0) {
		bool are_ready = false;
		int code = handler->is_running ? 0 : check_sources(follow, &are_ready);

		if (code != 0)
			return code;
		if (are_ready)
			read_state(follow);
		handler_work(handler, LOOK_MS);
	}
	return handler->has_run ? handler->code : 128 + handler->signal;
}

static void
run_until_stopped(struct follow *follow)
{
	struct handler *handler = &follow->handler;

	while (handler->signal == 0) {
		bool are_ready;

		check_sources(follow, &are_ready);
		handler_work(handler, are_ready && !handler->is_running ? read_when_settled(follow)
		                                                        : LOOK_MS);
	}
}

static int
open_and_run(struct follow *follow)
{
	struct cli *cli = follow->cli;
	const struct source_options sources = {cli, follow->allows_stale, on_change, follow};
	int code = trees_open(&sources, cli->words, follow->path_count, &follow->trees);

	if (code == 0)
		code = resolvers_open(&sources, follow->services, follow->service_count,
		                      &follow->resolvers);
	follow->errors =
		must_calloc(follow->path_count + follow->service_count, sizeof *follow->errors);
	outage_init(&follow->outage, cli, "follow");
	follow->deadline_ns = cli_deadline_ns(cli);
	if (code == 0 && follow->handler.is_once)
		code = run_once(follow);
	else if (code == 0)
		run_until_stopped(follow);
	resolvers_close(follow->resolvers);
	trees_close(follow->trees);
	handler_fini(&follow->handler);
	free(follow->errors);
	return code;
}

int
command_follow(struct cli *cli)
{
	struct follow follow = {.cli = cli};
	struct synod_options options;
	int code = read_arguments(&follow);

	if (code != 0)
		return code;
	options =
		cli_synod_options(cli); /* prompts for a password while we are in the foreground */
	child_prepare(CHILD_IN_JOB);
	code = cli_open_with(cli, &options);
	return code != 0 ? code : open_and_run(&follow);
}
