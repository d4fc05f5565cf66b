/* The TLS filter: its listeners, and the list of its streams.  tls_stream.c has the streams. */
#include "shared/tls/transport_tls.h"

#include <stdlib.h>

#include "shared/base/error.h"
#include "shared/tls/tls_stream.h"

static const struct transport_ops tls_ops;

/* ---- the list of streams ---- */

void
transport_tls_add_stream(struct tls_stream *stream)
{
	struct tls_transport *transport = stream->transport;

	pthread_mutex_lock(&transport->mutex);
	TAILQ_INSERT_TAIL(&transport->streams, stream, link);
	stream->is_listed = true;
	pthread_mutex_unlock(&transport->mutex);
}

void
transport_tls_remove_stream(struct tls_stream *stream)
{
	struct tls_transport *transport = stream->transport;

	pthread_mutex_lock(&transport->mutex);
	if (stream->is_listed)
		TAILQ_REMOVE(&transport->streams, stream, link);
	stream->is_listed = false;
	pthread_mutex_unlock(&transport->mutex);
}

/* The transport's mutex is held. */
static void
set_finish_timer(struct tls_transport *transport)
{
	if (transport->is_timer_set)
		return;
	transport->is_timer_set = true;
	transport->finish_timer->ops->timer_set(transport->finish_timer, STREAM_FINISH_MS);
}

void
transport_tls_limit_finish(struct tls_stream *stream)
{
	struct tls_transport *transport = stream->transport;

	pthread_mutex_lock(&transport->mutex);
	stream->finish_ticks = 1;
	set_finish_timer(transport);
	pthread_mutex_unlock(&transport->mutex);
}

/* ---- closing streams ---- */

/* Called with the transport's mutex held.  Returns true to close STREAM. */
typedef bool stream_filter(struct tls_stream *stream);

static void
close_matching(struct tls_transport *transport, stream_filter *should_close)
{
	for (;;) {
		struct tls_stream *stream;

		pthread_mutex_lock(&transport->mutex);
		TAILQ_FOREACH(stream, &transport->streams, link)
		if (should_close(stream))
			break;
		if (stream != NULL) {
			TAILQ_REMOVE(&transport->streams, stream, link);
			stream->is_listed = false;
			stream_retain(&stream->base);
		}
		pthread_mutex_unlock(&transport->mutex);
		if (stream == NULL)
			return;
		stream_close(&stream->base);
		stream_release(&stream->base);
	}
}

static bool
is_overdue(struct tls_stream *stream)
{
	return stream->finish_ticks > 2;
}

static void
on_finish_timer(void *context)
{
	struct tls_transport *transport = context;
	struct tls_stream *stream;

	pthread_mutex_lock(&transport->mutex);
	transport->is_timer_set = false;
	TAILQ_FOREACH(stream, &transport->streams, link)
	{
		if (stream->finish_ticks == 0)
			continue;
		stream->finish_ticks++;
		set_finish_timer(transport);
	}
	pthread_mutex_unlock(&transport->mutex);
	close_matching(transport, is_overdue);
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
		close_matching(transport, tls_stream_is_revoked);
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
	stream->base.account = inner->account;
	listener->handler->on_accept(listener->context, &stream->base);
}

static void
on_listener_close(void *context)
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
	static const struct listener_handler with_refusal = {on_accept, on_listener_close,
	                                                     on_no_room, .is_paced = true};
	static const struct listener_handler without_refusal = {on_accept, on_listener_close,
	                                                        .is_paced = true};
	struct tls_transport *transport = (struct tls_transport *)base;
	struct tls_listener *listener = calloc(1, sizeof *listener);
	int error;

	if (listener == NULL)
		return SYNOD_NO_MEMORY;
	*listener = (struct tls_listener){{&tls_ops}, transport, NULL, handler, context};
	*result = &listener->base;
	error = transport->options.inner->ops->listen(
		transport->options.inner, address,
		handler->on_no_room != NULL ? &with_refusal : &without_refusal, listener,
		&listener->inner);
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

/* ---- timers, which belong to the inner transport ---- */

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

void
transport_tls_replace(struct transport *base, struct tls *tls)
{
	struct tls_transport *transport = (struct tls_transport *)base;

	pthread_mutex_lock(&transport->mutex);
	transport->options.tls = tls;
	pthread_mutex_unlock(&transport->mutex);
}

void
transport_tls_retry_newest(struct transport *base)
{
	if (base->ops == &tls_ops && tls_enter()) {
		tls_fallback_forget_rejection(&((struct tls_transport *)base)->fallback);
		tls_leave();
	}
}

static void
tls_transport_free(struct transport *base)
{
	struct tls_transport *transport = (struct tls_transport *)base;

	if (transport == NULL)
		return;
	transport->finish_timer->ops->timer_free(transport->finish_timer);
	tls_fallback_fini(&transport->fallback);
	pthread_mutex_destroy(&transport->mutex);
	free(transport);
}

static const struct transport_ops tls_ops = {
	.listen = tls_listen,
	.listener_address = tls_listener_address,
	.listener_close = tls_listener_close,
	.dial = transport_dial_first,
	.dial_nth = tls_stream_dial,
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
	transport->finish_timer =
		options->inner->ops->timer_new(options->inner, on_finish_timer, transport);
	if (transport->finish_timer != NULL) {
		tls_fallback_init(&transport->fallback);
		return &transport->base;
	}
	pthread_mutex_destroy(&transport->mutex);
	free(transport);
	return NULL;
}
