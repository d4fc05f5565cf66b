/* The epoll set, its thread, and the tasks. */
#include "shared/net/poller.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <time.h>

#include "shared/base/check.h"
#include "shared/base/thread.h"
#include "shared/net/standby.h"

#define EVENTS_MAX 128

/* So many events may have taken long, or have more behind them: check the urgent descriptors. */
#define EVENTS_MANY 16

/* Without a thread, a turn ends after so many rounds even if more keeps coming: the application has
 * other things to do. */
#define ROUNDS_MAX 16

struct poller {
	struct descriptor epoll;
	struct watched wake;
	unsigned generation; /* of the process that made it */
	bool has_thread;
	pthread_t thread, second_thread;
	_Atomic(struct standby *) standby; /* NULL: there is no second thread */
	bool has_second_thread;
	struct urgent_watched *urgent;
	_Atomic(struct poller_task *) tasks; /* newest first */
	atomic_uint count;
	atomic_bool is_ending;
	bool is_yielding; /* see poller_yield() */
	struct actor_gathering strands;
	struct epoll_event events[EVENTS_MAX];
};

static _Thread_local const struct poller *inside;

bool
poller_is_inside(const struct poller *poller)
{
	return inside == poller;
}

/* ---- descriptors ---- */

/* The data is the watched object, so that an event finds it without a look-up. */
static bool
control(struct poller *poller, int operation, struct watched *watched, uint32_t events)
{
	struct epoll_event event = {.events = events | EPOLLET, .data.ptr = watched};

	return epoll_ctl(poller->epoll.fd, operation, watched->descriptor.fd, &event) == 0;
}

bool
poller_watch(struct poller *poller, struct watched *watched, uint32_t events)
{
	return control(poller, EPOLL_CTL_ADD, watched, events);
}

bool
poller_hand_over(struct poller *poller, struct watched *from, struct watched *to, uint32_t events)
{
	descriptor_move(&from->descriptor, &to->descriptor);
	return control(poller, EPOLL_CTL_MOD, to, events);
}

void
poller_unwatch(struct poller *poller, struct watched *watched)
{
	control(poller, EPOLL_CTL_DEL, watched, 0);
}

void
poller_add_urgent(struct poller *poller, struct urgent_watched *urgent)
{
	urgent->next = poller->urgent;
	poller->urgent = urgent;
}

void
poller_remove_urgent(struct poller *poller, struct urgent_watched *urgent)
{
	struct urgent_watched **link = &poller->urgent;

	for (; *link != urgent; link = &(*link)->next)
		CHECK(*link != NULL);
	*link = urgent->next;
}

/* Closing alone would not do: whoever else has a copy of the descriptor keeps it in the set. */
void
poller_close(struct poller *poller, struct watched *watched)
{
	if (watched->descriptor.fd < 0)
		return;
	poller_unwatch(poller, watched);
	descriptor_close(&watched->descriptor);
}

/* ---- tasks ---- */

static void
on_wake(struct watched *watched, uint32_t events)
{
	(void)watched;
	(void)events; /* edge-triggered: it need not be read */
}

static void
wake(struct poller *poller)
{
	/* Fails only when the counter is full, and then it is readable anyhow. */
	eventfd_write(poller->wake.descriptor.fd, 1);
}

/* The poller may be gone as soon as the task has been pushed and the thread inside has run it, so a
 * waking thread is counted. */
void
poller_post(struct poller *poller, struct poller_task *task)
{
	struct poller_task *newest = atomic_load_explicit(&poller->tasks, memory_order_relaxed);
	bool is_inside = poller_is_inside(poller);

	if (!is_inside)
		poller_count(poller);
	do
		task->next = newest;
	while (!atomic_compare_exchange_weak_explicit(&poller->tasks, &newest, task,
	                                              memory_order_release, memory_order_relaxed));
	if (is_inside)
		return;
	if (newest == NULL)
		wake(poller);
	poller_discount(poller);
}

static void
run_tasks(struct poller *poller)
{
	struct poller_task *task =
		atomic_exchange_explicit(&poller->tasks, NULL, memory_order_acquire);
	struct poller_task *ordered = NULL;

	while (task != NULL) {
		struct poller_task *next = task->next;

		task->next = ordered;
		ordered = task;
		task = next;
	}
	while (ordered != NULL) {
		struct poller_task *next = ordered->next; /* the task may free itself */

		ordered->run(ordered);
		ordered = next;
	}
}

void
poller_count(struct poller *poller)
{
	atomic_fetch_add_explicit(&poller->count, 1, memory_order_relaxed);
}

/* The last access: poller_end() may be waiting for it. */
void
poller_discount(struct poller *poller)
{
	atomic_fetch_sub_explicit(&poller->count, 1, memory_order_release);
}

/* ---- turns ---- */

/* True: there is more to do at once. */
static bool
turn(struct poller *poller, int timeout_ms)
{
	int count = epoll_wait(poller->epoll.fd, poller->events, EVENTS_MAX, timeout_ms);
	struct standby *standby;
	bool has_more;

	for (int i = 0; i < count; i++) {
		struct watched *watched = poller->events[i].data.ptr;

		watched->on_events(watched, poller->events[i].events);
	}
	if (count >= EVENTS_MANY) {
		for (struct urgent_watched *urgent = poller->urgent; urgent; urgent = urgent->next)
			urgent->watched.on_events(&urgent->watched, 0);
	}
	run_tasks(poller);
	standby = atomic_load(&poller->standby);
	poller->strands.may_claim = standby != NULL && standby_is_ready(standby);
	has_more = actor_run_gathered(&poller->strands);
	return has_more || count == EVENTS_MAX ||
	       atomic_load_explicit(&poller->tasks, memory_order_relaxed) != NULL;
}

static void
enter(struct poller *poller)
{
	inside = poller;
	actor_gather(&poller->strands);
}

static void
leave(void)
{
	actor_gather(NULL);
	inside = NULL;
}

static bool
is_over(struct poller *poller)
{
	return atomic_load(&poller->is_ending) &&
	       atomic_load_explicit(&poller->count, memory_order_acquire) == 0 &&
	       atomic_load(&poller->tasks) == NULL;
}

/*
 * Take turns until an actor is claimed and nothing else is left to do, and return it; NULL at the
 * end.  poller_discount() wakes no thread, so an ending poller checks every millisecond.
 */
static struct actor *
serve(struct poller *poller)
{
	struct actor *claimed = NULL;
	bool has_more = false;

	enter(poller);
	while (claimed == NULL && (has_more || !is_over(poller))) {
		has_more = turn(poller, has_more ? 0 : atomic_load(&poller->is_ending) ? 1 : -1);
		if (has_more)
			actor_release_claim(&poller->strands);
		claimed = poller->strands.claimed;
	}
	poller->strands.claimed = NULL;
	leave();
	return claimed;
}

static void *
thread_main(void *argument)
{
	struct poller *poller = argument;
	struct actor *claimed;

	while ((claimed = serve(poller)) != NULL) {
		standby_step_out(poller->standby);
		actor_run_claimed(claimed);
		if (!standby_wait_for_turn(poller->standby))
			return NULL;
	}
	if (poller->standby != NULL) {
		standby_end(poller->standby);
		wake(poller);
	}
	return NULL;
}

static void *
second_thread_main(void *argument)
{
	struct poller *poller = argument;

	return standby_wait_for_turn(poller->standby) ? thread_main(poller) : NULL;
}

void
poller_turn(struct poller *poller)
{
	bool has_more = true;

	enter(poller);
	poller->is_yielding = false;
	for (unsigned i = 0; i < ROUNDS_MAX && has_more && !poller->is_yielding; i++)
		has_more = turn(poller, 0);
	/* Nobody else would run these, and somebody may be waiting for them. */
	while (actor_run_gathered(&poller->strands))
		;
	has_more = has_more || atomic_load(&poller->tasks) != NULL;
	leave();
	if (has_more)
		wake(poller);
}

void
poller_yield(struct poller *poller)
{
	poller->is_yielding = true;
}

int
poller_fd(const struct poller *poller)
{
	return poller->epoll.fd;
}

/* ---- making and freeing ---- */

static bool
start_thread(struct poller *poller, const char *name, void *(*run)(void *), pthread_t *thread)
{
	sigset_t all, before;
	int error;

	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = thread_create(thread, run, poller);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (error == 0)
		pthread_setname_np(*thread, name);
	return error == 0;
}

static bool
open_descriptors(struct poller *poller)
{
	int epoll = epoll_create1(EPOLL_CLOEXEC);
	int event = epoll >= 0 ? eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK) : -1;

	if (epoll >= 0)
		descriptor_set(&poller->epoll, epoll);
	if (event >= 0)
		descriptor_set(&poller->wake.descriptor, event);
	return event >= 0 && poller_watch(poller, &poller->wake, EPOLLIN);
}

struct poller *
poller_new(const char *name, bool has_thread)
{
	struct poller *poller = calloc(1, sizeof *poller);

	if (poller == NULL)
		return NULL;
	poller->epoll = DESCRIPTOR_NONE;
	poller->wake = (struct watched){DESCRIPTOR_NONE, on_wake};
	poller->generation = process_generation();
	poller->has_thread = has_thread;
	if (!open_descriptors(poller) ||
	    (has_thread && !start_thread(poller, name, thread_main, &poller->thread))) {
		poller_free(poller);
		return NULL;
	}
	if (!has_thread)
		descriptor_lend(&poller->epoll);
	return poller;
}

bool
poller_add_standby(struct poller *poller, const char *name)
{
	CHECK(poller->has_thread && poller->standby == NULL);

	poller->standby = standby_new(poller->epoll.fd);
	poller->has_second_thread =
		poller->standby != NULL &&
		start_thread(poller, name, second_thread_main, &poller->second_thread);
	return poller->has_second_thread;
}

/* In a forked child neither the thread nor those that were counted will ever come to an end. */
void
poller_end(struct poller *poller)
{
	const struct timespec pause = {.tv_nsec = 100000};

	CHECK(!poller_is_inside(poller));
	if (poller->generation != process_generation())
		return;
	atomic_store(&poller->is_ending, true);
	wake(poller);
	if (poller->has_thread)
		CHECK(pthread_join(poller->thread, NULL) == 0);
	if (poller->has_second_thread)
		CHECK(pthread_join(poller->second_thread, NULL) == 0);
	while (!poller->has_thread && !is_over(poller)) {
		poller_turn(poller);
		nanosleep(&pause, NULL);
	}
}

void
poller_free(struct poller *poller)
{
	standby_free(poller->standby);
	descriptor_close(&poller->wake.descriptor);
	descriptor_close(&poller->epoll);
	free(poller);
}
