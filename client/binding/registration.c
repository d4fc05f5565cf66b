/* A registration, the waits for its status, and its function checks. */
#include "client/binding/registration.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

#include "client/binding/binding.h"
#include "client/binding/encode.h"
#include "client/discovery/health/check.h"
#include "client/discovery/register/registration_async.h"
#include "shared/base/clock.h"

#define MESSAGE_SIZE 512

struct registration;

struct function_check {
	struct registration *registration;
	unsigned timeout_ms;
	uint64_t run;              /* the latest that was requested */
	bool is_requested;         /* and no wait has fetched it */
	bool is_awaited;           /* by the check's thread */
	enum synod_health outcome; /* of the latest run that has ended */
};

struct wait {
	struct binding_object object;
	LIST_ENTRY(wait) link;
	bool is_listed;
	unsigned what;
};

struct registration {
	struct binding_object object;
	struct synod_service *_Atomic service;
	atomic_bool is_deregistered;
	char heard[MESSAGE_SIZE]; /* the library writes it before on_status() */

	pthread_mutex_t mutex; /* protects the rest */
	pthread_cond_t answered;
	LIST_HEAD(, wait) waits;
	enum synod_service_status status;
	int error;
	char message[MESSAGE_SIZE];
	bool was_registered;
	bool is_stopped;
	struct function_check checks[CHECKS_MAX];
};

/* ---- waits; the mutex is held ---- */

static void
put_status(struct buffer *out, const struct registration *registration)
{
	binding_put_u32(out, registration->status);
	binding_put_u32(out, (uint32_t)registration->error);
	binding_put_text(out, registration->message);
	binding_put_bool(out, registration->was_registered);
}

static bool
is_over(const struct registration *registration, unsigned what)
{
	enum synod_service_status status = registration->status;

	if (what == BINDING_WAIT_ATTEMPT)
		return registration->was_registered || registration->error != SYNOD_OK;
	if (what == BINDING_WAIT_DRAINED)
		return status >= SYNOD_SERVICE_DRAINED && status <= SYNOD_SERVICE_REFUSED;
	return registration->checks[what - BINDING_WAIT_RUN].is_requested;
}

static void
finish_wait(struct wait *wait, int error, struct buffer *payload)
{
	if (wait->is_listed)
		LIST_REMOVE(wait, link);
	wait->is_listed = false;
	binding_finish(&wait->object, error, NULL, payload);
}

static void
review_wait(struct registration *registration, struct wait *wait)
{
	struct buffer payload = BUFFER_EMPTY;

	if (registration->is_stopped) {
		finish_wait(wait, SYNOD_CLOSED, NULL);
		return;
	}
	if (!is_over(registration, wait->what))
		return;
	if (wait->what >= BINDING_WAIT_RUN) {
		struct function_check *check = &registration->checks[wait->what - BINDING_WAIT_RUN];

		check->is_requested = false;
		binding_put_u64(&payload, check->run);
	} else {
		put_status(&payload, registration);
	}
	finish_wait(wait, SYNOD_OK, &payload);
}

static void
review_waits(struct registration *registration)
{
	struct wait *wait = LIST_FIRST(&registration->waits);

	while (wait != NULL) {
		struct wait *next = LIST_NEXT(wait, link);

		review_wait(registration, wait);
		wait = next;
	}
}

/* ---- the library's callbacks ---- */

/* The latest status is delivered even if the queue is full. */
static void
on_status(void *context, struct synod_service *service, enum synod_service_status status, int error)
{
	struct registration *registration = context;
	struct buffer payload = BUFFER_EMPTY;

	(void)service;
	pthread_mutex_lock(&registration->mutex);
	/* These two errors report the loss of a record that was there. */
	registration->was_registered |=
		error == SYNOD_NOT_FOUND || error == SYNOD_CONFLICT ||
		(status != SYNOD_SERVICE_PENDING && status != SYNOD_SERVICE_REFUSED);
	registration->status = status;
	registration->error = error;
	memcpy(registration->message, registration->heard, MESSAGE_SIZE);
	put_status(&payload, registration);
	binding_post_state(&registration->object, BINDING_REGISTRATION_STATUS, &payload);
	review_waits(registration);
	pthread_mutex_unlock(&registration->mutex);
}

static void
on_check(void *context, struct synod_service *service, size_t index, enum synod_health health,
         const char *why)
{
	struct buffer payload = BUFFER_EMPTY;

	(void)service;
	binding_put_u32(&payload, (uint32_t)index);
	binding_put_u32(&payload, health);
	binding_put_text(&payload, why);
	binding_post(context, BINDING_REGISTRATION_CHECK, &payload);
}

/* The mutex is held, except during the wait. */
static void
await_result(struct function_check *check)
{
	struct registration *registration = check->registration;
	uint64_t now_ms = clock_now_ms(clock_real()), end_ms = now_ms + check->timeout_ms;

	while (check->is_awaited && !registration->is_stopped && now_ms < end_ms) {
		const struct timespec until = clock_look_again((unsigned)(end_ms - now_ms));

		pthread_cond_timedwait(&registration->answered, &registration->mutex, &until);
		now_ms = clock_now_ms(clock_real());
	}
}

/* Runs on the check's thread.  While the registration ends, it repeats the last result, so that
 * the record does not turn critical during a handover. */
static enum synod_health
run_check(void *context)
{
	struct function_check *check = context;
	struct registration *registration = check->registration;
	enum synod_health outcome;

	pthread_mutex_lock(&registration->mutex);
	check->run++;
	check->is_requested = check->is_awaited = true;
	review_waits(registration);
	await_result(check);
	if (check->is_awaited && !registration->is_stopped)
		check->outcome = SYNOD_CRITICAL;
	check->is_requested = check->is_awaited = false;
	outcome = check->outcome;
	pthread_mutex_unlock(&registration->mutex);
	return outcome;
}

static void
on_ended(void *context, int error)
{
	binding_finish(context, error, NULL, NULL);
}

static void
on_freed(void *context)
{
	binding_unref(context);
}

/* ---- the classes ---- */

static void
stop(struct registration *registration)
{
	pthread_mutex_lock(&registration->mutex);
	registration->is_stopped = true;
	pthread_cond_broadcast(&registration->answered);
	review_waits(registration);
	pthread_mutex_unlock(&registration->mutex);
}

static void
deregister(struct registration *registration, unsigned drain_ms)
{
	if (!atomic_exchange(&registration->is_deregistered, true))
		registration_end(atomic_load(&registration->service), drain_ms, on_ended);
	stop(registration);
}

/* synod_close() hands the record over and ends the registration itself. */
static void
close_registration(struct binding_object *object)
{
	struct registration *registration = (struct registration *)object;
	struct synod_service *service = atomic_load(&registration->service);

	if (service == NULL) {
		binding_finish(object, SYNOD_CLOSED, NULL, NULL);
		return;
	}
	if (binding_ends_with_client(object))
		stop(registration);
	else
		deregister(registration, 0);
	registration_unrefer(service);
}

static void
fini_registration(struct binding_object *object)
{
	struct registration *registration = (struct registration *)object;

	pthread_cond_destroy(&registration->answered);
	pthread_mutex_destroy(&registration->mutex);
}

static const struct binding_class registration_class = {
	.size = sizeof(struct registration),
	.queue_bytes_max = 1u << 20,
	.has_outcome = true,
	.close = close_registration,
	.fini = fini_registration,
};

static void
interrupt_wait(struct binding_object *object)
{
	struct registration *registration = (struct registration *)object->parent;
	bool is_open = binding_try_pin(object->parent);

	pthread_mutex_lock(&registration->mutex);
	finish_wait((struct wait *)object, is_open ? SYNOD_CANCELLED : SYNOD_CLOSED, NULL);
	pthread_mutex_unlock(&registration->mutex);
	if (is_open)
		binding_unpin(object->parent);
}

static const struct binding_class wait_class = {
	.size = sizeof(struct wait),
	.parent = &registration_class,
	.has_outcome = true,
	.interrupt = interrupt_wait,
};

/* ---- registering ---- */

static void
init(struct registration *registration)
{
	pthread_condattr_t attributes;

	pthread_mutex_init(&registration->mutex, NULL);
	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(&registration->answered, &attributes);
	pthread_condattr_destroy(&attributes);
}

static void
adopt_check(struct registration *registration, size_t index, struct synod_check *check)
{
	if (check->timeout_ms == 0)
		check->timeout_ms = CHECK_TIMEOUT_DEFAULT_MS;
	registration->checks[index] = (struct function_check){
		.registration = registration,
		.timeout_ms = check->timeout_ms,
		.outcome = SYNOD_CRITICAL,
	};
	check->run = run_check;
	check->context = &registration->checks[index];
}

static int
start(struct registration *registration, const char *name, struct synod_service_options options)
{
	struct synod_check checks[CHECKS_MAX];
	struct synod_service *service;
	int error;

	/* The library refuses a larger count before it reads any check. */
	for (size_t i = 0; i < options.check_count && i < CHECKS_MAX; i++) {
		checks[i] = options.checks[i];
		adopt_check(registration, i, &checks[i]);
	}
	options.checks = checks;
	options.on_status = on_status;
	options.on_check = on_check;
	options.context = registration;
	options.message = registration->heard;
	options.message_size = sizeof registration->heard;
	binding_ref(&registration->object); /* for on_freed() */
	error = registration_start(registration->object.synod, name, &options, on_freed, &service);
	atomic_store(&registration->service, service);
	return error;
}

int
synod_binding_register(uint64_t id, uint64_t client, const char *trace, const char *service,
                       const struct synod_service_options *options)
{
	struct registration *registration;
	int error = binding_new(&registration_class, id, client, &registration);

	if (error != SYNOD_OK)
		return error;
	init(registration);
	synod_trace_use(trace);
	error = start(registration, service, *options);
	synod_trace_use(NULL);
	if (error != SYNOD_OK && options->message != NULL)
		snprintf(options->message, options->message_size, "%s", registration->heard);
	binding_unpin(&registration->object);
	return error;
}

int
synod_binding_registration_wait(uint64_t id, uint64_t parent, const char *trace, unsigned what)
{
	struct registration *registration;
	struct wait *wait;
	int error = what < BINDING_WAIT_RUN + CHECKS_MAX
	                    ? binding_new(&wait_class, id, parent, &wait)
	                    : SYNOD_BAD_ARGUMENT;

	(void)trace;
	if (error != SYNOD_OK)
		return error;
	registration = (struct registration *)wait->object.parent;
	pthread_mutex_lock(&registration->mutex);
	if (!binding_is_finished(&wait->object)) { /* it may have been interrupted already */
		wait->what = what;
		wait->is_listed = true;
		LIST_INSERT_HEAD(&registration->waits, wait, link);
		review_wait(registration, wait);
	}
	pthread_mutex_unlock(&registration->mutex);
	binding_unpin(&wait->object);
	return SYNOD_OK;
}

/* ---- using ---- */

/* Pin a registration that has been started and not deregistered. */
static int
pin(uint64_t id, struct registration **registration)
{
	int error = binding_pin(&registration_class, id, registration);

	if (error != SYNOD_OK)
		return error;
	if (atomic_load(&(*registration)->service) != NULL &&
	    !atomic_load(&(*registration)->is_deregistered))
		return SYNOD_OK;
	binding_unpin(&(*registration)->object);
	return SYNOD_CLOSED;
}

static int
unpin(struct registration *registration, int error)
{
	binding_unpin(&registration->object);
	return error;
}

int64_t
synod_binding_registration_state(uint64_t id, void *buffer, size_t capacity)
{
	struct buffer payload = BUFFER_EMPTY;
	struct registration *registration;
	int error = pin(id, &registration);

	if (error != SYNOD_OK)
		return -error;
	binding_put_u32(&payload, synod_service_status(registration->service));
	binding_put_u32(&payload, synod_service_health(registration->service));
	binding_put_text(&payload, synod_service_id(registration->service));
	binding_unpin(&registration->object);
	return binding_copy_out(&payload, buffer, capacity);
}

int
synod_binding_registration_result(uint64_t id, unsigned index, uint64_t run, unsigned health)
{
	struct registration *registration;
	struct function_check *check;
	int error = index < CHECKS_MAX ? pin(id, &registration) : SYNOD_BAD_ARGUMENT;

	if (error != SYNOD_OK)
		return error;
	check = &registration->checks[index];
	pthread_mutex_lock(&registration->mutex);
	if (check->is_awaited && check->run == run) {
		check->is_awaited = false;
		check->outcome = (enum synod_health)health;
		pthread_cond_broadcast(&registration->answered);
	}
	pthread_mutex_unlock(&registration->mutex);
	return unpin(registration, SYNOD_OK);
}

int
synod_binding_registration_set_health(uint64_t id, unsigned health)
{
	struct registration *registration;
	int error = pin(id, &registration);

	if (error != SYNOD_OK)
		return error;
	error = synod_service_set_health(registration->service, (enum synod_health)health);
	return unpin(registration, error);
}

int
synod_binding_registration_set_weight(uint64_t id, unsigned weight)
{
	struct registration *registration;
	int error = pin(id, &registration);

	if (error != SYNOD_OK)
		return error;
	return unpin(registration, synod_service_set_weight(registration->service, weight));
}

int
synod_binding_registration_set_tags(uint64_t id, const char *const *tags, size_t count)
{
	struct registration *registration;
	int error = pin(id, &registration);

	if (error != SYNOD_OK)
		return error;
	return unpin(registration, synod_service_set_tags(registration->service, tags, count));
}

int
synod_binding_registration_set_metadata(uint64_t id, const char *name, const char *value)
{
	struct registration *registration;
	int error = pin(id, &registration);

	if (error != SYNOD_OK)
		return error;
	return unpin(registration, synod_service_set_metadata(registration->service, name, value));
}

int
synod_binding_registration_keep_drain(uint64_t id)
{
	struct registration *registration;
	int error = pin(id, &registration);

	if (error != SYNOD_OK)
		return error;
	return unpin(registration,
	             synod_service_keep_drain(registration->service) ? SYNOD_OK : SYNOD_NOT_FOUND);
}

int
synod_binding_deregister(uint64_t id, unsigned drain_ms)
{
	struct registration *registration;
	int error = pin(id, &registration);

	if (error != SYNOD_OK)
		return error;
	deregister(registration, drain_ms);
	return unpin(registration, SYNOD_OK);
}
