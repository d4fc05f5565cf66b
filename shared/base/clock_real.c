/* The machine's own clocks and its source of chance. */
#include <errno.h>
#include <sys/random.h>
#include <time.h>

#include "shared/base/check.h"
#include "shared/base/clock.h"

static struct timespec
read_clock(clockid_t id)
{
	struct timespec now;

	CHECK(clock_gettime(id, &now) == 0);
	return now;
}

static uint64_t
real_now_us(struct clock *clock)
{
	struct timespec now = read_clock(CLOCK_OF_DEADLINES);

	(void)clock;
	return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static uint64_t
real_wall_ms(struct clock *clock)
{
	struct timespec now = read_clock(CLOCK_REALTIME);

	(void)clock;
	return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static uint64_t
real_thread_us(struct clock *)
{
	struct timespec used = read_clock(CLOCK_THREAD_CPUTIME_ID);

	return (uint64_t)used.tv_sec * 1000000 + (uint64_t)used.tv_nsec / 1000;
}

/* Secrets come from here, so there is no weaker source to fall back on. */
static void
real_random(struct clock *clock, void *bytes, size_t size)
{
	uint8_t *at = bytes;

	(void)clock;
	while (size > 0) {
		ssize_t got = getrandom(at, size, 0);

		if (got < 0) {
			CHECK(errno == EINTR);
			continue;
		}
		at += got;
		size -= (size_t)got;
	}
}

struct timespec
clock_look_again(unsigned timeout_ms)
{
	struct timespec until = read_clock(CLOCK_MONOTONIC);

	if (timeout_ms > CLOCK_LOOK_MS)
		timeout_ms = CLOCK_LOOK_MS;
	until.tv_nsec += (long)timeout_ms * 1000000;
	if (until.tv_nsec >= 1000000000) {
		until.tv_sec++;
		until.tv_nsec -= 1000000000;
	}
	return until;
}

struct clock *
clock_real(void)
{
	static const struct clock_ops ops = {
		.now_us = real_now_us,
		.wall_ms = real_wall_ms,
		.random = real_random,
		.thread_us = real_thread_us,
	};
	static struct clock clock = {&ops};

	return &clock;
}
