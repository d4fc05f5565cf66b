/* bench write, read, mixed and create: a closed loop of calls, and how long they took. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/bench/bench.h"
#include "client/cli/bench/load.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/units.h"
#include "shared/base/error.h"

#define SIZE_MAX_BYTES (1u << 20)

/* ---- preparation ---- */

static int
load_configure(struct load *load, const char *kind)
{
	const struct cli *cli = load->cli;
	int code = bench_prefix(cli, &load->prefix);

	load->kind = kind;
	load->outstanding = bench_number(cli, OPTION_OUTSTANDING, 64);
	load->connections = bench_number(cli, OPTION_CONNECTIONS, 8);
	load->size_bytes = bench_number(cli, OPTION_SIZE, 256);
	load->nodes = bench_number(cli, OPTION_NODES, 1000);
	load->seconds_ms = bench_number(cli, OPTION_SECONDS, 10000);
	load->warmup_ms = bench_number(cli, OPTION_WARMUP, 1000);
	load->creates_nodes = strcmp(kind, "create") == 0;
	load->write_share = strcmp(kind, "write") == 0 ? 256 : strcmp(kind, "mixed") == 0 ? 128 : 0;
	if (code == 0)
		code = cli_read_options(cli, &load->read);
	if (code)
		return code;
	if (load->outstanding == 0 || load->connections == 0 || load->nodes == 0)
		return cli_usage(cli,
		                 "--outstanding, --connections and --nodes must be at least 1");
	/* A connection without a call would measure nothing. */
	if (load->connections > load->outstanding && !cli->options.given[OPTION_CONNECTIONS])
		load->connections = load->outstanding;
	if (load->connections > load->outstanding)
		return cli_usage(cli, "--connections must not exceed --outstanding");
	if (load->outstanding > load->connections * LOAD_CONNECTION_MAX)
		return cli_usage(cli, "--outstanding must be at most %d per connection",
		                 LOAD_CONNECTION_MAX);
	if (load->nodes > 10000000)
		return cli_usage(cli, "--nodes must be at most 10,000,000");
	if (load->size_bytes > SIZE_MAX_BYTES)
		return cli_usage(cli, "--size must be at most 1M");
	if (load->seconds_ms == 0)
		return cli_usage(cli, "--seconds must be greater than 0");
	return 0;
}

/* ---- the report ---- */

struct report {
	struct histogram histogram;
	uint64_t errors[LOAD_ERRORS_MAX];
	uint64_t error_count;
};

static void
report_collect(struct report *report, const struct load *load)
{
	for (uint64_t i = 0; i < load->connections; i++) {
		const struct load_connection *connection = &load->connection[i];

		histogram_merge(&report->histogram, &connection->histogram);
		for (int error = 0; error < LOAD_ERRORS_MAX; error++) {
			report->errors[error] += connection->errors[error];
			report->error_count += connection->errors[error];
		}
	}
}

static uint64_t
quantile_us(const struct report *report, double fraction)
{
	return (histogram_quantile(&report->histogram, fraction) + 500) / 1000;
}

static double
per_second(const struct load *load, const struct report *report)
{
	return (double)report->histogram.count * 1000 / (double)load->seconds_ms;
}

static uint64_t
node_count(const struct load *load, const struct report *report)
{
	return load->creates_nodes ? report->histogram.count : load->nodes;
}

static void
report_print_json(const struct load *load, const struct report *report)
{
	struct json_writer json = json_begin('{');

	json_string(&json, "kind", load->kind);
	json_real(&json, "ops_per_second", per_second(load, report));
	json_number(&json, "p50_us", quantile_us(report, 0.5));
	json_number(&json, "p90_us", quantile_us(report, 0.9));
	json_number(&json, "p99_us", quantile_us(report, 0.99));
	json_number(&json, "p999_us", quantile_us(report, 0.999));
	json_number(&json, "max_us", quantile_us(report, 1));
	json_number(&json, "operations", report->histogram.count);
	json_number(&json, "errors", report->error_count);
	json_open(&json, "errors_by_code", '{');
	for (int error = 0; error < LOAD_ERRORS_MAX; error++) {
		if (report->errors[error])
			json_number(&json, error_name(error), report->errors[error]);
	}
	json_close(&json, '}');
	json_real(&json, "seconds", (double)load->seconds_ms / 1000);
	json_number(&json, "outstanding", load->outstanding);
	json_number(&json, "connections", load->connections);
	json_number(&json, "size_bytes", load->size_bytes);
	json_number(&json, "nodes", node_count(load, report));
	json_string(&json, "consistency",
	            load->read.consistency == SYNOD_LOCAL ? "local" : "linearizable");
	json_end(&json, '}');
}

static void
report_print(const struct load *load, const struct report *report)
{
	char text[5][UNIT_TEXT_SIZE];

	printf("%s: %s operations per second\n", load->kind,
	       format_count(text[0], (uint64_t)(per_second(load, report) + 0.5)));
	printf("latency in us: p50 %s  p90 %s  p99 %s  p99.9 %s  max %s\n",
	       format_count(text[0], quantile_us(report, 0.5)),
	       format_count(text[1], quantile_us(report, 0.9)),
	       format_count(text[2], quantile_us(report, 0.99)),
	       format_count(text[3], quantile_us(report, 0.999)),
	       format_count(text[4], quantile_us(report, 1)));
	printf("%s operation%s in %.1f s; outstanding %s, connections %s, size %s, nodes %s\n",
	       format_count(text[0], report->histogram.count),
	       plural_of_report(report->histogram.count), (double)load->seconds_ms / 1000,
	       format_count(text[1], load->outstanding), format_count(text[2], load->connections),
	       format_size(text[3], load->size_bytes),
	       format_count(text[4], node_count(load, report)));
	for (int error = 0; error < LOAD_ERRORS_MAX; error++) {
		if (report->errors[error])
			printf("errors: %s %s\n", format_count(text[0], report->errors[error]),
			       error_name(error));
	}
}

/* SYNOD_TIMEOUT if no request ended within the run. */
static int
most_frequent_error(const struct report *report)
{
	int found = SYNOD_TIMEOUT;

	for (int error = 0; error < LOAD_ERRORS_MAX; error++) {
		if (report->errors[error] > report->errors[found])
			found = error;
	}
	return found;
}

static int
load_report(const struct load *load)
{
	struct report *report = must_calloc(1, sizeof *report);
	int code = 0;

	report_collect(report, load);
	if (load->cli->json)
		report_print_json(load, report);
	else
		report_print(load, report);
	if (report->histogram.count == 0) {
		cli_fail(load->cli, "bench: no operation succeeded", most_frequent_error(report),
		         NULL);
		code = EXIT_ERROR;
	}
	if (load->refused)
		code = cli_fail(load->cli, "bench: requests were rejected", load->refused, NULL);
	free(report);
	return code;
}

/* With --existing, a mistaken --prefix or --nodes must not be measured as a stream of errors. */
static int
expect_last_node(const struct load *load)
{
	const char *path = load->paths[load->nodes - 1];
	int error = synod_stat(load->cli->synod, path, NULL, NULL);

	return error ? cli_fail(load->cli, path, error, NULL) : 0;
}

static int
create_parent(const struct load *load)
{
	struct synod_write_options options = {.make_parents = true};
	int error = synod_create(load->cli->synod, load->prefix, NULL, 0, &options, NULL);

	return error && error != SYNOD_EXISTS ? cli_fail(load->cli, load->prefix, error, NULL) : 0;
}

static int
prepare_nodes(struct load *load)
{
	if (load->creates_nodes)
		return create_parent(load);
	return load->cli->options.given[OPTION_EXISTING] ? expect_last_node(load)
	                                                 : load_create_nodes(load);
}

int
command_bench_load(struct cli *cli)
{
	const char *kind = cli->command->word;
	struct load load = {.cli = cli};
	int code = load_configure(&load, kind);

	if (code)
		return code;
	code = bench_reach(cli);
	if (code)
		return code;
	code = load_open(&load);
	if (code == 0)
		code = prepare_nodes(&load);
	if (code == 0) {
		load_run(&load);
		code = load_report(&load);
	}
	load_close(&load);
	return code;
}
