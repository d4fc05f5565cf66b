/* The calls on a candidate that do not block. */
#include "client/recipes/candidate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/lock_path.h"
#include "shared/base/descriptor.h"
#include "shared/protocol/path.h"
#include "shared/protocol/protocol.h"

static int
check(const struct synod_candidate *candidate)
{
	if (candidate == NULL)
		return SYNOD_BAD_ARGUMENT;
	return candidate->generation == process_generation() ? SYNOD_OK : SYNOD_FORKED;
}

/* The monitor is held. */
static bool
is_closed(const struct synod_candidate *candidate)
{
	return candidate->is_close_called || candidate->closing != CANDIDATE_HANDLE_OPEN;
}

/* A NULL value is absent, and stays NULL. */
static int
copy_value(const void *value, size_t size, void **copy)
{
	*copy = NULL;
	if (value == NULL)
		return size == 0 ? SYNOD_OK : SYNOD_BAD_ARGUMENT;
	if (size > DATA_SIZE_MAX)
		return SYNOD_TOO_LARGE;
	*copy = malloc(size + 1);
	if (*copy == NULL)
		return SYNOD_NO_MEMORY;
	memcpy(*copy, value, size);
	return SYNOD_OK;
}

/* ---- opening and closing ---- */

void
candidate_unrefer(struct synod_candidate *candidate)
{
	if (!monitor_unrefer(&candidate->monitor))
		return;
	monitor_fini(&candidate->monitor);
	lock_path_free(candidate->path);
	free(candidate->value);
	free(candidate);
}

static int
candidate_new(struct synod *synod, const char *path, const void *value, size_t size,
              struct synod_candidate **result)
{
	struct synod_candidate *candidate = calloc(1, sizeof *candidate);
	int error;

	if (candidate == NULL || monitor_init(&candidate->monitor, synod) != SYNOD_OK) {
		free(candidate);
		return SYNOD_NO_MEMORY;
	}
	candidate->synod = synod;
	candidate->generation = process_generation();
	candidate->size = size;
	candidate->path = lock_path_new(path);
	error = candidate->path != NULL ? copy_value(value, size, &candidate->value)
	                                : SYNOD_NO_MEMORY;
	if (error != SYNOD_OK) {
		candidate_unrefer(candidate);
		return error;
	}
	/* The library itself then fences every guard with this path and the token 0. */
	lock_path_set_token(candidate->path, UINT64_MAX);
	*result = candidate;
	return SYNOD_OK;
}

int
synod_candidate_open(struct synod *synod, const char *path, const void *value, size_t size,
                     const struct synod_candidate_options *options, struct synod_candidate **result)
{
	struct synod_candidate *candidate;
	const char *why = NULL;
	int error;

	if (result == NULL)
		return SYNOD_BAD_ARGUMENT;
	*result = NULL;
	if (synod == NULL || path == NULL)
		return SYNOD_BAD_ARGUMENT;
	error = path_check(slice_of(path), &why);
	if (error == SYNOD_OK)
		error = candidate_new(synod, path, value, size, &candidate);
	if (error != SYNOD_OK)
		return error;
	if (options != NULL)
		candidate->options = *options;
	*result = candidate;
	error = candidate_start(
		candidate); /* after success, a callback may already have freed it */
	if (error != SYNOD_OK) {
		*result = NULL;
		candidate_unrefer(candidate);
	}
	return error;
}

int
candidate_close_async(struct synod_candidate *candidate, unsigned timeout_ms,
                      struct lock_completion completion)
{
	int error = check(candidate);

	if (error != SYNOD_OK)
		return error;
	monitor_lock(&candidate->monitor);
	if (candidate->is_close_called || candidate->is_gone) {
		monitor_unlock(&candidate->monitor);
		return SYNOD_CLOSED;
	}
	candidate->is_close_called = true;
	candidate->close_timeout_ms = timeout_ms;
	candidate->on_closed = completion;
	candidate_wake_waiters(candidate);
	synod_hook_after(candidate->hook, 0);
	monitor_unlock(&candidate->monitor);
	candidate_unrefer(candidate);
	return SYNOD_OK;
}

/* ---- terms ---- */

/* The monitor is held. */
static unsigned
remaining_ms(struct synod_candidate *candidate)
{
	if (candidate->state != CANDIDATE_LEADING || candidate->is_yielded || is_closed(candidate))
		return 0;
	return synod_lock_remaining_ms(candidate->lock);
}

int
candidate_current_term(struct synod_candidate *candidate, struct synod_term *term)
{
	if (remaining_ms(candidate) == 0)
		return is_closed(candidate) ? SYNOD_CLOSED : SYNOD_TIMEOUT;
	candidate->is_claimed = true;
	candidate->receiver = lock_thread_number();
	*term = candidate->term;
	return SYNOD_OK;
}

unsigned
synod_candidate_remaining_ms(struct synod_candidate *candidate, uint64_t token)
{
	unsigned result;

	if (check(candidate) != SYNOD_OK)
		return 0;
	monitor_lock(&candidate->monitor);
	result = token == candidate->term.token ? remaining_ms(candidate) : 0;
	monitor_unlock(&candidate->monitor);
	return result;
}

/* The monitor is held. */
static int
yield(struct synod_candidate *candidate, uint64_t token)
{
	bool was_leading = false;

	if (candidate->is_close_called || candidate->closing == CANDIDATE_HANDLE_CLOSED)
		return SYNOD_CLOSED;
	if (token == candidate->term.token && !candidate->is_yielded &&
	    (candidate->state == CANDIDATE_LEADING || candidate->state == CANDIDATE_DEPOSED)) {
		was_leading = remaining_ms(candidate) > 0;
		candidate->is_yielded = true;
		synod_hook_after(candidate->hook, 0);
	}
	if (is_closed(candidate))
		return SYNOD_CLOSED;
	return was_leading ? SYNOD_OK : SYNOD_NOT_HELD;
}

int
synod_candidate_yield(struct synod_candidate *candidate, uint64_t token)
{
	int error = check(candidate);

	if (error != SYNOD_OK)
		return error;
	monitor_lock(&candidate->monitor);
	error = yield(candidate, token);
	monitor_unlock(&candidate->monitor);
	return error;
}

int
synod_candidate_problem(struct synod_candidate *candidate, char *text, size_t size)
{
	int error = text != NULL || size == 0 ? check(candidate) : SYNOD_BAD_ARGUMENT;

	if (text != NULL && size > 0)
		text[0] = '\0';
	if (error != SYNOD_OK)
		return error;
	monitor_lock(&candidate->monitor);
	error = candidate->error;
	if (error != SYNOD_OK && size > 0)
		snprintf(text, size, "%s", candidate->message);
	monitor_unlock(&candidate->monitor);
	return error;
}

/* ---- the value ---- */

int
candidate_proclaim_async(struct synod_candidate *candidate, const void *value, size_t size,
                         unsigned timeout_ms, struct lock_completion completion)
{
	void *copy = NULL;
	int error = check(candidate);

	if (error == SYNOD_OK)
		error = copy_value(value, size, &copy);
	if (error != SYNOD_OK)
		return error;
	monitor_lock(&candidate->monitor);
	free(candidate->value);
	candidate->value = copy;
	candidate->size = size;
	candidate->value_version++;
	/* Submitted under the monitor, so that concurrent values are written in this order. */
	error = is_closed(candidate) ? SYNOD_CLOSED
	                             : candidate_publish(candidate, timeout_ms, completion);
	monitor_unlock(&candidate->monitor);
	if (error != SYNOD_NOT_HELD)
		return error;
	lock_complete(completion, SYNOD_OK, NULL);
	return SYNOD_OK;
}
