/* From the application's thread into the session's actor, and back. */
#include "client/api/submit.h"

#include "client/internal/recipe_support.h"
#include "shared/base/error.h"

int
submit_refuse(struct synod_result **result, int error, const char *why)
{
	struct outcome *outcome;

	if (result == NULL)
		return error;
	outcome = outcome_new();
	if (outcome != NULL)
		outcome_fail(outcome, error, why);
	*result = outcome != NULL ? &outcome->result : NULL;
	return error;
}

void
submit_to_waiter(void *waiter, const struct synod_result *result)
{
	waiter_finish(waiter, result->error, NULL);
}

static int
wait_for(struct synod *synod, struct call *call, struct synod_result **result)
{
	struct waiter waiter;
	int error;

	waiter_init(&waiter, result != NULL);
	/* The call is over before this function returns. */
	call->waiter = &waiter;
	session_submit(synod->session, call);
	loop_wait(synod->loop, &waiter);
	error = waiter.error;
	if (result != NULL)
		*result = waiter.outcome != NULL ? &waiter.outcome->result : NULL;
	return error;
}

/* Check what has nothing to do with the operation. */
static int
check_handle(struct synod *synod, const struct synod_call *how, const char **why)
{
	if (synod == NULL) {
		*why = "the handle is NULL";
		return SYNOD_BAD_ARGUMENT;
	}
	if (handle_check(synod) != SYNOD_OK)
		return SYNOD_FORKED;
	if (how->done == NULL && session_is_in_callback()) {
		*why = "a blocking call is not allowed inside a callback";
		return SYNOD_BAD_ARGUMENT;
	}
	return atomic_load(&synod->is_closing) ? SYNOD_CLOSED : SYNOD_OK;
}

/* Who waits is inside of the handle until submit() returns. */
static int
enter(struct synod *synod, const struct synod_call *how)
{
	return how->done == NULL ? synod_enter(synod) : SYNOD_OK;
}

static void
leave(struct synod *synod, const struct synod_call *how)
{
	if (how->done == NULL)
		synod_leave(synod);
}

int
submit_begin(struct synod *synod, const struct synod_call *how, uint8_t op,
             struct synod_result **result, struct call **call)
{
	const char *why = NULL;
	int error = check_handle(synod, how, &why);

	if (result != NULL)
		*result = NULL;
	if (error == SYNOD_OK)
		error = enter(synod, how);
	if (error != SYNOD_OK)
		return submit_refuse(result, error, why);
	*call = call_new(&synod->pool);
	if (*call == NULL) {
		leave(synod, how);
		return SYNOD_NO_MEMORY;
	}
	(*call)->op = op;
	(*call)->trace = trace_of_thread();
	return SYNOD_OK;
}

/* CALL goes its way; with ERROR it does not, and is given back. */
static int
start(struct synod *synod, struct call *call, const struct synod_call *how, int error,
      const char *why, struct synod_result **result)
{
	call->cancel = (struct cancel_link){.wake = session_on_cancel, .context = synod->session};
	if (error == SYNOD_OK)
		error = cancel_join(&call->cancel, cancel_of_thread());
	if (error == SYNOD_OK)
		error = call_pool_admit(&synod->pool, call);
	if (error != SYNOD_OK) {
		cancel_part(&call->cancel);
		call_free(&synod->pool, call);
		return submit_refuse(result, error, why);
	}
	call->timeout_ms = how->timeout_ms;
	if (how->done == NULL)
		return wait_for(synod, call, result);
	if (how->done == submit_to_waiter) {
		call->waiter = how->context;
	} else {
		call->done = how->done;
		call->context = how->context;
	}
	session_submit(synod->session, call);
	return SYNOD_OK;
}

int
submit(struct synod *synod, struct call *call, const struct synod_call *how, int error,
       const char *why, struct synod_result **result)
{
	error = start(synod, call, how, error, why, result);
	leave(synod, how);
	return error;
}

void
handle_begin_batch(struct synod *synod)
{
	session_begin_batch(synod->session);
}

void
handle_end_batch(void)
{
	session_end_batch();
}
