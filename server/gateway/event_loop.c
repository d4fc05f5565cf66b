/* The event loop of a gateway: an epoll set for its sockets, and a queue of libsynod handles. */
#include "server/gateway/event_loop.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "server/gateway/member_client.h"
#include "shared/base/clock.h"
#include "shared/net/poller.h"

#define EVENTS_MAX 2 /* `wake_fd` and the transport */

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
	pthread_mutex_init(&loop->mutex, NULL);
	TAILQ_INIT(&loop->scheduled);
	TAILQ_INIT(&loop->tasks);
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
	pthread_mutex_destroy(&loop->mutex);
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

void
event_loop_schedule(struct event_loop *loop, struct member_client *client)
{
	bool was_waiting = false;

	pthread_mutex_lock(&loop->mutex);
	if (!client->is_scheduled && !client->is_removed) {
		client->is_scheduled = true;
		TAILQ_INSERT_TAIL(&loop->scheduled, client, scheduled_link);
		loop->scheduled_count++;
		was_waiting = loop->is_waiting;
		loop->is_waiting = false;
	}
	pthread_mutex_unlock(&loop->mutex);
	if (was_waiting)
		event_loop_wake(loop);
}

/* The mutex is held. */
static void
unschedule(struct event_loop *loop, struct member_client *client)
{
	if (!client->is_scheduled)
		return;
	client->is_scheduled = false;
	TAILQ_REMOVE(&loop->scheduled, client, scheduled_link);
	loop->scheduled_count--;
}

void
event_loop_remove(struct event_loop *loop, struct member_client *client)
{
	pthread_mutex_lock(&loop->mutex);
	client->is_removed = true;
	unschedule(loop, client);
	pthread_mutex_unlock(&loop->mutex);
}

void
event_loop_post(struct event_loop *loop, struct loop_task *task)
{
	pthread_mutex_lock(&loop->mutex);
	if (!task->is_posted) {
		task->is_posted = true;
		TAILQ_INSERT_TAIL(&loop->tasks, task, link);
		loop->task_count++;
	}
	/* With the mutex held, because the task may end the loop as soon as it runs. */
	if (loop->is_waiting)
		event_loop_wake(loop);
	loop->is_waiting = false;
	pthread_mutex_unlock(&loop->mutex);
}

/* The mutex is held. */
static void
remove_task(struct event_loop *loop, struct loop_task *task)
{
	task->is_posted = false;
	TAILQ_REMOVE(&loop->tasks, task, link);
	loop->task_count--;
}

void
event_loop_unpost(struct event_loop *loop, struct loop_task *task)
{
	pthread_mutex_lock(&loop->mutex);
	if (task->is_posted)
		remove_task(loop, task);
	pthread_mutex_unlock(&loop->mutex);
}

/* Returns the new value: the loop does not wait while a client or a task is scheduled. */
static bool
set_waiting(struct event_loop *loop, bool wants_to_wait)
{
	bool is_waiting;

	pthread_mutex_lock(&loop->mutex);
	is_waiting = loop->is_waiting =
		wants_to_wait && loop->scheduled_count == 0 && loop->task_count == 0;
	pthread_mutex_unlock(&loop->mutex);
	return is_waiting;
}

/* The transport's event needs no handling: it is polled in every turn. */
static void
wait_for_events(struct event_loop *loop, int timeout_ms)
{
	struct epoll_event events[EVENTS_MAX];
	int count = epoll_wait(loop->epoll_fd, events, EVENTS_MAX,
	                       set_waiting(loop, true) ? timeout_ms : 0);
	eventfd_t wakeups;

	set_waiting(loop, false);
	for (int i = 0; i < count; i++)
		if (events[i].data.ptr == &loop->wake_fd)
			eventfd_read(loop->wake_fd, &wakeups);
}

/* Clients that are scheduled meanwhile are dispatched in the next turn. */
static void
dispatch_clients(struct event_loop *loop)
{
	pthread_mutex_lock(&loop->mutex);
	for (size_t left = loop->scheduled_count; left > 0 && loop->scheduled_count > 0; left--) {
		struct member_client *client = TAILQ_FIRST(&loop->scheduled);

		unschedule(loop, client);
		pthread_mutex_unlock(&loop->mutex);
		synod_dispatch(client->synod);
		pthread_mutex_lock(&loop->mutex);
	}
	pthread_mutex_unlock(&loop->mutex);
}

/* Tasks that are posted meanwhile run in the next turn. */
static void
run_tasks(struct event_loop *loop)
{
	pthread_mutex_lock(&loop->mutex);
	for (size_t left = loop->task_count; left > 0 && loop->task_count > 0; left--) {
		struct loop_task *task = TAILQ_FIRST(&loop->tasks);

		remove_task(loop, task);
		pthread_mutex_unlock(&loop->mutex);
		task->run(task->context);
		pthread_mutex_lock(&loop->mutex);
	}
	pthread_mutex_unlock(&loop->mutex);
}

void
event_loop_turn(struct event_loop *loop, int timeout_ms)
{
	wait_for_events(loop, timeout_ms);
	loop->now_ms = clock_now_ms(clock_real());
	if (loop->transport != NULL)
		poller_turn(transport_poller(loop->transport));
	dispatch_clients(loop);
	run_tasks(loop);
}
