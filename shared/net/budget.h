/*
 * The memory budget: what a member holds for its connections and probes.
 *
 * Each accepted socket has an account.  Every layer above it states what it holds for the
 * connection, and asks before a large transfer begins.  A transfer that has begun never waits.
 *
 *     below the budget   Any transfer may begin.
 *     up to 3/2 of it    A message may take half of what is left.  So messages of one size, however
 *                        many, leave memory for smaller ones.  Connections with unread output get
 *                        no more.
 *     up to twice        The reserve for small messages.
 *
 * While a transfer waits, the connections of clients that have stopped are closed
 * (server/base/budget_review.h).
 *
 * A process has one budget.  Until budget_start(), as in the library and the simulator, streams
 * have no account and everything is admitted.  All functions may be called from any thread.
 */
#ifndef SHARED_NET_BUDGET_H
#define SHARED_NET_BUDGET_H

#include <stdatomic.h>
#include <sys/queue.h>

#include "shared/net/transport.h"

#define BUDGET_UNIT     2048 /* charges are rounded down, so small requests write no shared memory */
#define BUDGET_SMALL    4096        /* a message up to this size never waits */
#define BUDGET_ORDINARY (32U << 10) /* up to this size it may use the reserve */
#define BUDGET_LARGE    (1U << 20)  /* the size to assume for a large message of unknown size */

enum budget_part {
	BUDGET_OUTPUT,     /* that the client has not read */
	BUDGET_INPUT,      /* messages that are not complete yet */
	BUDGET_RESERVED,   /* for the rest of those */
	BUDGET_REQUESTS,   /* received and not answered */
	BUDGET_TLS,        /* unfinished handshakes and records */
	BUDGET_IN_PROCESS, /* between the gateways and the member */
	BUDGET_PROBES,
	BUDGET_PARTS,
};

enum budget_level {
	BUDGET_AMPLE,
	BUDGET_TIGHT,     /* at the budget */
	BUDGET_EXHAUSTED, /* at twice the budget */
};

struct budget_account {
	struct stream *socket;
	uint64_t interface; /* a hash of the local address; 0 if the peer has that address too */
	atomic_size_t held[BUDGET_PARTS];
	atomic_size_t share;        /* of output that is charged once for several connections */
	atomic_size_t collecting;   /* the expected size of a response that takes several reads */
	atomic_size_t expected;     /* the declared size of the partial message, */
	atomic_bool is_reserved;    /* and whether it has its memory */
	_Atomic uint64_t waited_ms; /* when a transfer last had to wait */
	atomic_bool is_closing;

	/* These belong to the review. */
	uint64_t moved_bytes;   /* in both directions, at the last review */
	uint64_t stalled_bytes; /* the same when stalled_ms began */
	unsigned stalled_ms;

	/* Guarded by the list's mutex. */
	LIST_ENTRY(budget_account) link;
};

/* Call these while no port is open.  ON_TIGHT is called when the total reaches BYTES,
 * possibly with a stream locked. */
void budget_start(size_t bytes, void (*on_tight)(void *context), void *context);
void budget_stop(void);

size_t budget_bytes(void);            /* 0: there is no budget */
size_t budget_configured_bytes(void); /* the same before TLS connections lower it */
size_t budget_used(enum budget_part part);
size_t budget_total(void);
enum budget_level budget_level(void);

/* ---- charging ---- */

/* State that the caller now holds BYTES.  *CHARGED is its own record, which starts at 0 and must
 * end at 0.  ACCOUNT is NULL for memory that belongs to no single socket. */
void budget_set(struct budget_account *account, enum budget_part part, size_t *charged,
                size_t bytes);

/* The same for STREAM, if it has an account. */
static inline void
budget_charge(const struct stream *stream, enum budget_part part, size_t *charged, size_t bytes)
{
	bytes -= bytes % BUDGET_UNIT;
	if (bytes != *charged && stream->account != NULL)
		budget_set(stream->account, part, charged, bytes);
}

/* The memory of BUFFER.  The end of a large one has usually never been touched. */
static inline size_t
budget_size(const struct buffer *buffer)
{
	if (buffer->capacity <= (1U << 20))
		return buffer->capacity;
	return buffer->size > buffer->capacity / 2 ? buffer->size : buffer->capacity / 2;
}

/* Free BUFFER if it is empty and would be charged. */
static inline void
budget_trim(struct buffer *buffer)
{
	if (buffer->size == 0 && buffer->capacity >= BUDGET_UNIT / 2)
		buffer_fini(buffer);
}

/* State the size that STREAM's partial message will have: 0 if there is none, or it is unknown. */
static inline void
budget_expect(const struct stream *stream, size_t size)
{
	if (stream->account == NULL || stream->account->expected == size)
		return;
	stream->account->expected = size;
	stream->account->is_reserved = false;
}

size_t budget_held(const struct budget_account *account);

/* The state of open TLS connections is not in the total, because backpressure cannot reduce it.
 * To make room for it, each one lowers budget_bytes(), down to half. */
void budget_count_tls(int connections); /* opened, or negative if freed */
size_t budget_tls_state(void);

/* ---- backpressure ---- */

/* Return the unread output at which STREAM gets no more: USUAL, unless memory is short. */
size_t budget_allowance(const struct stream *stream, size_t usual);

/* Return true if there is memory for SIZE bytes of new output. */
bool budget_has_room(size_t size);

/* The same for output that has waited, which leaves more for new messages.  GRANTED is what the
 * caller has admitted and is not charged yet. */
bool budget_has_room_again(size_t size, size_t granted);

/* Return true if STREAM may take memory for SIZE bytes of output now.  SIZE_MAX: for any size. */
bool budget_admits(const struct stream *stream, size_t size);

/* The same for SIZE bytes of input. */
bool budget_admits_input(const struct stream *stream, size_t size);

/* The same for a TLS handshake, which waits only for other handshakes. */
bool budget_admits_handshake(const struct stream *stream);

/* Record that a transfer of STREAM, which may be NULL, waits for memory.  The caller asks again
 * within a second. */
void budget_note_wait(const struct stream *stream);
/* The same if it waits for its turn, or for its next piece. */
void budget_note_delay(const struct stream *stream);
/* Return true after either call, for a second. */
bool budget_has_waited(const struct stream *stream);
/* Return true while any transfer waits for memory. */
bool budget_has_waiters(void);

/* ---- the list of accounts; no stream may be locked ---- */

void budget_add(struct budget_account *account);
void budget_remove(struct budget_account *account);

/* Call VISIT for each account.  Its socket stays open during the call. */
void budget_each(void (*visit)(void *context, struct budget_account *account), void *context);

#endif
