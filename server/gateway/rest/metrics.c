/* /metrics: this member in figures, in OpenMetrics, for Prometheus. */
#include <ctype.h>
#include <dirent.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "server/gateway/http/errand.h"
#include "server/gateway/http/internal.h"
#include "shared/base/error.h"
#include "shared/protocol/op.h"

#define METRICS_MS 250

/* ---- single figures ---- */

/* As OpenMetrics wants it before the values. */
static void
add_head(struct buffer *text, const char *name, const char *kind, const char *help)
{
	char line[600];

	snprintf(line, sizeof line, "# TYPE synod_%s %s\n# HELP synod_%s %s\n", name, kind, name,
	         help);
	buffer_append(text, line, strlen(line));
}

/* NAN: it has none here. */
static void
add_metric(struct buffer *text, const char *name, const char *kind, const char *help, double value)
{
	char line[120];

	if (isnan(value))
		return;
	add_head(text, name, kind, help);
	snprintf(line, sizeof line, "synod_%s%s %.15g\n", name,
	         strcmp(kind, "counter") == 0 ? "_total" : "", value);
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
	DIR *directory = opendir("/proc/self/fd");
	unsigned count = 0;

	if (directory == NULL)
		return NAN;
	while (readdir(directory) != NULL)
		count++;
	closedir(directory);
	return count - 3; /* without ".", ".." and the directory */
}

static double
max_descriptors(void)
{
	struct rlimit limit;

	return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? (double)limit.rlim_cur : NAN;
}

static double
disk_free_bytes(const struct gate_options *options)
{
	struct statvfs disk;

	if (options->data == NULL || statvfs(options->data, &disk) != 0)
		return NAN;
	return (double)disk.f_bavail * (double)disk.f_frsize;
}

/* ---- requests, by door and operation ---- */

/* The doors, and what the rows of their tallies are: NULL: there is no such row. */
struct tallied {
	const char *door;
	const struct tally *rows;
	unsigned count;
	const char *(*name)(unsigned row, unsigned *methods);
	const char *(*error)(unsigned number);
};

static const char *
name_of_op(unsigned op, unsigned *methods)
{
	*methods = 0;
	return op_class(op) != OP_CLASS_NONE ? op_name(op) : NULL;
}

static const char *
name_of_question(unsigned question, unsigned *methods)
{
	static const char *const names[TALLY_QUESTIONS] = {"other", "A",   "AAAA",
	                                                   "SRV",   "TXT", "PTR"};

	*methods = 0;
	return names[question];
}

static const char *
name_of_error(unsigned error)
{
	return error_name((int)error);
}

static const char *
name_of_status(unsigned row)
{
	static _Thread_local char text[16];

	snprintf(text, sizeof text, "%u", exchange_status_at(row));
	return text;
}

static const char *
name_of_rcode(unsigned rcode)
{
	static const char *const names[] = {"NOERROR",  "FORMERR", "SERVFAIL",
	                                    "NXDOMAIN", "NOTIMP",  "REFUSED"};

	return rcode < sizeof names / sizeof names[0] ? names[rcode] : "other";
}

static uint64_t
read_number(const atomic_uint_fast64_t *number)
{
	return atomic_load_explicit(number, memory_order_relaxed);
}

/* door="http",operation="GET /v1/tree", */
static void
write_labels(char *text, size_t size, const struct tallied *tallied, const char *name,
             unsigned methods)
{
	const char *method = (methods & METHOD_GET) != 0    ? "GET "
	                     : (methods & METHOD_PUT) != 0  ? "PUT "
	                     : (methods & METHOD_POST) != 0 ? "POST "
	                     : methods != 0                 ? "DELETE "
	                                                    : "";

	snprintf(text, size, "door=\"%s\",operation=\"%s%s\",", tallied->door, method, name);
}

/* LABELS: none, or some with a comma behind them. */
static void
add_histogram(struct buffer *text, const char *name, const char *labels, const struct tally *tally)
{
	uint64_t count = 0;
	char line[1000], alone[300] = "";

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
		snprintf(alone, sizeof alone, "{%.*s}", (int)strlen(labels) - 1, labels);
	snprintf(line, sizeof line, "synod_%s_count%s %" PRIu64 "\nsynod_%s_sum%s %.6f\n", name,
	         alone, count, name, alone, (double)read_number(&tally->total_us) / 1e6);
	buffer_append(text, line, strlen(line));
}

static void
add_durations(struct buffer *text, const struct tallied *tallied, const struct tally *tally,
              const char *labels)
{
	uint64_t count = 0;

	(void)tallied;
	for (unsigned i = 0; i <= TALLY_BUCKETS; i++)
		count += read_number(&tally->buckets[i]);
	if (count > 0)
		add_histogram(text, "request_duration_seconds", labels, tally);
}

static void
add_errors(struct buffer *text, const struct tallied *tallied, const struct tally *tally,
           const char *labels)
{
	char line[400];

	for (unsigned i = 1; i < TALLY_ERRORS; i++) {
		uint64_t count = read_number(&tally->errors[i]);

		if (count == 0)
			continue;
		snprintf(line, sizeof line,
		         "synod_request_errors_total{%serror=\"%s\"} %" PRIu64 "\n", labels,
		         tallied->error(i), count);
		buffer_append(text, line, strlen(line));
	}
}

typedef void add_lines(struct buffer *text, const struct tallied *tallied,
                       const struct tally *tally, const char *labels);

static void
add_tally(struct buffer *text, const char *name, const char *help, const struct tally *tally)
{
	add_head(text, name, "histogram", help);
	add_histogram(text, name, "", tally);
}

/* Nothing of what nobody has asked for. */
static void
add_family(struct buffer *text, const struct tallies *tallies, const char *name, const char *kind,
           const char *help, add_lines *add)
{
	const struct tallied doors[] = {
		{"native", tallies->native, TALLY_OPS, name_of_op, name_of_error},
		{"http", tallies->http, TALLY_ROUTES, route_name, name_of_status},
		{"consul", tallies->consul, TALLY_ROUTES, consul_route_name, name_of_status},
		{"dns", tallies->dns, TALLY_QUESTIONS, name_of_question, name_of_rcode},
	};
	char labels[200];

	add_head(text, name, kind, help);
	for (unsigned i = 0; i < sizeof doors / sizeof doors[0]; i++) {
		for (unsigned row = 0; row < doors[i].count; row++) {
			unsigned methods;
			const char *operation = doors[i].name(row, &methods);

			if (operation == NULL)
				continue;
			write_labels(labels, sizeof labels, &doors[i], operation, methods);
			add(text, &doors[i], &doors[i].rows[row], labels);
		}
	}
}

/* ---- one for each of several things ---- */

void
metrics_add_labelled(struct buffer *text, const char *name, const char *label, const char *of,
                     double value)
{
	char part[200];

	snprintf(part, sizeof part, "%s{%s=\"", name, label);
	buffer_append(text, part, strlen(part));
	for (; *of != '\0'; of++) {
		if (*of == '"' || *of == '\\')
			buffer_append(text, "\\", 1);
		buffer_append(text, of, 1);
	}
	snprintf(part, sizeof part, "\"} %.15g\n", value);
	buffer_append(text, part, strlen(part));
}

/* ---- what the member says of itself ---- */

/* A row of shared/protocol/status.def: times are in seconds here, and the words begin a sentence.
 */
struct row {
	char name[60], help[200];
	double unit;
};

static struct row
row_of(const char *field, const char *about)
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
	snprintf(row.help, sizeof row.help, "%c%s.", toupper((unsigned char)about[0]), about + 1);
	return row;
}

static void
add_number(struct buffer *text, const char *field, const char *kind, const char *about,
           uint64_t number)
{
	struct row row = row_of(field, about);

	add_metric(text, row.name, kind, row.help, (double)number * row.unit);
}

static void
add_figures(struct buffer *text, const char *field, const char *label, const char *about,
            const struct synod_figures *figures)
{
	struct row row = row_of(field, about);
	char name[80];

	add_head(text, row.name, "gauge", row.help);
	snprintf(name, sizeof name, "synod_%s", row.name);
	for (size_t i = 0; figures != NULL && i < figures->count; i++)
		metrics_add_labelled(text, name, label, figures->figures[i].name,
		                     (double)figures->figures[i].number * row.unit);
}

/* ---- all ---- */

static int
tell_metrics(const struct exchange *exchange, struct json_writer *document)
{
	struct synod *synod = exchange->door->gate.synod;
	const struct gate_options *gate = &exchange->door->gate.options;
	struct buffer *text = &document->text;
	const struct synod_member_status *own;
	struct synod_status *status;
	int error = synod_status_of(synod, gate->member, METRICS_MS, &status);

	if (error == SYNOD_OK)
		error = ensemble_refusal(status);
	if (error != SYNOD_OK)
		return error;
	own = status->members[0].error == SYNOD_OK ? &status->members[0] : NULL;
#define ANSWERED(value)                 (own != NULL ? (double)(value) : NAN)
#define METRIC(name, kind, help, value) add_metric(text, #name, #kind, help, value);
#include "server/gateway/rest/metrics.def"
	if (own != NULL) {
#define STATUS_TEXT(field, text)
#define STATUS_ROLE(field)
#define STATUS_STALLS(field)
#define STATUS_FIGURES(field, label, about) add_figures(text, #field, #label, about, own->field);
#define STATUS_NUMBER(field, about)         add_number(text, #field, "gauge", about, own->field);
#define STATUS_DETAIL(field, about)         add_number(text, #field, "gauge", about, own->details->field);
#define STATUS_COUNTER(field, about)        add_number(text, #field, "counter", about, own->field);
#include "shared/protocol/status.def"
	}
#define TALLY(name, help, tally)      add_tally(text, #name, help, &gate->tallies->tally);
#define FAMILY(name, kind, help, add) add_family(text, gate->tallies, #name, #kind, help, add);
#include "server/gateway/rest/metrics.def"
	metrics_add_quotas(synod, text);
	buffer_append(text, "# EOF\n", 6);
	synod_status_free(status);
	return SYNOD_OK;
}

void
metrics_get(struct exchange *exchange)
{
	errand_send(exchange, metrics_get,
	            "application/openmetrics-text; version=1.0.0; charset=utf-8", tell_metrics);
}
