/* Turns the callbacks of a handle into events of a registration, and performs its actions. */
#include "client/discovery/register/shell.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/discovery/register/address_check.h"
#include "client/internal/recipe_support.h"
#include "shared/base/clock.h"

#define DELETE_AT_CLOSE_MS 1000

void
registration_unrefer(struct synod_service *service)
{
	if (!monitor_unrefer(&service->monitor))
		return;
	registration_machine_fini(&service->machine);
	if (service->on_freed != NULL)
		service->on_freed(service->options.context);
	monitor_fini(&service->monitor);
	free(service);
}

bool
registration_may_wait(void)
{
	return !synod_in_callback() && !checks_in_thread();
}

void
registration_wait(struct synod_service *service, bool (*is_over)(const void *service))
{
	monitor_lock(&service->monitor);
	while (!is_over(service))
		monitor_wait(&service->monitor);
	monitor_unlock(&service->monitor);
}

bool
registration_has_ended(const void *context)
{
	const struct synod_service *service = context;

	return service->state == SHELL_DETACHED || service->machine.delete_error != SYNOD_OK;
}

void
registration_copy_message(struct synod_service *service, int error)
{
	if (service->options.message != NULL)
		snprintf(service->options.message, service->options.message_size, "%s",
		         error != SYNOD_OK ? service->machine.message : "");
}

/* ---- events ---- */

static void
post(struct synod_service *service, enum registration_event_kind kind)
{
	registration_dispatch(service, (struct registration_event){.kind = kind});
}

static void
on_response(void *context, const struct synod_result *result)
{
	struct synod_result flat = *result;

	if (result->result_count > 0) /* a transaction writes the record last */
		flat.node = result->results[result->result_count - 1].node;
	registration_dispatch(context, (struct registration_event){ON_RESPONSE, .result = &flat});
	registration_unrefer(context);
}

static void
close_watch(struct synod_service *service)
{
	struct synod_watch *watch;

	monitor_lock(&service->monitor);
	watch = service->watch;
	service->watch = NULL;
	monitor_unlock(&service->monitor);
	synod_watch_close(watch);
}

static void
on_watch(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	(void)watch;
	if (event->kind == SYNOD_EVENT_END) /* outside a callback, closing it would block */
		close_watch(context);
	registration_dispatch(context, (struct registration_event){ON_WATCH, .watch = event});
}

static void
on_state(void *context, enum synod_state state, unsigned remaining_ms)
{
	registration_dispatch(context,
	                      (struct registration_event){ON_SESSION, .session_state = state,
	                                                  .remaining_ms = remaining_ms});
}

static void
on_retry_timer(void *context)
{
	post(context, ON_RETRY_TIMER);
}

static void
on_departure_timer(void *context)
{
	post(context, ON_DEPARTURE_TIMER);
}

/* ---- actions ---- */

/* A default id contains the address, which is known when the first watch opens. */
static void
fix_path(struct synod_service *service)
{
	const struct synod_instance *instance;
	char id[INSTANCE_ID_SIZE];

	monitor_lock(&service->monitor);
	instance = &service->machine.record.base->instance;
	if (service->options.instance.id == NULL) {
		instance_default_id(instance->address, instance->port, id);
		record_path(service->path, service->name, id);
	}
	service->id = strrchr(service->path, '/') + 1;
	monitor_unlock(&service->monitor);
}

static int
open_watch(struct synod_service *service)
{
	const struct synod_watch_options options = {
		.initial = true, .with_data = true, .on_event = on_watch, .context = service};

	if (service->id == service->first_id) {
		fix_path(service);
		if (service->options.shared) /* it begins with a read */
			handle_expect_write(service->synod);
	}
	return synod_watch_open(service->synod, service->path, &options, &service->watch);
}

static void
send_request(struct synod_service *service, struct registration_request *request)
{
	struct synod_result result = {0};

	monitor_refer(&service->monitor);
	result.error = registration_send(service, request, on_response);
	buffer_fini(&request->text);
	if (result.error == SYNOD_OK)
		return;
	monitor_unrefer(&service->monitor); /* the acting thread has another reference */
	registration_dispatch(service, (struct registration_event){ON_NOT_SENT, .result = &result});
}

static void
perform(struct synod_service *service, struct registration_actions *actions)
{
	if (actions->open_watch && open_watch(service) != SYNOD_OK)
		post(service, ON_WATCH_FAILED);
	if (actions->request.kind != RECORD_NO_REQUEST)
		send_request(service, &actions->request);
	if (actions->retry_timer_ms != 0)
		synod_hook_after(service->hook, actions->retry_timer_ms);
	if (actions->departure_timer_ms != 0)
		synod_hook_after(service->departure_hook, actions->departure_timer_ms);
	if (actions->finish) {
		registration_table_remove(service);
		close_watch(service);
		registration_stop_address_check(service);
		synod_hook_remove(service->departure_hook);
		synod_hook_remove(service->hook);
	}
}

static bool
has_actions(const struct registration_actions *actions)
{
	return actions->open_watch || actions->request.kind != RECORD_NO_REQUEST ||
	       actions->retry_timer_ms != 0 || actions->departure_timer_ms != 0 || actions->finish;
}

/* Under the monitor, as the acting thread.  Other threads may add actions meanwhile. */
static void
perform_all(struct synod_service *service)
{
	while (has_actions(&service->actions)) {
		struct registration_actions actions = service->actions;

		service->actions = (struct registration_actions){0};
		monitor_unlock(&service->monitor);
		perform(service, &actions);
		monitor_lock(&service->monitor);
	}
	if (service->state == SHELL_ACTING)
		service->state = SHELL_IDLE;
}

/* Leave the monitor, and pass results on.  One thread may deregister while another closes. */
static void
unlock_and_notify(struct synod_service *service)
{
	void (*on_ended)(void *context, int error) = NULL;
	int error = service->machine.delete_error;

	if (registration_has_ended(service)) {
		on_ended = service->on_ended;
		service->on_ended = NULL;
	}
	if (service->machine.register_error != REGISTRATION_UNDECIDED) {
		pthread_cond_broadcast(&service->monitor.changed);
		monitor_signal(&service->monitor);
	}
	monitor_unlock(&service->monitor);
	if (on_ended != NULL)
		on_ended(service->options.context, error);
}

/* Under the monitor, which the callback runs without. */
static void
report_status(struct synod_service *service)
{
	const struct registration_status report = service->machine.reported;

	if (service->options.on_status == NULL)
		return;
	registration_copy_message(service, report.error);
	monitor_unlock(&service->monitor);
	service->options.on_status(service->options.context, service, report.status, report.error);
	monitor_lock(&service->monitor);
}

void
registration_dispatch(struct synod_service *service, struct registration_event event)
{
	monitor_lock(&service->monitor);
	if (service->state != SHELL_DETACHED)
		event.session = synod_session_id(service->synod);
	event.now_ms = clock_now_ms(clock_real());
	while (registration_step(&service->machine, &event, &service->actions)) {
		report_status(service);
		event.kind = ON_CONTINUE;
	}
	if (service->state == SHELL_IDLE) {
		service->state = SHELL_ACTING;
		perform_all(service);
	}
	unlock_and_notify(service);
}

/* ---- closing the handle ---- */

static bool
has_handed_over(const void *context)
{
	const struct synod_service *service = context;

	return service->machine.goal != GOAL_HAND_OVER;
}

static bool
has_deleted(const void *context)
{
	const struct synod_service *service = context;

	return service->machine.state >= REGISTRATION_ENDED || registration_has_ended(service);
}

static void
on_close(void *context)
{
	struct synod_service *service = context, *each;
	bool has_failed;

	if (registration_may_wait()) {
		/* All handovers of the handle begin now, so that the waits overlap. */
		while ((each = registration_table_take(service->synod)) != NULL) {
			post(each, ON_CLOSING);
			registration_unrefer(each);
		}
		registration_wait(service, has_handed_over);
	}
	monitor_lock(&service->monitor);
	has_failed = service->machine.has_failed;
	monitor_unlock(&service->monitor);
	/* Otherwise the end of the session deletes the record at once, as in an orderly stop. */
	if (has_failed || handle_is_left_to_expire(service->synod)) {
		registration_dispatch(
			service,
			(struct registration_event){ON_DELETE, .timeout_ms = DELETE_AT_CLOSE_MS});
		if (registration_may_wait() && synod_session_remaining_ms(service->synod) > 0)
			registration_wait(service, has_deleted);
	}
	post(service, ON_CLOSED);
}

/* ---- attaching and detaching ---- */

static void
on_gone(void *context)
{
	struct synod_service *service = context, *successor;

	monitor_lock(&service->monitor);
	service->state = SHELL_DETACHED;
	successor = service->successor;
	unlock_and_notify(service);
	if (successor != NULL) {
		post(successor, ON_PREDECESSOR_FINISHED);
		registration_unrefer(successor);
	}
}

static void
on_free(void *context)
{
	registration_unrefer(context);
}

int
registration_add_hook(struct synod_service *service, struct synod_hook_options options,
                      struct synod_hook **hook)
{
	int error;

	options.context = service;
	monitor_refer(&service->monitor);
	error = synod_hook_add(service->synod, &options, hook);
	if (error != SYNOD_OK)
		monitor_unrefer(&service->monitor); /* the caller has another reference */
	return error;
}

/* SERVICE becomes responsible for the record, once no write of PREDECESSOR can create it. */
static void
inherit(struct synod_service *service, struct synod_service *predecessor)
{
	bool must_wait;

	post(service, ON_INHERIT);
	post(predecessor, ON_SUPERSEDE);
	monitor_refer(&service->monitor);
	monitor_lock(&predecessor->monitor);
	/* It may have to delete that record before it has found its own address. */
	memcpy(service->path, predecessor->path, sizeof service->path);
	must_wait = predecessor->machine.state != REGISTRATION_FINISHED;
	predecessor->successor = must_wait ? service : NULL;
	monitor_unlock(&predecessor->monitor);
	registration_unrefer(predecessor);
	if (!must_wait) {
		monitor_unrefer(&service->monitor);
		post(service, ON_PREDECESSOR_FINISHED);
	}
}

int
registration_attach(struct synod_service *service)
{
	const struct synod_hook_options departure = {.on_time = on_departure_timer,
	                                             .on_free = on_free};
	const struct synod_hook_options lifecycle = {
		.on_state = on_state,
		.on_time = on_retry_timer,
		.on_close = on_close,
		.on_gone = on_gone,
		.on_free = on_free,
	};
	struct synod_service *predecessor = NULL;
	int error = registration_add_hook(service, departure, &service->departure_hook);

	if (error == SYNOD_OK)
		error = registration_add_hook(service, lifecycle, &service->hook);
	if (error == SYNOD_OK && service->has_wildcard)
		error = registration_check_address(service);
	if (error == SYNOD_OK)
		error = registration_table_add(service, &predecessor);
	if (predecessor != NULL)
		inherit(service, predecessor);
	if (error == SYNOD_OK && !service->machine.record.lacks_address)
		error = open_watch(service);
	if (error == SYNOD_OK)
		error = registration_start_checks(service);
	post(service, error == SYNOD_OK ? ON_START : ON_DELETE);
	monitor_lock(&service->monitor);
	perform_all(service);
	monitor_unlock(&service->monitor);
	return error;
}
