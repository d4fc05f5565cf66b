/* The public calls on instances whose checks the ensemble runs. */
#include <stdlib.h>
#include <string.h>

#include "client/discovery/instance/instance_update.h"
#include "client/internal/own_address.h"
#include "client/record/instance_error.h"
#include "client/record/record.h"
#include "shared/net/wildcard.h"

static const struct synod_update_options default_options;

static int
refuse(const struct synod_update_options *options, int error, const char *why)
{
	if (options != NULL)
		instance_copy_error(options->message, options->message_size, why);
	return error;
}

static struct instance_update_options
update_options(const struct synod_update_options *options, instance_edit *edit)
{
	if (options == NULL)
		options = &default_options;
	return (struct instance_update_options){
		.call = options->call,
		.edit = edit,
		.message = options->message,
		.message_size = options->message_size,
	};
}

/* ---- registration ---- */

/* A copy of the caller's registration. */
struct saved_registration {
	struct instance_registration registration;
	instance_admit *admit;
	struct buffer fields;
	struct synod_check_definition checks[INSTANCE_CHECKS_MAX];
	struct synod_check_definition *blocks[INSTANCE_CHECKS_MAX]; /* own the checks' strings */
};

static void
free_registration(void *context)
{
	struct saved_registration *saved = context;

	for (size_t i = 0; i < INSTANCE_CHECKS_MAX; i++)
		free(saved->blocks[i]);
	buffer_fini(&saved->fields);
	free(saved);
}

static int
save_checks(struct saved_registration *saved, const struct synod_registration *source, char *why)
{
	if (source->check_count > INSTANCE_CHECKS_MAX)
		return instance_error(why, SYNOD_LIMIT, "an instance can have at most %d checks",
		                      INSTANCE_CHECKS_MAX);
	if (source->check_count > 0 && source->checks == NULL)
		return instance_error(why, SYNOD_BAD_ARGUMENT, "checks: missing");
	for (size_t i = 0; i < source->check_count; i++) {
		int error = check_definition_validate(&source->checks[i], why);

		if (error != SYNOD_OK)
			return error;
		saved->blocks[i] = check_definition_copy(&source->checks[i]);
		if (saved->blocks[i] == NULL)
			return SYNOD_NO_MEMORY;
		saved->checks[i] = *saved->blocks[i];
	}
	return SYNOD_OK;
}

static int
save_registration(struct saved_registration *saved, const struct synod_registration *source,
                  const struct synod_instance *instance, char *why)
{
	struct record *record;
	int error = record_make(instance, &record, why);

	if (error != SYNOD_OK)
		return error;
	record_write(record, &saved->fields);
	record_release(record);
	saved->registration = (struct instance_registration){
		.fields = buffer_slice(&saved->fields),
		.checks = saved->checks,
		.check_count = source->check_count,
		.keep_other_checks = source->keep_other_checks,
		.lease = source->lease,
	};
	return saved->fields.failed ? SYNOD_NO_MEMORY : save_checks(saved, source, why);
}

static size_t
count_probes(const struct instance_record *record)
{
	size_t count = 0;

	for (size_t i = 0; i < record->check_count; i++)
		count += check_kind_is_probe(record->checks[i].kind);
	return count;
}

static int
edit_registration(void *context, struct instance_record *record, char *why)
{
	const struct saved_registration *saved = context;
	size_t before = count_probes(record);
	int error = instance_record_register(record, &saved->registration, why);

	if (error != SYNOD_OK || saved->admit == NULL || count_probes(record) <= before)
		return error;
	return saved->admit(count_probes(record) - before, why);
}

int
instance_register_from(struct synod *synod, const char *service,
                       const struct synod_registration *registration, const char *origin,
                       instance_admit *admit, const struct synod_update_options *options)
{
	struct instance_update_options update = update_options(options, edit_registration);
	char id[INSTANCE_ID_SIZE], why[INSTANCE_WHY_SIZE] = "";
	struct saved_registration *saved;
	struct synod_instance instance;
	int error;

	if (registration == NULL)
		return refuse(options, SYNOD_BAD_ARGUMENT, "the registration is NULL");
	if (!record_name_is_valid(service))
		return refuse(options, SYNOD_BAD_PATH,
		              "service: must be 1 to 63 characters from a-z A-Z 0-9 . _ -");
	instance = registration->instance;
	if (instance.id == NULL) {
		instance_default_id(instance.address != NULL ? instance.address : "", instance.port,
		                    id);
		instance.id = id;
	}
	saved = calloc(1, sizeof *saved);
	if (saved == NULL)
		return refuse(options, SYNOD_NO_MEMORY, "");
	error = save_registration(saved, registration, &instance, why);
	if (error != SYNOD_OK) {
		free_registration(saved);
		return refuse(options, error, why);
	}
	saved->admit = admit;
	update.edit_context = saved;
	update.free_context = free_registration;
	update.origin = origin;
	update.brake_percent = registration->brake_percent;
	return instance_update(synod, service, instance.id, &update);
}

/* ---- registration with a wildcard address ---- */

/* An asynchronous registration while its address is being found. */
struct deferred {
	struct saved_registration saved; /* first, for free_registration(); it has the checks */
	struct synod *synod;
	char service[RECORD_NAME_MAX + 1];
	struct synod_registration registration;
	struct record *record; /* owns the strings of the instance */
	struct synod_call call;
};

static void
free_deferred(struct deferred *deferred)
{
	record_release(deferred->record);
	free_registration(deferred);
}

static void
on_address(void *context, const struct synod_result *found)
{
	struct deferred *deferred = context;
	char why[INSTANCE_WHY_SIZE] = "";
	const struct synod_update_options options = {
		.call = deferred->call, .message = why, .message_size = sizeof why};
	struct synod_result failure = {
		.error = found->error, .message = found->message, .failed_index = -1};

	if (found->error == SYNOD_OK) {
		deferred->registration.instance.address = found->node.path;
		failure.error =
			instance_register_from(deferred->synod, deferred->service,
		                               &deferred->registration, NULL, NULL, &options);
		failure.message = why[0] != '\0' ? why : NULL;
	}
	free_deferred(deferred);
	synod_cancel_use(NULL);
	if (failure.error != SYNOD_OK)
		options.call.done(options.call.context, &failure);
}

static int
defer(struct synod *synod, const char *service, const struct synod_registration *source,
      const struct synod_call *call, char *why)
{
	struct deferred *deferred = malloc(sizeof *deferred);
	struct synod_instance instance = source->instance;
	int error;

	if (deferred == NULL)
		return SYNOD_NO_MEMORY;
	*deferred = (struct deferred){.synod = synod, .registration = *source, .call = *call};
	stpcpy(deferred->service, service);
	instance.address = OWN_ADDRESS_PENDING;
	instance.id = instance.id != NULL ? instance.id : OWN_ADDRESS_PENDING;
	error = record_make(&instance, &deferred->record, why);
	if (error == SYNOD_OK)
		error = save_checks(&deferred->saved, source, why);
	if (error == SYNOD_OK) {
		deferred->registration.checks = deferred->saved.checks;
		deferred->registration.instance = deferred->record->instance;
		if (source->instance.id == NULL)
			deferred->registration.instance.id = NULL;
		error = own_address_find(
			synod, wildcard_accepts_ipv6(source->instance.address),
			&(struct synod_call){on_address, deferred, call->timeout_ms});
	}
	if (error != SYNOD_OK)
		free_deferred(deferred);
	return error;
}

int
synod_instance_register(struct synod *synod, const char *service,
                        const struct synod_registration *registration,
                        const struct synod_update_options *options)
{
	const struct synod_call *call = options != NULL ? &options->call : &default_options.call;
	char own[OWN_ADDRESS_SIZE], why[INSTANCE_WHY_SIZE] = "";
	struct synod_registration replaced;
	int error;

	if (registration == NULL || !record_name_is_valid(service) ||
	    !address_is_wildcard(registration->instance.address))
		return instance_register_from(synod, service, registration, NULL, NULL, options);
	if (call->done != NULL) {
		error = defer(synod, service, registration, call, why);
		return error != SYNOD_OK ? refuse(options, error, why) : SYNOD_OK;
	}
	replaced = *registration;
	error = own_address_replace(synod, call->timeout_ms, &replaced.instance.address, own, why,
	                            sizeof why);
	if (error != SYNOD_OK)
		return refuse(options, error, why);
	return instance_register_from(synod, service, &replaced, NULL, NULL, options);
}

/* ---- changes of a registered instance ---- */

/* The arguments of a report or a drain, in one block. */
struct saved_change {
	enum synod_health status;
	const char *check, *text; /* may be NULL */
	char bytes[];
};

static int
change_instance(struct synod *synod, const char *service, const char *id, instance_edit *edit,
                const struct saved_change *source, const struct synod_update_options *options)
{
	struct instance_update_options update = update_options(options, edit);
	size_t check_size = source->check != NULL ? strlen(source->check) + 1 : 0;
	size_t text_size = source->text != NULL ? strlen(source->text) + 1 : 0;
	struct saved_change *saved = calloc(1, sizeof *saved + check_size + text_size);

	if (saved == NULL)
		return refuse(options, SYNOD_NO_MEMORY, "");
	saved->status = source->status;
	if (source->check != NULL)
		saved->check = memcpy(saved->bytes, source->check, check_size);
	if (source->text != NULL)
		saved->text = memcpy(saved->bytes + check_size, source->text, text_size);
	update.edit_context = saved;
	update.free_context = free;
	return instance_update(synod, service, id, &update);
}

static int
edit_report(void *context, struct instance_record *record, char *why)
{
	const struct saved_change *saved = context;

	return instance_record_report(record, saved->check, saved->status, saved->text, why);
}

int
synod_instance_report(struct synod *synod, const char *service, const char *id, const char *check,
                      enum synod_health status, const char *output,
                      const struct synod_update_options *options)
{
	const struct saved_change report = {.status = status, .check = check, .text = output};

	return change_instance(synod, service, id, edit_report, &report, options);
}

static int
edit_drain(void *context, struct instance_record *record, char *why)
{
	const struct saved_change *saved = context;

	return instance_record_drain(record, saved->text, why);
}

int
synod_instance_drain(struct synod *synod, const char *service, const char *id, const char *reason,
                     const struct synod_update_options *options)
{
	const struct saved_change drain = {.text = reason};

	return change_instance(synod, service, id, edit_drain, &drain, options);
}

static int
edit_undrain(void *context, struct instance_record *record, char *why)
{
	(void)context;
	return instance_record_undrain(record, why);
}

int
synod_instance_undrain(struct synod *synod, const char *service, const char *id,
                       const struct synod_update_options *options)
{
	const struct instance_update_options update = update_options(options, edit_undrain);

	return instance_update(synod, service, id, &update);
}

static int
edit_deregistration(void *context, struct instance_record *record, char *why)
{
	(void)context;
	return instance_record_deregister(record, why);
}

int
synod_instance_deregister(struct synod *synod, const char *service, const char *id,
                          const struct synod_update_options *options)
{
	const struct instance_update_options update = update_options(options, edit_deregistration);

	return instance_update(synod, service, id, &update);
}
