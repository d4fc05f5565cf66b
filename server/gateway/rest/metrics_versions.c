/* Metrics of stored versions: the size and the reach of each subtree's history.  The member lists
 * at most 256 subtrees, and only those that the user may read. */
#include <stdio.h>
#include <string.h>

#include "server/gateway/rest/rest.h"

constexpr unsigned SCOPES_TIMEOUT_MS = 250;

static const struct {
	const char *name, *help;
} gauges[] = {
	{"synod_versions_bytes", "Size of the subtree's stored versions."},
	{"synod_versions_bytes_max", "Size above which the oldest versions are removed."},
	{"synod_versions_changes", "Number of stored changes of the subtree."},
	{"synod_versions_oldest_timestamp_seconds",
         "Earliest Unix time to which the whole subtree can be rolled back."},
};

static void
add_gauge(struct buffer *text, size_t index, const struct synod_past *past)
{
	const char *name = gauges[index].name;
	char head[200];

	snprintf(head, sizeof head, "# TYPE %s gauge\n# HELP %s %s\n", name, name,
	         gauges[index].help);
	buffer_append(text, head, strlen(head));
	for (size_t i = 0; i < past->scope_count; i++) {
		const struct synod_version_scope *scope = &past->scopes[i];
		const double values[] = {(double)scope->bytes, (double)scope->bytes_max,
		                         (double)scope->versions, (double)scope->oldest_ms / 1000};

		static_assert(sizeof values / sizeof values[0] == sizeof gauges / sizeof gauges[0]);
		if (scope->bytes_max > 0)
			metrics_add_labelled(text, name, "path", scope->path, values[index]);
	}
}

/* The metrics are omitted if the member does not respond in time. */
void
metrics_add_versions(struct synod *synod, struct buffer *text)
{
	const struct synod_past_options options = {.call = {.timeout_ms = SCOPES_TIMEOUT_MS},
	                                           .consistency = SYNOD_LOCAL};
	struct synod_result *result = nullptr;

	if (synod_version_scopes(synod, "/", &options, &result) == SYNOD_OK &&
	    result->past->scope_count > 0)
		for (size_t i = 0; i < sizeof gauges / sizeof gauges[0]; i++)
			add_gauge(text, i, result->past);
	synod_result_free(result);
}
