/* The same in a loop of libuv: a poll handle for the library's descriptor, and a timer. */
#include <uv.h>

#include "tests/support/program.h"

static struct synod *synod;
static uv_poll_t readable;
static uv_timer_t timer;
static unsigned outstanding;
static bool is_over;

static void
on_done(void *context, const struct synod_result *result)
{
	bool is_question = context != NULL;

	outstanding--;
	if (is_question)
		is_over = is_over || result->error == SYNOD_OK;
	else
		MUST_DO(result->error);
	if (is_over && outstanding == 0) {
		uv_timer_stop(&timer);
		uv_poll_stop(&readable);
	}
}

static void
on_timer(uv_timer_t *handle)
{
	const struct synod_write_options write = {.call.done = on_done, .make_parents = true};
	const struct synod_read_options read = {.call = {.done = on_done, .context = handle}};

	if (is_over)
		return;
	MUST_DO(synod_put(synod, "/progress/libuv", "", 0, &write, NULL));
	MUST_DO(synod_stat(synod, "/over", &read, NULL));
	outstanding += 2;
}

static void
on_readable(uv_poll_t *handle, int status, int events)
{
	(void)handle;
	(void)events;
	MUST(status == 0);
	MUST_DO(synod_dispatch(synod));
}

int
main(void)
{
	const struct synod_options options = {.own_loop = true};

	MUST_DO(synod_open(&options, &synod));
	uv_poll_init(uv_default_loop(), &readable, synod_fd(synod));
	uv_poll_start(&readable, UV_READABLE, on_readable);
	uv_timer_init(uv_default_loop(), &timer);
	uv_timer_start(&timer, on_timer, 0, 10);
	uv_run(uv_default_loop(), UV_RUN_DEFAULT);
	synod_close(synod);
	return 0;
}
