/* /metrics: this member's metrics in OpenMetrics format. */
#include <ctype.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "server/base/budget_review.h"
#include "server/base/checker_metrics.h"
#include "server/base/resources.h"
#include "server/gateway/http/server.h"
#include "server/gateway/http/worker_pool.h"
#include "server/gateway/rest/rest.h"
#include "shared/base/error.h"
#include "shared/net/budget.h"
#include "shared/protocol/op.h"
#include "shared/tls/tls_clients.h"

#define STATUS_TIMEOUT_MS 250
#define LOGIN_TIMEOUT_MS  3000 /* the response is an error without the member's status */

/* ---- metrics without labels ---- */

void
metrics_add_metadata(struct buffer *text, const char *name, const char *kind, const char *help)
{
	char line[600];

	snprintf(line, sizeof line, "# TYPE synod_%s %s\n# HELP synod_%s %s\n", name, kind, name,
	         help);
	buffer_append(text, line, strlen(line));
}

void
metrics_add(struct buffer *text, const char *name, const char *kind, const char *help, double value)
{
	char line[120];

	if (isnan(value))
		return;
	metrics_add_metadata(text, name, kind, help);
	/* A revision can have 16 digits; with as many, a fraction would show rounding errors. */
	snprintf(line, sizeof line, "synod_%s%s %.*g\n", name,
	         strcmp(kind, "counter") == 0 ? "_total" : "", value < 1e15 ? 15 : 16, value);
	buffer_append(text, line, strlen(line));
}

static double
cpu_seconds(void)
{
	struct rusage usage;

	getrusage(RUSAGE_SELF, &usage);
	return (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
	       (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

static double
resident_bytes(void)
{
	unsigned long pages = 0;
	FILE *file = fopen("/proc/self/statm", "re");

	if (file != NULL && fscanf(file, "%*u %lu", &pages) != 1)
		pages = 0;
	if (file != NULL)
		fclose(file);
	return (double)pages * (double)sysconf(_SC_PAGESIZE);
}

static double
open_descriptors(void)
{
	uint64_t count;

	return resources_open_descriptors(&count) ? (double)count : NAN;
}

static double
max_descriptors(void)
{
	uint64_t count;

	return resources_max_descriptors(&count) ? (double)count : NAN;
}

static double
disk_free_bytes(const struct gateway_options *options)
{
	struct statvfs disk;

	if (options->data == NULL || statvfs(options->data, &disk) != 0)
		return NAN;
	return (double)disk.f_bavail * (double)disk.f_frsize;
}

static double
ca_expiry_seconds(const struct exchange *exchange)
{
	struct tls *tls = exchange->user->server->tls.tls;
	struct tls_expiry expiry;

	if (tls == NULL)
		return NAN;
	tls_ca_expiry(tls, &expiry);
	return (double)expiry.end_s;
}

/* ---- requests, by protocol and operation ---- */

static void
native_operation_label(const void *rows, unsigned op, char *text, size_t size)
{
	(void)rows;
	snprintf(text, size, "%s", op_class(op) != OP_CLASS_NONE ? op_name(op) : "");
}

static const char *
native_error_label(unsigned error)
{
	return error_name((int)error);
}

static uint64_t
read_number(const atomic_uint_fast64_t *number)
{
	return atomic_load_explicit(number, memory_order_relaxed);
}

/* LABELS is empty or ends with a comma. */
static void
add_histogram(struct buffer *text, const char *name, const char *labels, const struct tally *tally)
{
	uint64_t count = 0;
	char line[1000], braced[300] = "";

	for (unsigned i = 0; i <= TALLY_BUCKETS; i++) {
		char bound[32] = "+Inf";

		count += read_number(&tally->buckets[i]);
		if (i < TALLY_BUCKETS)
			snprintf(bound, sizeof bound, "%g", (double)tally_bounds_us[i] / 1e6);
		snprintf(line, sizeof line, "synod_%s_bucket{%sle=\"%s\"} %" PRIu64 "\n", name,
		         labels, bound, count);
		buffer_append(text, line, strlen(line));
	}
	if (labels[0] != '\0')
		snprintf(braced, sizeof braced, "{%.*s}", (int)strlen(labels) - 1, labels);
	snprintf(line, sizeof line, "synod_%s_count%s %" PRIu64 "\nsynod_%s_sum%s %.6f\n", name,
	         braced, count, name, braced, (double)read_number(&tally->total_us) / 1e6);
	buffer_append(text, line, strlen(line));
}

static void
add_durations(struct buffer *text, const struct gateway_counters *counters,
              const struct tally *tally, const char *labels)
{
	uint64_t count = 0;

	(void)counters;
	for (unsigned i = 0; i <= TALLY_BUCKETS; i++)
		count += read_number(&tally->buckets[i]);
	if (count > 0)
		add_histogram(text, "request_duration_seconds", labels, tally);
}

static void
add_errors(struct buffer *text, const struct gateway_counters *counters, const struct tally *tally,
           const char *labels)
{
	char line[400];

	for (unsigned i = 1; i < TALLY_ERRORS; i++) {
		uint64_t count = read_number(&tally->errors[i]);

		if (count == 0)
			continue;
		snprintf(line, sizeof line,
		         "synod_request_errors_total{%serror=\"%s\"} %" PRIu64 "\n", labels,
		         counters->error(i), count);
		buffer_append(text, line, strlen(line));
	}
}

typedef void add_lines(struct buffer *text, const struct gateway_counters *counters,
                       const struct tally *tally, const char *labels);

static void
add_tally(struct buffer *text, const char *name, const char *help, const struct tally *tally)
{
	metrics_add_metadata(text, name, "histogram", help);
	add_histogram(text, name, "", tally);
}

static void
add_protocol(struct buffer *text, const struct gateway_counters *counters, add_lines *add)
{
	char operation[120], labels[200];

	for (unsigned row = 0; row < counters->count; row++) {
		counters->operation(counters->rows, row, operation, sizeof operation);
		if (operation[0] == '\0')
			continue;
		snprintf(labels, sizeof labels, "door=\"%s\",operation=\"%s\",", counters->name,
		         operation);
		add(text, counters, &counters->tallies[row], labels);
	}
}

/* Operations that have never been requested are omitted. */
static void
add_family(struct buffer *text, const struct gateway_options *options, const char *name,
           const char *kind, const char *help, add_lines *add)
{
	const struct gateway_counters native = {
		.name = "native",
		.tallies = options->tallies->native,
		.count = TALLY_OPS,
		.operation = native_operation_label,
		.error = native_error_label,
	};
	struct gateway_counters zookeeper = native;

	zookeeper.name = "zookeeper";
	zookeeper.tallies = options->tallies->zookeeper;
	metrics_add_metadata(text, name, kind, help);
	add_protocol(text, &native, add);
	add_protocol(text, &zookeeper, add);
	for (size_t i = 0; options->counters[i] != NULL; i++)
		add_protocol(text, options->counters[i], add);
}

/* ---- metrics with one label ---- */

void
metrics_add_escaped(struct buffer *text, const char *value)
{
	for (;;) {
		size_t size = strcspn(value, "\"\\\n");

		buffer_append(text, value, size);
		value += size;
		if (*value == '\0')
			return;
		buffer_append(text, "\\", 1);
		buffer_append(text, *value == '\n' ? "n" : value, 1);
		value++;
	}
}

void
metrics_add_labelled(struct buffer *text, const char *name, const char *label,
                     const char *label_value, double value)
{
	char part[200];

	snprintf(part, sizeof part, "%s{%s=\"", name, label);
	buffer_append(text, part, strlen(part));
	metrics_add_escaped(text, label_value);
	snprintf(part, sizeof part, "\"} %.15g\n", value);
	buffer_append(text, part, strlen(part));
}

/* ---- the member's status ---- */

/* The metric for a row of shared/protocol/status.def, with times converted to seconds. */
struct row {
	char name[60], help[200];
	double unit;
};

static struct row
row_of(const char *field, const char *description)
{
	size_t size = strlen(field);
	const char *end = size > 3 ? field + size - 3 : "";
	struct row row = {.unit = strcmp(end, "_us") == 0   ? 1e-6
	                          : strcmp(end, "_ms") == 0 ? 1e-3
	                                                    : 1};

	if (row.unit < 1)
		size -= 3;
	snprintf(row.name, sizeof row.name, "%s%.*s%s",
	         strncmp(field, "member_", 7) == 0 ? "" : "member_", (int)size, field,
	         row.unit < 1 ? "_seconds" : "");
	snprintf(row.help, sizeof row.help, "%c%s.", toupper((unsigned char)description[0]),
	         description + 1);
	return row;
}

static void
add_number(struct buffer *text, const char *field, const char *kind, const char *description,
           uint64_t number)
{
	struct row row = row_of(field, description);

	metrics_add(text, row.name, kind, row.help, (double)number * row.unit);
}

static void
add_labelled_numbers(struct buffer *text, const char *field, const char *label,
                     const char *description, const struct synod_figures *values)
{
	struct row row = row_of(field, description);
	char name[80];

	metrics_add_metadata(text, row.name, "gauge", row.help);
	snprintf(name, sizeof name, "synod_%s", row.name);
	for (size_t i = 0; values != NULL && i < values->count; i++)
		metrics_add_labelled(text, name, label, values->figures[i].name,
		                     (double)values->figures[i].number * row.unit);
}

/* One series, whose label names the client. */
static void
add_client_expiry(struct buffer *text, struct tls *tls)
{
	struct tls_client_expiries first;

	if (tls == NULL)
		return;
	tls_clients_expiries(tls_clients_of(tls), &first);
	metrics_add_metadata(
		text, "client_certificate_expiry_timestamp_seconds", "gauge",
		"Unix time at which the first certificate of a connected client expires.");
	if (first.count > 0)
		metrics_add_labelled(text, "synod_client_certificate_expiry_timestamp_seconds",
		                     "client", first.rows[0].name, (double)first.rows[0].end_s);
}

/* ---- the response ---- */

static int
write_metrics(const struct exchange *exchange, struct json_writer *json)
{
	struct synod *synod = exchange->user->client.synod;
	const struct gateway_options *options = &exchange->user->client.options;
	struct buffer *text = &json->text;
	const struct synod_member_status *own;
	struct synod_status *status;
	unsigned timeout_ms = status_needs_login(exchange) ? LOGIN_TIMEOUT_MS : STATUS_TIMEOUT_MS;
	int error = synod_status_of(synod, options->member, timeout_ms, &status);

	if (error == SYNOD_OK)
		error = status_check_access(exchange, status);
	if (error != SYNOD_OK)
		return error;
	own = status->members[0].error == SYNOD_OK ? &status->members[0] : NULL;
#define IF_UP(value)                    (own != NULL ? (double)(value) : NAN)
#define METRIC(name, kind, help, value) metrics_add(text, #name, #kind, help, value);
#include "server/gateway/rest/metrics.def"
	if (own != NULL) {
#define STATUS_TEXT(field, text)
#define STATUS_ROLE(field)
#define STATUS_STALLS(field)
#define STATUS_FIGURES(field, label, description)                                                  \
	add_labelled_numbers(text, #field, #label, description, own->field);
#define STATUS_NUMBER(field, description)                                                          \
	add_number(text, #field, "gauge", description, own->field);
#define STATUS_DETAIL(field, description)                                                          \
	add_number(text, #field, "gauge", description, own->details->field);
#define STATUS_COUNTER(field, description)                                                         \
	add_number(text, #field, "counter", description, own->field);
#include "shared/protocol/status.def"
	}
#define TALLY(name, help, tally)      add_tally(text, #name, help, &options->tallies->tally);
#define FAMILY(name, kind, help, add) add_family(text, options, #name, #kind, help, add);
#include "server/gateway/rest/metrics.def"
	if (options->add_metrics != NULL)
		options->add_metrics(options->metrics_context, text);
	add_client_expiry(text, options->tls);
	metrics_add_quotas(synod, text);
	if (own != NULL && level_has_op((unsigned)own->level, OP_SCOPES))
		metrics_add_versions(synod, text);
	buffer_append(text, "# EOF\n", 6);
	synod_status_free(status);
	return SYNOD_OK;
}

void
metrics_get(struct exchange *exchange)
{
	worker_run_blocking(exchange, WORKER_BLOCKING, metrics_get, METRICS_TYPE, write_metrics);
}
