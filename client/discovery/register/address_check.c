/*
 * Makes an instance critical while its host lacks the address that was derived for it.
 *
 * The instance must not move to another address instead: its id and its host's drain name this one.
 */
#include "client/discovery/register/address_check.h"

#include "client/discovery/register/shell.h"
#include "shared/base/clock.h"
#include "shared/net/source_address.h"

#define INTERVAL_MS 2000

/* Under the monitor.  Returns true if the record has changed. */
static bool
review(struct synod_service *service)
{
	struct own_record *record = &service->machine.record;
	bool is_lost =
		!record->lacks_address && source_address_is_lost(record->base->instance.address);

	if (is_lost == (record->reasons.address_lost_ms != 0))
		return false;
	record->reasons.address_lost_ms = is_lost ? clock_wall_ms(clock_real()) : 0;
	record->is_dirty = true;
	return true;
}

static void
on_time(void *context)
{
	struct synod_service *service = context;
	bool has_changed = false;

	monitor_lock(&service->monitor);
	if (service->address_hook != NULL) {
		has_changed = review(service);
		synod_hook_after(service->address_hook, INTERVAL_MS);
	}
	monitor_unlock(&service->monitor);
	if (has_changed)
		registration_dispatch(service, (struct registration_event){.kind = ON_CONTINUE});
}

static void
on_free(void *context)
{
	registration_unrefer(context);
}

int
registration_check_address(struct synod_service *service)
{
	const struct synod_hook_options options = {.on_time = on_time, .on_free = on_free};
	struct synod_hook *hook;
	int error = registration_add_hook(service, options, &hook);

	if (error != SYNOD_OK)
		return error;
	monitor_lock(&service->monitor);
	service->address_hook = hook;
	monitor_unlock(&service->monitor);
	synod_hook_after(hook, INTERVAL_MS);
	return SYNOD_OK;
}

void
registration_stop_address_check(struct synod_service *service)
{
	struct synod_hook *hook;

	monitor_lock(&service->monitor);
	hook = service->address_hook;
	service->address_hook = NULL;
	monitor_unlock(&service->monitor);
	synod_hook_remove(hook);
}

bool
registration_has_lost_address(struct synod_service *service)
{
	bool is_lost;

	monitor_lock(&service->monitor);
	is_lost = service->machine.record.reasons.address_lost_ms != 0;
	monitor_unlock(&service->monitor);
	return is_lost;
}
