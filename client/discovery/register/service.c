/* The public functions of a registration: their arguments, waits and results. */
#include <stdio.h>
#include <stdlib.h>

#include "client/base/cancel.h"
#include "client/discovery/register/shell.h"
#include "client/internal/own_address.h"
#include "client/internal/recipe_support.h"
#include "shared/base/descriptor.h"
#include "shared/net/wildcard.h"

#define HANDOVER_MAX_MS 60000

/* A forked child must not touch the monitor. */
static bool
is_inherited(const struct synod_service *service)
{
	return service->generation != process_generation();
}

/* Begin to deregister.  The caller has a reference. */
static void
deregister(struct synod_service *service, unsigned drain_ms, unsigned timeout_ms, bool may_wait)
{
	const struct registration_event event = {ON_DEREGISTER, .drain_ms = drain_ms,
	                                         .timeout_ms = timeout_ms};

	registration_dispatch(service, event);
	registration_stop_checks(service, may_wait);
}

/* ---- registering ---- */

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
            struct own_record *record, char *why)
{
	struct synod_instance instance = options->instance;
	char id[INSTANCE_ID_SIZE], own[OWN_ADDRESS_SIZE];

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
	record->lacks_address = address_is_wildcard(instance.address);
	if (record->lacks_address)
		instance.address = OWN_ADDRESS_PENDING;
	record->check_count = options->check_count;
	for (size_t i = 0; i < options->check_count; i++)
		record->reasons.checks[i].kind = options->checks[i].kind;
	return record_make(&instance, &record->base, why);
}

/* The caller gets a reference. */
static int
service_new(struct synod *synod, const char *name, const struct synod_service_options *options,
            struct synod_service **result)
{
	struct synod_service *service;
	struct own_record record = {0};
	char why[RECORD_WHY_SIZE] = "";
	int error = check_options(options, why);

	if (error == SYNOD_OK)
		error = make_record(synod, options, &record, why);
	if (options->message != NULL)
		snprintf(options->message, options->message_size, "%s", why);
	if (error != SYNOD_OK)
		return error;
	service = calloc(1, sizeof *service);
	if (service == NULL || monitor_init(&service->monitor, synod) != SYNOD_OK) {
		free(service);
		own_record_fini(&record);
		return SYNOD_NO_MEMORY;
	}
	service->synod = synod;
	service->options = *options;
	service->generation = process_generation();
	service->has_wildcard = address_is_wildcard(options->instance.address);
	service->accepts_ipv6 =
		record.lacks_address && wildcard_accepts_ipv6(options->instance.address);
	snprintf(service->name, sizeof service->name, "%s", name);
	snprintf(service->first_id, sizeof service->first_id, "%s", record.base->instance.id);
	service->id = service->first_id;
	record_path(service->path, name, service->first_id);
	registration_machine_init(&service->machine, options, &record);
	service->machine.options.reads_first |= handle_has_left_record(synod);
	*result = service;
	return SYNOD_OK;
}

static bool
is_decided(const void *context)
{
	const struct synod_service *service = context;

	return service->machine.register_error != REGISTRATION_UNDECIDED;
}

static int
await_first_attempt(struct synod_service *service)
{
	int error = monitor_await(&service->monitor, is_decided, service);

	if (error == SYNOD_OK) {
		monitor_lock(&service->monitor);
		error = service->machine.register_error;
		registration_copy_message(service, error);
		monitor_unlock(&service->monitor);
	}
	if (error != SYNOD_OK)
		deregister(service, 0, 0, registration_may_wait());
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
	*result = service; /* before the first callback */
	error = registration_attach(service);
	if (error == SYNOD_OK && service->options.on_status == NULL)
		error = await_first_attempt(service);
	if (error != SYNOD_OK)
		*result = NULL;
	registration_unrefer(service);
	return error;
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
	*result = service;
	error = registration_attach(service);
	if (error != SYNOD_OK) {
		*result = NULL;
		registration_unrefer(service);
	}
	return error;
}

/* ---- reading and changing ---- */

const char *
synod_service_id(struct synod_service *service)
{
	return service != NULL ? atomic_load(&service->id) : NULL;
}

/* Enter the monitor, unless SERVICE cannot be used. */
static int
lock_service(struct synod_service *service)
{
	if (service == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (is_inherited(service))
		return SYNOD_FORKED;
	monitor_lock(&service->monitor);
	return SYNOD_OK;
}

enum synod_service_status
synod_service_status(struct synod_service *service)
{
	enum synod_service_status status;
	bool is_overdue;

	if (lock_service(service) != SYNOD_OK)
		return service == NULL ? SYNOD_SERVICE_PENDING : SYNOD_SERVICE_FORKED;
	/* After a pause of the process, the clock is ahead of the callbacks. */
	is_overdue = synod_session_id(service->synod) != 0 &&
	             synod_session_remaining_ms(service->synod) == 0;
	status = registration_status(&service->machine, is_overdue);
	monitor_unlock(&service->monitor);
	return status;
}

enum synod_health
synod_service_health(struct synod_service *service)
{
	enum synod_health health;

	if (lock_service(service) != SYNOD_OK)
		return service == NULL ? SYNOD_STARTING : SYNOD_CRITICAL;
	health = own_record_health(&service->machine.record);
	monitor_unlock(&service->monitor);
	return health;
}

/* Leave the monitor after a change of the record that has returned ERROR. */
static int
publish(struct synod_service *service, int error)
{
	service->monitor.references++; /* a callback may deregister it */
	monitor_unlock(&service->monitor);
	registration_dispatch(service, (struct registration_event){.kind = ON_CONTINUE});
	registration_unrefer(service);
	return error;
}

int
synod_service_set_health(struct synod_service *service, enum synod_health health)
{
	struct synod_instance instance;
	int error = lock_service(service);

	if (error != SYNOD_OK)
		return error;
	instance = service->machine.record.base->instance;
	instance.health = health;
	return publish(service, own_record_set(&service->machine.record, &instance));
}

int
synod_service_set_weight(struct synod_service *service, unsigned weight)
{
	struct synod_instance instance;
	int error = weight != 0 ? lock_service(service) : SYNOD_BAD_ARGUMENT;

	if (error != SYNOD_OK)
		return error;
	instance = service->machine.record.base->instance;
	instance.weight = weight;
	return publish(service, own_record_set(&service->machine.record, &instance));
}

int
synod_service_set_tags(struct synod_service *service, const char *const *tags, size_t count)
{
	struct synod_instance instance;
	int error = lock_service(service);

	if (error != SYNOD_OK)
		return error;
	instance = service->machine.record.base->instance;
	instance.tags = tags;
	instance.tag_count = count;
	return publish(service, own_record_set(&service->machine.record, &instance));
}

int
synod_service_set_metadata(struct synod_service *service, const char *name, const char *value)
{
	int error = name != NULL ? lock_service(service) : SYNOD_BAD_ARGUMENT;

	if (error != SYNOD_OK)
		return error;
	return publish(service, own_record_set_metadata(&service->machine.record, name, value));
}

/* ---- deregistering ---- */

static bool
has_drained(const void *context)
{
	const struct synod_service *service = context;

	return service->machine.goal > GOAL_DRAIN;
}

/* A cancelled thread skips the rest of the handover and the drain, but not the deletion. */
static int
await_deletion(struct synod_service *service, unsigned timeout_ms)
{
	const struct registration_event delete_now = {ON_DELETE, .timeout_ms = timeout_ms};
	int error;

	if (monitor_await(&service->monitor, has_drained, service) != SYNOD_OK)
		registration_dispatch(service, delete_now);
	registration_wait(service, registration_has_ended);
	monitor_lock(&service->monitor);
	error = service->machine.delete_error;
	monitor_unlock(&service->monitor);
	return error;
}

int
synod_service_close(struct synod_service *service, unsigned drain_ms, unsigned timeout_ms)
{
	bool may_wait = registration_may_wait();
	int error;

	if (service == NULL)
		return SYNOD_OK;
	if (is_inherited(service))
		return SYNOD_FORKED;
	error = may_wait ? synod_enter(service->synod) : SYNOD_OK;
	if (error != SYNOD_OK)
		return error;
	monitor_refer(&service->monitor);
	if (may_wait) {
		registration_stop_checks(service, true); /* a running check may still use it */
		deregister(service, drain_ms, timeout_ms, true);
		error = await_deletion(service, timeout_ms);
		synod_leave(service->synod);
	} else {
		deregister(service, 0, 0, false);
	}
	registration_unrefer(service);
	return error;
}

int
synod_service_deregister(struct synod_service *service, unsigned drain_ms)
{
	return synod_service_close(service, drain_ms, 0);
}

bool
synod_service_keep_drain(struct synod_service *service)
{
	struct registration_machine *machine;
	bool is_drained;

	if (lock_service(service) != SYNOD_OK)
		return false;
	machine = &service->machine;
	is_drained = machine->record.is_drained && machine->state < REGISTRATION_DELETING;
	machine->leaves_record |= is_drained;
	machine->has_failed = true;
	monitor_unlock(&service->monitor);
	if (is_drained) {
		handle_leave_record(service->synod);
		synod_service_set_health(service, SYNOD_CRITICAL); /* what `undrain` restores */
	}
	return is_drained;
}

void
registration_end(struct synod_service *service, unsigned drain_ms,
                 void (*on_ended)(void *context, int error))
{
	monitor_lock(&service->monitor);
	service->on_ended = on_ended;
	service->monitor.references++; /* ON_ENDED may drop the caller's */
	monitor_unlock(&service->monitor);
	deregister(service, drain_ms, 0, false);
	registration_unrefer(service);
}
