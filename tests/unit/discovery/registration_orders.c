/*
 * Three programs register one instance, through seeded random orders of responses, events,
 * timeouts, expiries, cancellations and closes.  REGISTRATION_SEEDS sets the number of runs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdlib.h>

#include "client/discovery/register/registration_async.h"
#include "tests/support/random.h"
#include "tests/unit/discovery/record_model.h"

#define STEPS          200
#define ROUNDS_MAX     200 /* until nothing happens any more */
#define WAITS_MAX      100000
#define OPERATOR_DRAIN "\"maintenance\":\"operator\""

/* One registration, as its program sees it. */
struct program {
	struct synod *synod;
	struct synod_service *service;
	unsigned port, weight;
	bool is_blocking, has_registered, has_left;
	enum synod_service_status status;
	int error;
	unsigned ends_due, frees_due; /* callbacks */
};

static struct {
	struct random random;
	struct program programs[STEPS];
	unsigned program_count, waits;
	struct program *latest[MODEL_HANDLES];
	struct synod_cancel *cancel; /* of the blocking call that is running */
} run;

static unsigned reports[SYNOD_SERVICE_FORKED]; /* by status, in all runs */

static unsigned
below(unsigned bound)
{
	return (unsigned)random_below(&run.random, bound);
}

static struct program *
program_of(const struct synod *synod)
{
	struct program *program = run.latest[synod - model.handles];

	return program != NULL && !program->has_left ? program : NULL;
}

static unsigned
number_in(const char *text, const char *name)
{
	return (unsigned)strtoul(strstr(text, name) + strlen(name) + strlen("\":"), NULL, 10);
}

/* ---- what must hold ---- */

static void
on_model_write(struct synod *synod, const struct model_request *request)
{
	const struct program *program = program_of(synod);
	bool is_own_write = model_owns(synod) && strstr(stored()->text, "undrained_state") != NULL;

	if (request->op == SYNOD_OP_DELETE)
		EXPECT(model_owns(synod));
	if (program == NULL || !program->has_registered || !stored()->exists ||
	    request->op == SYNOD_OP_DELETE)
		return;
	/* Only a new registration displaces another port, or ends an operator's drain. */
	EXPECT(stored()->owner == 0 || number_in(stored()->text, "port") == program->port);
	if (strstr(stored()->text, OPERATOR_DRAIN) != NULL &&
	    strstr(request->text, "leaving") == NULL && !is_own_write)
		EXPECT(strstr(request->text, "\"state\":\"draining\"") != NULL);
}

/* Once the handle knows of a loss, the status does too. */
static void
check_status(struct synod *synod)
{
	const struct program *program = program_of(synod);

	if (program == NULL || synod_service_status(program->service) != SYNOD_SERVICE_REGISTERED)
		return;
	EXPECT(synod->session != 0);
	for (const struct synod_watch *watch = synod->watches; watch < synod->watches + MODEL_SLOTS;
	     watch++) {
		if (watch->state == WATCH_RUNNING && watch->options.context == program->service &&
		    watch->revision == model.revision)
			EXPECT(model_owns(synod) || synod->has_expired);
	}
}

static void
check_at_rest(struct synod *synod)
{
	const struct program *program = program_of(synod);
	enum synod_service_status status;

	if (program == NULL) {
		EXPECT(!model_owns(synod));
		for (unsigned i = 0; i < MODEL_SLOTS; i++)
			EXPECT(synod->hooks[i].state == HOOK_UNUSED &&
			       synod->watches[i].state == WATCH_UNUSED);
		return;
	}
	status = synod_service_status(program->service);
	EXPECT(status != SYNOD_SERVICE_PENDING);
	EXPECT(program->is_blocking || (program->status == status && program->error == SYNOD_OK));
	if (status == SYNOD_SERVICE_STANDBY || status == SYNOD_SERVICE_DRAINED)
		EXPECT(stored()->exists && stored()->owner != 0);
	if (!model_owns(synod)) {
		EXPECT(status != SYNOD_SERVICE_REGISTERED);
		return;
	}
	EXPECT(status == SYNOD_SERVICE_REGISTERED || status == SYNOD_SERVICE_DRAINED);
	EXPECT(status == SYNOD_SERVICE_DRAINED || strstr(stored()->text, OPERATOR_DRAIN) == NULL);
	EXPECT(number_in(stored()->text, "weight") == program->weight);
}

/* ---- the programs ---- */

static void
on_ended(void *context, int error)
{
	struct program *program = context;
	struct synod *synod = program->synod;

	EXPECT(program->ends_due-- == 1);
	if (error == SYNOD_OK && run.latest[synod - model.handles] == program)
		EXPECT(!model_owns(synod));
}

static void
on_freed(void *context)
{
	struct program *program = context;

	EXPECT(program->frees_due-- == 1 && program->ends_due == 0);
}

static void
deregister(struct program *program)
{
	unsigned drain_ms = below(2), timeout_ms = below(2);

	program->has_left = true;
	program->ends_due = 1;
	if (program->is_blocking) {
		on_ended(program, synod_service_close(program->service, drain_ms, timeout_ms));
	} else {
		registration_end(program->service, drain_ms, on_ended);
		registration_unrefer(program->service);
	}
}

static void
on_status(void *context, UNUSED struct synod_service *service, enum synod_service_status status,
          int error)
{
	struct program *program = context;

	EXPECT(model.is_in_callback && !program->has_left);
	EXPECT(status != program->status || error != program->error);
	EXPECT(program->status != SYNOD_SERVICE_REMOVED);
	program->status = status;
	program->error = error;
	program->has_registered |= status != SYNOD_SERVICE_PENDING;
	reports[status]++;
	if (below(16) == 0)
		deregister(program);
}

static void
start(struct synod *synod)
{
	struct program *program = &run.programs[run.program_count++];
	struct synod_service_options options = {.instance.id = "one", .context = program};
	int error;

	*program = (struct program){synod, .weight = 100, .is_blocking = below(4) == 0};
	options.instance.port = program->port = below(8) == 0 ? 81 : 80;
	options.instance.address = below(8) == 0 ? "0.0.0.0" : "10.0.0.7";
	options.shared = below(2);
	run.latest[synod - model.handles] = program;
	if (program->is_blocking) {
		error = synod_service_register(synod, "web", &options, &program->service);
		program->has_registered = error == SYNOD_OK;
	} else {
		options.on_status = on_status;
		program->frees_due = 1;
		error = registration_start(synod, "web", &options, on_freed, &program->service);
	}
	program->has_left = error != SYNOD_OK;
}

static void
close_handle(struct synod *synod)
{
	struct program *program;

	synod->is_left_to_expire = below(4) == 0;
	model.is_in_callback = below(4) == 0;
	model_close(synod);
	program = program_of(synod);
	if (program == NULL)
		return;
	program->has_left = true;
	if (!program->is_blocking)
		registration_unrefer(program->service);
}

static void
act(struct synod *synod)
{
	struct program *program = program_of(synod);
	unsigned choice = below(12);

	assert_int_equal(synod_cancel_new(&run.cancel), SYNOD_OK);
	synod_cancel_use(run.cancel);
	if (choice == 0)
		close_handle(synod);
	else if (program == NULL)
		start(synod);
	else if (choice < 4)
		deregister(program);
	else if (choice < 8)
		synod_service_set_weight(program->service, ++program->weight);
	else
		synod_service_set_health(program->service, below(SYNOD_DRAINING + 1));
	synod_cancel_use(NULL);
	synod_cancel_free(run.cancel);
	run.cancel = NULL;
}

/* ---- their surroundings ---- */

/* Drain the instance, or end its drain. */
static void
toggle_drain(void)
{
	const char *old = stored()->text, *sharing = strstr(old, ",\"sharing\"");
	bool is_drained = strstr(old, OPERATOR_DRAIN) != NULL;
	char text[MODEL_TEXT];

	if (!stored()->exists || (!is_drained && strstr(old, "draining") != NULL))
		return;
	snprintf(text, sizeof text, "{\"address\":\"10.0.0.7\",\"port\":%u,\"weight\":%u%s%.*s}",
	         number_in(old, "port"), number_in(old, "weight"),
	         is_drained ? "" : ",\"state\":\"draining\"," OPERATOR_DRAIN,
	         sharing != NULL ? (int)strcspn(sharing, "}") + 1 : 0,
	         sharing != NULL ? sharing : "");
	model_store(stored()->owner, text, SYNOD_CAUSE_REQUEST);
}

static void
disturb(struct synod *synod)
{
	switch (below(12)) {
	case 0: model_expire(synod); break;
	case 1: model_execute(synod, below(2) == 0 ? SYNOD_QUOTA : SYNOD_DENIED); break;
	case 2: synod->refusal = SYNOD_BUSY; break;
	case 3: model_end_watch(&synod->watches[below(2)]); break;
	case 4: synod->watches[below(2)].revision = 0; break; /* its history was compacted */
	case 5: toggle_drain(); break;
	case 6:
		if (stored()->exists)
			model_store(stored()->owner, NULL,
			            stored()->owner != 0 ? SYNOD_CAUSE_REQUEST
			                                 : SYNOD_CAUSE_EXPIRED);
		model.has_service &= below(2) == 0;
		break;
	case 7:
		if (run.cancel != NULL)
			synod_cancel(run.cancel);
		break;
	default: model_time_out(synod, below(2) == 0);
	}
}

#define PROGRESS_KINDS 5

/* Let one thing of this KIND happen, and return false if there is none. */
static bool
progress(struct synod *synod, unsigned kind)
{
	if (kind == 0)
		return model_execute(synod, SYNOD_OK);
	if (kind == 1)
		return model_respond(synod);
	if (kind == 2)
		return model_notice_expiry(synod);
	for (unsigned i = 0, shuffle = below(8); i < MODEL_SLOTS; i++) {
		if (kind == 3 ? model_deliver_event(&synod->watches[i ^ shuffle])
		              : model_run_hook(synod, &synod->hooks[i ^ shuffle]))
			return true;
	}
	return false;
}

static void
on_model_wait(void)
{
	struct synod *synod = &model.handles[below(MODEL_HANDLES)];

	EXPECT(run.waits++ < WAITS_MAX && !model.is_in_callback);
	model.is_in_callback = true;
	if (below(4 << model.seed % 3) == 0)
		disturb(synod);
	else
		progress(synod, below(PROGRESS_KINDS));
	model.is_in_callback = false;
}

static void
come_to_rest(void)
{
	model.is_in_callback = true;
	for (unsigned round = 0, count = 1; count > 0; round++) {
		EXPECT(round < ROUNDS_MAX);
		count = 0;
		for (unsigned i = 0; i < MODEL_HANDLES * PROGRESS_KINDS; i++)
			count += progress(&model.handles[i % MODEL_HANDLES], i / MODEL_HANDLES);
	}
	model.is_in_callback = false;
	for (unsigned i = 0; i < MODEL_HANDLES; i++)
		check_at_rest(&model.handles[i]);
}

static void
run_seed(unsigned seed)
{
	memset(&model, 0, sizeof model);
	memset(&run, 0, sizeof run);
	model.seed = seed;
	model.revision = 1;
	run.random = random_for(seed, 0);
	for (unsigned step = 1; step <= STEPS; step++) {
		if (below(6) == 0)
			act(&model.handles[below(MODEL_HANDLES)]);
		for (unsigned count = below(6); count > 0; count--)
			on_model_wait();
		for (unsigned i = 0; i < MODEL_HANDLES; i++)
			check_status(&model.handles[i]);
		if (step % 40 == 0)
			come_to_rest();
	}
	for (unsigned i = 0; i < MODEL_HANDLES; i++)
		close_handle(&model.handles[i]);
	for (unsigned i = 0; i < run.program_count; i++)
		EXPECT(run.programs[i].ends_due == 0 && run.programs[i].frees_due == 0);
}

static void
registrations_are_correct_in_any_order_of_events(UNUSED void **state)
{
	const char *setting = getenv("REGISTRATION_SEEDS");
	unsigned long count = setting != NULL ? strtoul(setting, NULL, 10) : 1000;

	for (unsigned seed = 1; seed <= count; seed++)
		run_seed(seed);
	for (unsigned status = 0; status < SYNOD_SERVICE_FORKED; status++)
		assert_true(reports[status] > 0 || status == SYNOD_SERVICE_REFUSED);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(registrations_are_correct_in_any_order_of_events),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
