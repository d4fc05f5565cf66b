/* The event loop of a gateway: one epoll set for its sockets and its libsynod handles. */
#include "server/gateway/event_loop.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "server/gateway/member_client.h"
#include "shared/base/clock.h"
#include "shared/net/poller.h"

#define EVENTS_MAX 128 /* per turn */

static bool
watch_descriptor(struct event_loop *loop, int descriptor, void *source)
{
	struct epoll_event event = {.events = EPOLLIN, .data.ptr = source};

	return epoll_ctl(loop->epoll_fd, EPOLL_CTL_ADD, descriptor, &event) == 0;
}

int
event_loop_init(struct event_loop *loop, bool has_sockets)
{
	*loop = (struct event_loop){
		.wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK),
		.epoll_fd = epoll_create1(EPOLL_CLOEXEC),
		.now_ms = clock_now_ms(clock_real()),
	};
	if (!watch_descriptor(loop, loop->wake_fd, &loop->wake_fd))
		return SYNOD_NO_MEMORY;
	if (!has_sockets)
		return SYNOD_OK;
	loop->transport = transport_epoll_new(false);
	if (loop->transport == NULL ||
	    !watch_descriptor(loop, poller_fd(transport_poller(loop->transport)), &loop->transport))
		return SYNOD_NO_MEMORY;
	return SYNOD_OK;
}

void
event_loop_fini(struct event_loop *loop)
{
	if (loop->transport != NULL)
		loop->transport->ops->free(loop->transport);
	if (loop->wake_fd >= 0)
		close(loop->wake_fd);
	if (loop->epoll_fd >= 0)
		close(loop->epoll_fd);
}

int
event_loop_start(struct event_loop *loop, void *(*run)(void *context), void *context)
{
	return pthread_create(&loop->thread, NULL, run, context) == 0 ? SYNOD_OK : SYNOD_NO_MEMORY;
}

void
event_loop_stop(struct event_loop *loop)
{
	atomic_store(&loop->is_closing, true);
	event_loop_wake(loop);
	pthread_join(loop->thread, NULL);
}

void
event_loop_wake(struct event_loop *loop)
{
	eventfd_write(loop->wake_fd, 1);
}

/* Closing the handle removes its descriptor from the set. */
bool
event_loop_add(struct event_loop *loop, struct member_client *client)
{
	return watch_descriptor(loop, synod_fd(client->synod), client);
}

void
event_loop_schedule(struct event_loop *loop, struct member_client *client)
{
	if (client->is_scheduled)
		return;
	client->is_scheduled = true;
	client->next_scheduled = loop->scheduled;
	loop->scheduled = client;
}

void
event_loop_remove(struct event_loop *loop, struct member_client *client)
{
	struct member_client **link = &loop->scheduled;

	while (*link != NULL && *link != client)
		link = &(*link)->next_scheduled;
	if (*link != NULL)
		*link = client->next_scheduled;
	if (client->synod != NULL)
		epoll_ctl(loop->epoll_fd, EPOLL_CTL_DEL, synod_fd(client->synod), NULL);
}

/* The transport needs no scheduling: it is polled in every turn. */
static void
wait_for_events(struct event_loop *loop, int timeout_ms)
{
	struct epoll_event events[EVENTS_MAX];
	int count = epoll_wait(loop->epoll_fd, events, EVENTS_MAX, timeout_ms);
	eventfd_t wakeups;

	for (int i = 0; i < count; i++) {
		if (events[i].data.ptr == &loop->wake_fd)
			eventfd_read(loop->wake_fd, &wakeups);
		else if (events[i].data.ptr != &loop->transport)
			event_loop_schedule(loop, events[i].data.ptr);
	}
}

/* Clients that a callback schedules are dispatched in the next turn. */
static void
dispatch_clients(struct event_loop *loop)
{
	struct member_client *client = loop->scheduled;

	loop->scheduled = NULL;
	while (client != NULL) {
		struct member_client *next = client->next_scheduled;

		client->is_scheduled = false;
		synod_dispatch(client->synod);
		client = next;
	}
}

void
event_loop_turn(struct event_loop *loop, int timeout_ms)
{
	wait_for_events(loop, timeout_ms);
	loop->now_ms = clock_now_ms(clock_real());
	if (loop->transport != NULL)
		poller_turn(transport_poller(loop->transport));
	dispatch_clients(loop);
}
