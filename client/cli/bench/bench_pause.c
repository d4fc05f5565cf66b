/*
 * bench pause: how long small reads and writes wait while something large goes on.
 *
 * Beside each load in turn one writer and one reader make small calls, one at a time.
 * What counts is not how fast the load is but the longest wait of these two, whom
 * nobody should stop.  Everything lies below PREFIX/pause, which is refused if it is
 * somebody else's, and removed at the end.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "client/cli/bench/bench_fleet.h"
#include "client/cli/bench/bench_pause.h"
#include "client/cli/bench/culprit.h"
#include "client/cli/bench/load.h"
#include "client/cli/bench/probe.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "shared/base/error.h"

#define SECONDS_DEFAULT 5000
#define SESSIONS        10000
#define FILES_KEPT      64 /* descriptors for everything else */
#define NODES_MAX       10000000
#define SIZE_LARGE_MAX  (1u << 20)
#define MARK            "made by synod bench pause, which deletes it"

struct pause {
	struct cli *cli;
	char *top;
	size_t kept; /* so much of it, a path or nothing, was there before */
	uint64_t seconds_ms;
	struct load load;
	struct fleet fleet;
};

struct kind {
	const char *name;
	uint64_t outstanding;
	uint64_t connections;
	uint64_t size_bytes;
	uint64_t nodes;
	int (*prepare)(struct pause *pause, const struct kind *kind); /* not measured */
	int (*run)(struct pause *pause);
	void (*finish)(struct pause *pause); /* not measured */
};

/* Of the signal handler: end what goes on, and clean up. */
static atomic_bool is_interrupted;

static void
on_interrupt(int signal_number)
{
	(void)signal_number;
	atomic_store(&is_interrupted, true);
}

/* The first signal ends the run in order; a second one ends the program. */
static void
catch_interrupts(void)
{
	struct sigaction action = {.sa_handler = on_interrupt};

	action.sa_flags = SA_RESETHAND;
	sigaction(SIGINT, &action, NULL);
	sigaction(SIGTERM, &action, NULL);
}

/* ---- loads ---- */

static uint64_t
choose(const struct pause *pause, enum option_name option, uint64_t usual)
{
	return usual > 0 ? bench_number(pause->cli, option, usual) : 0;
}

/* Many writes in flight to many nodes. */
static int
prepare_writes(struct pause *pause, const struct kind *kind)
{
	struct load *load = &pause->load;
	int code;

	*load = (struct load){
		.cli = pause->cli,
		.kind = kind->name,
		.prefix = must_format("%s/%s", pause->top, kind->name),
		.outstanding = choose(pause, OPTION_OUTSTANDING, kind->outstanding),
		.connections = kind->connections,
		.size_bytes = kind->size_bytes,
		.nodes = kind->nodes,
		.seconds_ms = pause->seconds_ms,
		.write_share = 256,
		.is_over = &is_interrupted,
	};
	if (kind->size_bytes > 256) /* large values: one for each client */
		load->size_bytes = choose(pause, OPTION_SIZE, kind->size_bytes);
	else
		load->nodes = choose(pause, OPTION_NODES, kind->nodes);
	if (load->connections > load->outstanding)
		load->connections = load->outstanding;
	code = load_open(load);
	return code ? code : load_create_nodes(load);
}

static int
run_writes(struct pause *pause)
{
	load_run(&pause->load);
	return pause->load.refused
	               ? cli_fail(pause->cli, pause->load.prefix, pause->load.refused, NULL)
	               : 0;
}

static void
finish_writes(struct pause *pause)
{
	load_close(&pause->load);
	free((char *)pause->load.prefix);
	pause->load = (struct load){0};
}

static int
delete_all(struct pause *pause, const char *path)
{
	const struct synod_write_options options = {.recursive = true};
	struct synod_result *result = NULL;
	int error = synod_delete(pause->cli->synod, path, &options, &result);
	int code =
		error && error != SYNOD_NOT_FOUND ? cli_fail(pause->cli, path, error, result) : 0;

	synod_result_free(result);
	return code;
}

static int
run_delete(struct pause *pause)
{
	return delete_all(pause, pause->load.prefix);
}

/* Each client has a connection, and that a descriptor. */
static int
check_descriptors(uint64_t count)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur >= count + FILES_KEPT)
		return 0;
	limit.rlim_cur = limit.rlim_max;
	if (limit.rlim_max >= count + FILES_KEPT && setrlimit(RLIMIT_NOFILE, &limit) == 0)
		return 0;
	cli_warn("bench",
	         "%" PRIu64 " clients need one file descriptor each, but the limit is %" PRIu64 "\n"
	         "  raise the limit (ulimit -n), or lower --connections",
	         count, (uint64_t)limit.rlim_max);
	return EXIT_ERROR;
}

static int
connect_all(struct pause *pause)
{
	int code =
		fleet_open(&pause->fleet, pause->cli, choose(pause, OPTION_CONNECTIONS, SESSIONS));
	int error = code ? SYNOD_OK : fleet_open_sessions(&pause->fleet);

	return error ? cli_fail(pause->cli, "opening sessions", error, NULL) : code;
}

static int
prepare_storm(struct pause *pause, const struct kind *kind)
{
	(void)kind;
	return check_descriptors(choose(pause, OPTION_CONNECTIONS, SESSIONS));
}

static int
prepare_sessions(struct pause *pause, const struct kind *kind)
{
	int code = prepare_storm(pause, kind);

	return code ? code
	            : fleet_open_gently(&pause->fleet, pause->cli,
	                                choose(pause, OPTION_CONNECTIONS, SESSIONS));
}

static void
close_all(struct pause *pause)
{
	fleet_close(&pause->fleet);
}

static int
run_close_all(struct pause *pause)
{
	close_all(pause);
	return 0;
}

static const struct kind kinds[] = {
	{.name = "idle"},
	{"wide", 64, 8, 256, 100000, prepare_writes, run_writes, finish_writes},
	{"hot", 256, 8, 256, 1000, prepare_writes, run_writes, finish_writes},
	{"delete", 64, 8, 256, 300000, prepare_writes, run_delete, finish_writes},
	{"large", 64, 64, 1000000, 64, prepare_writes, run_writes, finish_writes},
	{"storm", .prepare = prepare_storm, .run = connect_all, .finish = close_all},
	{"sessions", .prepare = prepare_sessions, .run = run_close_all, .finish = close_all},
};
#define KIND_COUNT (sizeof kinds / sizeof kinds[0])
#define KIND_NAMES "idle, wide, hot, delete, large, storm, sessions"

/* ---- beside one load ---- */

static void
wait_until(uint64_t end_ns)
{
	while (monotonic_ns() < end_ns && !atomic_load(&is_interrupted))
		monotonic_sleep_ms(10);
}

static int
open_probe(struct pause *pause, struct probe *probe, bool is_writer)
{
	const struct synod_write_options parents = {.make_parents = true};
	struct synod_options options = cli_synod_options(pause->cli);
	char *path = must_format("%s/probe/%s", pause->top, is_writer ? "written" : "read");
	int error;

	options.own_loop = true; /* it is not to wait for thousands of handles of this process */
	error = synod_open(&options, &probe->synod);
	probe->path = path;
	probe->is_writer = is_writer;
	if (error == SYNOD_OK)
		error = synod_put(probe->synod, path, "0", 1, &parents, NULL);
	if (error == SYNOD_OK)
		error = synod_get(probe->synod, path, NULL, NULL);
	return error ? cli_fail(pause->cli, path, error, NULL) : 0;
}

static void
close_probe(struct probe *probe)
{
	synod_close(probe->synod);
	free((char *)probe->path);
	free(probe);
}

static int
measure(struct pause *pause, const struct kind *kind, struct probe *writer, struct probe *reader,
        struct search *search)
{
	uint64_t start_ns = monotonic_ns();
	int code = 0;
	int error = search_start(search, pause->cli->synod);

	writer->on_longest = reader->on_longest = search_on_longest;
	writer->context = reader->context = search;
	if (error == 0)
		error = probe_start(writer);
	if (error == 0)
		error = probe_start(reader);
	if (error) { /* no threads: the program ends, and them with it */
		cli_fail_system("bench", error);
		exit(EXIT_ERROR);
	}
	if (kind->run)
		code = kind->run(pause);
	/* What it has begun may go on in the members. */
	wait_until(start_ns + pause->seconds_ms * NANOSECONDS_PER_MS);
	probe_stop(writer);
	probe_stop(reader);
	search_finish(search);
	return code;
}

static int
run_kind(struct pause *pause, const struct kind *kind, struct pause_report *report)
{
	struct probe *writer = must_calloc(1, sizeof *writer);
	struct probe *reader = must_calloc(1, sizeof *reader);
	struct search search;
	int code = open_probe(pause, writer, true);

	if (code == 0)
		code = open_probe(pause, reader, false);
	if (code == 0 && kind->prepare)
		code = kind->prepare(pause, kind);
	if (code == 0 && !atomic_load(&is_interrupted)) {
		code = measure(pause, kind, writer, reader, &search);
		pause_report_add(report, kind->name, writer, &search.suspects[true].culprit);
		pause_report_add(report, NULL, reader, &search.suspects[false].culprit);
	}
	if (kind->finish)
		kind->finish(pause);
	close_probe(writer);
	close_probe(reader);
	return code;
}

/* ---- the place ---- */

/* The length of PATH's parent, 0 for the root. */
static size_t
parent_of(const char *path, size_t length)
{
	while (path[--length] != '/')
		;
	return length;
}

/* How much of the path above the top is there. */
static size_t
find_kept(const struct pause *pause)
{
	size_t length = parent_of(pause->top, strlen(pause->top));
	bool is_there = false;

	while (length > 0 && !is_there) {
		char *path = must_format("%.*s", (int)length, pause->top);

		is_there = synod_stat(pause->cli->synod, path, NULL, NULL) != SYNOD_NOT_FOUND;
		length = is_there ? length : parent_of(path, length);
		free(path);
	}
	return length;
}

/* What an earlier run has left is removed; what is not ours stays. */
static int
take_place(struct pause *pause)
{
	const struct synod_write_options parents = {.make_parents = true};
	struct synod_result *result = NULL;
	bool is_ours;
	int error;

	pause->kept = find_kept(pause);
	error = synod_get(pause->cli->synod, pause->top, NULL, &result);
	is_ours = error == SYNOD_OK && result->node.size == strlen(MARK) &&
	          memcmp(result->node.data, MARK, result->node.size) == 0;
	synod_result_free(result);
	if (error == SYNOD_OK && !is_ours)
		return cli_refuse(pause->top, SYNOD_EXISTS,
		                  "this node was not created by `synod bench pause`",
		                  "choose another path with --prefix");
	if (is_ours && delete_all(pause, pause->top) != 0)
		return EXIT_ERROR;
	error = synod_create(pause->cli->synod, pause->top, MARK, strlen(MARK), &parents, NULL);
	return error ? cli_fail(pause->cli, pause->top, error, NULL) : 0;
}

static int
leave_place(struct pause *pause)
{
	size_t length = strlen(pause->top);
	int code = delete_all(pause, pause->top);
	int error = code ? SYNOD_IO : SYNOD_OK;

	/* What was made above it, unless others use it now. */
	while (error == SYNOD_OK && (length = parent_of(pause->top, length)) > pause->kept) {
		pause->top[length] = '\0';
		error = synod_delete(pause->cli->synod, pause->top, NULL, NULL);
	}
	return code;
}

/* ---- the command ---- */

static const struct kind *
find_kind(const char *name)
{
	for (size_t i = 0; i < KIND_COUNT; i++)
		if (strcmp(kinds[i].name, name) == 0)
			return &kinds[i];
	return NULL;
}

/* Those that were asked for, in their order, or all. */
static int
choose_kinds(const struct cli *cli, const struct kind **chosen, size_t *count)
{
	const char *names[OPTION_REPEAT_MAX];

	*count = options_list(&cli->options, OPTION_LOAD, names);
	for (size_t i = 0; i < *count; i++) {
		chosen[i] = find_kind(names[i]);
		if (!chosen[i])
			return cli_usage(cli, "--load: '%s' is not one of " KIND_NAMES, names[i]);
	}
	for (; *count < KIND_COUNT && !cli->options.given[OPTION_LOAD]; (*count)++)
		chosen[*count] = &kinds[*count];
	return 0;
}

static int
check_numbers(const struct pause *pause)
{
	const struct cli *cli = pause->cli;
	uint64_t nodes = bench_number(cli, OPTION_NODES, 1);
	uint64_t outstanding = bench_number(cli, OPTION_OUTSTANDING, 1);
	uint64_t connections = bench_number(cli, OPTION_CONNECTIONS, 1);
	uint64_t size_bytes = bench_number(cli, OPTION_SIZE, 1);

	if (pause->seconds_ms == 0)
		return cli_usage(cli, "--seconds must be greater than 0");
	if (nodes == 0 || nodes > NODES_MAX)
		return cli_usage(cli, "--nodes must be between 1 and %d for this workload",
		                 NODES_MAX);
	if (outstanding == 0 || outstanding > 8 * LOAD_CONNECTION_MAX)
		return cli_usage(cli, "--outstanding must be between 1 and %d for this workload",
		                 8 * LOAD_CONNECTION_MAX);
	if (connections == 0 || connections > FLEET_MAX)
		return cli_usage(cli, "--connections must be between 1 and %d for this workload",
		                 FLEET_MAX);
	if (size_bytes > SIZE_LARGE_MAX)
		return cli_usage(cli, "--size must be at most 1M");
	return 0;
}

static int
run_all(struct pause *pause, const struct kind **chosen, size_t count)
{
	struct pause_report report;
	int code = 0;

	pause_report_begin(&report, pause->cli);
	for (size_t i = 0; i < count && !atomic_load(&is_interrupted); i++) {
		int failed = run_kind(pause, chosen[i], &report);
		char *path = must_format("%s/%s", pause->top, chosen[i]->name);

		if (failed == 0)
			failed = delete_all(pause, path);
		code = code ? code : failed;
		free(path);
	}
	pause_report_end(&report);
	return code;
}

int
command_bench_pause(struct cli *cli)
{
	struct pause pause = {
		.cli = cli,
		.seconds_ms = bench_number(cli, OPTION_SECONDS, SECONDS_DEFAULT),
	};
	const struct kind *chosen[KIND_COUNT + OPTION_REPEAT_MAX];
	const char *prefix;
	size_t count;
	int left, code = bench_prefix(cli, &prefix);

	if (code == 0)
		code = check_numbers(&pause);
	if (code == 0)
		code = choose_kinds(cli, chosen, &count);
	if (code == 0)
		code = bench_reach(cli);
	if (code)
		return code;
	pause.top = must_format("%s/pause", prefix);
	code = take_place(&pause);
	if (code == 0) {
		catch_interrupts();
		code = run_all(&pause, chosen, count);
		left = leave_place(&pause);
		code = code ? code : left;
	}
	free(pause.top);
	return code;
}
