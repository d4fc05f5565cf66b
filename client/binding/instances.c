/* Encodes instances, and updates those that the ensemble checks. */
#include "client/binding/instances.h"

#include "client/binding/call.h"
#include "client/binding/encode.h"

/* ---- encoding ---- */

static void
put_check(struct buffer *out, const struct synod_check_result *check)
{
	binding_put_u32(out, check->kind);
	binding_put_u32(out, check->status);
	binding_put_u32(out, check->source);
	binding_put_bool(out, check->is_protected);
	binding_put_u64(out, check->since_ms);
	binding_put_text(out, check->id);
	binding_put_text(out, check->name);
	binding_put_text(out, check->notes);
	binding_put_text(out, check->output);
}

static void
put_numbers(struct buffer *out, const struct synod_instance *instance)
{
	binding_put_u32(out, instance->port);
	binding_put_u32(out, instance->health);
	binding_put_u32(out, instance->weight);
	binding_put_u32(out, (uint32_t)instance->tag_count);
	binding_put_u32(out, (uint32_t)instance->metadata_count);
	binding_put_u32(out, (uint32_t)instance->check_count);
	binding_put_bool(out, instance->is_suspect);
	binding_put_u64(out, instance->owner);
	binding_put_u64(out, instance->created);
	binding_put_u64(out, instance->modified);
}

void
binding_put_instance(struct buffer *out, const struct synod_instance *instance)
{
	put_numbers(out, instance);
	binding_put_text(out, instance->id);
	binding_put_text(out, instance->address);
	binding_put_text(out, instance->zone);
	binding_put_text(out, instance->version);
	binding_put_text(out, instance->maintenance);
	for (size_t i = 0; i < instance->tag_count; i++)
		binding_put_text(out, instance->tags[i]);
	for (size_t i = 0; i < instance->metadata_count; i++) {
		binding_put_text(out, instance->metadata[i].name);
		binding_put_text(out, instance->metadata[i].value);
	}
	for (size_t i = 0; i < instance->check_count; i++)
		put_check(out, &instance->checks[i]);
}

/* ---- updates ---- */

struct update {
	struct synod_update_options options;
	struct binding_call *call;
	struct synod *synod;
	char message[512];
};

static void
put_nothing(struct buffer *out, const struct synod_result *result)
{
	(void)out;
	(void)result;
}

static int
begin(struct update *update, uint64_t id, uint64_t client, const char *trace, unsigned timeout_ms)
{
	int error;

	*update = (struct update){.options = {.call.timeout_ms = timeout_ms,
	                                      .message = update->message,
	                                      .message_size = sizeof update->message}};
	error = binding_call_begin(id, client, trace, &update->options.call, &update->call);
	if (error != SYNOD_OK)
		return error;
	update->call->encode = put_nothing;
	update->synod = update->call->object.synod;
	return SYNOD_OK;
}

static int
end(struct update *update, int error)
{
	if (error != SYNOD_OK && update->message[0] != '\0')
		binding_finish(&update->call->object, error, update->message, NULL);
	return binding_call_end(update->call, error);
}

int
synod_binding_instance_register(uint64_t id, uint64_t client, const char *trace,
                                unsigned timeout_ms, const char *service,
                                const struct synod_registration *registration)
{
	struct update update;
	int error = begin(&update, id, client, trace, timeout_ms);

	if (error != SYNOD_OK)
		return error;
	error = synod_instance_register(update.synod, service, registration, &update.options);
	return end(&update, error);
}

int
synod_binding_instance_deregister(uint64_t id, uint64_t client, const char *trace,
                                  unsigned timeout_ms, const char *service, const char *instance)
{
	struct update update;
	int error = begin(&update, id, client, trace, timeout_ms);

	if (error != SYNOD_OK)
		return error;
	error = synod_instance_deregister(update.synod, service, instance, &update.options);
	return end(&update, error);
}

int
synod_binding_instance_report(uint64_t id, uint64_t client, const char *trace, unsigned timeout_ms,
                              const char *service, const char *instance, const char *check,
                              unsigned status, const char *output)
{
	struct update update;
	int error = begin(&update, id, client, trace, timeout_ms);

	if (error != SYNOD_OK)
		return error;
	error = synod_instance_report(update.synod, service, instance, check,
	                              (enum synod_health)status, output, &update.options);
	return end(&update, error);
}

int
synod_binding_instance_drain(uint64_t id, uint64_t client, const char *trace, unsigned timeout_ms,
                             const char *service, const char *instance, const char *reason)
{
	struct update update;
	int error = begin(&update, id, client, trace, timeout_ms);

	if (error != SYNOD_OK)
		return error;
	error = synod_instance_drain(update.synod, service, instance, reason, &update.options);
	return end(&update, error);
}

int
synod_binding_instance_undrain(uint64_t id, uint64_t client, const char *trace, unsigned timeout_ms,
                               const char *service, const char *instance)
{
	struct update update;
	int error = begin(&update, id, client, trace, timeout_ms);

	if (error != SYNOD_OK)
		return error;
	error = synod_instance_undrain(update.synod, service, instance, &update.options);
	return end(&update, error);
}
