/* Streams, listeners and timers in memory. */
#include "tests/support/network_memory.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/base/error.h"

#define RETRY_US     20000  /* a blocked stream is tried again this often */
#define SYN_RETRY_US 100000 /* and so is a dial without an answer */
#define FIRST_PORT   20000  /* of those that the system chooses */

struct memory_listener {
	struct listener base; /* first */
	struct memory_listener *next;
	struct place *place;
	uint64_t life;
	char address[64];
	const struct listener_handler *handler;
	void *context;
};

struct memory_timer {
	struct timer base; /* first */
	struct place *place;
	uint64_t life;
	void (*fire)(void *context);
	void *context;
	uint64_t setting; /* the latest; events of earlier ones do nothing */
	unsigned events;
	bool is_freed;
};

static uint64_t
pause_us(const struct place *place)
{
	return place->rules->pause_us ? place->rules->pause_us(place) : 0;
}

/* What has arrived for a process that stands still waits in its system. */
static bool
is_deferred(struct place *place, event_function *happen, void *argument, uint64_t number)
{
	uint64_t delay_us = pause_us(place);

	if (delay_us > 0)
		world_schedule(place->world, delay_us, happen, argument, number);
	return delay_us > 0;
}

static void
wake(struct place *place)
{
	if (place->rules->wake)
		place->rules->wake(place);
}

/* ---- streams ---- */

static struct memory_stream *
stream_new(struct place *place, struct place *remote, const char *address)
{
	struct memory_stream *stream = check_calloc(1, sizeof *stream);

	stream->base.ops = place->transport.ops;
	stream->place = place;
	stream->remote = remote;
	stream->life = place->life;
	stream->references = 1;
	stream->end = &stream->first;
	stream->due_us = UINT64_MAX;
	snprintf(stream->address, sizeof stream->address, "%s", address);
	stream->next = place->streams;
	if (stream->next)
		stream->next->link = &stream->next;
	stream->link = &place->streams;
	place->streams = stream;
	return stream;
}

static void
drop_chunks(struct memory_stream *stream)
{
	while (stream->first) {
		struct chunk *chunk = stream->first;

		stream->first = chunk->next;
		free(chunk);
	}
	stream->end = &stream->first;
	stream->queued_bytes = 0;
}

static void deliver(struct world *world, void *argument, uint64_t number);

static void
retain(struct stream *base)
{
	((struct memory_stream *)base)->references++;
}

static void
deliver_at(struct memory_stream *stream, uint64_t at_us)
{
	struct world *world = stream->place->world;
	uint64_t now_us = agenda_of(world)->now_us;

	if (at_us < now_us)
		at_us = now_us;
	if (stream->due_us <= at_us)
		return;
	stream->due_us = at_us;
	retain(&stream->base);
	world_schedule(world, at_us - now_us, deliver, stream, at_us);
}

static struct chunk *
push(struct memory_stream *to, struct slice bytes, int end_error)
{
	struct world *world = to->place->world;
	struct chunk *chunk = check_calloc(1, sizeof *chunk + bytes.size);
	uint64_t at_us = agenda_of(world)->now_us + to->place->rules->delay_us(world);

	if (at_us < to->last_arrival_us)
		at_us = to->last_arrival_us;
	to->last_arrival_us = at_us;
	chunk->at_us = at_us;
	chunk->end_error = end_error;
	chunk->size = bytes.size;
	if (bytes.size > 0)
		memcpy(chunk->bytes, bytes.bytes, bytes.size);
	*to->end = chunk;
	to->end = &chunk->next;
	to->queued_bytes += bytes.size;
	deliver_at(to, at_us);
	return chunk;
}

struct chunk *
memory_stream_send(struct memory_stream *stream, struct slice bytes)
{
	for (; bytes.size > SYSTEM_BYTES; bytes.bytes += SYSTEM_BYTES, bytes.size -= SYSTEM_BYTES)
		push(stream->peer, (struct slice){bytes.bytes, SYSTEM_BYTES}, SYNOD_OK);
	return push(stream->peer, bytes, SYNOD_OK);
}

/* The other end learns of ERROR after what is on its way there; SYNOD_OK: it learns nothing. */
static void
part(struct memory_stream *stream, int error)
{
	struct memory_stream *peer = stream->peer;

	if (!peer)
		return;
	stream->peer = peer->peer = NULL;
	if (error)
		push(peer, (struct slice){NULL, 0}, error);
}

static void
unlink_stream(struct memory_stream *stream)
{
	stream->has_ended = true;
	*stream->link = stream->next;
	if (stream->next)
		stream->next->link = stream->link;
}

static void
release(struct stream *base)
{
	struct memory_stream *stream = (struct memory_stream *)base;

	CHECK(stream->references > 0);
	if (--stream->references > 0)
		return;
	part(stream, SYNOD_CLOSED);
	if (!stream->has_ended)
		unlink_stream(stream);
	drop_chunks(stream);
	buffer_fini(&stream->output);
	free(stream->handed);
	free(stream);
}

static void
tell_closed(struct world *world, void *argument, uint64_t number)
{
	struct memory_stream *stream = argument;

	(void)world;
	if (is_deferred(stream->place, tell_closed, stream, number))
		return;
	if (stream->life == stream->place->life && stream->handler && !stream->is_told) {
		stream->is_told = true;
		stream->handler->on_close(stream->context, stream->error);
		wake(stream->place);
	}
	release(&stream->base);
}

static void
end(struct memory_stream *stream, int error)
{
	if (stream->has_ended)
		return;
	unlink_stream(stream);
	stream->error = error;
	retain(&stream->base);
	world_schedule(stream->place->world, 0, tell_closed, stream, 0);
}

/* Merge the data that has arrived into the first chunk. */
static void
coalesce(struct memory_stream *stream)
{
	uint64_t now_us = agenda_of(stream->place->world)->now_us;
	struct chunk *first = stream->first, *next;

	while (first->end_error == SYNOD_OK && (next = first->next) != NULL &&
	       next->end_error == SYNOD_OK && next->at_us <= now_us &&
	       first->size + next->size <= SYSTEM_BYTES) {
		first = check_realloc(first, sizeof *first + first->size + next->size);
		memcpy(first->bytes + first->size, next->bytes, next->size);
		first->size += next->size;
		first->next = next->next;
		free(next);
	}
	stream->first = first;
	if (first->next == NULL)
		stream->end = &first->next;
}

static void
hand_over(struct memory_stream *stream)
{
	const struct place_rules *rules = stream->place->rules;
	struct chunk *chunk;

	if (rules->coalesces != NULL && rules->coalesces(stream->place))
		coalesce(stream);
	chunk = stream->first;
	stream->first = chunk->next;
	if (!stream->first)
		stream->end = &stream->first;
	stream->queued_bytes -= chunk->size;
	stream->handed = chunk; /* whoever is armed has given back the one before */
	if (chunk->end_error) {
		part(stream, SYNOD_OK);
		end(stream, chunk->end_error);
		return;
	}
	stream->is_armed = false;
	stream->handler->on_data(stream->context, (struct slice){chunk->bytes, chunk->size});
	wake(stream->place);
}

static void
deliver(struct world *world, void *argument, uint64_t at_us)
{
	struct memory_stream *stream = argument;
	uint64_t now_us = agenda_of(world)->now_us;

	if (stream->due_us == at_us)
		stream->due_us = UINT64_MAX;
	if (!stream->has_ended && stream->first && stream->is_open) {
		uint64_t paused_us = pause_us(stream->place);

		if (stream->first->at_us > now_us)
			deliver_at(stream, stream->first->at_us);
		else if (paused_us > 0)
			deliver_at(stream, now_us + paused_us);
		else if (stream->place->rules->is_blocked(stream))
			deliver_at(stream, now_us + RETRY_US);
		else if (stream->is_armed && stream->handler)
			hand_over(stream);
	}
	release(&stream->base);
}

static void
flush(struct stream *base)
{
	struct memory_stream *stream = (struct memory_stream *)base;

	if (stream->is_open && !stream->has_ended)
		stream->place->rules->flush(stream);
}

static size_t
pending(struct stream *base)
{
	const struct memory_stream *stream = (struct memory_stream *)base;
	size_t queued = stream->peer ? stream->peer->queued_bytes : 0;
	const struct place_rules *rules = stream->place->rules;
	size_t taken = rules->system_bytes ? rules->system_bytes(stream) : SYSTEM_BYTES;

	return stream->output.size + (queued > taken ? queued - taken : 0);
}

static void
close_with(struct memory_stream *stream, int error)
{
	if (stream->has_ended)
		return;
	part(stream, error == SYNOD_CLOSED ? SYNOD_CLOSED : SYNOD_IO);
	end(stream, error);
}

static void
write_stream(struct stream *base, struct slice bytes)
{
	struct memory_stream *stream = (struct memory_stream *)base;

	if (stream->has_ended)
		return;
	if (pending(base) + bytes.size > STREAM_OUTPUT_MAX)
		close_with(stream, SYNOD_BUSY);
	else
		buffer_append(&stream->output, bytes.bytes, bytes.size);
}

static void
close_stream(struct stream *base)
{
	close_with((struct memory_stream *)base, SYNOD_CLOSED);
}

void
memory_stream_break(struct memory_stream *stream)
{
	close_with(stream, SYNOD_IO);
}

static void
finish_stream(struct stream *base)
{
	flush(base);
	close_stream(base);
}

static void
receive(struct stream *base)
{
	struct memory_stream *stream = (struct memory_stream *)base;

	free(stream->handed);
	stream->handed = NULL;
	stream->is_armed = true;
	if (stream->first)
		deliver_at(stream, stream->first->at_us);
}

static void
start(struct stream *base, const struct stream_handler *handler, void *context)
{
	struct memory_stream *stream = (struct memory_stream *)base;

	stream->handler = handler;
	stream->context = context;
	if (stream->has_ended) { /* before anybody looked: tell it now */
		retain(base);
		world_schedule(stream->place->world, 0, tell_closed, stream, 0);
		return;
	}
	receive(base);
}

static void
peer_address(struct stream *base, char *text, size_t size)
{
	snprintf(text, size, "%s", ((struct memory_stream *)base)->address);
}

/* ---- dialling ---- */

static struct memory_listener *
find_listener(const struct place *place, const char *address)
{
	for (struct memory_listener *at = place->listeners; at; at = at->next)
		if (strcmp(at->address, address) == 0)
			return at;
	return NULL;
}

static void
tell_accepted(struct world *world, void *argument, uint64_t number)
{
	struct memory_stream *stream = argument;
	struct place *place = stream->place;
	struct memory_listener *listener = NULL;

	(void)world;
	if (is_deferred(place, tell_accepted, stream, number))
		return;
	if (stream->life == place->life)
		listener = find_listener(place, stream->address);
	if (!listener) {
		close_stream(&stream->base);
		release(&stream->base);
		return;
	}
	listener->handler->on_accept(listener->context, &stream->base);
	wake(place);
}

static void
tell_open(struct world *world, void *argument, uint64_t number)
{
	struct memory_stream *stream = argument;

	(void)world;
	if (is_deferred(stream->place, tell_open, stream, number))
		return;
	if (!stream->has_ended) {
		stream->is_open = true;
		stream->handler->on_open(stream->context);
		flush(&stream->base);
		wake(stream->place);
	}
	release(&stream->base);
}

static void
connect_ends(struct world *world, struct memory_stream *stream)
{
	struct memory_stream *accepted = stream_new(stream->remote, stream->place, stream->address);

	accepted->peer = stream;
	stream->peer = accepted;
	accepted->is_open = true;
	world_schedule(world, 0, tell_accepted, accepted, 0);
	retain(&stream->base);
	world_schedule(world, stream->place->rules->delay_us(world), tell_open, stream, 0);
}

static void
try_dial(struct world *world, void *argument, uint64_t number)
{
	struct memory_stream *stream = argument;
	uint64_t now_us = agenda_of(world)->now_us;

	if (stream->has_ended) {
		release(&stream->base);
		return;
	}
	if (now_us >= stream->deadline_us) {
		end(stream, SYNOD_TIMEOUT);
	} else if (stream->place->rules->is_unanswered(stream)) {
		uint64_t left_us = stream->deadline_us - now_us;

		world_schedule(world, left_us < SYN_RETRY_US ? left_us : SYN_RETRY_US, try_dial,
		               stream, number);
		return;
	} else if (!find_listener(stream->remote, stream->address)) {
		end(stream, SYNOD_IO);
	} else {
		connect_ends(world, stream);
	}
	release(&stream->base);
}

static bool
has_port(const char *address)
{
	return strcmp(strrchr(address, ':'), ":0") != 0;
}

static int
dial(struct transport *transport, const char *address, unsigned timeout_ms,
     const struct stream_handler *handler, void *context, struct stream **result)
{
	struct place *place = (struct place *)transport;
	struct place *remote = place->rules->find(place, address);
	struct world *world = place->world;
	struct memory_stream *stream;

	if (!remote || !has_port(address))
		return SYNOD_BAD_ARGUMENT;
	stream = stream_new(place, remote, address);
	stream->handler = handler;
	stream->context = context;
	stream->deadline_us = agenda_of(world)->now_us + timeout_ms * UINT64_C(1000);
	retain(&stream->base);
	world_schedule(world, place->rules->delay_us(world), try_dial, stream, 0);
	*result = &stream->base;
	return SYNOD_OK;
}

/* ---- listening ---- */

static int
listen_at(struct transport *transport, const char *address, const struct listener_handler *handler,
          void *context, struct listener **result)
{
	struct place *place = (struct place *)transport;
	struct memory_listener *listener;

	if (place->rules->find(place, address) != place)
		return SYNOD_BAD_ARGUMENT;
	if (find_listener(place, address))
		return SYNOD_IN_USE;
	listener = check_calloc(1, sizeof *listener);
	listener->base.ops = transport->ops;
	listener->place = place;
	listener->life = place->life;
	listener->handler = handler;
	listener->context = context;
	if (has_port(address))
		snprintf(listener->address, sizeof listener->address, "%s", address);
	else
		snprintf(listener->address, sizeof listener->address, "%.*s%u",
		         (int)strlen(address) - 1, address, FIRST_PORT + place->port_count++);
	listener->next = place->listeners;
	place->listeners = listener;
	*result = &listener->base;
	return SYNOD_OK;
}

static const char *
listener_address(struct listener *base)
{
	return ((struct memory_listener *)base)->address;
}

static void
tell_unheard(struct world *world, void *argument, uint64_t number)
{
	struct memory_listener *listener = argument;

	(void)world;
	(void)number;
	if (listener->life == listener->place->life) {
		listener->handler->on_close(listener->context);
		wake(listener->place);
	}
	free(listener);
}

static void
listener_close(struct listener *base)
{
	struct memory_listener *listener = (struct memory_listener *)base;
	struct memory_listener **link = &listener->place->listeners;

	while (*link != listener)
		link = &(*link)->next;
	*link = listener->next;
	world_schedule(listener->place->world, 0, tell_unheard, listener, 0);
}

/* ---- timers ---- */

static struct timer *
timer_new(struct transport *transport, void (*fire)(void *context), void *context)
{
	struct memory_timer *timer = check_calloc(1, sizeof *timer);

	timer->base.ops = transport->ops;
	timer->place = (struct place *)transport;
	timer->life = timer->place->life;
	timer->fire = fire;
	timer->context = context;
	return &timer->base;
}

static void
timer_event_done(struct memory_timer *timer)
{
	if (--timer->events == 0 && timer->is_freed)
		free(timer);
}

static void
timer_fires(struct world *world, void *argument, uint64_t setting)
{
	struct memory_timer *timer = argument;
	struct place *place = timer->place;

	(void)world;
	if (!timer->is_freed && setting == timer->setting && timer->life == place->life) {
		if (is_deferred(place, timer_fires, timer, setting))
			return;
		timer->fire(timer->context);
		wake(place);
	}
	timer_event_done(timer);
}

static void
timer_set(struct timer *base, unsigned delay_ms)
{
	struct memory_timer *timer = (struct memory_timer *)base;
	int64_t delay_us = delay_ms * INT64_C(1000);

	delay_us = delay_us * 1000000 / (1000000 + timer->place->rate_ppm) + 1;
	if (timer->place->rules->late_us)
		delay_us += (int64_t)timer->place->rules->late_us(timer->place);
	timer->events++;
	world_schedule(timer->place->world, (uint64_t)delay_us, timer_fires, timer,
	               ++timer->setting);
}

static void
timer_free(struct timer *base)
{
	struct memory_timer *timer = (struct memory_timer *)base;

	timer->is_freed = true;
	timer->events++;
	timer_event_done(timer);
}

/* ---- who is there ---- */

static void
prove(struct stream *base, struct proof *proof)
{
	const struct memory_stream *stream = (struct memory_stream *)base;

	*proof = (struct proof){0};
	if (stream->place->rules->proof)
		stream->place->rules->proof(stream->remote, proof);
}

/* ---- places ---- */

static void
free_nothing(struct transport *transport)
{
	(void)transport; /* the world's */
}

static const struct transport_ops ops = {
	.listen = listen_at,
	.listener_address = listener_address,
	.listener_close = listener_close,
	.dial = dial,
	.start = start,
	.receive = receive,
	.write = write_stream,
	.flush = flush,
	.pending = pending,
	.close = close_stream,
	.finish = finish_stream,
	.retain = retain,
	.release = release,
	.peer_address = peer_address,
	.proof = prove,
	.timer_new = timer_new,
	.timer_set = timer_set,
	.timer_free = timer_free,
	.free = free_nothing,
};

void
place_init(struct place *place, struct world *world, const struct place_rules *rules)
{
	*place = (struct place){.transport.ops = &ops, .world = world, .rules = rules};
}

void
place_crash(struct place *place, int (*parting)(struct world *world))
{
	place->life++;
	while (place->streams) {
		struct memory_stream *stream = place->streams;

		part(stream, stream->peer && parting ? parting(place->world) : SYNOD_OK);
		unlink_stream(stream);
		drop_chunks(stream);
		buffer_fini(&stream->output);
	}
	while (place->listeners) {
		struct memory_listener *listener = place->listeners;

		place->listeners = listener->next;
		free(listener);
	}
}
