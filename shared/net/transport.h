/*
 * Byte streams between processes, behind an operation table.
 *
 * There are two implementations for real networks, with the same bytes on the wire:
 * sockets on epoll (shared/net/transport_epoll.h), for clients and for the port that
 * serves them, and nng's stream sockets (server/network/peer/transport_nng.h), for links between
 * members.  The simulator has its own, and filters add TLS and in-process streams.
 *  A stream is an ordered, reliable pipe of bytes until it
 * closes; it says nothing of who is at the other end: HELLO does.
 *
 * Threads.  Handlers run on threads of the implementation and must not block:
 * they post to an actor's inbox.  For one stream they are called one after the
 * other.  The next one may be called as soon as stream_receive() took the turn
 * back, even if the call before has not returned (it may be running the actor to
 * which it posted), so a handler touches nothing of its context after it posted.
 * The functions below may be called from any thread and from handlers.
 *
 * Receiving.  One receive is outstanding.  on_data hands over bytes that stay
 * valid until stream_receive() gives them back and arms the next one, so a slow
 * reader pushes back on its peer and needs no queue.  Bytes are given back even
 * if the stream has been closed meanwhile: on_close may be waiting for that.
 *
 * Sending.  stream_write() copies into the stream's output buffer, which may
 * happen while a dial is going on; stream_flush() sends what is there, in one
 * send, if none is in flight; what is written meanwhile leaves in the next one.
 * When the buffer would exceed its bound the stream is closed (the peer does not
 * read).  A large write may leave before its flush, to save the copy.
 *
 * Lifetime.  on_close is the last handler called, exactly once for each stream
 * that was started or dialled.  A stream is freed by stream_release(), after or
 * before on_close; each stream_retain() needs its own release.  The handler's
 * context must live until on_close.
 */
#ifndef SHARED_TRANSPORT_H
#define SHARED_TRANSPORT_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define PROOF_NAME_SIZE 256

struct stream;
struct listener;
struct poller;
struct timer;
struct transport;

struct stream_handler {
	/* The dial succeeded (not called for accepted streams).  The peer may still not exist:
	 * the stream is "up" only after HELLO both ways.  What was written leaves by itself;
	 * nothing is received before stream_receive(). */
	void (*on_open)(void *context);
	/* Bytes arrived; valid until stream_receive(). */
	void (*on_data)(void *context, struct slice bytes);
	/* The stream is gone: ERROR is SYNOD_CLOSED for an orderly end, else IO, TIMEOUT, BUSY
	 * (output bound exceeded), NO_MEMORY. */
	void (*on_close)(void *context, int error);
};

struct listener_handler {
	/* A new stream.  Call stream_start() on it, or stream_release() to turn it away; now or
	 * later, from any thread.  May run on several threads at once. */
	void (*on_accept)(void *context, struct stream *stream);
	/* The last call, after listener_close(): the context may go, the listener is gone. */
	void (*on_close)(void *context);
	/* The process has no descriptor left for somebody who asks: what to tell him before he is
	 * turned away; valid until on_close.  NULL, or an implementation that cannot do it: he
	 * waits until there is room, or is closed without a word. */
	struct slice (*on_no_room)(void *context);
	/* Each new stream costs a handshake, so existing ones come first: a stream is accepted only
	 * when the previous one has been started or released.  Only the epoll transport does so. */
	bool is_paced;
};

/* Who the other end of a stream has proven to be. */
struct proof {
	char name[PROOF_NAME_SIZE]; /* of its certificate; empty: it has shown none */
	bool is_member;             /* the authority of members vouches for it */
};

/* Why the system still has some of a stream's output. */
enum stream_delay {
	STREAM_DELAY_NONE,
	STREAM_DELAY_NETWORK,     /* it is on its way */
	STREAM_DELAY_LEAVING,     /* it is in the queue of this host's network interface */
	STREAM_DELAY_INTERFACE,   /* the same, and the round trip is long or that queue overflows */
	STREAM_DELAY_UNREACHABLE, /* the peer has not acknowledged several retransmissions */
	STREAM_DELAY_PEER,        /* the peer has to read */
};

struct transport_ops {
	/* Streams with this table come from this process (shared/net/transport_local.h). */
	bool is_in_process;
	/* Listen on "HOST:PORT" (port 0: the system chooses).  Error: SYNOD_IN_USE, BAD_ARGUMENT,
	 * IO. */
	int (*listen)(struct transport *transport, const char *address,
	              const struct listener_handler *handler, void *context,
	              struct listener **listener);
	/* "HOST:PORT" with the port really used; owned by the listener. */
	const char *(*listener_address)(struct listener *listener);
	/* Stop to listen; on_close follows, asynchronously. */
	void (*listener_close)(struct listener *listener);
	/* Start to connect.  on_open or on_close follows, within TIMEOUT_MS.  *STREAM is set before
	 * the first handler is called.  Error: SYNOD_BAD_ARGUMENT, NO_MEMORY. */
	int (*dial)(struct transport *transport, const char *address, unsigned timeout_ms,
	            const struct stream_handler *handler, void *context, struct stream **stream);
	/* The same, but begin with the NTH address of a name, modulo their number.  May be NULL. */
	int (*dial_nth)(struct transport *transport, const char *address, unsigned nth,
	                unsigned timeout_ms, const struct stream_handler *handler, void *context,
	                struct stream **stream);
	/* Give an accepted stream its handler and arm the first receive. */
	void (*start)(struct stream *stream, const struct stream_handler *handler, void *context);
	void (*receive)(struct stream *stream);
	void (*write)(struct stream *stream, struct slice bytes);
	void (*flush)(struct stream *stream);
	/* Bytes written and not yet taken by the system. */
	size_t (*pending)(struct stream *stream);
	/* Whether bytes have arrived that the reader has not finished with.  May be NULL. */
	bool (*has_input)(struct stream *stream);
	/* Whether the peer's close has arrived, perhaps behind unread bytes.  May be NULL. */
	bool (*has_ended)(struct stream *stream);
	/* Bytes that the system has taken and the peer has not received.  Only an account's socket
	 * has this. */
	size_t (*unacknowledged)(struct stream *stream, enum stream_delay *delay);
	/* Close: on_close follows, asynchronously or at once. */
	void (*close)(struct stream *stream);
	/* Send what was written, discard what still arrives, and close when the peer has closed,
	 * within STREAM_FINISH_MS.  (Closing with unread input would reset the connection, and the
	 * peer would never see the last words.)  Only on_close follows. */
	void (*finish)(struct stream *stream);
	/* Before start: keep the stream open when the peer ends its own direction (half-close).
	 * on_data is then called one last time, with no bytes, and writing goes on until the stream
	 * is closed or the peer resets it.  Over TLS, finish sends close_notify on such a stream.
	 * NULL: this implementation always closes the stream at the end of the input. */
	void (*allow_half_close)(struct stream *stream);
	/* Close a dialled stream once the peer's system has acknowledged nothing for LIMIT_MS.  The
	 * system probes an idle one every STREAM_PROBE_S seconds.  May be NULL. */
	void (*limit_silence)(struct stream *stream, unsigned limit_ms);
	void (*retain)(struct stream *stream);
	void (*release)(struct stream *stream);
	/* "HOST:PORT" of the other end, for logs; "?" when unknown. */
	void (*peer_address)(struct stream *stream, char *text, size_t size);
	/* Once it has closed: why, where the error does not say it all ("connection refused"), else
	 * an empty text.  NULL: this implementation never has more to say. */
	void (*reason)(struct stream *stream, char *text, size_t size);
	/* Once something has arrived: who is there.  NULL: nobody proves anything here. */
	void (*proof)(struct stream *stream, struct proof *proof);
	/* The same time: is the certificate of the other end one for NAME, exactly?  True where
	 * certificates are not asked for.  NULL: they never are. */
	bool (*may_be)(struct stream *stream, const char *name);
	/*
	 * Timers, for actors' ticks: FIRE is called once, on a thread of the
	 * implementation, DELAY_MS after timer_set(); setting again moves it.  timer_free()
	 * waits for a running FIRE; not from inside it.
	 */
	struct timer *(*timer_new)(struct transport *transport, void (*fire)(void *context),
	                           void *context);
	void (*timer_set)(struct timer *timer, unsigned delay_ms);
	void (*timer_free)(struct timer *timer);
	/* By how much timers have rung too late, at worst, in the last seconds: this machine has
	 * other things to do, and so has whoever waits for an answer here.  NULL: never. */
	uint64_t (*late_us)(struct transport *transport);
	/* All streams, listeners and timers must be closed and released. */
	void (*free)(struct transport *transport);
};

/* Implementations embed this first. */
struct transport {
	const struct transport_ops *ops;
};
struct stream {
	const struct transport_ops *ops;
	/* Of the socket below: shared/net/budget.h.  May be NULL. */
	struct budget_account *account;
};
struct listener {
	const struct transport_ops *ops;
};
struct timer {
	const struct transport_ops *ops;
};

/* Default bound of a stream's output buffer. */
#define STREAM_OUTPUT_MAX (32u << 20)

/* The reason of a stream that was closed at that bound. */
#define STREAM_NOT_READ  "the peer is not reading: the output buffer is full"

#define STREAM_FINISH_MS 500
#define STREAM_PROBE_S   3

/* A transport over nng: tcp.  NULL when memory runs out. */
struct transport *transport_nng_new(void);

/*
 * A transport on epoll: tcp.  NULL when memory, descriptors or threads run out.
 *
 * HAS_THREAD: one thread calls the handlers.  Else everything happens in
 * poller_turn(transport_poller(transport)), which is to be called whenever that
 * poller's descriptor is readable.
 */
struct transport *transport_epoll_new(bool has_thread);
struct poller *transport_poller(struct transport *transport);
/* Let later listeners bind addresses that this host does not have yet. */
void transport_epoll_allow_absent_addresses(struct transport *transport);

/* ---- the table's functions, for readability ---- */

static inline int
transport_dial(struct transport *transport, const char *address, unsigned nth, unsigned timeout_ms,
               const struct stream_handler *handler, void *context, struct stream **stream)
{
	if (transport->ops->dial_nth == NULL)
		return transport->ops->dial(transport, address, timeout_ms, handler, context,
		                            stream);
	return transport->ops->dial_nth(transport, address, nth, timeout_ms, handler, context,
	                                stream);
}

/* The `dial` of an implementation that has `dial_nth`. */
static inline int
transport_dial_first(struct transport *transport, const char *address, unsigned timeout_ms,
                     const struct stream_handler *handler, void *context, struct stream **stream)
{
	return transport->ops->dial_nth(transport, address, 0, timeout_ms, handler, context,
	                                stream);
}

static inline uint64_t
transport_late_us(struct transport *transport)
{
	return transport->ops->late_us != NULL ? transport->ops->late_us(transport) : 0;
}

static inline bool
stream_has_input(struct stream *stream)
{
	return stream->ops->has_input != NULL && stream->ops->has_input(stream);
}

static inline bool
stream_has_ended(struct stream *stream)
{
	return stream->ops->has_ended != NULL && stream->ops->has_ended(stream);
}

/* A filter's timers belong to the transport below, so these two also serve in its table. */
static inline void
transport_timer_set(struct timer *timer, unsigned delay_ms)
{
	timer->ops->timer_set(timer, delay_ms);
}
static inline void
transport_timer_free(struct timer *timer)
{
	timer->ops->timer_free(timer);
}

static inline bool
stream_is_in_process(const struct stream *stream)
{
	return stream->ops->is_in_process;
}
static inline void
stream_start(struct stream *stream, const struct stream_handler *handler, void *context)
{
	stream->ops->start(stream, handler, context);
}
static inline void
stream_receive(struct stream *stream)
{
	stream->ops->receive(stream);
}
static inline void
stream_write(struct stream *stream, struct slice bytes)
{
	stream->ops->write(stream, bytes);
}
static inline void
stream_flush(struct stream *stream)
{
	stream->ops->flush(stream);
}
static inline void
stream_close(struct stream *stream)
{
	stream->ops->close(stream);
}
static inline void
stream_finish(struct stream *stream)
{
	stream->ops->finish(stream);
}
static inline void
stream_retain(struct stream *stream)
{
	stream->ops->retain(stream);
}
static inline void
stream_release(struct stream *stream)
{
	stream->ops->release(stream);
}

#endif
