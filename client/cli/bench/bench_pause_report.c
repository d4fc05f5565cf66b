/* Prints what the probes of `synod bench pause` have waited for. */
#include <inttypes.h>
#include <stdio.h>

#include "client/cli/bench/bench_pause.h"
#include "client/cli/util/json.h"
#include "client/cli/util/units.h"
#include "shared/base/error.h"

/* The classes of a histogram for people: up to so many milliseconds. */
static const unsigned shown_ms[] = {1, 5, 20, 50, 100, 500};
#define SHOWN_COUNT (sizeof shown_ms / sizeof shown_ms[0])

static uint64_t
quantile_us(const struct probe *probe, double fraction)
{
	return (histogram_quantile(&probe->waits, fraction) + 500) / 1000;
}

/* ---- for people ---- */

static void
print_probe(const char *load, const struct probe *probe, const struct culprit *culprit)
{
	char text[UNIT_TEXT_SIZE];
	uint64_t before = 0;

	printf("%-9s %-6s %8" PRIu64, load, probe->is_writer ? "write" : "read",
	       probe->waits.count);
	printf(" %9s", format_us(text, quantile_us(probe, 0.5)));
	printf(" %9s", format_us(text, quantile_us(probe, 0.99)));
	printf(" %9s ", format_us(text, quantile_us(probe, 1)));
	for (size_t i = 0; i < SHOWN_COUNT; i++) {
		uint64_t count = histogram_count_to(&probe->waits, shown_ms[i] * UINT64_C(1000000));

		printf(" %6" PRIu64, count - before);
		before = count;
	}
	printf(" %6" PRIu64 "  ", probe->waits.count - before);
	if (culprit->member[0]) {
		cli_print_name(culprit->member);
		printf(": %s %s\n", format_stall_cause(culprit->cause),
		       format_us(text, culprit->duration_us));
	} else {
		puts("-");
	}
	if (probe->failures > 0)
		printf("%-9s %" PRIu64 " %s retried: %s\n", "", probe->failures,
		       plural_of_report(probe->failures)[0] ? "requests failed and were"
		                                            : "request failed and was",
		       error_name(probe->error));
	fflush(stdout);
}

/* ---- as JSON ---- */

/* 0.1, 0.2, 0.5, 1, 2, 5 ... milliseconds; classes without a wait are left out. */
static void
write_classes_json(struct json_writer *json, const struct histogram *waits)
{
	static const unsigned steps[] = {1, 2, 5};

	uint64_t before = 0;

	json_open(json, "histogram", '[');
	for (uint64_t unit_us = 100; before < waits->count; unit_us *= 10) {
		for (size_t i = 0; i < sizeof steps / sizeof steps[0] && before < waits->count;
		     i++) {
			uint64_t count = histogram_count_to(waits, unit_us * steps[i] * 1000);

			if (count == before)
				continue;
			json_open(json, NULL, '{');
			json_number(json, "to_us", unit_us * steps[i]);
			json_number(json, "count", count - before);
			json_close(json, '}');
			before = count;
		}
	}
	json_close(json, ']');
}

static void
write_max_cause_json(struct json_writer *json, const struct culprit *culprit)
{
	if (!culprit->member[0]) {
		json_string(json, "max_cause", NULL);
		return;
	}
	json_open(json, "max_cause", '{');
	json_string(json, "member", culprit->member);
	json_string(json, "cause", culprit->cause);
	json_number(json, "duration_us", culprit->duration_us);
	json_close(json, '}');
}

static void
write_probe_json(struct json_writer *json, const struct probe *probe, const struct culprit *culprit)
{
	json_open(json, probe->is_writer ? "writes" : "reads", '{');
	json_number(json, "calls", probe->waits.count);
	json_number(json, "failures", probe->failures);
	json_string(json, "error", probe->failures > 0 ? error_name(probe->error) : NULL);
	json_number(json, "p50_us", quantile_us(probe, 0.5));
	json_number(json, "p99_us", quantile_us(probe, 0.99));
	json_number(json, "max_us", quantile_us(probe, 1));
	write_max_cause_json(json, culprit);
	write_classes_json(json, &probe->waits);
	json_close(json, '}');
}

/* ---- the report ---- */

void
pause_report_begin(struct pause_report *report, const struct cli *cli)
{
	*report = (struct pause_report){.cli = cli};
	if (cli->json) {
		report->json = json_begin('{');
		json_string(&report->json, "kind", "pause");
		json_open(&report->json, "loads", '[');
		return;
	}
	printf("%s%-9s %-6s %8s %9s %9s %9s ", cli_bold(cli), "BESIDE", "PROBE", "CALLS", "P50",
	       "P99", "LONGEST");
	for (size_t i = 0; i < SHOWN_COUNT; i++)
		printf(" %3u ms", shown_ms[i]);
	printf(" longer  HELD BY%s\n", cli_plain(cli));
	fflush(stdout);
}

void
pause_report_add(struct pause_report *report, const char *load, const struct probe *probe,
                 const struct culprit *culprit)
{
	if (!report->cli->json) {
		print_probe(load ? load : "", probe, culprit);
		return;
	}
	if (load) {
		json_open(&report->json, NULL, '{');
		json_string(&report->json, "load", load);
	}
	write_probe_json(&report->json, probe, culprit);
	if (!load)
		json_close(&report->json, '}');
}

void
pause_report_end(struct pause_report *report)
{
	if (!report->cli->json)
		return;
	json_close(&report->json, ']');
	json_end(&report->json, '}');
}
