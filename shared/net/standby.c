/*
 * The waiting thread sleeps on a second epoll set, whose only member is the served set.  That
 * member is armed for one event while the serving thread is out.  It is level-triggered and armed
 * after the state has changed, so no event is missed; a needless wake-up finds another state and
 * sleeps again.
 */
#include "shared/net/standby.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <sys/epoll.h>

#include "shared/base/check.h"
#include "shared/base/descriptor.h"

enum standby_state {
	STANDBY_READY,  /* one thread serves, and the other waits */
	STANDBY_VACANT, /* one is out, and the other waits for an event */
	STANDBY_ALONE,  /* one serves, and the other is out or has not started */
	STANDBY_ENDED,
};

struct standby {
	struct descriptor epoll;
	int served_fd;
	atomic_int state;
};

static bool
watch_served(struct standby *standby, int operation, uint32_t events)
{
	struct epoll_event event = {.events = events | EPOLLONESHOT};

	return epoll_ctl(standby->epoll.fd, operation, standby->served_fd, &event) == 0;
}

static bool
change_state(struct standby *standby, int from, int to)
{
	return atomic_compare_exchange_strong(&standby->state, &from, to);
}

struct standby *
standby_new(int served_fd)
{
	struct standby *standby = calloc(1, sizeof *standby);
	int fd = standby != NULL ? epoll_create1(EPOLL_CLOEXEC) : -1;

	if (fd < 0) {
		free(standby);
		return NULL;
	}
	descriptor_set(&standby->epoll, fd);
	standby->served_fd = served_fd;
	atomic_init(&standby->state, STANDBY_ALONE);
	if (watch_served(standby, EPOLL_CTL_ADD, 0))
		return standby;
	standby_free(standby);
	return NULL;
}

void
standby_free(struct standby *standby)
{
	if (standby == NULL)
		return;
	descriptor_close(&standby->epoll);
	free(standby);
}

bool
standby_is_ready(struct standby *standby)
{
	return atomic_load(&standby->state) == STANDBY_READY;
}

void
standby_step_out(struct standby *standby)
{
	CHECK(change_state(standby, STANDBY_READY, STANDBY_VACANT));
	CHECK(watch_served(standby, EPOLL_CTL_MOD, EPOLLIN));
}

bool
standby_wait_for_turn(struct standby *standby)
{
	struct epoll_event event;

	if (change_state(standby, STANDBY_VACANT, STANDBY_READY)) {
		CHECK(watch_served(standby, EPOLL_CTL_MOD, 0));
		return true;
	}
	change_state(standby, STANDBY_ALONE, STANDBY_READY);
	while (atomic_load(&standby->state) != STANDBY_ENDED) {
		epoll_wait(standby->epoll.fd, &event, 1, -1);
		if (change_state(standby, STANDBY_VACANT, STANDBY_ALONE))
			return true;
	}
	return false;
}

void
standby_end(struct standby *standby)
{
	atomic_store(&standby->state, STANDBY_ENDED);
	CHECK(watch_served(standby, EPOLL_CTL_MOD, EPOLLIN));
}
