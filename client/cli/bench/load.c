/* Keeps calls in flight: see load.h. */
#include "client/cli/bench/load.h"

#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/bench/bench.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"

#define PRELOAD_CALLS 256
#define PRELOAD_BYTES (4u << 20)
#define NAME_DIGITS   16

struct slot {
	struct load_connection *connection;
	uint64_t start_ns;
	uint64_t random;
	char *path; /* with creates_nodes: of the latest call */
	struct synod_write_options write;
	struct synod_read_options read;
};

static void slot_done(void *context, const struct synod_result *result);

/* The slot makes no more calls. */
static void
slot_end(struct slot *slot, int error)
{
	struct load *load = slot->connection->load;
	int none = SYNOD_OK;

	if (error)
		atomic_compare_exchange_strong(&load->refused, &none, error);
	pipeline_leave(&load->running, 0);
}

static int
create_random_node(struct slot *slot, uint64_t random)
{
	const struct load *load = slot->connection->load;
	char *name = strrchr(slot->path, '/') + 1;

	for (int i = 0; i < NAME_DIGITS; i++)
		name[i] = "0123456789abcdef"[(random >> (4 * i)) & 15];
	return synod_create(slot->connection->synod, slot->path, load->value, load->size_bytes,
	                    &slot->write, NULL);
}

/* Make the slot's next call. */
static void
slot_call(struct slot *slot, uint64_t now_ns)
{
	struct load_connection *connection = slot->connection;
	struct load *load = connection->load;
	uint64_t random = bench_random(&slot->random);
	const char *path = load->paths[(random >> 16) % load->nodes];
	int error;

	slot->start_ns = now_ns;
	if (load->creates_nodes)
		error = create_random_node(slot, random);
	else if ((random & 255) < load->write_share)
		error = synod_set(connection->synod, path, load->value, load->size_bytes,
		                  &slot->write, NULL);
	else
		error = synod_get(connection->synod, path, &slot->read, NULL);
	if (error)
		slot_end(slot, error); /* refused at once: no callback comes */
}

/* An error that every further call would get as well. */
static bool
is_final(int error)
{
	return error == SYNOD_CLOSED || error == SYNOD_NO_MEMORY;
}

static void
slot_done(void *context, const struct synod_result *result)
{
	struct slot *slot = context;
	struct load_connection *connection = slot->connection;
	struct load *load = connection->load;
	uint64_t now_ns = monotonic_ns();

	if (now_ns >= load->measure_start_ns && now_ns < load->measure_end_ns) {
		if (result->error == SYNOD_OK)
			histogram_record(&connection->histogram, now_ns - slot->start_ns);
		else
			connection->errors[(unsigned)result->error % LOAD_ERRORS_MAX]++;
	}
	if (now_ns >= load->measure_end_ns || (load->is_over && atomic_load(load->is_over)))
		slot_end(slot, SYNOD_OK);
	else if (is_final(result->error))
		slot_end(slot, result->error);
	else
		slot_call(slot, now_ns);
}

/* ---- preparation ---- */

static void
load_make_input(struct load *load)
{
	load->value = must_calloc(1, load->size_bytes + 1);
	for (uint64_t i = 0; i < load->size_bytes; i++)
		load->value[i] = (char)('a' + i % 26);
	load->paths = must_calloc(load->nodes, sizeof *load->paths);
	for (uint64_t i = 0; i < load->nodes; i++)
		load->paths[i] = must_format("%s/%06" PRIu64, load->prefix, i);
}

int
load_open(struct load *load)
{
	struct synod_options options = cli_synod_options(load->cli);

	load_make_input(load);
	load->connection = must(aligned_alloc(64, load->connections * sizeof *load->connection));
	memset(load->connection, 0, load->connections * sizeof *load->connection);
	for (uint64_t i = 0; i < load->connections; i++) {
		struct load_connection *connection = &load->connection[i];
		int error = synod_open(&options, &connection->synod);

		if (error)
			return cli_fail(load->cli, cli_endpoints(load->cli), error, NULL);
		connection->load = load;
		connection->slot_count = load->outstanding / load->connections +
		                         (i < load->outstanding % load->connections);
		connection->slots = must_calloc(connection->slot_count, sizeof(struct slot));
	}
	return 0;
}

/* Puts and gets made before measuring: the first error is what the user must hear of. */
struct preload {
	struct pipeline pipeline;
	size_t size_bytes;
	_Atomic int error;
};

static void
preload_done(void *context, const struct synod_result *result)
{
	struct preload *preload = context;
	int none = SYNOD_OK;

	if (result->error)
		atomic_compare_exchange_strong(&preload->error, &none, result->error);
	pipeline_leave(&preload->pipeline, preload->size_bytes);
}

int
load_create_nodes(struct load *load)
{
	struct preload preload = {.size_bytes = load->size_bytes, .error = SYNOD_OK};
	struct synod_write_options options = {
		.call = {.done = preload_done, .context = &preload},
		.make_parents = true,
	};
	int error;

	pipeline_init(&preload.pipeline, PRELOAD_CALLS, PRELOAD_BYTES);
	for (uint64_t i = 0; i < load->nodes && preload.error == SYNOD_OK; i++) {
		struct synod *synod = load->connection[i % load->connections].synod;

		pipeline_enter(&preload.pipeline, load->size_bytes);
		error = synod_put(synod, load->paths[i], load->value, load->size_bytes, &options,
		                  NULL);
		if (error)
			preload_done(&preload, &(struct synod_result){.error = error});
	}
	pipeline_drain(&preload.pipeline);
	pipeline_fini(&preload.pipeline);
	error = preload.error;
	return error ? cli_fail(load->cli, load->prefix, error, NULL) : 0;
}

/* ---- the run ---- */

static void
slot_start(struct slot *slot, struct load_connection *connection, uint64_t number)
{
	struct load *load = connection->load;

	slot->connection = connection;
	/* A run that repeated the previous run's choices would find its nodes cached. */
	slot->random = (load->measure_start_ns + number) * UINT64_C(0x9e3779b97f4a7c15) | 1;
	if (load->creates_nodes) {
		slot->path = must_format("%s/%0*d", load->prefix, NAME_DIGITS, 0);
		slot->write.kind = SYNOD_EPHEMERAL;
	}
	slot->read = load->read;
	slot->write.call = (struct synod_call){.done = slot_done, .context = slot};
	slot->read.call = slot->write.call;
	pipeline_enter(&load->running, 0);
	slot_call(slot, monotonic_ns());
}

void
load_run(struct load *load)
{
	uint64_t number = 0;

	pipeline_init(&load->running, SIZE_MAX, SIZE_MAX);
	load->measure_start_ns = monotonic_ns() + load->warmup_ms * NANOSECONDS_PER_MS;
	load->measure_end_ns = load->measure_start_ns + load->seconds_ms * NANOSECONDS_PER_MS;
	for (uint64_t i = 0; i < load->connections; i++) {
		struct load_connection *connection = &load->connection[i];

		for (size_t j = 0; j < connection->slot_count; j++)
			slot_start(&connection->slots[j], connection, number++);
	}
	pipeline_drain(&load->running);
	pipeline_fini(&load->running);
}

void
load_close(struct load *load)
{
	for (uint64_t i = 0; load->connection && i < load->connections; i++) {
		synod_close(load->connection[i].synod);
		for (size_t j = 0; j < load->connection[i].slot_count; j++)
			free(load->connection[i].slots[j].path);
		free(load->connection[i].slots);
	}
	free(load->connection);
	for (uint64_t i = 0; load->paths && i < load->nodes; i++)
		free(load->paths[i]);
	free(load->paths);
	free(load->value);
}
