/*
 * Timers of the transport on epoll: a heap, and one descriptor that rings for the
 * earliest.
 *
 * The clock is only ever set forward: ringing early costs less than setting it for
 * every timer that moves.  It counts the time during which the machine sleeps, so
 * that whoever wakes up learns at once what is overdue.
 */
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <time.h>

#include "shared/net/transport_epoll.h"

/* Lateness is remembered for one to two periods. */
#define PERIOD_US   4000000
#define LATE_MAX_US 2000000

static uint64_t
now_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_BOOTTIME, &now);
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

/* ---- the clock ---- */

/* Locked. */
static void
set_clock(struct timers *timers)
{
	struct itimerspec when = {0};
	uint64_t due_us = deadlines_next(&timers->heap);

	if (due_us >= timers->armed_us)
		return;
	timers->armed_us = due_us;
	when.it_value.tv_sec = (time_t)(due_us / 1000000);
	when.it_value.tv_nsec = (long)(due_us % 1000000) * 1000;
	timerfd_settime(timers->clock.descriptor.fd, TFD_TIMER_ABSTIME, &when, NULL);
}

/* Locked.  What is longer is no delay: the machine slept. */
static void
note_lateness(struct timers *timers, uint64_t at_us)
{
	uint64_t late_us = at_us > timers->armed_us ? at_us - timers->armed_us : 0;

	if (at_us >= timers->period_us + PERIOD_US) {
		timers->late_before_us =
			at_us < timers->period_us + 2 * PERIOD_US ? timers->late_us : 0;
		timers->late_us = 0;
		timers->period_us = at_us;
	}
	if (late_us > timers->late_us && late_us < LATE_MAX_US)
		timers->late_us = late_us;
}

uint64_t
epoll_late_us(struct transport *base)
{
	struct timers *timers = &((struct epoll_transport *)base)->timers;
	uint64_t late_us;

	pthread_mutex_lock(&timers->mutex);
	late_us =
		timers->late_us > timers->late_before_us ? timers->late_us : timers->late_before_us;
	pthread_mutex_unlock(&timers->mutex);
	return late_us;
}

/* Inside.  Those that are set anew by what fires wait for the next time. */
static void
on_ring(struct watched *clock, uint32_t events)
{
	struct timers *timers = (struct timers *)clock;
	uint64_t at_us = now_us();
	struct deadline *due;

	(void)events;
	pthread_mutex_lock(&timers->mutex);
	note_lateness(timers, at_us);
	timers->armed_us = UINT64_MAX;
	while ((due = deadlines_take(&timers->heap, at_us)) != NULL) {
		struct epoll_timer *timer = CONTAINER_OF(due, struct epoll_timer, deadline);

		timers->firing = timer;
		pthread_mutex_unlock(&timers->mutex);
		timer->fire(timer->context);
		pthread_mutex_lock(&timers->mutex);
		timers->firing = NULL;
		pthread_cond_broadcast(&timers->fired);
	}
	set_clock(timers);
	pthread_mutex_unlock(&timers->mutex);
}

/* ---- a timer ---- */

bool
timer_init(struct epoll_timer *timer, struct timers *timers, void (*fire)(void *context),
           void *context)
{
	bool has_place;

	*timer = (struct epoll_timer){.base.ops = &transport_epoll_ops,
	                              .timers = timers,
	                              .fire = fire,
	                              .context = context};
	pthread_mutex_lock(&timers->mutex);
	/* Reserve its place now, so that setting it cannot fail. */
	has_place = deadlines_reserve(&timers->heap, timers->made_count + 1);
	timers->made_count += has_place;
	pthread_mutex_unlock(&timers->mutex);
	return has_place;
}

void
timer_arm(struct epoll_timer *timer, uint64_t delay_us)
{
	struct timers *timers = timer->timers;
	uint64_t due_us = now_us() + delay_us;

	pthread_mutex_lock(&timers->mutex);
	deadlines_set(&timers->heap, &timer->deadline, due_us);
	set_clock(timers);
	pthread_mutex_unlock(&timers->mutex);
}

void
timer_fini(struct epoll_timer *timer)
{
	struct timers *timers = timer->timers;

	pthread_mutex_lock(&timers->mutex);
	while (timers->firing == timer && !poller_is_inside(timers->poller))
		pthread_cond_wait(&timers->fired, &timers->mutex);
	/* It may have been set again while it fired. */
	deadlines_remove(&timers->heap, &timer->deadline);
	timers->made_count--;
	pthread_mutex_unlock(&timers->mutex);
}

struct timer *
epoll_timer_new(struct transport *base, void (*fire)(void *context), void *context)
{
	struct epoll_transport *transport = (struct epoll_transport *)base;
	struct epoll_timer *timer = malloc(sizeof *timer);

	if (timer == NULL)
		return NULL;
	if (timer_init(timer, &transport->timers, fire, context))
		return &timer->base;
	free(timer);
	return NULL;
}

void
epoll_timer_set(struct timer *timer, unsigned delay_ms)
{
	timer_arm((struct epoll_timer *)timer, (uint64_t)delay_ms * 1000);
}

void
epoll_timer_free(struct timer *timer)
{
	if (timer == NULL)
		return;
	timer_fini((struct epoll_timer *)timer);
	free(timer);
}

/* ---- all of them ---- */

bool
timers_init(struct timers *timers, struct poller *poller)
{
	int fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);

	*timers = (struct timers){
		.clock = {DESCRIPTOR_NONE, on_ring}, .poller = poller, .armed_us = UINT64_MAX};
	if (fd < 0)
		return false;
	descriptor_set(&timers->clock.descriptor, fd);
	/* Before the poller's thread can come upon them. */
	pthread_mutex_init(&timers->mutex, NULL);
	pthread_cond_init(&timers->fired, NULL);
	if (poller_watch(poller, &timers->clock, EPOLLIN))
		return true;
	timers_fini(timers);
	return false;
}

void
timers_fini(struct timers *timers)
{
	pthread_cond_destroy(&timers->fired);
	pthread_mutex_destroy(&timers->mutex);
	descriptor_close(&timers->clock.descriptor);
	deadlines_fini(&timers->heap);
}
