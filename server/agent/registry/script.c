/* Runs a script check, and collects its output. */
#include "server/agent/registry/script.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/discovery/health/check_run.h"
#include "client/record/check_definition.h"
#include "server/base/log.h"
#include "server/gateway/event_loop.h"
#include "shared/base/check.h"
#include "shared/base/clock.h"
#include "shared/base/deadlines.h"

/* The members cut an output at its end, and count escaped bytes.  Leave space for the first lines.
 */
#define TAIL_MAX (CHECK_OUTPUT_MAX - 256)

struct script {
	struct event_loop *loop;
	struct loop_task task;
	probe_done *done;
	void *context;
	pthread_t thread;
	bool has_thread;
	/* The thread owns the rest until it posts the task. */
	struct buffer command, tail;
	size_t tail_max, output_size;
	struct synod_check check;
	struct check_run run;
	enum probe_outcome outcome;
};

/* The shell must pass each argument on unchanged. */
static void
quote(const cJSON *arguments, struct buffer *command)
{
	buffer_append(command, "exec", 4);
	for (const cJSON *item = arguments->child; item != NULL; item = item->next) {
		buffer_append(command, " '", 2);
		for (const char *c = item->valuestring; c != NULL && *c != '\0'; c++)
			buffer_append(command, *c == '\'' ? "'\\''" : c, *c == '\'' ? 4 : 1);
		buffer_append(command, "'", 1);
	}
	buffer_append(command, "", 1);
	CHECK(!command->failed);
}

static void
keep_tail(struct check_run *run, const char *bytes, size_t size)
{
	struct script *script = CONTAINER_OF(run, struct script, run);

	script->output_size += size;
	buffer_append(&script->tail, bytes, size);
	if (script->tail.size > script->tail_max)
		buffer_consume(&script->tail, script->tail.size - script->tail_max);
}

static void *
run_command(void *context)
{
	struct script *script = context;
	enum synod_health health = check_run_command(&script->run);

	if (health != SYNOD_CRITICAL)
		script->outcome = health == SYNOD_PASSING ? PROBE_PASSING : PROBE_WARNING;
	else if (check_run_left_ms(&script->run) > 0)
		script->outcome = PROBE_BAD_RESPONSE;
	event_loop_post(script->loop, &script->task);
	return NULL;
}

/* Copy OUTPUT to TEXT.  Of its control characters, only line feeds and tabs remain. */
static void
copy_printable(struct slice output, char *text)
{
	for (size_t i = 0; i < output.size; i++)
		text[i] = output.bytes[i] != '\0' ? (char)output.bytes[i] : '?';
	text[output.size] = '\0';
	log_defuse(text);
	for (size_t i = 0; i < output.size; i++)
		if (output.bytes[i] == '\n' || output.bytes[i] == '\t')
			text[i] = (char)output.bytes[i];
}

static void
shorten_tail(struct buffer *tail)
{
	size_t start = tail->size, escaped_size = 0;

	while (start > 0 && escaped_size < TAIL_MAX)
		escaped_size += strchr("\n\t\"\\", tail->bytes[--start]) != NULL ? 2 : 1;
	if (start > 0)
		buffer_consume(tail, start);
}

static void
deliver(void *context)
{
	struct script *script = context;
	enum probe_outcome outcome = script->outcome;
	probe_done *done = script->done;
	char text[CHECK_OUTPUT_MAX], *end = text;

	shorten_tail(&script->tail);
	if (outcome == PROBE_NOT_RUN || (outcome != PROBE_PASSING && script->output_size == 0))
		end += sprintf(end, "%s%s", script->run.why, script->output_size > 0 ? "\n\n" : "");
	if (script->output_size > script->tail.size)
		end += sprintf(end, "Captured %zu of %zu bytes\n...\n", script->tail.size,
		               script->output_size);
	copy_printable(buffer_slice(&script->tail), end);
	context = script->context;
	script_cancel(script);
	done(context, outcome, text);
}

struct script *
script_start(struct event_loop *loop, const cJSON *arguments, uint64_t timeout_ms,
             size_t output_max, probe_done *done, void *context)
{
	struct script *script = check_malloc(sizeof *script);
	int error;

	*script = (struct script){
		.loop = loop,
		.task = {.run = deliver, .context = script},
		.done = done,
		.context = context,
		.tail_max = output_max,
		.check.timeout_ms = (unsigned)timeout_ms,
		.run = {.check = &script->check,
	                .deadline_ms = clock_now_ms(clock_real()) + timeout_ms,
	                .is_consul_script = true,
	                .on_output = keep_tail},
		.outcome = PROBE_NOT_RUN,
	};
	quote(arguments, &script->command);
	script->check.target = (const char *)script->command.bytes;
	script->run.stop_fd = eventfd(0, EFD_CLOEXEC);
	error = script->run.stop_fd < 0
	                ? errno
	                : check_thread_start(&script->thread, false, run_command, script);
	script->has_thread = error == 0;
	if (error != 0) {
		check_run_say(&script->run, "cannot start the script: %s", strerror(error));
		event_loop_post(loop, &script->task);
	}
	return script;
}

void
script_cancel(struct script *script)
{
	if (script == NULL)
		return;
	if (script->has_thread) {
		eventfd_write(script->run.stop_fd, 1);
		pthread_join(script->thread, NULL);
	}
	if (script->run.stop_fd >= 0)
		close(script->run.stop_fd);
	event_loop_unpost(script->loop, &script->task);
	buffer_fini(&script->command);
	buffer_fini(&script->tail);
	free(script);
	/* The first process of a container inherits the processes that scripts leave behind. */
	while (getpid() == 1 && waitpid(-1, NULL, WNOHANG) > 0)
		;
}
