/* Waiting for callbacks, in the library's threads or the application's loop. */
#include "client/recipes/monitor.h"

#include <poll.h>
#include <stdint.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "client/base/cancel.h"
#include "client/internal/local.h"

int
monitor_init(struct monitor *monitor, struct synod *synod)
{
	*monitor = (struct monitor){
		.synod = synod, .synod_fd = synod_fd(synod), .wake_fd = -1, .references = 1};
	if (monitor->synod_fd >= 0) {
		monitor->wake_fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);
		if (monitor->wake_fd < 0)
			return SYNOD_NO_MEMORY;
	}
	pthread_mutex_init(&monitor->mutex, NULL);
	pthread_cond_init(&monitor->changed, NULL);
	return SYNOD_OK;
}

void
monitor_fini(struct monitor *monitor)
{
	if (monitor->wake_fd >= 0)
		close(monitor->wake_fd);
	pthread_cond_destroy(&monitor->changed);
	pthread_mutex_destroy(&monitor->mutex);
}

void
monitor_lock(struct monitor *monitor)
{
	pthread_mutex_lock(&monitor->mutex);
}

void
monitor_unlock(struct monitor *monitor)
{
	pthread_mutex_unlock(&monitor->mutex);
}

void
monitor_signal(struct monitor *monitor)
{
	pthread_cond_signal(&monitor->changed);
	if (monitor->wake_fd >= 0)
		(void)!eventfd_write(monitor->wake_fd, 1);
	if (monitor->is_dispatching)
		handle_interrupt(monitor->synod);
}

void
monitor_unlock_and_signal(struct monitor *monitor)
{
	if (monitor->wake_fd >= 0 || monitor->is_dispatching)
		monitor_signal(monitor);
	monitor_unlock(monitor);
	pthread_cond_signal(&monitor->changed);
}

/* Another thread may dispatch what this one waits for: its signal comes through wake_fd. */
static void
dispatch(struct monitor *monitor)
{
	struct pollfd fds[] = {
		{.fd = monitor->synod_fd, .events = POLLIN},
		{.fd = monitor->wake_fd, .events = POLLIN},
	};
	eventfd_t count;

	poll(fds, 2, -1);
	(void)!eventfd_read(monitor->wake_fd, &count);
	synod_dispatch(monitor->synod);
}

/* The same for a loop without descriptors.  The monitor is held, and given up meanwhile. */
static void
dispatch_local(struct monitor *monitor)
{
	uint64_t turns = handle_turns(monitor->synod);

	monitor->is_dispatching = true;
	monitor_unlock(monitor);
	handle_await_work(monitor->synod, turns);
	synod_dispatch(monitor->synod);
	monitor_lock(monitor);
	monitor->is_dispatching = false;
}

void
monitor_wait(struct monitor *monitor)
{
	if (monitor->synod_fd == HANDLE_FD_LOCAL) {
		dispatch_local(monitor);
		return;
	}
	if (monitor->synod_fd < 0) {
		pthread_cond_wait(&monitor->changed, &monitor->mutex);
		return;
	}
	monitor_unlock(monitor);
	dispatch(monitor);
	monitor_lock(monitor);
}

static void
on_cancel(void *context)
{
	struct monitor *monitor = context;

	monitor_lock(monitor);
	monitor_signal(monitor);
	monitor_unlock(monitor);
}

int
monitor_await(struct monitor *monitor, bool (*is_over)(const void *context), const void *context)
{
	struct cancel_link cancel = {.wake = on_cancel, .context = monitor};
	int error = cancel_join(&cancel, cancel_of_thread());

	monitor_lock(monitor);
	while (!is_over(context) && error == SYNOD_OK) {
		monitor_wait(monitor);
		if (cancel_is_called(&cancel))
			error = SYNOD_CANCELLED;
	}
	if (is_over(context))
		error = SYNOD_OK;
	monitor_unlock(monitor);
	cancel_part(&cancel);
	return error;
}

/* ---- references ---- */

void
monitor_refer(struct monitor *monitor)
{
	monitor_lock(monitor);
	monitor->references++;
	monitor_unlock(monitor);
}

bool
monitor_unrefer(struct monitor *monitor)
{
	bool is_last;

	monitor_lock(monitor);
	is_last = --monitor->references == 0;
	monitor_unlock(monitor);
	return is_last;
}

/* ---- the watch ---- */

static void
exchange_watch(struct monitor *monitor, struct synod_watch *watch, bool is_over)
{
	struct synod_watch *old = watch;

	monitor_lock(monitor);
	monitor->is_watch_over |= is_over;
	if (!monitor->is_watch_over || watch == NULL) {
		old = monitor->watch;
		monitor->watch = watch;
	}
	monitor_unlock(monitor);
	synod_watch_close(old);
}

void
monitor_set_watch(struct monitor *monitor, struct synod_watch *watch)
{
	exchange_watch(monitor, watch, false);
}

void
monitor_end_watch(struct monitor *monitor)
{
	exchange_watch(monitor, NULL, true);
}
