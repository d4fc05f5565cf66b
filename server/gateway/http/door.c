/* The HTTP door as a whole: its thread, and what it begins and ends with. */
#include <stdio.h>
#include <stdlib.h>

#include "server/gateway/http/internal.h"
#include "server/gateway/http/wings.h"
#include "server/gateway/rest/health.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/net/poller.h"
#include "shared/tls/transport_tls.h"

#define TICK_MS  1000
#define HURRY_MS 20 /* while a lease is being kept */
#define CLOSE_MS 1000

static void
on_unheard(void *context)
{
	struct door *door = context;

	door->is_unheard = true;
}

static void write_no_plain(struct door *door);

static void
on_accept(void *context, struct stream *stream)
{
	struct door *door = context;

	if (door->filter != NULL)
		write_no_plain(door); /* for its date */
	visitor_accept(door, stream);
}

static const struct listener_handler listener_handler = {on_accept, on_unheard, NULL};

/* ---- turns ---- */

static void
tick(struct door *door)
{
	if (door->gate.now_ms < door->ticked_ms + TICK_MS)
		return;
	door->ticked_ms = door->gate.now_ms;
	for (struct visitor *visitor = door->visitors; visitor != NULL; visitor = visitor->next) {
		if (health_ends_wait(visitor))
			visitor_close(visitor);
		else
			visitor_tick(visitor, door->gate.now_ms);
	}
	if (door->filter != NULL)
		transport_tls_review(door->filter);
	exchanges_cancel_orphans(door);
	wings_tick(door);
}

static int
pause_ms(struct door *door)
{
	if (door->is_handing_out || door->scheduled_count > 0)
		return 0;
	if (wings_are_in_a_hurry(door) || atomic_load(&door->gate.is_closing))
		return HURRY_MS;
	return door->visitors == NULL && TAILQ_EMPTY(&door->wing_list) ? -1 : TICK_MS;
}

/* Connections and exchanges are freed in the last two steps, and nowhere else (exchange.h). */
static void
turn(struct door *door)
{
	gate_turn(&door->gate, pause_ms(door));
	tick(door);
	wings_turn(door);
	door->is_handing_out = parcels_turn(door);
	visitors_turn(door);
	exchanges_reap(door);
}

/* Close the connections of those who only listen, or of everybody. */
static void
cut_off(struct door *door, bool is_for_all)
{
	for (struct visitor *visitor = door->visitors; visitor != NULL; visitor = visitor->next)
		if (is_for_all || visitor->state == VISITOR_LISTENS)
			visitor_close(visitor);
}

/* Cancel what waits for a watch: watches go with their handle, without a last event. */
static void
abandon(struct door *door)
{
	for (struct visitor *visitor = door->visitors; visitor != NULL; visitor = visitor->next) {
		struct exchange *exchange = visitor->exchange;

		if (exchange != NULL && exchange->on_gone != NULL) {
			exchange_orphan(exchange);
			visitor_close(visitor);
		}
	}
	exchanges_cancel_orphans(door);
}

/* Nobody new is let in; those who wait are answered, and the rest is cut off. */
static void
wind_up(struct door *door)
{
	uint64_t until_ms = door->gate.now_ms + CLOSE_MS;

	door->listener->ops->listener_close(door->listener);
	cut_off(door, false);
	wings_end_waits(door);
	while ((door->exchange_count > 0 || !TAILQ_EMPTY(&door->takers)) &&
	       door->gate.now_ms < until_ms)
		turn(door);
	abandon(door);
	wings_close(door);
	gate_disconnect(&door->gate); /* answers what is left */
	do {
		cut_off(door, true);
		turn(door);
	} while (door->visitors != NULL || !door->is_unheard);
}

static void *
run(void *context)
{
	struct door *door = context;

	pthread_setname_np(pthread_self(), "http");
	while (!atomic_load(&door->gate.is_closing))
		turn(door);
	wind_up(door);
	return NULL;
}

/* ---- opening and closing ---- */

static void
free_all(struct door *door)
{
	if (door->filter != NULL)
		door->filter->ops->free(door->filter);
	wings_free(door);
	gate_fini(&door->gate);
	free(door->host);
	free(door->name);
	free(door->advertised);
	free(door->machine);
	free(door);
}

/* For who speaks plain text to a door that takes none. */
static void
write_no_plain(struct door *door)
{
	static const char body[] =
		"{\"error\":\"WRONG_PROTOCOL\",\"message\":\"this port takes TLS "
		"only\",\"hint\":\"ask it with https://\"}\n";
	char date[DATE_SIZE];

	exchange_format_date(date);
	snprintf(door->no_plain, sizeof door->no_plain,
	         "HTTP/1.1 400 Bad Request\r\nDate: %s\r\nContent-Type: application/json\r\n"
	         "Content-Length: %zu\r\nConnection: close\r\n\r\n%s",
	         date, sizeof body - 1, body);
}

static int
make_filter(struct door *door)
{
	const struct transport_tls_options options = {
		.inner = door->gate.transport,
		.tls = door->tls.tls,
		.allows_plain = door->tls.allows_plain,
		.allows_nameless = true,
		.answer = door->no_plain,
	};

	write_no_plain(door);
	if (door->tls.tls != NULL)
		door->filter = transport_tls_new(&options);
	return door->tls.tls == NULL || door->filter != NULL ? SYNOD_OK : SYNOD_NO_MEMORY;
}

static int
listen_and_start(struct door *door, const char *address)
{
	struct transport *transport = door->filter != NULL ? door->filter : door->gate.transport;
	int error = transport->ops->listen(transport, address, &listener_handler, door,
	                                   &door->listener);

	if (error != SYNOD_OK)
		return error;
	snprintf(door->address, sizeof door->address, "%s",
	         transport->ops->listener_address(door->listener));
	error = gate_start(&door->gate, run, door);
	if (error == SYNOD_OK)
		return SYNOD_OK;
	transport->ops->listener_close(door->listener);
	while (!door->is_unheard)
		poller_turn(transport_poller(door->gate.transport));
	return error;
}

int
door_open(const char *address, const char *name, const struct gate_options *options,
          const struct door_tls *tls, struct door **result, char *why, size_t size)
{
	struct door *door = check_calloc(1, sizeof *door);
	struct address parts;
	int error = gate_init(&door->gate, options, true);

	*result = NULL;
	door->tls = *tls;
	door->name = check_strdup(name);
	if (options->advertise == NULL || address_parse(options->advertise, &parts) != SYNOD_OK)
		parts.host[0] = '\0';
	door->advertised = check_strdup(parts.host);
	door->wings = wings_new();
	TAILQ_INIT(&door->wing_list);
	TAILQ_INIT(&door->takers);
	TAILQ_INIT(&door->scheduled);
	if (error == SYNOD_OK)
		error = make_filter(door);
	if (error == SYNOD_OK)
		error = address_parse(address, &parts);
	if (error == SYNOD_OK) {
		door->host = check_strdup(parts.host);
		error = listen_and_start(door, address);
	}
	if (error == SYNOD_OK) {
		*result = door;
		return SYNOD_OK;
	}
	snprintf(why, size, "cannot listen for HTTP on %s: %s", address, error_text(error));
	free_all(door);
	return error;
}

const char *
door_address(const struct door *door)
{
	return door->address;
}

void
door_close(struct door *door)
{
	if (door == NULL)
		return;
	gate_stop(&door->gate);
	free_all(door);
}
