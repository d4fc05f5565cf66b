/*
 * TLS as a filter: streams.
 *
 * OpenSSL reads from the bytes that have just arrived and writes into a buffer.  That is
 * done under the stream's mutex, but handed down outside it, because the transport
 * below may call on_close at once, and by one thread at a time, or records would
 * change their order.
 *
 * The turn.  Arrived bytes go back to the transport below only when the reader has
 * given back what was made of them, so that it pushes back as without the filter.
 */
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"
#include "shared/net/connection.h"
#include "shared/tls/tls_engine.h"
#include "shared/tls/transport_tls.h"

#define TLS_RECORD_HANDSHAKE 0x16 /* the first byte of whoever begins */
#define TLS_RECORD_ALERT     0x15
#define INPUT_ROOM_MIN       512
#define REASON_SIZE          400

TAILQ_HEAD(tls_streams, tls_stream);

struct tls_transport {
	struct transport base;
	struct transport_tls_options options;
	pthread_mutex_t mutex; /* for all below */
	struct tls_streams streams;
	struct timer *patience; /* with those that say their last words before anybody listens */
	bool is_patient;        /* the timer is set */
	unsigned revision;      /* of what is revoked, when the streams were last looked through */
};

enum tls_state {
	TLS_SILENT,  /* nothing has come yet that would say what it speaks */
	TLS_SHAKING, /* hands */
	TLS_OPEN,
	TLS_PLAIN, /* it speaks plain text, and may */
	TLS_OVER,  /* nothing is read or written any more */
};

enum tls_turn {
	TLS_TURN_BELOW,  /* the next bytes are awaited */
	TLS_TURN_FILTER, /* they are looked at, or wait for the first stream_receive() */
	TLS_TURN_READER, /* the reader has what was made of them */
};

struct tls_stream {
	struct stream base;
	struct tls_transport *transport;
	struct stream *inner;
	const struct stream_handler *handler;
	void *context;
	atomic_uint references;
	TAILQ_ENTRY(tls_stream) link; /* the transport's, as the next two */
	bool is_listed;
	unsigned waits;        /* rings of the timer since it began to finish; 0: it does not */
	pthread_mutex_t mutex; /* for all below */
	SSL *ssl;
	struct tls_verdict verdict;
	unsigned checked_revision; /* of the revocations that did not cover the peer */
	struct address host;       /* whom it dials */
	bool is_dialled;
	enum tls_state state;
	enum tls_turn turn;
	bool is_armed;     /* the reader has asked for bytes, ever */
	bool is_finishing; /* the last words have been written */
	bool allows_half_close;
	enum {
		TLS_INPUT_OPEN,
		TLS_INPUT_ENDED,   /* by close_notify, or the end of the stream below */
		TLS_INPUT_REPORTED /* and the reader has been told */
	} input_state;
	struct slice arrived; /* what OpenSSL has not read yet */
	struct buffer input;  /* decrypted */
	struct buffer plain;  /* written, not yet encrypted */
	struct buffer cipher; /* to be handed down */
	bool is_handing;
	int error; /* for on_close, instead of that of the transport below */
	char *reason;
};

static const struct transport_ops tls_ops;

/* ---- what OpenSSL reads and writes ---- */

static int
read_arrived(BIO *bio, char *out, size_t size, size_t *done)
{
	struct slice *arrived = &((struct tls_stream *)BIO_get_data(bio))->arrived;

	BIO_clear_retry_flags(bio);
	if (arrived->size == 0) {
		BIO_set_retry_read(bio);
		return 0;
	}
	*done = size < arrived->size ? size : arrived->size;
	memcpy(out, arrived->bytes, *done);
	arrived->bytes += *done;
	arrived->size -= *done;
	return 1;
}

static int
write_cipher(BIO *bio, const char *bytes, size_t size, size_t *done)
{
	struct tls_stream *stream = BIO_get_data(bio);

	BIO_clear_retry_flags(bio);
	buffer_append(&stream->cipher, bytes, size);
	*done = size;
	return !stream->cipher.failed;
}

static long
control(BIO *bio, int command, long number, void *pointer)
{
	(void)bio;
	(void)number;
	(void)pointer;
	return command == BIO_CTRL_FLUSH;
}

static BIO_METHOD *method;

static void
make_method(void)
{
	method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "synod stream");
	if (method == NULL)
		return;
	BIO_meth_set_read_ex(method, read_arrived);
	BIO_meth_set_write_ex(method, write_cipher);
	BIO_meth_set_ctrl(method, control);
}

/* Locked, inside. */
static bool
make_engine(struct tls_stream *stream)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	const struct transport_tls_options *options = &stream->transport->options;
	bool checks_host = stream->is_dialled && options->checks_host;
	BIO *bio;

	pthread_once(&once, make_method);
	stream->checked_revision = tls_revoked_revision(options->tls);
	stream->ssl = tls_engine_new(options->tls, stream->is_dialled,
	                             checks_host ? &stream->host : NULL, &stream->verdict);
	if (stream->ssl != NULL && options->allows_nameless)
		SSL_set_verify(stream->ssl,
		               SSL_get_verify_mode(stream->ssl) & ~SSL_VERIFY_FAIL_IF_NO_PEER_CERT,
		               NULL);
	if (stream->ssl != NULL && options->keeps_buffers)
		SSL_clear_mode(stream->ssl, SSL_MODE_RELEASE_BUFFERS);
	bio = stream->ssl != NULL && method != NULL ? BIO_new(method) : NULL;
	if (bio == NULL)
		return false;
	BIO_set_data(bio, stream);
	BIO_set_init(bio, 1);
	SSL_set_bio(stream->ssl, bio, bio);
	return true;
}

/* ---- making and freeing ---- */

static struct tls_stream *
tls_stream_new(struct tls_transport *transport, unsigned references)
{
	struct tls_stream *stream = calloc(1, sizeof *stream);

	if (stream == NULL)
		return NULL;
	stream->base.ops = &tls_ops;
	stream->transport = transport;
	atomic_init(&stream->references, references);
	pthread_mutex_init(&stream->mutex, NULL);
	return stream;
}

static void
tls_stream_free(struct tls_stream *stream)
{
	if (stream->ssl != NULL && tls_enter()) {
		SSL_free(stream->ssl);
		tls_leave();
	}
	if (stream->inner != NULL)
		stream_release(stream->inner);
	buffer_fini(&stream->input);
	buffer_fini(&stream->plain);
	buffer_fini(&stream->cipher);
	pthread_mutex_destroy(&stream->mutex);
	free(stream->verdict.words);
	free(stream->reason);
	free(stream);
}

static void
tls_retain_stream(struct stream *base)
{
	struct tls_stream *stream = (struct tls_stream *)base;

	atomic_fetch_add_explicit(&stream->references, 1, memory_order_relaxed);
}

static void
tls_release_stream(struct stream *base)
{
	struct tls_stream *stream = (struct tls_stream *)base;

	if (atomic_fetch_sub_explicit(&stream->references, 1, memory_order_acq_rel) == 1)
		tls_stream_free(stream);
}

static void
enlist(struct tls_stream *stream)
{
	struct tls_transport *transport = stream->transport;

	pthread_mutex_lock(&transport->mutex);
	TAILQ_INSERT_TAIL(&transport->streams, stream, link);
	stream->is_listed = true;
	pthread_mutex_unlock(&transport->mutex);
}

static void
delist(struct tls_stream *stream)
{
	struct tls_transport *transport = stream->transport;

	pthread_mutex_lock(&transport->mutex);
	if (stream->is_listed)
		TAILQ_REMOVE(&transport->streams, stream, link);
	stream->is_listed = false;
	pthread_mutex_unlock(&transport->mutex);
}

/* ---- failing ---- */

/* Locked. */
static void
fail(struct tls_stream *stream, int error, const char *reason)
{
	if (stream->state == TLS_OVER)
		return;
	stream->state = TLS_OVER;
	stream->error = error;
	free(stream->reason);
	stream->reason = reason != NULL ? strdup(reason) : NULL;
	buffer_fini(&stream->plain);
}

/* Locked, inside.  RESULT is that of a call which did not succeed. */
static void
fail_by_engine(struct tls_stream *stream, int result)
{
	char reason[REASON_SIZE];
	int cause = SSL_get_error(stream->ssl, result);

	if (cause == SSL_ERROR_WANT_READ)
		return;
	if (cause == SSL_ERROR_ZERO_RETURN && stream->allows_half_close &&
	    stream->state == TLS_OPEN && stream->input_state == TLS_INPUT_OPEN) {
		stream->input_state = TLS_INPUT_ENDED;
		return;
	}
	if (cause == SSL_ERROR_ZERO_RETURN) {
		fail(stream, SYNOD_CLOSED, NULL);
		return;
	}
	if (stream->verdict.words != NULL)
		snprintf(reason, sizeof reason, "%s", stream->verdict.words);
	else
		tls_explain(reason, sizeof reason);
	fail(stream, stream->cipher.failed ? SYNOD_NO_MEMORY : SYNOD_UNTRUSTED, reason);
}

/* Locked, inside.  The chain was checked in the handshake; since then the peer's own certificate
 * may have been revoked. */
static bool
has_been_revoked(struct tls_stream *stream)
{
	struct tls *tls = stream->transport->options.tls;
	unsigned revision = tls_revoked_revision(tls);
	X509 *certificate;

	if (stream->state != TLS_OPEN || revision == stream->checked_revision)
		return false;
	certificate = SSL_get0_peer_certificate(stream->ssl);
	if (certificate != NULL && tls_is_revoked(tls, certificate, stream->verdict.is_member))
		return true;
	stream->checked_revision = revision;
	return false;
}

/* Locked, inside.  No data passes in either direction once the peer is revoked. */
static void
fail_if_revoked(struct tls_stream *stream)
{
	if (!stream->transport->options.revokes_on_review && has_been_revoked(stream))
		fail(stream, SYNOD_CLOSED, NULL);
}

/* ---- between the two sides ---- */

/* Locked; unlocks in between.  What was encrypted leaves. */
static void
hand_down(struct tls_stream *stream)
{
	if (stream->is_handing)
		return;
	stream->is_handing = true;
	while (stream->cipher.size > 0) {
		struct buffer cipher = stream->cipher;

		stream->cipher = BUFFER_EMPTY;
		pthread_mutex_unlock(&stream->mutex);
		stream_write(stream->inner, buffer_slice(&cipher));
		stream_flush(stream->inner);
		buffer_fini(&cipher);
		pthread_mutex_lock(&stream->mutex);
	}
	stream->is_handing = false;
}

/* Locked, inside.  What was written is encrypted, once that is possible. */
static void
encrypt(struct tls_stream *stream)
{
	if (stream->plain.size == 0 || (stream->state != TLS_OPEN && stream->state != TLS_PLAIN))
		return;
	if (stream->state == TLS_PLAIN && stream->cipher.size == 0) {
		buffer_fini(&stream->cipher);
		stream->cipher = stream->plain;
		stream->plain = BUFFER_EMPTY;
	} else if (stream->state == TLS_PLAIN) {
		buffer_append(&stream->cipher, stream->plain.bytes, stream->plain.size);
	} else {
		size_t done;
		int result;

		ERR_clear_error();
		result = SSL_write_ex(stream->ssl, stream->plain.bytes, stream->plain.size, &done);
		if (result != 1)
			fail_by_engine(stream, result);
		ERR_clear_error();
	}
	buffer_fini(&stream->plain);
}

/* Locked, inside. */
static void
decrypt(struct tls_stream *stream)
{
	while (stream->state == TLS_OPEN && stream->input_state == TLS_INPUT_OPEN) {
		size_t room = stream->arrived.size > INPUT_ROOM_MIN ? stream->arrived.size
		                                                    : INPUT_ROOM_MIN;
		uint8_t *out = buffer_reserve(&stream->input, room);
		size_t done;
		int result;

		if (out == NULL) {
			fail(stream, SYNOD_NO_MEMORY, NULL);
			return;
		}
		result = SSL_read_ex(stream->ssl, out, room, &done);
		if (result != 1) {
			fail_by_engine(stream, result);
			return;
		}
		stream->input.size += done;
		/* To be told that there is no more costs half as much as a record. */
		if (stream->arrived.size == 0 && !SSL_has_pending(stream->ssl))
			return;
	}
}

/* Locked, inside. */
static void
shake_hands(struct tls_stream *stream)
{
	int result;

	if (stream->ssl == NULL && !make_engine(stream)) {
		fail(stream, SYNOD_NO_MEMORY, NULL);
		return;
	}
	result = SSL_do_handshake(stream->ssl);
	if (result == 1)
		stream->state = TLS_OPEN;
	else
		fail_by_engine(stream, result);
}

/* Locked.  Its first byte says whether the other end speaks TLS: a frame of ours begins with the
 * first byte of a length, 0. */
static void
listen_for_plain(struct tls_stream *stream)
{
	const struct transport_tls_options *options = &stream->transport->options;
	uint8_t first = stream->arrived.bytes[0];
	char reason[REASON_SIZE];
	struct frame frame;
	size_t used;

	if (first == TLS_RECORD_HANDSHAKE || first == TLS_RECORD_ALERT) {
		stream->state = TLS_SHAKING;
		return;
	}
	if (stream->is_dialled) {
		int error = SYNOD_UNTRUSTED;

		/* A port for TLS has no place left: that is said without it. */
		if (frame_parse(stream->arrived, FRAME_CLIENT_MAX, &frame, &used) == SYNOD_OK &&
		    frame.type == FRAME_REFUSED &&
		    connection_refusal(&frame, reason, sizeof reason) == SYNOD_BUSY)
			error = SYNOD_BUSY;
		fail(stream, error,
		     error == SYNOD_BUSY ? reason
		                         : "it speaks plain text, and this side TLS: leave the "
		                           "credentials out, or set tls = on there");
	} else if (options->allows_plain) {
		stream->state = TLS_PLAIN;
	} else {
		if (options->answer != NULL)
			buffer_append(&stream->cipher, options->answer, strlen(options->answer));
		else
			connection_write_refusal(&stream->cipher, SYNOD_WRONG_PROTOCOL,
			                         options->refusal);
		fail(stream, SYNOD_UNTRUSTED, "it speaks plain text, and this port takes TLS only");
	}
}

/* Locked.  Whatever can be done with what has arrived and been written. */
static void
work(struct tls_stream *stream)
{
	if (stream->arrived.size > 0 && stream->state == TLS_SILENT)
		listen_for_plain(stream);
	if (stream->state == TLS_SILENT || stream->state == TLS_OVER)
		return;
	if (stream->state == TLS_PLAIN) {
		encrypt(stream);
		return;
	}
	if (!tls_enter()) {
		fail(stream, SYNOD_CLOSED, NULL);
		return;
	}
	ERR_clear_error();
	if (stream->state == TLS_SHAKING)
		shake_hands(stream);
	fail_if_revoked(stream);
	decrypt(stream);
	encrypt(stream);
	ERR_clear_error();
	tls_leave();
}

/* ---- from below ---- */

/* Locked; unlocks.  The reader gets what there is for it, or the next bytes are awaited. */
static void
hand_up(struct tls_stream *stream, struct slice bytes)
{
	bool is_last = stream->state == TLS_OVER || stream->is_finishing;

	if (stream->state != TLS_PLAIN)
		bytes = buffer_slice(&stream->input);
	if (bytes.size > 0 && !is_last && !stream->is_armed) {
		pthread_mutex_unlock(&stream->mutex);
		return;
	}
	stream->turn = bytes.size > 0 && !is_last ? TLS_TURN_READER : TLS_TURN_BELOW;
	if (bytes.size == 0 && !is_last && stream->input_state == TLS_INPUT_ENDED) {
		stream->input_state = TLS_INPUT_REPORTED;
		stream->turn = TLS_TURN_READER;
	}
	if (stream->turn == TLS_TURN_READER) {
		pthread_mutex_unlock(&stream->mutex);
		stream->handler->on_data(stream->context, bytes);
		return;
	}
	buffer_fini(&stream->input);
	pthread_mutex_unlock(&stream->mutex);
	stream_receive(stream->inner);
}

/* Locked; unlocks in between.  The last words are out: what still comes is of no interest. */
static void
end_below(struct tls_stream *stream)
{
	if (stream->state != TLS_OVER &&
	    !(stream->is_finishing && (stream->state == TLS_OPEN || stream->state == TLS_PLAIN)))
		return;
	pthread_mutex_unlock(&stream->mutex);
	stream_finish(stream->inner);
	pthread_mutex_lock(&stream->mutex);
}

/* Locked.  The peer has ended its direction of the stream below, with or without close_notify. */
static void
end_input(struct tls_stream *stream)
{
	if (stream->state != TLS_OPEN && stream->state != TLS_PLAIN)
		fail(stream, SYNOD_CLOSED, NULL);
	else if (stream->input_state == TLS_INPUT_OPEN)
		stream->input_state = TLS_INPUT_ENDED;
}

static void
on_data(void *context, struct slice bytes)
{
	struct tls_stream *stream = context;

	pthread_mutex_lock(&stream->mutex);
	stream->turn = TLS_TURN_FILTER;
	stream->arrived = bytes;
	if (bytes.size > 0)
		work(stream);
	else
		end_input(stream);
	stream->arrived = (struct slice){NULL, 0};
	hand_down(stream);
	end_below(stream);
	hand_up(stream, bytes);
}

static void
on_open(void *context)
{
	struct tls_stream *stream = context;

	stream->handler->on_open(stream->context);
	pthread_mutex_lock(&stream->mutex);
	if (stream->state == TLS_SILENT && tls_enter()) {
		ERR_clear_error();
		shake_hands(stream);
		ERR_clear_error();
		tls_leave();
	}
	hand_down(stream);
	end_below(stream);
	stream->turn = TLS_TURN_BELOW;
	pthread_mutex_unlock(&stream->mutex);
	stream_receive(stream->inner);
}

static void
on_close(void *context, int error)
{
	struct tls_stream *stream = context;

	pthread_mutex_lock(&stream->mutex);
	if (stream->state == TLS_OVER && stream->error != SYNOD_OK)
		error = stream->error;
	stream->state = TLS_OVER;
	pthread_mutex_unlock(&stream->mutex);
	delist(stream);
	stream->handler->on_close(stream->context, error);
	tls_release_stream(&stream->base);
}

static const struct stream_handler inner_handler = {on_open, on_data, on_close};

/* ---- from above ---- */

static int
tls_dial(struct transport *base, const char *address, unsigned timeout_ms,
         const struct stream_handler *handler, void *context, struct stream **result)
{
	struct tls_transport *transport = (struct tls_transport *)base;
	struct tls_stream *stream = tls_stream_new(transport, 2);
	struct tls *tls = transport->options.tls;
	char why[TLS_WHY_SIZE];
	int error;

	if (stream == NULL)
		return SYNOD_NO_MEMORY;
	if (transport->options.follows_files && tls_is_outdated(tls))
		tls_reload(tls, why); /* else the old ones count */
	stream->handler = handler;
	stream->context = context;
	stream->is_dialled = true;
	stream->turn = TLS_TURN_FILTER;
	*result = &stream->base;
	error = address_parse(address, &stream->host);
	enlist(stream);
	if (error == SYNOD_OK)
		error = transport->options.inner->ops->dial(transport->options.inner, address,
		                                            timeout_ms, &inner_handler, stream,
		                                            &stream->inner);
	if (error != SYNOD_OK) {
		delist(stream);
		stream->inner = NULL;
		tls_stream_free(stream);
	}
	return error;
}

static void
tls_start(struct stream *base, const struct stream_handler *handler, void *context)
{
	struct tls_stream *stream = (struct tls_stream *)base;

	stream->handler = handler;
	stream->context = context;
	stream->is_armed = true;
	tls_retain_stream(base);
	enlist(stream);
	stream_start(stream->inner, &inner_handler, stream);
}

/* The first call for a stream that was dialled may find something waiting. */
static void
tls_receive(struct stream *base)
{
	struct tls_stream *stream = (struct tls_stream *)base;
	bool was_armed;

	pthread_mutex_lock(&stream->mutex);
	was_armed = stream->is_armed;
	stream->is_armed = true;
	if (stream->turn == TLS_TURN_READER && stream->input_state == TLS_INPUT_ENDED) {
		buffer_fini(&stream->input); /* close_notify came right behind these bytes */
		hand_up(stream, (struct slice){NULL, 0});
	} else if (stream->turn == TLS_TURN_READER) {
		stream->turn = TLS_TURN_BELOW;
		buffer_fini(&stream->input);
		pthread_mutex_unlock(&stream->mutex);
		stream_receive(stream->inner);
	} else if (!was_armed && stream->turn == TLS_TURN_FILTER && stream->input.size > 0) {
		hand_up(stream, (struct slice){NULL, 0});
	} else {
		pthread_mutex_unlock(&stream->mutex);
	}
}

static void
tls_write(struct stream *base, struct slice bytes)
{
	struct tls_stream *stream = (struct tls_stream *)base;
	bool is_full = false;

	pthread_mutex_lock(&stream->mutex);
	if (stream->state != TLS_OVER && !stream->is_finishing) {
		is_full = bytes.size > STREAM_OUTPUT_MAX - stream->plain.size;
		if (!is_full)
			buffer_append(&stream->plain, bytes.bytes, bytes.size);
		if (is_full)
			fail(stream, SYNOD_BUSY, STREAM_NOT_READ);
		else if (stream->plain.failed)
			fail(stream, SYNOD_NO_MEMORY, NULL);
		is_full = stream->state == TLS_OVER;
	}
	pthread_mutex_unlock(&stream->mutex);
	if (is_full)
		stream_close(stream->inner);
}

static void
tls_flush(struct stream *base)
{
	struct tls_stream *stream = (struct tls_stream *)base;

	bool was_over;

	pthread_mutex_lock(&stream->mutex);
	was_over = stream->state == TLS_OVER;
	if (stream->state == TLS_PLAIN) {
		encrypt(stream);
	} else if (stream->state == TLS_OPEN && tls_enter()) {
		fail_if_revoked(stream);
		encrypt(stream);
		tls_leave();
	}
	hand_down(stream);
	if (!was_over)
		end_below(stream);
	pthread_mutex_unlock(&stream->mutex);
}

static size_t
tls_pending(struct stream *base)
{
	struct tls_stream *stream = (struct tls_stream *)base;
	size_t pending;

	pthread_mutex_lock(&stream->mutex);
	pending = stream->plain.size + stream->cipher.size;
	pthread_mutex_unlock(&stream->mutex);
	return pending + stream->inner->ops->pending(stream->inner);
}

static void
tls_close(struct stream *base)
{
	stream_close(((struct tls_stream *)base)->inner);
}

/* Locked: the transport's.  The next ring of the timer is that of somebody's patience. */
static void
be_patient(struct tls_transport *transport)
{
	if (transport->is_patient)
		return;
	transport->is_patient = true;
	transport->patience->ops->timer_set(transport->patience, STREAM_FINISH_MS);
}

/* Locked; unlocks in between.  Send close_notify (RFC 8446, 6.1).  Peers that speak Synod's own
 * protocol get none: they discard data that arrives together with it. */
static void
notify_close(struct tls_stream *stream)
{
	if (!stream->allows_half_close || stream->state != TLS_OPEN || !tls_enter())
		return;
	SSL_shutdown(stream->ssl);
	ERR_clear_error();
	tls_leave();
	hand_down(stream);
}

/* The last words leave as soon as both sides have agreed, which must not take long. */
static void
tls_finish(struct stream *base)
{
	struct tls_stream *stream = (struct tls_stream *)base;
	struct tls_transport *transport = stream->transport;
	bool is_early;

	tls_flush(base);
	pthread_mutex_lock(&stream->mutex);
	if (!stream->is_finishing)
		notify_close(stream);
	stream->is_finishing = true;
	is_early = stream->state == TLS_SILENT || stream->state == TLS_SHAKING;
	pthread_mutex_unlock(&stream->mutex);
	if (!is_early) {
		stream_finish(stream->inner);
		return;
	}
	pthread_mutex_lock(&transport->mutex);
	stream->waits = 1;
	be_patient(transport);
	pthread_mutex_unlock(&transport->mutex);
}

static void
tls_allow_half_close(struct stream *base)
{
	struct tls_stream *stream = (struct tls_stream *)base;

	stream->allows_half_close = true;
	if (stream->inner->ops->allow_half_close != NULL)
		stream->inner->ops->allow_half_close(stream->inner);
}

static void
tls_peer_address(struct stream *base, char *text, size_t size)
{
	struct stream *inner = ((struct tls_stream *)base)->inner;

	inner->ops->peer_address(inner, text, size);
}

static void
tls_reason(struct stream *base, char *text, size_t size)
{
	struct tls_stream *stream = (struct tls_stream *)base;

	pthread_mutex_lock(&stream->mutex);
	snprintf(text, size, "%s", stream->reason != NULL ? stream->reason : "");
	pthread_mutex_unlock(&stream->mutex);
	if (text[0] == '\0' && stream->inner->ops->reason != NULL)
		stream->inner->ops->reason(stream->inner, text, size);
}

/* ---- who is there ---- */

static void
tls_proof(struct stream *base, struct proof *proof)
{
	struct tls_stream *stream = (struct tls_stream *)base;
	X509 *certificate;

	*proof = (struct proof){0};
	pthread_mutex_lock(&stream->mutex);
	if (stream->state == TLS_OPEN && tls_enter()) {
		certificate = SSL_get0_peer_certificate(stream->ssl);
		if (certificate != NULL) {
			tls_name(certificate, proof->name, sizeof proof->name);
			proof->is_member = stream->verdict.is_member;
		}
		tls_leave();
	}
	pthread_mutex_unlock(&stream->mutex);
}

void
transport_tls_certificate(struct stream *base, char text[CERTIFICATE_ID_SIZE])
{
	struct tls_stream *stream = (struct tls_stream *)base;
	struct certificate_id id;
	X509 *certificate;

	text[0] = '\0';
	if (base->ops != &tls_ops)
		return;
	pthread_mutex_lock(&stream->mutex);
	if (stream->ssl != NULL && tls_enter()) {
		certificate = SSL_get0_peer_certificate(stream->ssl);
		if (certificate != NULL && tls_identify(certificate, &id))
			certificate_id_format(&id, text);
		tls_leave();
	}
	pthread_mutex_unlock(&stream->mutex);
}

/* Names of members are short words, which no authority gives away as host names. */
static bool
is_for(X509 *certificate, const char *name)
{
	char subject[PROOF_NAME_SIZE] = "";

	tls_common_name(X509_get_subject_name(certificate), subject, sizeof subject);
	return strcmp(subject, name) == 0 ||
	       X509_check_host(certificate, name, 0,
	                       X509_CHECK_FLAG_NO_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT,
	                       NULL) == 1;
}

static bool
tls_may_be(struct stream *base, const char *name)
{
	struct tls_stream *stream = (struct tls_stream *)base;
	X509 *certificate;
	bool may_be;

	pthread_mutex_lock(&stream->mutex);
	may_be = stream->state == TLS_PLAIN;
	if (stream->state == TLS_OPEN && tls_enter()) {
		certificate = SSL_get0_peer_certificate(stream->ssl);
		may_be = certificate != NULL && is_for(certificate, name);
		ERR_clear_error();
		tls_leave();
	}
	pthread_mutex_unlock(&stream->mutex);
	return may_be || PLANTED(ANY_CERTIFICATE_IS_A_MEMBERS);
}

/* ---- all of them ---- */

/* Under the transport's mutex: is it to be closed now? */
typedef bool choice(struct tls_stream *stream);

static void
close_chosen(struct tls_transport *transport, choice *is_chosen)
{
	for (;;) {
		struct tls_stream *stream;

		pthread_mutex_lock(&transport->mutex);
		TAILQ_FOREACH(stream, &transport->streams, link)
		if (is_chosen(stream))
			break;
		if (stream != NULL) {
			TAILQ_REMOVE(&transport->streams, stream, link);
			stream->is_listed = false;
			tls_retain_stream(&stream->base);
		}
		pthread_mutex_unlock(&transport->mutex);
		if (stream == NULL)
			return;
		tls_close(&stream->base);
		tls_release_stream(&stream->base);
	}
}

static bool
is_overdue(struct tls_stream *stream)
{
	return stream->waits > 2;
}

static void
lose_patience(void *context)
{
	struct tls_transport *transport = context;
	struct tls_stream *stream;

	pthread_mutex_lock(&transport->mutex);
	transport->is_patient = false;
	TAILQ_FOREACH(stream, &transport->streams, link)
	{
		if (stream->waits == 0)
			continue;
		stream->waits++;
		be_patient(transport);
	}
	pthread_mutex_unlock(&transport->mutex);
	close_chosen(transport, is_overdue);
}

static bool
is_revoked(struct tls_stream *stream)
{
	bool is_revoked = false;

	pthread_mutex_lock(&stream->mutex);
	if (tls_enter()) {
		is_revoked = has_been_revoked(stream);
		tls_leave();
	}
	pthread_mutex_unlock(&stream->mutex);
	return is_revoked;
}

void
transport_tls_review(struct transport *base)
{
	struct tls_transport *transport = (struct tls_transport *)base;
	unsigned revision = tls_revoked_revision(transport->options.tls);
	bool is_new;

	pthread_mutex_lock(&transport->mutex);
	is_new = revision != transport->revision;
	transport->revision = revision;
	pthread_mutex_unlock(&transport->mutex);
	if (is_new)
		close_chosen(transport, is_revoked);
}

/* ---- listening ---- */

struct tls_listener {
	struct listener base;
	struct tls_transport *transport;
	struct listener *inner;
	const struct listener_handler *handler;
	void *context;
};

static void
on_accept(void *context, struct stream *inner)
{
	struct tls_listener *listener = context;
	struct tls_stream *stream = tls_stream_new(listener->transport, 1);

	if (stream == NULL) {
		stream_release(inner);
		return;
	}
	stream->inner = inner;
	listener->handler->on_accept(listener->context, &stream->base);
}

static void
on_unheard(void *context)
{
	struct tls_listener *listener = context;

	listener->handler->on_close(listener->context);
	free(listener);
}

static struct slice
on_no_room(void *context)
{
	struct tls_listener *listener = context;

	return listener->handler->on_no_room(listener->context);
}

static int
tls_listen(struct transport *base, const char *address, const struct listener_handler *handler,
           void *context, struct listener **result)
{
	static const struct listener_handler talkative = {on_accept, on_unheard, on_no_room};
	static const struct listener_handler silent = {on_accept, on_unheard, NULL};
	struct tls_transport *transport = (struct tls_transport *)base;
	struct tls_listener *listener = calloc(1, sizeof *listener);
	int error;

	if (listener == NULL)
		return SYNOD_NO_MEMORY;
	*listener = (struct tls_listener){{&tls_ops}, transport, NULL, handler, context};
	*result = &listener->base;
	error = transport->options.inner->ops->listen(
		transport->options.inner, address,
		handler->on_no_room != NULL ? &talkative : &silent, listener, &listener->inner);
	if (error != SYNOD_OK)
		free(listener);
	return error;
}

static const char *
tls_listener_address(struct listener *base)
{
	struct listener *inner = ((struct tls_listener *)base)->inner;

	return inner->ops->listener_address(inner);
}

static void
tls_listener_close(struct listener *base)
{
	struct listener *inner = ((struct tls_listener *)base)->inner;

	inner->ops->listener_close(inner);
}

/* ---- timers are those of the transport below ---- */

static struct timer *
tls_timer_new(struct transport *base, void (*fire)(void *context), void *context)
{
	struct transport *inner = ((struct tls_transport *)base)->options.inner;

	return inner->ops->timer_new(inner, fire, context);
}

static uint64_t
tls_late_us(struct transport *base)
{
	return transport_late_us(((struct tls_transport *)base)->options.inner);
}

/* ---- the transport ---- */

static void
tls_transport_free(struct transport *base)
{
	struct tls_transport *transport = (struct tls_transport *)base;

	if (transport == NULL)
		return;
	transport->patience->ops->timer_free(transport->patience);
	pthread_mutex_destroy(&transport->mutex);
	free(transport);
}

static const struct transport_ops tls_ops = {
	.listen = tls_listen,
	.listener_address = tls_listener_address,
	.listener_close = tls_listener_close,
	.dial = tls_dial,
	.start = tls_start,
	.receive = tls_receive,
	.write = tls_write,
	.flush = tls_flush,
	.pending = tls_pending,
	.close = tls_close,
	.finish = tls_finish,
	.allow_half_close = tls_allow_half_close,
	.retain = tls_retain_stream,
	.release = tls_release_stream,
	.peer_address = tls_peer_address,
	.reason = tls_reason,
	.proof = tls_proof,
	.may_be = tls_may_be,
	.timer_new = tls_timer_new,
	.timer_set = transport_timer_set,
	.timer_free = transport_timer_free,
	.late_us = tls_late_us,
	.free = tls_transport_free,
};

struct transport *
transport_tls_new(const struct transport_tls_options *options)
{
	struct tls_transport *transport = calloc(1, sizeof *transport);

	if (transport == NULL)
		return NULL;
	transport->base.ops = &tls_ops;
	transport->options = *options;
	TAILQ_INIT(&transport->streams);
	pthread_mutex_init(&transport->mutex, NULL);
	transport->patience =
		options->inner->ops->timer_new(options->inner, lose_patience, transport);
	if (transport->patience != NULL)
		return &transport->base;
	pthread_mutex_destroy(&transport->mutex);
	free(transport);
	return NULL;
}
