/* Runs the checks of a registration, and moves their results into callbacks of the handle.  Their
 * hook stays until their threads have ended, so that closing the handle waits for them. */
#include <stdlib.h>
#include <string.h>

#include "client/discovery/health/check_run.h"
#include "client/discovery/register/shell.h"
#include "shared/base/clock.h"

#define STOP_POLL_MS 100

struct check_report {
	STAILQ_ENTRY(check_report) link;
	size_t check;
	enum synod_health health;
	char why[];
};

/* Runs on a check's thread.  Without memory the result counts, and only its report is lost. */
static void
on_result(void *context, size_t check, enum synod_health health, const char *why)
{
	struct synod_service *service = context;
	size_t size = strlen(why) + 1;
	struct check_report *report = malloc(sizeof *report + size);

	monitor_lock(&service->monitor);
	own_record_set_check(&service->machine.record, check, health, why,
	                     clock_wall_ms(clock_real()));
	if (report != NULL) {
		*report = (struct check_report){.check = check, .health = health};
		memcpy(report->why, why, size);
		STAILQ_INSERT_TAIL(&service->checks.reports, report, link);
	}
	monitor_unlock(&service->monitor);
	synod_hook_after(service->checks.hook, 0);
}

/* Under the monitor, which the callback runs without. */
static void
deliver_reports(struct synod_service *service)
{
	const struct synod_service_options *options = &service->options;
	struct check_report *report;

	while ((report = STAILQ_FIRST(&service->checks.reports)) != NULL) {
		STAILQ_REMOVE_HEAD(&service->checks.reports, link);
		if (options->on_check != NULL && service->machine.goal == GOAL_REGISTER) {
			monitor_unlock(&service->monitor);
			options->on_check(options->context, service, report->check, report->health,
			                  report->why);
			monitor_lock(&service->monitor);
		}
		free(report);
	}
}

/* The timer is set under the monitor, so that it cannot replace that of a later result. */
static void
on_time(void *context)
{
	struct synod_service *service = context;
	unsigned wait_ms;

	monitor_lock(&service->monitor);
	deliver_reports(service);
	wait_ms = own_record_review_checks(&service->machine.record, clock_now_ms(clock_real()));
	if (service->checks.state == CHECKS_STOPPED)
		synod_hook_remove(service->checks.hook);
	else if (service->checks.state == CHECKS_STOPPING)
		synod_hook_after(service->checks.hook, STOP_POLL_MS);
	else if (wait_ms > 0)
		synod_hook_after(service->checks.hook, wait_ms);
	monitor_unlock(&service->monitor);
	registration_dispatch(service, (struct registration_event){.kind = ON_CONTINUE});
}

/* on_gone() waits for this thread, so the hook's reference covers it. */
static void *
stop_in_background(void *context)
{
	struct synod_service *service = context;

	checks_stop(service->checks.threads);
	monitor_lock(&service->monitor);
	service->checks.state = CHECKS_STOPPED;
	pthread_cond_broadcast(&service->monitor.changed);
	monitor_unlock(&service->monitor);
	return NULL;
}

/* If no thread can be started, the checks run until the handle closes. */
void
registration_stop_checks(struct synod_service *service, bool may_wait)
{
	pthread_t thread;
	bool is_running;

	monitor_lock(&service->monitor);
	is_running = service->checks.state == CHECKS_RUNNING;
	if (is_running && may_wait) {
		service->checks.state = CHECKS_NONE;
	} else if (is_running &&
	           check_thread_start(&thread, true, stop_in_background, service) == 0) {
		service->checks.state = CHECKS_STOPPING;
		synod_hook_after(service->checks.hook, STOP_POLL_MS);
	}
	monitor_unlock(&service->monitor);
	if (is_running && may_wait) {
		checks_stop(service->checks.threads);
		synod_hook_remove(service->checks.hook);
	}
}

static void
on_close(void *context)
{
	registration_stop_checks(context, registration_may_wait());
}

static void
on_gone(void *context)
{
	struct synod_service *service = context;

	registration_stop_checks(service, false);
	monitor_lock(&service->monitor);
	while (service->checks.state == CHECKS_STOPPING)
		pthread_cond_wait(&service->monitor.changed, &service->monitor.mutex);
	monitor_unlock(&service->monitor);
}

static void
on_free(void *context)
{
	struct synod_service *service = context;
	struct check_report *report;

	while ((report = STAILQ_FIRST(&service->checks.reports)) != NULL) {
		STAILQ_REMOVE_HEAD(&service->checks.reports, link);
		free(report);
	}
	registration_unrefer(service);
}

int
registration_start_checks(struct synod_service *service)
{
	const struct synod_hook_options hook = {
		.on_time = on_time, .on_close = on_close, .on_gone = on_gone, .on_free = on_free};
	const struct synod_service_options *options = &service->options;
	bool is_leaving;
	int error;

	if (options->check_count == 0)
		return SYNOD_OK;
	STAILQ_INIT(&service->checks.reports);
	error = registration_add_hook(service, hook, &service->checks.hook);
	if (error == SYNOD_OK)
		error = checks_start(options->checks, options->check_count, on_result, service,
		                     &service->checks.threads);
	if (error != SYNOD_OK) {
		synod_hook_remove(service->checks.hook);
		return error;
	}
	monitor_lock(&service->monitor);
	service->checks.state = CHECKS_RUNNING;
	is_leaving = service->machine.goal != GOAL_REGISTER; /* a callback was faster */
	monitor_unlock(&service->monitor);
	if (is_leaving)
		registration_stop_checks(service, registration_may_wait());
	return SYNOD_OK;
}
