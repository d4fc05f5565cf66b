/* The network of the simulator: where its hosts are, and what goes wrong between them. */
#include "tests/sim/network.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/frame.h"
#include "tests/sim/check/check_addresses.h"
#include "tests/sim/oracle.h"
#include "tests/sim/workload/living.h"
#include "tests/sim/workload/zookeeper.h"

#define OLD_FRAMES   16
#define PACKET_BYTES 1400

/* From one member to another. */
struct link_state {
	unsigned blocked;
	unsigned rejected;
	struct buffer held; /* a frame that others overtake */
	unsigned held_for;
	struct buffer old[OLD_FRAMES];
	unsigned old_count;
};

struct network {
	struct world *world;
	struct link_state links[HOSTS_LIMIT][HOSTS_LIMIT];
	uint64_t distance_us, bytes_per_s; /* between members */
};

struct network *
network_new(struct world *world)
{
	struct network *network = check_calloc(1, sizeof *network);

	network->world = world;
	return network;
}

static struct host *
host_at(const struct place *place)
{
	return (struct host *)place;
}

static struct link_state *
link_between(const struct host *from, const struct host *to)
{
	return &from->world->network->links[from->index][to->index];
}

static bool
is_between_members(const struct memory_stream *stream)
{
	return host_at(stream->place)->is_member && host_at(stream->remote)->is_member;
}

/* ---- what happens to the messages of the core ---- */

static void
remember(struct link_state *link, const uint8_t *frame, size_t size)
{
	struct buffer *old = &link->old[link->old_count++ % OLD_FRAMES];

	buffer_clear(old);
	buffer_append(old, frame, size);
}

static void
release_held(struct link_state *link, struct buffer *out)
{
	if (link->held.size == 0 || link->held_for-- > 0)
		return;
	buffer_append(out, link->held.bytes, link->held.size);
	buffer_clear(&link->held);
}

static void
mistreat(struct world *world, struct link_state *link, const uint8_t *frame, size_t size,
         struct buffer *out)
{
	struct random *random = &world->network_random;
	const struct options *options = &world->options;

	if (options->replay)
		remember(link, frame, size);
	if (random_chance(random, options->drop)) {
		world->statistics.dropped++;
		return;
	}
	if (link->held.size == 0 && random_chance(random, options->reorder)) {
		world->statistics.reordered++;
		buffer_append(&link->held, frame, size);
		link->held_for = (unsigned)random_between(random, 1, 5);
		return;
	}
	buffer_append(out, frame, size);
	if (random_chance(random, options->duplicate)) {
		world->statistics.duplicated++;
		buffer_append(out, frame, size);
	}
	if (link->old_count > 0 && random_chance(random, options->replay)) {
		unsigned kept = link->old_count < OLD_FRAMES ? link->old_count : OLD_FRAMES;
		const struct buffer *old = &link->old[random_below(random, kept)];

		world->statistics.replayed++;
		buffer_append(out, old->bytes, old->size);
	}
	release_held(link, out);
}

/* OUT gets what really leaves of the whole frames in STREAM's output; what is incomplete stays. */
static void
filter(struct memory_stream *stream, struct buffer *out)
{
	struct host *host = host_at(stream->place);
	struct world *world = host->world;
	struct link_state *link = link_between(host, host_at(stream->remote));
	struct slice rest = buffer_slice(&stream->output);
	size_t used = 0, total = 0;
	struct frame frame;

	while (rest.size > 0 && frame_parse(rest, FRAME_PEER_MAX, &frame, &used) == SYNOD_OK) {
		if (frame.type == FRAME_PAXOS) {
			oracle_on_message(world->oracle, host, frame.body);
			if (world->is_quiet)
				buffer_append(out, rest.bytes, used);
			else
				mistreat(world, link, rest.bytes, used, out);
		} else {
			buffer_append(out, rest.bytes, used);
		}
		total += used;
		rest.bytes += used;
		rest.size -= used;
	}
	buffer_consume(&stream->output, total);
}

static void
trace_frames(const struct memory_stream *stream)
{
	struct world *world = stream->place->world;
	struct slice rest = buffer_slice(&stream->output);
	struct frame frame;
	size_t used;

	while (world->is_tracing && rest.size > 0 &&
	       frame_parse(rest, FRAME_PEER_MAX, &frame, &used) == SYNOD_OK) {
		world_trace(world, host_at(stream->place), "-> %s %s of %lu bytes",
		            host_at(stream->remote)->name, frame_type_name(frame.type),
		            (unsigned long)frame.body.size);
		rest.bytes += used;
		rest.size -= used;
	}
}

/* ---- what leaves, and what arrives of it ---- */

static uint64_t
delay_us(struct world *world)
{
	uint64_t delay = world->options.delay_us +
	                 random_below(&world->network_random, world->options.jitter_us + 1);

	if (!world->is_quiet && random_chance(&world->network_random, world->options.spike)) {
		world->statistics.spikes++;
		delay += random_below(&world->network_random, SECOND_US);
	}
	return delay;
}

/* ZooKeeper's protocol relies on TCP for this. */
static bool
has_checksums(const struct memory_stream *stream)
{
	return strstr(stream->address, ":" ZOOKEEPER_PORT) == NULL;
}

static void
send_bytes(struct memory_stream *stream, struct slice bytes)
{
	struct world *world = stream->place->world;
	struct random *random = &world->network_random;
	size_t cut = bytes.size;
	struct chunk *last;

	if (!stream->peer || bytes.size == 0)
		return;
	if (!world->is_quiet && random_chance(random, world->options.split)) {
		world->statistics.splits++;
		cut = random_below(random, bytes.size) + 1;
	}
	last = memory_stream_send(stream, (struct slice){bytes.bytes, cut});
	if (cut < bytes.size)
		last = memory_stream_send(stream,
		                          (struct slice){bytes.bytes + cut, bytes.size - cut});
	if (!world->is_quiet && random_chance(random, world->options.corrupt) &&
	    has_checksums(stream)) {
		world->statistics.corrupted++;
		last->bytes[random_below(random, last->size)] ^=
			(uint8_t)(1u << random_below(random, 8));
	}
}

/* What STREAM sends next, SIZE bytes, arrives no earlier than the link can carry it. */
static void
travel(struct memory_stream *stream, size_t size)
{
	const struct world *world = stream->place->world;
	const struct network *network = world->network;
	uint64_t *arrival_us, distance_us;

	if (stream->peer == NULL)
		return;
	distance_us = network->distance_us + MAX(host_at(stream->place)->link_delay_us,
	                                         host_at(stream->peer->place)->link_delay_us);
	if (distance_us == 0)
		return;
	arrival_us = &stream->peer->last_arrival_us;
	*arrival_us = MAX(*arrival_us, world->now_us + distance_us);
	if (network->bytes_per_s > 0)
		*arrival_us += size * SECOND_US / network->bytes_per_s;
}

void
network_set_distance(struct network *network, uint64_t us, uint64_t bytes_per_s)
{
	network->distance_us = us;
	network->bytes_per_s = bytes_per_s;
}

/* A link with a limited rate delivers a large frame bit by bit. */
static void
send_to_member(struct memory_stream *stream, struct slice rest)
{
	size_t most = stream->place->world->network->bytes_per_s > 0 ? PACKET_BYTES : SIZE_MAX;

	for (; rest.size > most; rest.bytes += most, rest.size -= most) {
		travel(stream, most);
		send_bytes(stream, (struct slice){rest.bytes, most});
	}
	travel(stream, rest.size);
	send_bytes(stream, rest);
}

static void
flush(struct memory_stream *stream)
{
	struct buffer out = BUFFER_EMPTY;

	if (is_between_members(stream)) {
		filter(stream, &out);
		send_to_member(stream, buffer_slice(&out));
		buffer_fini(&out);
		return;
	}
	trace_frames(stream);
	send_bytes(stream, buffer_slice(&stream->output));
	buffer_clear(&stream->output);
}

/* Clients may be slow to read. */
static size_t
system_bytes(const struct memory_stream *stream)
{
	struct world *world = stream->place->world;
	size_t tiny = is_between_members(stream) ? 0 : world->options.watch_output;
	size_t queued = stream->peer ? stream->peer->queued_bytes : 0;

	if (tiny == 0)
		return SYSTEM_BYTES;
	if (stream->output.size + (queued > tiny ? queued - tiny : 0) > tiny)
		world->statistics.slow_clients++;
	return tiny;
}

/* ---- who reaches whom ---- */

/* "10.0.0.N:PORT"; members only. */
static struct place *
find(struct place *place, const char *address)
{
	unsigned number = 0, port = 0;
	struct host *host;

	host = place->world->addresses ? check_addresses_host(place->world->addresses, address)
	                               : NULL;
	if (host != NULL)
		return &host->place;
	if (sscanf(address, "10.0.0.%u:%u", &number, &port) != 2 || number == 0)
		return NULL;
	host = place->world->hosts[number - 1];
	/* A rejected dial ends at its own host, which does not listen at that address. */
	return link_between(host_at(place), host)->rejected > 0 ? place : &host->place;
}

static bool
is_blocked(const struct memory_stream *stream)
{
	return link_between(host_at(stream->remote), host_at(stream->place))->blocked > 0;
}

static bool
is_unanswered(const struct memory_stream *stream)
{
	return is_blocked(stream) || !host_at(stream->remote)->is_powered ||
	       link_between(host_at(stream->place), host_at(stream->remote))->blocked > 0;
}

static uint64_t
pause_us(const struct place *place)
{
	return host_is_paused(host_at(place)) ? host_deferral_us(host_at(place)) : 0;
}

static uint64_t
late_us(const struct place *place)
{
	return host_late_us(host_at(place));
}

static void
wake(struct place *place)
{
	host_wake(host_at(place));
}

/* Where nobody is a guest, nobody has a certificate; nor have guests that log in. */
static void
proof(const struct place *place, struct proof *proof)
{
	const struct host *host = host_at(place);
	const char *user = guest_name(host);

	proof->is_member = host->world->options.guests > 0 && !user;
	if (user && !host->world->options.l_secret)
		snprintf(proof->name, sizeof proof->name, "%s", user);
}

/* An overloaded member runs rarely.  One write per read would build a backlog that TCP does not. */
static bool
coalesces(const struct place *place)
{
	return place->world->options.laden_ms > 0;
}

const struct place_rules network_rules = {
	.coalesces = coalesces,
	.proof = proof,
	.find = find,
	.delay_us = delay_us,
	.is_blocked = is_blocked,
	.is_unanswered = is_unanswered,
	.flush = flush,
	.system_bytes = system_bytes,
	.pause_us = pause_us,
	.late_us = late_us,
	.wake = wake,
};

/* ---- faults ---- */

void
network_block(struct network *network, unsigned from, unsigned to, bool is_to_block)
{
	unsigned *blocked = &network->links[from][to].blocked;

	if (is_to_block)
		(*blocked)++;
	else if (*blocked > 0)
		(*blocked)--;
}

void
network_unblock_all(struct network *network)
{
	for (unsigned from = 0; from < HOSTS_LIMIT; from++)
		for (unsigned to = 0; to < HOSTS_LIMIT; to++)
			network->links[from][to].blocked = network->links[from][to].rejected = 0;
}

bool
network_is_open(const struct network *network, unsigned a, unsigned b)
{
	return network->links[a][b].blocked == 0 && network->links[b][a].blocked == 0 &&
	       network->links[a][b].rejected == 0;
}

void
network_reject(struct network *network, unsigned a, unsigned b, bool is_rejected)
{
	unsigned *rejected = &network->links[a][b].rejected;

	if (is_rejected) {
		(*rejected)++;
		network->world->statistics.rejections++;
		network_reset(network, a, (int)b);
	} else if (*rejected > 0) {
		(*rejected)--;
	}
	network->links[b][a].rejected = *rejected;
}

void
network_reset(struct network *network, unsigned a, int b)
{
	struct memory_stream *next;

	for (struct memory_stream *stream = network->world->hosts[a]->place.streams; stream;
	     stream = next) {
		next = stream->next;
		if (stream->is_open && (b < 0 || host_at(stream->remote)->index == (unsigned)b))
			memory_stream_break(stream);
	}
}

static int
parting_error(struct world *world)
{
	return random_below(&world->network_random, 2) ? SYNOD_CLOSED : SYNOD_IO;
}

void
network_crash(struct host *host, bool is_power)
{
	place_crash(&host->place, is_power ? NULL : parting_error);
}

void
network_free(struct network *network)
{
	for (unsigned from = 0; from < HOSTS_LIMIT; from++) {
		for (unsigned to = 0; to < HOSTS_LIMIT; to++) {
			struct link_state *link = &network->links[from][to];

			buffer_fini(&link->held);
			for (unsigned i = 0; i < OLD_FRAMES; i++)
				buffer_fini(&link->old[i]);
		}
	}
	free(network);
}
