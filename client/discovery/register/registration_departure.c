/* The timed steps before a record is deleted: the handover to a standby, and draining. */
#include "client/discovery/register/registration.h"

#define HANDOVER_DEFAULT_MS 1000

/* ---- the steps; the monitor is held ---- */

static void
begin_step(struct synod_service *service, enum departure step, unsigned duration_ms)
{
	service->departure = step;
	service->departure_ms = duration_ms;
	service->is_dirty = true;
	registration_signal(service);
}

static void
drain_or_leave(struct synod_service *service)
{
	if (service->phase != PHASE_HOLD || service->drain_ms == 0) {
		registration_leave(service);
		return;
	}
	service->is_draining = true;
	begin_step(service, DEPARTURE_DRAINING, service->drain_ms);
}

/* A write in flight may yet make this registration the owner. */
static bool
may_own(const struct synod_service *service)
{
	return service->phase == PHASE_HOLD ||
	       (service->asked == service->phase && registration_makes_record(service->asked));
}

bool
registration_begin_handover(struct synod_service *service)
{
	unsigned handover_ms = (unsigned)service->options.handover_ms;

	if (service->departure != DEPARTURE_NONE || !may_own(service) ||
	    !registration_may_have_standby(service))
		return false;
	begin_step(service, DEPARTURE_HANDOVER,
	           handover_ms != 0 ? handover_ms : HANDOVER_DEFAULT_MS);
	return true;
}

void
registration_depart(struct synod_service *service, unsigned drain_ms)
{
	service->drain_ms = drain_ms;
	if (service->departure == DEPARTURE_DRAINING)
		registration_leave(service);
	else if (service->departure == DEPARTURE_NONE && !registration_begin_handover(service))
		drain_or_leave(service);
}

bool
registration_is_departing(const struct synod_service *service)
{
	return service->departure == DEPARTURE_HANDOVER || service->departure == DEPARTURE_DRAINING;
}

void
registration_review_departure(struct synod_service *service)
{
	bool has_lost = service->is_standby || service->departure == DEPARTURE_HANDOVER;

	if (registration_is_departing(service) &&
	    (service->phase == PHASE_OVER || (has_lost && !may_own(service))))
		registration_leave(service);
}

/* ---- time ---- */

/* The deletion continues without its caller. */
static void
end_wait(struct synod_service *service)
{
	service->leave_error = SYNOD_UNKNOWN;
	service->is_left_open = true;
	registration_signal(service);
}

void
registration_on_departure_time(void *context)
{
	struct synod_service *service = context;

	monitor_lock(&service->monitor);
	if (service->departure == DEPARTURE_HANDOVER)
		drain_or_leave(service);
	else if (service->departure == DEPARTURE_DRAINING)
		registration_leave(service);
	else if (service->leave_timeout_ms != 0 && service->phase != PHASE_OVER)
		end_wait(service);
	monitor_unlock(&service->monitor);
	registration_go_on(service);
}

void
registration_set_departure_timer(struct synod_service *service)
{
	unsigned delay_ms;

	monitor_lock(&service->monitor);
	delay_ms = service->is_detached ? 0 : service->departure_ms;
	service->departure_ms = 0;
	service->timer_users += delay_ms > 0;
	monitor_unlock(&service->monitor);
	if (delay_ms == 0)
		return;
	synod_hook_after(service->drain_hook, delay_ms);
	monitor_lock(&service->monitor);
	service->timer_users--;
	monitor_unlock(&service->monitor);
}
