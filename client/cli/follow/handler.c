/* Runs the command of `synod follow`, retries it, and takes the signals. */
#include "client/cli/follow/handler.h"

#include <errno.h>
#include <signal.h>
#include <sys/param.h>
#include <sys/random.h>
#include <unistd.h>

#include "client/cli/process/offspring.h"
#include "client/cli/util/monotonic.h"

#define BACKOFF_MIN_MS 1000
#define BACKOFF_MAX_MS 48000 /* a minute with the jitter */
#define SLOW_S         30

void
handler_fini(struct handler *handler)
{
	buffer_fini(&handler->input);
}

static void
run_again(struct handler *handler)
{
	handler->backoff_ms = 0;
	if (handler->input.size > 0)
		handler->due_ns = monotonic_ns();
}

void
handler_offer(struct handler *handler, struct buffer *input)
{
	bool is_new = !slice_equal(buffer_slice(input), buffer_slice(&handler->input));

	buffer_fini(&handler->input);
	handler->input = *input;
	*input = BUFFER_EMPTY;
	if (is_new)
		run_again(handler);
}

/* The jitter keeps the hosts that failed on the same change from retrying together. */
static void
schedule_retry(struct handler *handler)
{
	unsigned delay_ms, jitter = 0;

	(void)!getrandom(&jitter, sizeof jitter, GRND_NONBLOCK);
	handler->backoff_ms = MIN(MAX(2 * handler->backoff_ms, BACKOFF_MIN_MS), BACKOFF_MAX_MS);
	delay_ms = handler->backoff_ms + jitter % (handler->backoff_ms / 4);
	handler->due_ns = monotonic_ns() + delay_ms * NANOSECONDS_PER_MS;
	cli_warn(handler->words[0], "failed with exit status %d; retrying in %.0f s", handler->code,
	         (double)delay_ms / 1000);
}

static void
finish(struct handler *handler, int code)
{
	bool has_failed_before = handler->code != 0;

	handler->is_running = false;
	handler->has_run = true;
	handler->code = code;
	if (handler->is_once || handler->signal != 0)
		return;
	if (code != 0)
		schedule_retry(handler);
	else if (has_failed_before)
		cli_warn(handler->words[0], "succeeded after an earlier failure");
}

static void
start(struct handler *handler)
{
	int input = child_input(handler->input.bytes, handler->input.size);
	int error = input < 0 ? errno
	                      : child_start(&handler->child, handler->cli, handler->words,
	                                    (char *[]){NULL}, input);

	if (input >= 0)
		close(input);
	handler->due_ns = 0;
	if (error != 0) {
		cli_fail_system(handler->words[0], error);
		finish(handler, error == ENOENT ? 127 : 126);
		return;
	}
	handler->child.keeps_hangup = !handler->is_once;
	handler->is_running = true;
	handler->warn_ns = monotonic_ns() + SLOW_S * NANOSECONDS_PER_SECOND;
}

static void
supervise(struct handler *handler)
{
	struct child *child = &handler->child;
	int code;

	if (child_poll(child, &code)) {
		handler->signal = child->signal;
		finish(handler, code);
		if (child->has_hangup)
			run_again(handler);
	} else if (handler->warn_ns != 0 && monotonic_ns() >= handler->warn_ns) {
		handler->warn_ns = 0;
		cli_warn(handler->words[0],
		         "still running after %d s; later changes wait for it\n"
		         "  to limit its time, start it with timeout(1)",
		         SLOW_S);
	}
}

static void
idle(struct handler *handler, unsigned wait_ms)
{
	bool is_typed;
	int signal = child_pause(wait_ms, &is_typed);

	offspring_collect(0); /* what earlier runs have left in the background */
	if (signal == SIGHUP && !is_typed && !handler->is_once)
		run_again(handler);
	else
		handler->signal = signal;
}

void
handler_work(struct handler *handler, unsigned wait_ms)
{
	uint64_t left_ms = wait_ms;

	if (handler->is_running) {
		supervise(handler);
		return;
	}
	if (handler->due_ns != 0)
		left_ms = monotonic_left_ms(handler->due_ns);
	idle(handler, (unsigned)MIN(wait_ms, left_ms));
	if (handler->signal == 0 && handler->due_ns != 0 && monotonic_ns() >= handler->due_ns)
		start(handler);
}
