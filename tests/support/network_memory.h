/*
 * A network in memory, over virtual time: the table of shared/net/transport.h for
 * worlds that run in one thread.
 *
 * As TCP does, a stream keeps its bytes in order and loses none until it breaks:
 * where nothing passes for a while, they wait.  What has arrived is handed over as it
 * was flushed, one run of bytes for each stream_receive(), and the end comes after
 * it.  What is written and not read stays with the system up to a bound, then with
 * the writer.
 *
 * A place is where a process is.  How long things take and what goes wrong is the
 * world's to say, by the rules of its places.
 */
#ifndef TESTS_SUPPORT_NETWORK_MEMORY_H
#define TESTS_SUPPORT_NETWORK_MEMORY_H

#include "shared/net/transport.h"
#include "tests/support/agenda.h"

#define SYSTEM_BYTES (1u << 20) /* that a system takes from a writer before anybody reads */

struct memory_listener;

/* Bytes on their way, or the end of the stream. */
struct chunk {
	struct chunk *next;
	uint64_t at_us;
	int end_error; /* SYNOD_OK: bytes */
	size_t size;
	uint8_t bytes[];
};

struct place {
	struct transport transport; /* first */
	const struct place_rules *rules;
	struct world *world;
	struct memory_listener *listeners;
	struct memory_stream *streams; /* that have not ended */
	uint64_t life;                 /* of the process: what belongs to an earlier one is dead */
	int64_t rate_ppm;              /* by which its clock is too fast */
	unsigned port_count;           /* chosen by the system */
};

struct memory_stream {
	struct stream base;                 /* first */
	struct memory_stream *next, **link; /* at its place */
	struct place *place, *remote;
	uint64_t life;
	struct memory_stream *peer; /* NULL: nobody is there any more */
	char address[64];           /* the listener's, at both ends */
	const struct stream_handler *handler;
	void *context;
	unsigned references;
	bool is_open;
	bool is_armed;
	bool has_ended; /* on_close is scheduled, or will never come */
	bool is_told;   /* it was called */
	int error;
	uint64_t deadline_us; /* of the dial */
	uint64_t last_arrival_us;
	uint64_t due_us;            /* a delivery is scheduled for then; UINT64_MAX: none */
	struct buffer output;       /* written, not flushed */
	struct chunk *handed;       /* with the handler until stream_receive() */
	struct chunk *first, **end; /* on their way here */
	size_t queued_bytes;
};

struct place_rules {
	/* Where ADDRESS leads, seen from PLACE; NULL: it makes no sense. */
	struct place *(*find)(struct place *place, const char *address);
	/* How long what leaves now is under way. */
	uint64_t (*delay_us)(struct world *world);
	/* Nothing comes through to this end now; or a dial is not even refused. */
	bool (*is_blocked)(const struct memory_stream *stream);
	bool (*is_unanswered)(const struct memory_stream *stream);
	/* An open stream is flushed: take from its output what leaves, and memory_stream_send() it.
	 */
	void (*flush)(struct memory_stream *stream);
	/* How much the system takes from the writer before anybody reads.  NULL: SYSTEM_BYTES. */
	size_t (*system_bytes)(const struct memory_stream *stream);
	/* The process stands still: look again after so long.  0, or NULL: it does not. */
	uint64_t (*pause_us)(const struct place *place);
	/* A timer that is set now rings so much later than it should.  May be NULL. */
	uint64_t (*late_us)(const struct place *place);
	/* Return true if a read gets all bytes that have arrived.  NULL: one write at a time. */
	bool (*coalesces)(const struct place *place);
	/* Who has dialled, as his certificate would say; NULL: nobody has any. */
	void (*proof)(const struct place *place, struct proof *proof);
	/* A handler of the process was called.  May be NULL. */
	void (*wake)(struct place *place);
};

void place_init(struct place *place, struct world *world, const struct place_rules *rules);

/* The process vanishes, and nobody there is told.  The other ends get the error that PARTING draws;
 * NULL: they learn nothing. */
void place_crash(struct place *place, int (*parting)(struct world *world));

/* BYTES, at least one, go to the other end, which must exist.  Returns the last of what is under
 * way now, for those who want to change it. */
struct chunk *memory_stream_send(struct memory_stream *stream, struct slice bytes);

/* The connection breaks, and both ends are told. */
void memory_stream_break(struct memory_stream *stream);

#endif
