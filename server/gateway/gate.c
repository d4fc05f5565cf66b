/* The loop of a door, and its way to the member. */
#include "server/gateway/gate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "server/base/log.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/net/poller.h"
#include "shared/protocol/access.h"

#define CALL_TIMEOUT_MS 10000
#define EVENTS_MAX      128 /* the others come with the next turn */
#define PATH_SIZE       4096

/* GATE's loop is to see when DESCRIPTOR is readable. */
static bool
add(struct gate *gate, int descriptor, void *what)
{
	struct epoll_event event = {.events = EPOLLIN, .data.ptr = what};

	return epoll_ctl(gate->ready, EPOLL_CTL_ADD, descriptor, &event) == 0;
}

int
gate_init(struct gate *gate, const struct gate_options *options, bool has_sockets)
{
	CHECK(options->tallies != NULL);

	*gate = (struct gate){.options = *options};
	gate->options.member = check_strdup(options->member);
	gate->kick = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	gate->ready = epoll_create1(EPOLL_CLOEXEC);
	gate->now_ms = clock_now_ms(clock_real());
	if (!add(gate, gate->kick, &gate->kick))
		return SYNOD_NO_MEMORY;
	if (!has_sockets)
		return SYNOD_OK;
	gate->transport = transport_epoll_new(false);
	if (gate->transport == NULL ||
	    !add(gate, poller_fd(transport_poller(gate->transport)), &gate->transport))
		return SYNOD_NO_MEMORY;
	return SYNOD_OK;
}

void
gate_fini(struct gate *gate)
{
	if (gate->transport != NULL)
		gate->transport->ops->free(gate->transport);
	if (gate->kick >= 0)
		close(gate->kick);
	if (gate->ready >= 0)
		close(gate->ready);
	free((char *)gate->options.member);
}

int
gate_start(struct gate *gate, void *(*run)(void *context), void *context)
{
	return pthread_create(&gate->thread, NULL, run, context) == 0 ? SYNOD_OK : SYNOD_NO_MEMORY;
}

void
gate_stop(struct gate *gate)
{
	atomic_store(&gate->is_closing, true);
	gate_wake(gate);
	pthread_join(gate->thread, NULL);
}

void
gate_wake(struct gate *gate)
{
	eventfd_write(gate->kick, 1);
}

uint64_t
gate_now_ms(const struct gate *gate)
{
	return gate->whole != NULL ? gate->whole->now_ms : gate->now_ms;
}

static void
stir(struct gate *gate)
{
	struct gate *whole = gate->whole != NULL ? gate->whole : gate;

	if (gate->is_stirred)
		return;
	gate->is_stirred = true;
	gate->next_stirred = whole->stirred;
	whole->stirred = gate;
}

void
gate_leave(struct gate *gate)
{
	struct gate **link = &gate->whole->stirred;

	while (*link != NULL && *link != gate)
		link = &(*link)->next_stirred;
	if (*link != NULL)
		*link = gate->next_stirred;
	/* Another thread closes the handle and frees GATE: no event may point to it any more. */
	if (gate->synod != NULL)
		epoll_ctl(gate->whole->ready, EPOLL_CTL_DEL, synod_fd(gate->synod), NULL);
	gate->whole = NULL;
}

/* The sockets are looked at in any case. */
static void
wait_for_work(struct gate *gate, int pause_ms)
{
	struct epoll_event events[EVENTS_MAX];
	int count = epoll_wait(gate->ready, events, EVENTS_MAX, pause_ms);
	eventfd_t kicks;

	for (int i = 0; i < count; i++) {
		if (events[i].data.ptr == &gate->kick)
			eventfd_read(gate->kick, &kicks);
		else if (events[i].data.ptr != &gate->transport)
			stir(events[i].data.ptr);
	}
}

/* Callbacks may stir others: they come with the next turn. */
static void
serve_handles(struct gate *gate)
{
	struct gate *at = gate->stirred;

	gate->stirred = NULL;
	while (at != NULL) {
		struct gate *next = at->next_stirred;

		at->is_stirred = false;
		synod_dispatch(at->synod);
		at = next;
	}
}

void
gate_turn(struct gate *gate, int pause_ms)
{
	wait_for_work(gate, pause_ms);
	gate->now_ms = clock_now_ms(clock_real());
	if (gate->transport != NULL)
		poller_turn(transport_poller(gate->transport));
	serve_handles(gate);
}

/*
 * This member knows its own key, and so believes whom the door names.  Others know its certificate;
 * where there are none, they are shown what the visitor has.
 */
static void
log_in(const struct gate *gate, bool is_for_others, char key[PATH_SIZE], struct synod_login *login)
{
	snprintf(key, PATH_SIZE, "%s/access.key", gate->options.data ? gate->options.data : "");
	*login = (struct synod_login){
		.user = gate->who.user,
		.password = gate->who.password,
		.token = gate->who.token,
		.origin = gate->who.source,
		.access_key = access(key, R_OK) == 0 ? key : NULL,
	};
	if (is_for_others && gate->options.authority == NULL)
		login->access_key = NULL;
	if (login->access_key == NULL && login->password == NULL)
		login->user = NULL;
}

int
gate_connect(const struct gate *gate, bool has_own_loop, struct synod **synod)
{
	const struct synod_tls tls = {
		.authority = gate->options.authority,
		.certificate = gate->options.certificate,
		.key = gate->options.key,
	};
	char key[PATH_SIZE], origin[400];
	struct synod_login login;
	struct synod_options options = {
		.login = &login,
		.endpoints = gate->options.member,
		.call_timeout_ms = CALL_TIMEOUT_MS,
		.own_loop = has_own_loop,
		.credentials = "", /* whatever the environment of the server says */
		.tls = tls.authority != NULL ? &tls : NULL,
	};
	int error;

	log_in(gate, !has_own_loop, key, &login);
	if (gate->who.certificate != NULL) {
		snprintf(origin, sizeof origin, "%.300s %s", gate->who.source,
		         gate->who.certificate);
		login.origin = origin;
	}
	error = synod_open(&options, synod);

	if (error != SYNOD_OK)
		log_error("no way to this member at %s: %s", gate->options.member,
		          error_text(error));
	return error;
}

void
gate_disconnect(struct gate *gate)
{
	gate->is_disconnected = true;
	synod_close(gate->synod);
	gate->synod = NULL;
}

/* Closing the handle takes it out of the set. */
struct synod *
gate_synod(struct gate *gate)
{
	struct gate *whole = gate->whole != NULL ? gate->whole : gate;

	if (gate->is_disconnected)
		return gate->synod;
	stir(gate);
	if (gate->synod != NULL || gate_connect(gate, true, &gate->synod) != SYNOD_OK ||
	    add(whole, synod_fd(gate->synod), gate))
		return gate->synod;
	log_error("no way to this member at %s: %s", gate->options.member,
	          error_text(SYNOD_NO_MEMORY));
	synod_close(gate->synod);
	gate->synod = NULL;
	return NULL;
}
