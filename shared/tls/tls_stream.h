/* Internal to the TLS filter: what transport_tls.c and tls_stream.c share. */
#ifndef SHARED_TLS_TLS_STREAM_H
#define SHARED_TLS_TLS_STREAM_H

#include <pthread.h>
#include <stdatomic.h>
#include <sys/queue.h>

#include "shared/tls/tls_clients.h"
#include "shared/tls/tls_engine.h"
#include "shared/tls/tls_fallback.h"
#include "shared/tls/transport_tls.h"

TAILQ_HEAD(tls_streams, tls_stream);

struct tls_transport {
	struct transport base;
	struct transport_tls_options options;
	struct tls_fallback fallback;
	pthread_mutex_t mutex; /* for all below */
	struct tls_streams streams;
	struct timer *finish_timer; /* closes streams that finish before their handshake */
	bool is_timer_set;
	unsigned revision; /* of the revocations at the last review */
};

enum tls_state {
	TLS_UNDECIDED, /* no byte has shown yet whether the peer uses TLS */
	TLS_HANDSHAKE,
	TLS_OPEN,
	TLS_PLAIN, /* the peer uses plain text, which the options allow */
	TLS_ENDED, /* nothing is read or written any more */
};

enum tls_turn {
	TLS_TURN_INNER,  /* the next bytes are awaited */
	TLS_TURN_FILTER, /* they are being decrypted, or wait for the first stream_receive() */
	TLS_TURN_READER, /* the reader holds the decrypted bytes */
};

struct tls_stream {
	struct stream base;
	struct tls_transport *transport;
	struct tls *tls; /* the transport's when the stream was created; retained */
	struct stream *inner;
	const struct stream_handler *handler;
	void *context;
	atomic_uint references;
	TAILQ_ENTRY(tls_stream) link; /* guarded by the transport's mutex, like the next two */
	bool is_listed;
	unsigned finish_ticks; /* timer ticks since an early finish, from 1; 0: none */
	pthread_mutex_t mutex; /* for all below */
	SSL *ssl;
	BIO_METHOD *method;
	struct tls_verdict verdict;
	struct tls_client *client; /* its entry in tls_clients_of(), or NULL */
	unsigned checked_revision; /* of the revocations that did not cover the peer */
	unsigned trust_revision;   /* of the CAs that last accepted the peer */
	bool is_distrusted;        /* its CA has been removed since the handshake */
	struct address host;       /* the dialled address */
	bool is_dialled;
	bool has_fallen_back; /* it presents an earlier certificate than the newest */
	enum tls_state state;
	enum tls_turn turn;
	bool is_armed;     /* the reader has called stream_receive() or stream_start() */
	bool is_finishing; /* stream_finish() was called */
	bool allows_half_close;
	enum {
		TLS_INPUT_OPEN,
		TLS_INPUT_ENDED,   /* by close_notify, or the end of the stream below */
		TLS_INPUT_REPORTED /* and the reader has been notified */
	} input_state;
	struct slice arrived; /* what OpenSSL has not read yet */
	struct buffer input;  /* decrypted */
	struct buffer plain;  /* written, not yet encrypted */
	struct buffer cipher; /* to be written to the inner stream */
	bool is_writing;
	uint8_t length_bytes;   /* separates_messages: how much of the length has been written, */
	uint32_t message_left;  /* and how much of the message has not */
	size_t handshake_bytes; /* received */
	size_t engine_bytes;    /* estimate for an unfinished handshake or record */
	size_t charged_engine, charged_input, charged_output; /* shared/net/budget.h */
	int error; /* for on_close, instead of that of the transport below */
	char *reason;
};

/* ---- tls_stream.c ---- */

/* Returns NULL when memory runs out.  The caller sets `inner`. */
struct tls_stream *tls_stream_new(struct tls_transport *transport, unsigned references);

int tls_stream_dial(struct transport *base, const char *address, unsigned nth, unsigned timeout_ms,
                    const struct stream_handler *handler, void *context, struct stream **result);

/* Return NULL if BASE belongs to another kind of transport. */
struct tls_stream *tls_stream_of(struct stream *base);

/* Return true if the peer's certificate has been revoked since the handshake. */
bool tls_stream_is_revoked(struct tls_stream *stream);

/* ---- transport_tls.c; the stream's mutex must not be held ---- */

void transport_tls_add_stream(struct tls_stream *stream);
void transport_tls_remove_stream(struct tls_stream *stream);

/* Close STREAM if it is still open after one to two times STREAM_FINISH_MS. */
void transport_tls_limit_finish(struct tls_stream *stream);

/* Locked, inside.  Return the peer's certificate, or NULL if it has none that counts. */
X509 *tls_stream_certificate(const struct tls_stream *stream);

#endif
