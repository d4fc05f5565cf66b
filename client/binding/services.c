/* Service administration on worker threads, and retries. */
#include "client/binding/services.h"

#include "client/binding/call.h"
#include "client/binding/encode.h"

static void
put_summary(struct buffer *out, const struct synod_service_summary *summary)
{
	binding_put_text(out, summary->name);
	binding_put_u64(out, summary->instances);
	for (enum synod_health health = SYNOD_PASSING; health <= SYNOD_DRAINING; health++)
		binding_put_u64(out, summary->health[health]);
	binding_put_u64(out, summary->suspects);
	binding_put_u64(out, summary->malformed);
	binding_put_bool(out, summary->brake_holds);
	binding_put_u32(out, summary->brake_percent);
}

static int
run_list(struct binding_work *work)
{
	struct synod_services *services;
	int error = synod_services(work->synod, work->timeout_ms, &services);

	if (error != SYNOD_OK)
		return error;
	binding_put_u32(&work->payload, (uint32_t)services->count);
	for (size_t i = 0; i < services->count; i++)
		put_summary(&work->payload, &services->services[i]);
	synod_services_free(services);
	return SYNOD_OK;
}

int
synod_binding_services(uint64_t id, uint64_t client, const char *trace, unsigned timeout_ms)
{
	return binding_job_start(id, client, trace, run_list,
	                         &(struct binding_work){.timeout_ms = timeout_ms});
}

static int
run_drain(struct binding_work *work)
{
	return synod_services_drain(work->synod, work->texts[0], work->texts[1]);
}

int
synod_binding_services_drain(uint64_t id, uint64_t client, const char *trace, const char *service,
                             const char *instance)
{
	return binding_job_start(id, client, trace, run_drain,
	                         &(struct binding_work){.texts = {service, instance}});
}

static int
run_remove(struct binding_work *work)
{
	return synod_services_remove(work->synod, work->texts[0], work->texts[1]);
}

int
synod_binding_services_remove(uint64_t id, uint64_t client, const char *trace, const char *service,
                              const char *instance)
{
	return binding_job_start(id, client, trace, run_remove,
	                         &(struct binding_work){.texts = {service, instance}});
}

static int
run_brake(struct binding_work *work)
{
	return synod_services_brake(work->synod, work->texts[0], (unsigned)work->numbers[0]);
}

int
synod_binding_services_brake(uint64_t id, uint64_t client, const char *trace, const char *service,
                             unsigned percent)
{
	return binding_job_start(id, client, trace, run_brake,
	                         &(struct binding_work){.texts = {service}, .numbers = {percent}});
}

/* ---- retries ---- */

void
synod_binding_retry_begin(struct synod_retry *retry, const struct synod_retry_options *options)
{
	synod_retry_begin(retry, options);
}

int64_t
synod_binding_retry_next(struct synod_retry *retry)
{
	unsigned delay_ms;

	return synod_retry_next(retry, &delay_ms) ? (int64_t)delay_ms : -1;
}

unsigned
synod_binding_retry_remaining_ms(const struct synod_retry *retry)
{
	return synod_retry_remaining_ms(retry);
}
