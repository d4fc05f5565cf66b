/* The calls of a registration: what each phase asks of the ensemble. */
#include "client/discovery/register/registration.h"

#include "client/own_address.h"

#define LOOK_MS 5000 /* who deregisters may have to wait for it */

/* The record becomes this session's. */
static struct synod_write_options
placing(const struct synod_call *call)
{
	return (struct synod_write_options){
		.call = *call, .want_stat = true, .kind = SYNOD_EPHEMERAL};
}

/* Only if it is the attempt's owner's, at its revision.  CONDITIONS live as long as OPTIONS. */
static void
demand_owner(struct synod_write_options *options, struct synod_condition conditions[2],
             const struct attempt *attempt)
{
	conditions[0] = (struct synod_condition){.kind = SYNOD_IF_OWNER, .number = attempt->owner};
	conditions[1] =
		(struct synod_condition){.kind = SYNOD_IF_MODIFIED, .number = attempt->modified};
	options->conditions = conditions;
	options->condition_count = attempt->modified != 0 ? 2 : 1;
}

static int
call_address(struct synod_service *service, const struct attempt *attempt,
             const struct synod_call *call)
{
	(void)attempt;
	return own_address_find(service->synod, service->accepts_ipv6, call);
}

static int
call_claim(struct synod_service *service, const struct attempt *attempt,
           const struct synod_call *call)
{
	const struct synod_write_options options = placing(call);

	return synod_put(service->synod, service->path, attempt->text.bytes, attempt->text.size,
	                 &options, NULL);
}

static int
call_look(struct synod_service *service, const struct attempt *attempt,
          const struct synod_call *call)
{
	struct synod_read_options options = {.call = *call};

	options.call.timeout_ms = attempt->is_first ? 0 : LOOK_MS;
	return synod_get(service->synod, service->path, &options, NULL);
}

static int
call_create(struct synod_service *service, const struct attempt *attempt,
            const struct synod_call *call)
{
	const struct synod_write_options options = placing(call);

	return synod_create(service->synod, service->path, attempt->text.bytes, attempt->text.size,
	                    &options, NULL);
}

static int
call_take(struct synod_service *service, const struct attempt *attempt,
          const struct synod_call *call)
{
	struct synod_write_options options = placing(call);
	struct synod_condition conditions[2];

	demand_owner(&options, conditions, attempt);
	return synod_put(service->synod, service->path, attempt->text.bytes, attempt->text.size,
	                 &options, NULL);
}

static int
call_parent(struct synod_service *service, const struct attempt *attempt,
            const struct synod_call *call)
{
	const struct synod_write_options options = {
		.call = *call,
		.make_parents = true,
		.kind = SYNOD_SERVICE,
		.brake_percent = service->options.brake_percent,
	};
	char path[SERVICE_PATH_SIZE];

	(void)attempt;
	record_path(path, service->service, NULL);
	return synod_create(service->synod, path, NULL, 0, &options, NULL);
}

static int
call_update(struct synod_service *service, const struct attempt *attempt,
            const struct synod_call *call)
{
	struct synod_write_options options = {.call = *call};
	struct synod_condition conditions[2];

	demand_owner(&options, conditions, attempt);
	return synod_set(service->synod, service->path, attempt->text.bytes, attempt->text.size,
	                 &options, NULL);
}

static int
call_leave(struct synod_service *service, const struct attempt *attempt,
           const struct synod_call *call)
{
	struct synod_write_options options = {.call = *call};
	struct synod_condition conditions[2];

	demand_owner(&options, conditions, attempt);
	return synod_delete(service->synod, service->path, &options, NULL);
}

static const struct {
	int (*call)(struct synod_service *service, const struct attempt *attempt,
	            const struct synod_call *call);
	bool writes;
} phases[] = {
	[PHASE_CLAIM] = {call_claim, true},    [PHASE_LOOK] = {call_look, false},
	[PHASE_CREATE] = {call_create, true},  [PHASE_TAKE] = {call_take, true},
	[PHASE_PARENT] = {call_parent, false}, [PHASE_HOLD] = {call_update, true},
	[PHASE_STANDBY] = {NULL, false},       [PHASE_ANNOUNCE] = {call_update, false},
	[PHASE_MARK] = {call_update, true},    [PHASE_LEAVE] = {call_leave, false},
	[PHASE_OVER] = {NULL, false},          [PHASE_ADDRESS] = {call_address, false},
};

bool
registration_writes(enum phase phase)
{
	return phases[phase].writes;
}

bool
registration_makes_record(enum phase phase)
{
	return phase == PHASE_CLAIM || phase == PHASE_CREATE || phase == PHASE_TAKE;
}

int
registration_call(struct synod_service *service, const struct attempt *attempt,
                  const struct synod_call *call)
{
	struct synod_cancel *cancel = synod_cancel_use(NULL); /* the service outlives the calls */
	int error = phases[attempt->phase].call(service, attempt, call);

	synod_cancel_use(cancel);
	return error;
}
