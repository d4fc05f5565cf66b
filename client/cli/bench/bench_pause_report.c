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
		printf(": %s %s\n", culprit->cause, format_us(text, culprit->duration_us));
	} else {
		puts("-");
	}
	if (probe->failures > 0)
		printf("%-9s %" PRIu64 " requests failed and were retried: %s\n", "",
		       probe->failures, error_name(probe->error));
	fflush(stdout);
}

/* ---- as JSON ---- */

/* 0.1, 0.2, 0.5, 1, 2, 5 ... milliseconds; classes without a wait are left out. */
static cJSON *
classes_json(const struct histogram *waits)
{
	static const unsigned steps[] = {1, 2, 5};
	cJSON *classes = json_array();
	uint64_t before = 0;

	for (uint64_t unit_us = 100; before < waits->count; unit_us *= 10) {
		for (size_t i = 0; i < sizeof steps / sizeof steps[0] && before < waits->count;
		     i++) {
			uint64_t count = histogram_count_to(waits, unit_us * steps[i] * 1000);
			cJSON *json;

			if (count == before)
				continue;
			json = json_object();
			json_add_number(json, "to_us", unit_us * steps[i]);
			json_add_number(json, "count", count - before);
			json_append(classes, json);
			before = count;
		}
	}
	return classes;
}

static cJSON *
culprit_json(const struct culprit *culprit)
{
	cJSON *json;

	if (!culprit->member[0])
		return cJSON_CreateNull();
	json = json_object();
	json_add_text(json, "member", culprit->member);
	json_add_text(json, "cause", culprit->cause);
	json_add_number(json, "duration_us", culprit->duration_us);
	return json;
}

static cJSON *
probe_json(const struct probe *probe, const struct culprit *culprit)
{
	cJSON *json = json_object();

	json_add_number(json, "calls", probe->waits.count);
	json_add_number(json, "failures", probe->failures);
	json_add_text(json, "error", probe->failures > 0 ? error_name(probe->error) : NULL);
	json_add_number(json, "p50_us", quantile_us(probe, 0.5));
	json_add_number(json, "p99_us", quantile_us(probe, 0.99));
	json_add_number(json, "max_us", quantile_us(probe, 1));
	json_add(json, "max_cause", culprit_json(culprit));
	json_add(json, "histogram", classes_json(&probe->waits));
	return json;
}

/* ---- the report ---- */

void
pause_report_begin(struct pause_report *report, const struct cli *cli)
{
	*report = (struct pause_report){.cli = cli};
	if (cli->json) {
		report->loads = json_array();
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
		report->load = json_object();
		json_add_text(report->load, "load", load);
		json_append(report->loads, report->load);
	}
	json_add(report->load, probe->is_writer ? "writes" : "reads", probe_json(probe, culprit));
}

void
pause_report_end(struct pause_report *report)
{
	cJSON *json;

	if (!report->cli->json)
		return;
	json = json_object();
	json_add_text(json, "kind", "pause");
	json_add(json, "loads", report->loads);
	json_print(json);
}
