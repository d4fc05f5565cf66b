/* All services at a glance, and what operators do to them. */
#include "client/discovery/services.h"

#include <stdlib.h>
#include <string.h>

#include "client/base/arena.h"
#include "client/internal/multicall.h"
#include "client/record/service_tally.h"
#include "shared/base/clock.h"

#define EDITS_MAX 1000 /* others may write at the same time */

/* What synod_services() hands out. */
struct services_block {
	struct synod_services services; /* first */
	struct lookup_counts *lookups;  /* for each service */
	struct arena arena;
};

/* ---- summaries ---- */

static int
summarise(struct synod_service_summary *summary, const struct synod_node *service,
          const struct synod_result *instances, struct service_tally *tally,
          struct lookup_counts *lookups)
{
	size_t *counts = lookups->by_status;

	*lookups = (struct lookup_counts){0};
	for (size_t i = 0; i < instances->child_count; i++) {
		const struct synod_node *node = &instances->children[i];
		struct decoded_record decoded;
		bool has_memory = record_decode_node(node->path, node, &decoded);

		if (has_memory && service_tally_add(tally, node, &decoded))
			counts[lookup_status_of_node(service->path, node, &decoded, true)]++;
		decoded_record_fini(&decoded);
		if (!has_memory)
			return SYNOD_NO_MEMORY;
	}
	/* This is known only when all records have been counted. */
	if (!service_uses_kept(tally->counts, brake_setting_of(&service->stat))) {
		counts[LOOKUP_SILENT] += counts[LOOKUP_RETURNED_SILENT];
		counts[LOOKUP_RETURNED_SILENT] = 0;
	}
	service_tally_summarize(tally, &service->stat, summary);
	return SYNOD_OK;
}

const struct lookup_counts *
services_lookup_counts(const struct synod_services *services, size_t index)
{
	return &((const struct services_block *)services)->lookups[index];
}

/* ---- asking ---- */

/* TIMEOUT_MS is for all calls together; 0: each has the handle's. */
struct asking {
	struct synod *synod;
	uint64_t end_ms; /* UINT64_MAX: none */
	struct services_block *block;
	const struct synod_node *services;
	int error;
};

static void
asking_init(struct asking *asking, struct synod *synod, unsigned timeout_ms)
{
	*asking = (struct asking){.synod = synod, .end_ms = UINT64_MAX};
	if (timeout_ms != 0)
		asking->end_ms = clock_now_ms(clock_real()) + timeout_ms;
}

static int
list(const struct asking *asking, const char *path, struct synod_read_options options,
     struct synod_result **result)
{
	uint64_t now_ms;

	*result = NULL;
	options.with_stat = true;
	if (asking->end_ms != UINT64_MAX) {
		now_ms = clock_now_ms(clock_real());
		if (now_ms >= asking->end_ms)
			return SYNOD_TIMEOUT;
		options.call.timeout_ms = (unsigned)(asking->end_ms - now_ms);
	}
	return synod_list(asking->synod, path, &options, result);
}

static int
start_service(void *context, size_t index, const struct synod_call *call,
              struct synod_result **refusal)
{
	const struct asking *asking = context;
	char path[SERVICE_PATH_SIZE];

	if (!record_name_can_exist(asking->services[index].path))
		return SYNOD_NOT_FOUND; /* no service, whatever it is */
	record_path(path, asking->services[index].path, NULL);
	return list(asking, path, (struct synod_read_options){.call = *call, .with_data = true},
	            refusal);
}

static bool
finish_service(void *context, size_t index, int error, struct synod_result *instances)
{
	struct asking *asking = context;
	struct services_block *block = asking->block;
	const struct synod_node *service = &asking->services[index];
	struct synod_service_summary summary = {0};
	struct service_tally tally = {0};

	if (error == SYNOD_OK)
		error = summarise(&summary, service, instances, &tally,
		                  &block->lookups[block->services.count]);
	if (error == SYNOD_OK &&
	    (record_name_is_valid(service->path) || tally.has_consul_instance)) {
		summary.name = arena_copy(&block->arena, slice_of(service->path));
		block->services.services[block->services.count++] = summary;
	}
	synod_result_free(instances);
	if (error == SYNOD_DENIED && (service->stat.acl_summary & SYNOD_ACL_READ) != 0)
		return true;          /* like a service that access rules hide */
	if (error != SYNOD_NOT_FOUND) /* it has gone meanwhile */
		asking->error = error;
	return asking->error == SYNOD_OK;
}

static int
add_services(struct services_block *block, struct asking *asking,
             const struct synod_result *services)
{
	const struct multicall listings = {.count = services->child_count,
	                                   .start = start_service,
	                                   .finish = finish_service,
	                                   .context = asking};

	asking->block = block;
	asking->services = services->children;
	block->services.services = arena_alloc(
		&block->arena, (services->child_count + 1) * sizeof *block->services.services);
	block->lookups =
		arena_alloc(&block->arena, (services->child_count + 1) * sizeof *block->lookups);
	if (!block->arena.has_failed)
		multicall_run(asking->synod, &listings);
	return block->arena.has_failed ? SYNOD_NO_MEMORY : asking->error;
}

int
synod_services(struct synod *synod, unsigned timeout_ms, struct synod_services **services)
{
	struct services_block *block;
	struct synod_result *names;
	struct asking asking;
	int error;

	if (services == NULL)
		return SYNOD_BAD_ARGUMENT;
	*services = NULL;
	block = calloc(1, sizeof *block);
	error = block != NULL ? synod_enter(synod) : SYNOD_NO_MEMORY;
	if (error != SYNOD_OK) {
		free(block);
		return error;
	}
	asking_init(&asking, synod, timeout_ms);
	error = list(&asking, SERVICES_PATH, (struct synod_read_options){0}, &names);
	if (error == SYNOD_OK)
		error = add_services(block, &asking, names);
	else if (error == SYNOD_NOT_FOUND)
		error = SYNOD_OK;
	synod_result_free(names);
	synod_leave(synod);
	if (error == SYNOD_OK)
		*services = &block->services;
	else
		synod_services_free(&block->services);
	return error;
}

void
synod_services_free(struct synod_services *services)
{
	struct services_block *block = (struct services_block *)services;

	if (block == NULL)
		return;
	arena_fini(&block->arena);
	free(block);
}

/* ---- instances ---- */

/* What an operator does to an instance begins with its path. */
static int
instance_path(struct synod *synod, const char *service, const char *id, char *path)
{
	if (synod == NULL || synod_in_callback())
		return SYNOD_BAD_ARGUMENT;
	if (!record_name_is_valid(service) || id == NULL || !record_name_can_exist(id))
		return SYNOD_BAD_PATH;
	record_path(path, service, id);
	return SYNOD_OK;
}

int
synod_services_drain(struct synod *synod, const char *service, const char *id)
{
	char path[SERVICE_PATH_SIZE];
	int error = instance_path(synod, service, id, path);

	return error == SYNOD_OK ? synod_instance_drain(synod, service, id, NULL, NULL) : error;
}

int
synod_services_remove(struct synod *synod, const char *service, const char *id)
{
	char path[SERVICE_PATH_SIZE];
	int error = instance_path(synod, service, id, path);

	return error == SYNOD_OK ? synod_delete(synod, path, NULL, NULL) : error;
}

/* ---- the brake ---- */

static int
create_service(struct synod *synod, const char *path, unsigned percent)
{
	const struct synod_write_options options = {
		.make_parents = true, .kind = SYNOD_SERVICE, .brake_percent = percent};
	int error = synod_create(synod, path, NULL, 0, &options, NULL);

	return error == SYNOD_EXISTS ? SYNOD_CONFLICT : error;
}

/* The node keeps its data, if it has any. */
static int
set_brake_once(struct synod *synod, const char *path, unsigned percent)
{
	struct synod_result *found = NULL;
	int error = synod_get(synod, path, NULL, &found);

	if (error == SYNOD_NOT_FOUND) {
		error = create_service(synod, path, percent);
	} else if (error == SYNOD_OK) {
		const struct synod_condition condition = {.kind = SYNOD_IF_MODIFIED,
		                                          .number = found->node.stat.modified};
		const struct synod_write_options options = {
			.conditions = &condition,
			.condition_count = 1,
			.kind = SYNOD_SERVICE,
			.brake_percent = percent,
		};

		error = synod_put(synod, path, found->node.data, found->node.size, &options, NULL);
	}
	synod_result_free(found);
	return error;
}

int
synod_services_brake(struct synod *synod, const char *service, unsigned percent)
{
	char path[SERVICE_PATH_SIZE];
	int error;

	if (synod == NULL || percent > 100 || synod_in_callback())
		return SYNOD_BAD_ARGUMENT;
	if (!record_name_is_valid(service))
		return SYNOD_BAD_PATH;
	record_path(path, service, NULL);
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return error;
	error = SYNOD_CONFLICT;
	for (unsigned i = 0; i < EDITS_MAX && error == SYNOD_CONFLICT; i++)
		error = set_brake_once(synod, path, percent);
	synod_leave(synod);
	return error;
}
