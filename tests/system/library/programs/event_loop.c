/*
 * One thread and its own loop: "epoll" or "poll".  A timer asks for work, the library's descriptor
 * stands beside it, and everything happens in synod_dispatch().
 */
#include <poll.h>
#include <stdint.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "tests/support/program.h"

static struct synod *synod;
static char path[64];
static unsigned asked, done;
static bool is_over;

static void
on_over(void *context, const struct synod_result *result)
{
	(void)context;
	/* Reads that are still under way when the handle is closed end with it. */
	if (result->error != SYNOD_NOT_FOUND && !(is_over && result->error == SYNOD_CLOSED))
		MUST_DO(result->error);
	is_over = is_over || result->error == SYNOD_OK;
}

/* Writes are executed in the order in which they were made, each once. */
static void
on_written(void *context, const struct synod_result *result)
{
	(void)context;
	MUST_DO(result->error);
	MUST(result->node.stat.version == done);
	done++;
}

static void
ask(void)
{
	const struct synod_write_options write = {.call.done = on_written, .make_parents = true};
	const struct synod_read_options read = {.call.done = on_over};
	char text[16];

	snprintf(text, sizeof text, "%u", ++asked);
	MUST_DO(synod_put(synod, path, text, strlen(text), &write, NULL));
	MUST_DO(synod_stat(synod, "/over", &read, NULL));
}

static void
on_timer(int timer)
{
	uint64_t times;

	MUST(read(timer, &times, sizeof times) == sizeof times);
	if (!is_over)
		ask();
}

static void
turn_of_poll(int timer)
{
	struct pollfd polled[2] = {{synod_fd(synod), POLLIN, 0}, {timer, POLLIN, 0}};

	MUST(poll(polled, 2, -1) > 0);
	if (polled[0].revents != 0)
		MUST_DO(synod_dispatch(synod));
	if (polled[1].revents != 0)
		on_timer(timer);
}

static void
turn_of_epoll(int loop, int timer)
{
	struct epoll_event event;

	MUST(epoll_wait(loop, &event, 1, -1) == 1);
	if (event.data.fd == timer)
		on_timer(timer);
	else
		MUST_DO(synod_dispatch(synod));
}

static int
epoll_of(int timer)
{
	int loop = epoll_create1(EPOLL_CLOEXEC);
	int descriptors[2] = {synod_fd(synod), timer};

	for (unsigned i = 0; i < 2; i++) {
		struct epoll_event event = {.events = EPOLLIN, .data.fd = descriptors[i]};

		MUST(epoll_ctl(loop, EPOLL_CTL_ADD, descriptors[i], &event) == 0);
	}
	return loop;
}

int
main(int argc, char **argv)
{
	const struct synod_options options = {.own_loop = true};
	const struct itimerspec often = {{0, 10000000}, {0, 10000000}};
	int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
	int loop;

	MUST(argc == 2 && timerfd_settime(timer, 0, &often, NULL) == 0);
	snprintf(path, sizeof path, "/progress/%s", argv[1]);
	MUST_DO(synod_open(&options, &synod));
	loop = strcmp(argv[1], "epoll") == 0 ? epoll_of(timer) : -1;
	while (!is_over || done < asked) {
		if (loop >= 0)
			turn_of_epoll(loop, timer);
		else
			turn_of_poll(timer);
	}
	synod_close(synod);
	return 0;
}
