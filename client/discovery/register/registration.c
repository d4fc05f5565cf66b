/* Registrations as the application has them: registering, changing, deregistering; and the hooks.
 */
#include "client/discovery/register/registration.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/cancel.h"
#include "client/own_address.h"
#include "client/recipe_support.h"
#include "shared/base/descriptor.h"
#include "shared/net/wildcard.h"

#define DELETE_AT_CLOSE_MS 1000
#define HANDOVER_MAX_MS    60000

/* ---- all registrations of all handles: one per record and handle ---- */

static pthread_mutex_t registrations_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct hash_map registrations; /* by handle */

static uint64_t
hash_handle(const struct synod *synod)
{
	return hash_integer((uintptr_t)synod);
}

/* A thread of the parent may have held the mutex, and the list has only inherited entries. */
static void
in_child(void)
{
	pthread_mutex_init(&registrations_mutex, NULL);
	registrations = (struct hash_map){0};
}

static void
watch_forks(void)
{
	pthread_atfork(NULL, NULL, in_child);
}

bool
registration_is_inherited(const struct synod_service *service)
{
	return service->generation != process_generation();
}

/* Held.  The registration of the same record. */
static struct synod_service *
find(const struct synod_service *service)
{
	HASH_MAP_EACH_MATCH (entry, &registrations, hash_handle(service->synod)) {
		struct synod_service *other = HASH_ITEM(entry, struct synod_service, by_handle);

		if (strcmp(other->id, service->id) == 0 &&
		    strcmp(other->service, service->service) == 0)
			return other;
	}
	return NULL;
}

/* Held.  One that the application has let go makes room. */
static bool
makes_room(struct synod_service *other)
{
	bool is_released;

	monitor_lock(&other->monitor);
	is_released = other->is_released;
	if (is_released) {
		other->monitor.references++; /* for the caller */
		other->is_listed = false;
	}
	monitor_unlock(&other->monitor);
	if (is_released)
		hash_map_remove(&registrations, &other->by_handle);
	return is_released;
}

/* Who follows one that is leaving does not know whether its record is still there. */
static int
enlist(struct synod_service *service)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	struct synod_service *other;
	bool has_room;

	pthread_once(&once, watch_forks);
	pthread_mutex_lock(&registrations_mutex);
	other = find(service);
	has_room = other == NULL || makes_room(other);
	if (has_room) {
		hash_map_insert(&registrations, &service->by_handle, hash_handle(service->synod));
		service->is_listed = true;
		service->may_be_ours = other != NULL;
		service->is_successor = other != NULL;
	}
	pthread_mutex_unlock(&registrations_mutex);
	if (!has_room)
		return SYNOD_EXISTS;
	if (other != NULL) {
		registration_succeed(other, service);
		registration_unrefer(other);
	}
	return SYNOD_OK;
}

static void
delist(struct synod_service *service)
{
	pthread_mutex_lock(&registrations_mutex);
	if (service->is_listed)
		hash_map_remove(&registrations, &service->by_handle);
	if (registrations.count == 0)
		hash_map_fini(&registrations);
	service->is_listed = false;
	pthread_mutex_unlock(&registrations_mutex);
}

/* ---- memory ---- */

static void
service_free(struct synod_service *service)
{
	struct verdict *verdict;

	while ((verdict = STAILQ_FIRST(&service->untold)) != NULL) {
		STAILQ_REMOVE_HEAD(&service->untold, link);
		free(verdict);
	}
	record_release(service->wish);
	free(service->drain_reason);
	registration_forget_peer(service);
	buffer_fini(&service->announcement);
	if (service->on_freed != NULL)
		service->on_freed(service->options.context);
	monitor_fini(&service->monitor);
	free(service);
}

void
registration_refer(struct synod_service *service)
{
	monitor_refer(&service->monitor);
}

void
registration_unrefer(struct synod_service *service)
{
	if (monitor_unrefer(&service->monitor))
		service_free(service);
}

/* ---- the hooks ---- */

void
registration_detach(struct synod_service *service)
{
	bool is_time;

	monitor_lock(&service->monitor);
	is_time = service->is_released && service->phase == PHASE_OVER && !service->is_detached &&
	          service->timer_users == 0;
	if (is_time)
		service->is_detached = true;
	monitor_unlock(&service->monitor);
	if (!is_time)
		return;
	delist(service);
	monitor_end_watch(&service->monitor);
	synod_hook_remove(service->drain_hook);
	synod_hook_remove(service->hook);
}

/* Begin the handover of every registration of the handle, so that the waits overlap. */
static void
hand_over_all(const struct synod *synod)
{
	struct synod_service *service, *begun = NULL;

	pthread_mutex_lock(&registrations_mutex);
	HASH_MAP_EACH_MATCH (entry, &registrations, hash_handle(synod)) {
		service = HASH_ITEM(entry, struct synod_service, by_handle);
		monitor_lock(&service->monitor);
		if (registration_begin_handover(service)) {
			service->monitor.references++;
			service->next_closing = begun;
			begun = service;
		}
		monitor_unlock(&service->monitor);
	}
	pthread_mutex_unlock(&registrations_mutex);
	while ((service = begun) != NULL) {
		begun = service->next_closing;
		registration_proceed(service);
		registration_unrefer(service);
	}
}

/* The session is about to end: let a standby take the record first. */
static void
await_handover(struct synod_service *service)
{
	bool is_first;

	monitor_lock(&service->monitor);
	is_first = registration_begin_handover(service);
	monitor_unlock(&service->monitor);
	if (is_first) {
		registration_proceed(service);
		hand_over_all(service->synod);
	}
	monitor_lock(&service->monitor);
	while (service->departure == DEPARTURE_HANDOVER)
		monitor_wait(&service->monitor);
	monitor_unlock(&service->monitor);
}

/* Callers must not be sent here until the session expires.  A shared record takes two writes. */
static void
delete_record(struct synod_service *service)
{
	bool waits = registration_may_wait() && synod_session_remaining_ms(service->synod) > 0;

	monitor_lock(&service->monitor);
	service->leave_timeout_ms = DELETE_AT_CLOSE_MS;
	registration_leave(service);
	monitor_unlock(&service->monitor);
	registration_proceed(service);
	monitor_lock(&service->monitor);
	while (waits && service->phase != PHASE_OVER && !service->is_left_open)
		monitor_wait(&service->monitor);
	monitor_unlock(&service->monitor);
}

/* Everything goes with the session.  Threads that wait for the service return. */
static void
on_close(void *context)
{
	struct synod_service *service = context;

	if (registration_may_wait())
		await_handover(service);
	if (handle_is_left_to_expire(service->synod))
		delete_record(service);
	monitor_lock(&service->monitor);
	service->departure = DEPARTURE_DONE;
	service->is_orphan = !service->is_released;
	service->is_released = true;
	service->phase = PHASE_OVER;
	service->is_timer_due = false;
	if (!service->is_settled)
		service->settle_error = SYNOD_CLOSED;
	service->is_settled = true;
	registration_signal(service);
	monitor_unlock(&service->monitor);
	registration_stop_checks(service);
	registration_detach(service);
}

void
registration_report_end(struct synod_service *service)
{
	void (*on_ended)(void *context, int error) = NULL;
	int error;

	monitor_lock(&service->monitor);
	if (service->is_gone || service->is_left_open) {
		on_ended = service->on_ended;
		service->on_ended = NULL;
	}
	error = service->leave_error;
	monitor_unlock(&service->monitor);
	if (on_ended != NULL)
		on_ended(service->options.context, error);
}

static void
on_gone(void *context)
{
	struct synod_service *service = context;

	monitor_lock(&service->monitor);
	service->is_gone = true;
	registration_signal(service);
	monitor_unlock(&service->monitor);
	registration_report_end(service);
}

/* The application's reference goes with the hook's, if the handle closed first. */
static void
on_free(void *context)
{
	struct synod_service *service = context;

	if (service->is_orphan)
		registration_unrefer(service);
	registration_unrefer(service);
}

static void
on_other_free(void *context)
{
	registration_unrefer(context);
}

static int
add_hook(struct synod_service *service, const struct synod_hook_options *options,
         struct synod_hook **hook)
{
	int error;

	registration_refer(service);
	error = synod_hook_add(service->synod, options, hook);
	if (error != SYNOD_OK)
		registration_unrefer(service);
	return error;
}

/* The main one is the last: without it, nothing is called before all are there. */
static int
add_hooks(struct synod_service *service)
{
	const struct synod_hook_options drain = {
		.on_time = registration_on_departure_time,
		.context = service,
		.on_free = on_other_free,
	};
	const struct synod_hook_options verdicts = {
		.on_time = registration_on_verdicts,
		.on_gone = registration_await_checks,
		.context = service,
		.on_free = on_other_free,
	};
	const struct synod_hook_options life = {
		.on_state = registration_on_state,
		.on_time = registration_on_time,
		.on_close = on_close,
		.on_gone = on_gone,
		.context = service,
		.on_free = on_free,
	};
	int error = add_hook(service, &drain, &service->drain_hook);

	if (error == SYNOD_OK && service->check_count > 0)
		error = add_hook(service, &verdicts, &service->verdict_hook);
	if (error == SYNOD_OK)
		error = add_hook(service, &life, &service->hook);
	if (error != SYNOD_OK) {
		synod_hook_remove(service->verdict_hook);
		synod_hook_remove(service->drain_hook);
	}
	return error;
}

/* ---- making one ---- */

static int
check_options(const struct synod_service_options *options, char *why)
{
	if (options->brake_percent > 100 || options->check_count > CHECKS_MAX) {
		snprintf(why, RECORD_WHY_SIZE,
		         "brake_percent must be at most 100, and at most %d checks are allowed",
		         CHECKS_MAX);
		return SYNOD_BAD_ARGUMENT;
	}
	if (options->handover_ms > HANDOVER_MAX_MS) {
		snprintf(why, RECORD_WHY_SIZE, "the handover time must be at most one minute");
		return SYNOD_BAD_ARGUMENT;
	}
	if (options->check_count > 0 && options->checks == NULL)
		return SYNOD_BAD_ARGUMENT;
	for (size_t i = 0; i < options->check_count; i++) {
		if (check_validate(&options->checks[i], why) != SYNOD_OK)
			return SYNOD_BAD_ARGUMENT;
	}
	return SYNOD_OK;
}

static int
make_record(struct synod *synod, const struct synod_service_options *options,
            struct record **record, bool *lacks_address, char *why)
{
	struct synod_instance instance = options->instance;
	char id[RECORD_NAME_MAX + 1], own[OWN_ADDRESS_SIZE];

	if (address_is_wildcard(instance.address) &&
	    own_address_now(synod, wildcard_accepts_ipv6(instance.address), own))
		instance.address = own;
	if (instance.id == NULL) {
		if (instance.address == NULL) {
			snprintf(why, RECORD_WHY_SIZE, "an instance needs an address");
			return SYNOD_BAD_ARGUMENT;
		}
		instance_default_id(instance.address, instance.port, id);
		instance.id = id;
	}
	*lacks_address = address_is_wildcard(instance.address);
	if (*lacks_address)
		instance.address = OWN_ADDRESS_PENDING;
	return record_make(&instance, record, why);
}

static void
service_init(struct synod_service *service, const char *name,
             const struct synod_service_options *options, struct record *wish)
{
	service->options = *options;
	service->generation = process_generation();
	service->check_count = options->check_count;
	service->is_blocking = options->on_status == NULL;
	service->delay_ms = REGISTRATION_DELAY_MIN_MS;
	service->wish = wish;
	STAILQ_INIT(&service->untold);
	snprintf(service->service, sizeof service->service, "%s", name);
	snprintf(service->id, sizeof service->id, "%s", wish->instance.id);
	record_path(service->path, service->service, service->id);
	registration_remember(service, synod_session_id(service->synod));
}

static int
service_new(struct synod *synod, const char *name, const struct synod_service_options *options,
            struct synod_service **result)
{
	struct synod_service *service;
	struct record *wish;
	char why[RECORD_WHY_SIZE] = "";
	bool lacks_address = false;
	int error = check_options(options, why);

	if (error == SYNOD_OK)
		error = make_record(synod, options, &wish, &lacks_address, why);
	if (options->message != NULL)
		snprintf(options->message, options->message_size, "%s", why);
	if (error != SYNOD_OK)
		return error;
	service = calloc(1, sizeof *service);
	if (service == NULL || monitor_init(&service->monitor, synod) != SYNOD_OK) {
		free(service);
		record_release(wish);
		return SYNOD_NO_MEMORY;
	}
	service->synod = synod;
	service->lacks_address = lacks_address;
	service->accepts_ipv6 = lacks_address && wildcard_accepts_ipv6(options->instance.address);
	service_init(service, name, options, wish);
	*result = service;
	return SYNOD_OK;
}

/* ---- registering ---- */

/* Begin to deregister.  False: the application has let go before, in a callback, or its handle is
 * closing. */
static bool
let_go(struct synod_service *service, unsigned drain_ms, bool may_wait)
{
	bool is_first;

	monitor_lock(&service->monitor);
	is_first = !service->is_released;
	service->is_released = true;
	registration_depart(service, is_first ? drain_ms : 0);
	monitor_unlock(&service->monitor);
	registration_end_checks(service, may_wait);
	registration_proceed(service);
	return is_first;
}

static int
attach(struct synod_service *service)
{
	int error = enlist(service);

	if (error != SYNOD_OK)
		return error;
	error = add_hooks(service);
	if (error != SYNOD_OK)
		delist(service);
	return error;
}

static int
start(struct synod_service *service)
{
	int error = service->lacks_address ? SYNOD_OK : registration_watch(service);

	if (error != SYNOD_OK) {
		synod_hook_remove(service->verdict_hook);
		return error;
	}
	error = registration_start_checks(service, service->options.checks);
	if (error != SYNOD_OK)
		return error;
	monitor_lock(&service->monitor);
	registration_begin(service);
	monitor_unlock(&service->monitor);
	registration_proceed(service);
	return SYNOD_OK;
}

static bool
is_settled(const void *context)
{
	const struct synod_service *service = context;

	return service->is_settled;
}

static int
await(struct synod_service *service)
{
	int error = monitor_await(&service->monitor, is_settled, service);

	if (error != SYNOD_OK)
		return error;
	monitor_lock(&service->monitor);
	error = service->settle_error;
	registration_tell_message(service, error);
	monitor_unlock(&service->monitor);
	return error;
}

static int
register_service(struct synod_service *service, struct synod_service **result)
{
	int error;

	*result = service;
	registration_refer(service); /* a callback may deregister it before we return */
	error = start(service);
	if (error == SYNOD_OK && service->is_blocking)
		error = await(service);
	if (error != SYNOD_OK) {
		*result = NULL;
		if (let_go(service, 0, registration_may_wait()))
			registration_unrefer(service);
	}
	registration_unrefer(service);
	return error;
}

static int
register_new(struct synod *synod, const char *name, const struct synod_service_options *options,
             struct synod_service **result)
{
	struct synod_service *service;
	int error = service_new(synod, name, options, &service);

	if (error != SYNOD_OK)
		return error;
	error = attach(service);
	if (error != SYNOD_OK) {
		registration_unrefer(service);
		return error;
	}
	return register_service(service, result);
}

int
synod_service_register(struct synod *synod, const char *name,
                       const struct synod_service_options *options, struct synod_service **result)
{
	int error;

	if (result == NULL)
		return SYNOD_BAD_ARGUMENT;
	*result = NULL;
	if (synod == NULL || name == NULL || options == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (!record_name_is_valid(name))
		return SYNOD_BAD_PATH;
	if (options->on_status != NULL)
		return register_new(synod, name, options, result);
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return error;
	error = cancel_was_called(cancel_of_thread()) ? SYNOD_CANCELLED
	                                              : register_new(synod, name, options, result);
	synod_leave(synod);
	return error;
}

int
registration_start(struct synod *synod, const char *name,
                   const struct synod_service_options *options, void (*on_freed)(void *context),
                   struct synod_service **result)
{
	struct synod_service *service;
	int error = record_name_is_valid(name) ? service_new(synod, name, options, &service)
	                                       : SYNOD_BAD_PATH;

	*result = NULL;
	if (error != SYNOD_OK) {
		on_freed(options->context);
		return error;
	}
	service->on_freed = on_freed;
	error = attach(service);
	if (error == SYNOD_OK) {
		registration_refer(service);
		error = register_service(service, result);
	}
	if (error != SYNOD_OK)
		registration_unrefer(service);
	return error;
}

/* ---- deregistering ---- */

static bool
has_departed(const void *context)
{
	return !registration_is_departing(context);
}

/* A cancelled thread skips the rest of the handover and the drain. */
static void
await_departure(struct synod_service *service)
{
	if (monitor_await(&service->monitor, has_departed, service) == SYNOD_OK)
		return;
	monitor_lock(&service->monitor);
	registration_leave(service);
	monitor_unlock(&service->monitor);
	registration_proceed(service);
}

/* Until nothing of it is called any more. */
static int
await_leaving(struct synod_service *service)
{
	int error;

	monitor_lock(&service->monitor);
	while (!service->is_gone && !service->is_left_open)
		monitor_wait(&service->monitor);
	error = service->leave_error;
	monitor_unlock(&service->monitor);
	return error;
}

static int
deregister(struct synod_service *service, unsigned drain_ms, unsigned timeout_ms, bool may_wait)
{
	int error = SYNOD_OK;
	bool is_ours;

	registration_refer(service); /* a callback may deregister it while it drains */
	monitor_lock(&service->monitor);
	service->leave_timeout_ms = timeout_ms;
	monitor_unlock(&service->monitor);
	if (may_wait)
		registration_stop_checks(service);
	is_ours = let_go(service, may_wait ? drain_ms : 0, may_wait);
	if (may_wait) {
		await_departure(service);
		error = await_leaving(service);
	}
	if (is_ours)
		registration_unrefer(service);
	registration_unrefer(service);
	return error;
}

int
synod_service_deregister(struct synod_service *service, unsigned drain_ms)
{
	return synod_service_close(service, drain_ms, 0);
}

int
synod_service_close(struct synod_service *service, unsigned drain_ms, unsigned timeout_ms)
{
	struct synod *synod;
	int error;

	if (service == NULL)
		return SYNOD_OK;
	if (registration_is_inherited(service))
		return SYNOD_FORKED;
	if (!registration_may_wait())
		return deregister(service, drain_ms, 0, false);
	synod = service->synod;
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return error;
	error = deregister(service, drain_ms, timeout_ms, true);
	synod_leave(synod);
	return error;
}

void
registration_end(struct synod_service *service, unsigned drain_ms,
                 void (*on_ended)(void *context, int error))
{
	monitor_lock(&service->monitor);
	service->on_ended = on_ended;
	monitor_unlock(&service->monitor);
	if (let_go(service, drain_ms, false))
		registration_unrefer(service);
}
