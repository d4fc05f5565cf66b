/*
 * Finds out whether the ensemble has any checks, with local reads.
 *
 * A watch would be simpler, but it makes a follower apply every write at once, and the catalog
 * index needs memory.  An ensemble without checks pays for neither.
 *
 * Registering a check changes /synod/checks, which is polled.  A record can also have checks
 * without nodes there, for example after an import.  Occasional passes therefore read the services
 * that have gained or lost instances.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/host_check.h"
#include "client/record/record.h"
#include "server/health/checker_state.h"
#include "shared/base/array.h"

#define POLL_MS      250
#define PASS_MS      2000
#define PASS_SPACING 100 /* the pause after a pass, as a multiple of its duration */
#define PAGE_SIZE    500

static void read_instances(struct checker *checker, const char *after);

/* /synod/checks exists only while it has nodes.  If a marker came and went between two polls, only
 * its parent shows a trace, and the next pass has to find the record. */
static void
on_poll(void *context, const struct synod_result *result)
{
	struct checker *checker = context;
	struct idle_scan *scan = &checker->scan;

	scan->is_polling = false;
	for (size_t i = 0; i < result->child_count; i++)
		if (strcmp(result->children[i].path, strrchr(CHECK_NODES_PATH, '/') + 1) == 0)
			checker->needed_ms = checker->loop.now_ms;
	if (result->error == SYNOD_OK)
		scan->parent_changed = result->node.stat.children_modified;
}

void
idle_scan_fini(struct idle_scan *scan)
{
	while (scan->service_count > 0)
		free(scan->services[--scan->service_count]);
	free(scan->services);
	scan->services = NULL;
	scan->service_capacity = 0;
}

static void
end_pass(struct checker *checker, bool is_complete)
{
	struct idle_scan *scan = &checker->scan;
	uint64_t now_ms = checker->loop.now_ms;
	uint64_t pause_ms = is_complete ? PASS_SPACING * (now_ms - scan->pass_ms) : 0;

	idle_scan_fini(scan);
	scan->is_listing = false;
	scan->pass_ms = now_ms + (pause_ms > PASS_MS ? pause_ms : PASS_MS);
	if (is_complete)
		scan->scanned = scan->began;
}

static bool
has_checks(const struct synod_node *node)
{
	struct decoded_record decoded;
	bool is_relevant;

	if (node->data == NULL || strstr(node->data, "\"checks\"") == NULL)
		return false;
	is_relevant = record_decode_native(node->path, (struct slice){node->data, node->size},
	                                   &decoded) &&
	              (check_table_is_relevant(decoded.record->instance.checks,
	                                       decoded.stored_check_count) ||
	               host_check_of(&decoded.record->instance) != NULL);
	decoded_record_fini(&decoded);
	return is_relevant;
}

static void
on_instances(void *context, const struct synod_result *result)
{
	struct checker *checker = context;
	struct idle_scan *scan = &checker->scan;

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		end_pass(checker, false);
		return;
	}
	for (size_t i = 0; i < result->child_count; i++) {
		if (has_checks(&result->children[i])) {
			checker->needed_ms = checker->loop.now_ms;
			end_pass(checker, false);
			return;
		}
	}
	if (result->more && result->child_count > 0) {
		read_instances(checker, result->children[result->child_count - 1].path);
		return;
	}
	free(scan->services[--scan->service_count]);
	read_instances(checker, NULL);
}

static void
list(struct checker *checker, const char *path, const char *after, bool with_data, synod_done *done)
{
	const struct synod_read_options options = {
		.call = {.done = done, .context = checker},
		.consistency = SYNOD_LOCAL,
		.with_stat = !with_data,
		.with_data = with_data,
		.after = after,
		.limit = PAGE_SIZE,
	};

	if (synod_list(checker->reader.synod, path, &options, NULL) != SYNOD_OK)
		end_pass(checker, false);
}

static void
read_instances(struct checker *checker, const char *after)
{
	const struct idle_scan *scan = &checker->scan;
	char path[CHECKER_PATH_SIZE];

	if (scan->service_count == 0) {
		end_pass(checker, true);
		return;
	}
	snprintf(path, sizeof path, SERVICES_PATH "/%s", scan->services[scan->service_count - 1]);
	list(checker, path, after, true, on_instances);
}

static void
on_services(void *context, const struct synod_result *result)
{
	struct checker *checker = context;
	struct idle_scan *scan = &checker->scan;

	if (result->error != SYNOD_OK) {
		end_pass(checker, false);
		return;
	}
	if (scan->began == 0)
		scan->began = result->revision;
	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *service = &result->children[i];

		if (service->stat.children == 0 || service->stat.children_modified <= scan->scanned)
			continue;
		ARRAY_RESERVE(scan->services, scan->service_capacity, scan->service_count + 1);
		scan->services[scan->service_count++] = check_strdup(service->path);
	}
	if (result->more && result->child_count > 0)
		list(checker, SERVICES_PATH, result->children[result->child_count - 1].path, false,
		     on_services);
	else
		read_instances(checker, NULL);
}

void
idle_scan_turn(struct checker *checker)
{
	struct idle_scan *scan = &checker->scan;
	uint64_t now_ms = checker->loop.now_ms;
	const struct synod_read_options options = {
		.call = {.done = on_poll, .context = checker},
		.consistency = SYNOD_LOCAL,
	};

	if (checker->table.instances.count > 0) {
		checker->needed_ms = now_ms;
		return;
	}
	if (scan->is_polling || now_ms < scan->poll_ms)
		return;
	scan->poll_ms = now_ms + POLL_MS;
	scan->is_polling = synod_list(checker->reader.synod, "/synod", &options, NULL) == SYNOD_OK;
	if (scan->is_listing || checker->inputs.subscription != NULL)
		return;
	if (scan->parent_changed > scan->parent_scanned)
		scan->scanned = 0;
	else if (now_ms < scan->pass_ms)
		return;
	scan->parent_scanned = scan->parent_changed;
	scan->is_listing = true;
	scan->pass_ms = now_ms;
	scan->began = 0;
	list(checker, SERVICES_PATH, NULL, false, on_services);
}
