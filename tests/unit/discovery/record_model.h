/*
 * A model of the library and of an ensemble that stores one record, for registration_orders.c.
 *
 * It replaces the library's functions, and nothing happens until the test calls a model_ function.
 * Like the real ones, it executes a handle's requests in order, may execute a write after its
 * timeout, and delivers a change before any response that reflects it.
 */
#ifndef TESTS_UNIT_DISCOVERY_RECORD_MODEL_H
#define TESTS_UNIT_DISCOVERY_RECORD_MODEL_H

#include <stdio.h>
#include <string.h>

#include "client/discovery/register/address_check.h"
#include "client/internal/local.h"
#include "client/internal/own_address.h"
#include "client/internal/recipe_support.h"

#define MODEL_HANDLES     3
#define MODEL_SLOTS       32 /* of each kind, in a handle */
#define MODEL_HISTORY     1024
#define MODEL_TEXT        256

#define EXPECT(condition) model_expect(condition, #condition)

/* The record at the revision that is its index in the history. */
struct version {
	bool exists;
	uint64_t owner; /* of a deletion: the former one */
	uint64_t version;
	unsigned cause;
	char text[MODEL_TEXT];
};

struct model_request {
	enum synod_op op;       /* STAT stands for the search for an address */
	struct synod_call call; /* `done` is NULL after a timeout */
	bool is_for_service, is_transaction;
	size_t condition_count;
	struct synod_condition conditions[2];
	char text[MODEL_TEXT];
	struct synod_result result;
};

struct synod_hook {
	enum {
		HOOK_UNUSED,
		HOOK_IDLE,
		HOOK_TIMED,
		HOOK_REMOVED
	} state;
	struct synod_hook_options options;
};

struct synod_watch {
	enum {
		WATCH_UNUSED,
		WATCH_RUNNING,
		WATCH_OVER
	} state;
	struct synod_watch_options options;
	uint64_t revision; /* 0: the state comes next */
};

struct synod {
	uint64_t session;
	bool has_expired; /* and the handle has not noticed */
	bool is_closing, is_left_to_expire, has_left_record;
	int refusal; /* of the next request or watch */
	struct model_request requests[MODEL_SLOTS];
	unsigned request_count, executed_count;
	struct synod_hook hooks[MODEL_SLOTS];
	struct synod_watch watches[MODEL_SLOTS];
};

static struct {
	unsigned seed;
	struct synod handles[MODEL_HANDLES];
	bool is_in_callback, has_service;
	uint64_t last_session, revision;
} model;

static struct version history[MODEL_HISTORY];

/* The test defines these: a write is about to succeed; a blocking call waits. */
static void on_model_write(struct synod *synod, const struct model_request *request);
static void on_model_wait(void);

static void
model_expect(bool holds, const char *condition)
{
	if (!holds)
		fail_msg("seed %u: %s", model.seed, condition);
}

/* ---- the library ---- */

static int
take_refusal(struct synod *synod)
{
	int error = synod->refusal;

	synod->refusal = SYNOD_OK;
	return error;
}

static int
enqueue(struct synod *synod, enum synod_op op, const void *data, size_t size,
        const struct synod_write_options *options)
{
	struct model_request *request = &synod->requests[synod->request_count];

	EXPECT(synod->request_count < MODEL_SLOTS && size < MODEL_TEXT);
	if (synod->refusal != SYNOD_OK)
		return take_refusal(synod);
	synod->request_count++;
	*request = (struct model_request){op, options->call,
	                                  .is_for_service = options->kind == SYNOD_SERVICE,
	                                  .condition_count = options->condition_count};
	for (size_t i = 0; i < options->condition_count; i++)
		request->conditions[i] = options->conditions[i];
	if (data != NULL)
		memcpy(request->text, data, size);
	return SYNOD_OK;
}

#define UNUSED __attribute__((unused))

#define MODEL_WRITE(function, op)                                                                  \
	int function(struct synod *synod, UNUSED const char *path, const void *data, size_t size,  \
	             const struct synod_write_options *options,                                    \
	             UNUSED struct synod_result **result)                                          \
	{                                                                                          \
		return enqueue(synod, op, data, size, options);                                    \
	}

MODEL_WRITE(synod_put, SYNOD_OP_PUT)
MODEL_WRITE(synod_create, SYNOD_OP_CREATE)
MODEL_WRITE(synod_set, SYNOD_OP_SET)

int
synod_delete(struct synod *synod, UNUSED const char *path,
             const struct synod_write_options *options, UNUSED struct synod_result **result)
{
	return enqueue(synod, SYNOD_OP_DELETE, NULL, 0, options);
}

int
synod_get(struct synod *synod, UNUSED const char *path, const struct synod_read_options *options,
          UNUSED struct synod_result **result)
{
	return enqueue(synod, SYNOD_OP_GET, NULL, 0,
	               &(struct synod_write_options){.call = options->call});
}

int
synod_txn(struct synod *synod, const struct synod_transaction *transaction,
          UNUSED const struct synod_write_options *options, UNUSED struct synod_result **result)
{
	const struct synod_operation *record = transaction->then_operations;
	int error = enqueue(synod, record->op, record->data, record->size, record->write);

	if (error == SYNOD_OK)
		synod->requests[synod->request_count - 1].is_transaction = true;
	return error;
}

bool
own_address_now(UNUSED struct synod *synod, UNUSED bool accepts_ipv6,
                UNUSED char own[OWN_ADDRESS_SIZE])
{
	return false;
}

int
own_address_find(struct synod *synod, UNUSED bool accepts_ipv6, const struct synod_call *call)
{
	return enqueue(synod, SYNOD_OP_STAT, NULL, 0, &(struct synod_write_options){.call = *call});
}

int
synod_watch_open(struct synod *synod, UNUSED const char *path,
                 const struct synod_watch_options *options, struct synod_watch **watch)
{
	if (synod->refusal != SYNOD_OK)
		return take_refusal(synod);
	for (*watch = synod->watches; (*watch)->state != WATCH_UNUSED; ++*watch)
		EXPECT(*watch + 1 < synod->watches + MODEL_SLOTS);
	**watch = (struct synod_watch){WATCH_RUNNING, .options = *options};
	return SYNOD_OK;
}

void
synod_watch_close(struct synod_watch *watch)
{
	if (watch == NULL)
		return;
	EXPECT(watch->state != WATCH_UNUSED);
	watch->state = WATCH_UNUSED;
}

int
synod_hook_add(struct synod *synod, const struct synod_hook_options *options,
               struct synod_hook **hook)
{
	for (*hook = synod->hooks; (*hook)->state != HOOK_UNUSED; ++*hook)
		EXPECT(*hook + 1 < synod->hooks + MODEL_SLOTS);
	**hook = (struct synod_hook){HOOK_IDLE, *options};
	return SYNOD_OK;
}

static bool
is_active(const struct synod_hook *hook)
{
	return hook->state == HOOK_IDLE || hook->state == HOOK_TIMED;
}

void
synod_hook_after(struct synod_hook *hook, UNUSED unsigned delay_ms)
{
	EXPECT(is_active(hook));
	hook->state = HOOK_TIMED;
}

void
synod_hook_remove(struct synod_hook *hook)
{
	if (hook == NULL)
		return;
	EXPECT(is_active(hook));
	hook->state = HOOK_REMOVED;
}

/* clang-format off */
bool synod_in_callback(void) { return model.is_in_callback; }
int synod_enter(UNUSED struct synod *synod) { return SYNOD_OK; }
void synod_leave(UNUSED struct synod *synod) {}
uint64_t synod_session_id(struct synod *synod) { return synod->session; }
unsigned synod_session_remaining_ms(struct synod *synod) { return synod->session != 0 ? 9000 : 0; }
bool handle_is_left_to_expire(struct synod *synod) { return synod->is_left_to_expire; }
void handle_leave_record(struct synod *synod) { synod->has_left_record = true; }
bool handle_has_left_record(struct synod *synod) { return synod->has_left_record; }
int synod_fd(UNUSED struct synod *synod) { return HANDLE_FD_LOCAL; }
int synod_dispatch(UNUSED struct synod *synod) { return SYNOD_OK; }
uint64_t handle_turns(UNUSED struct synod *synod) { return 0; }
void handle_await_work(UNUSED struct synod *synod, UNUSED uint64_t turns) { on_model_wait(); }
void handle_expect_write(UNUSED struct synod *synod) {}
void handle_interrupt(UNUSED struct synod *synod) {}
/* The real check asks the kernel, on a timer that never comes to rest. */
int registration_check_address(UNUSED struct synod_service *service) { return SYNOD_OK; }
void registration_stop_address_check(UNUSED struct synod_service *service) {}
/* clang-format on */

/* ---- the ensemble ---- */

static const struct version *
stored(void)
{
	return &history[model.revision];
}

static bool
model_owns(const struct synod *synod)
{
	return stored()->exists && stored()->owner != 0 && stored()->owner == synod->session;
}

/* Write the record, or delete it if TEXT is NULL. */
static void
model_store(uint64_t owner, const char *text, unsigned cause)
{
	struct version next = {text != NULL, owner, stored()->exists ? stored()->version + 1 : 0,
	                       cause, ""};

	EXPECT(model.revision + 1 < MODEL_HISTORY);
	if (text != NULL)
		snprintf(next.text, sizeof next.text, "%s", text);
	history[++model.revision] = next;
}

static struct synod_node
stored_node(void)
{
	return (struct synod_node){
		.path = "10.0.0.7", /* for the search for an address */
		.data = stored()->text,
		.size = strlen(stored()->text),
		.stat = {.owner = stored()->owner,
	                 .modified = model.revision,
	                 .version = stored()->version,
	                 .kind = stored()->owner != 0 ? SYNOD_EPHEMERAL : SYNOD_SUSPECT},
	};
}

static int
apply(struct synod *synod, const struct model_request *request)
{
	bool can_create = request->op == SYNOD_OP_PUT || request->op == SYNOD_OP_CREATE;

	model.has_service |= request->is_for_service || request->is_transaction;
	if (request->op == SYNOD_OP_STAT || request->is_for_service)
		return SYNOD_OK;
	if (!stored()->exists && !can_create)
		return SYNOD_NOT_FOUND;
	if (!model.has_service)
		return SYNOD_NO_PARENT;
	if (stored()->exists && request->op == SYNOD_OP_CREATE)
		return SYNOD_EXISTS;
	for (size_t i = 0; i < request->condition_count; i++) {
		const struct synod_condition *condition = &request->conditions[i];
		uint64_t actual =
			condition->kind == SYNOD_IF_OWNER ? stored()->owner : model.revision;

		if (!stored()->exists || actual != condition->number)
			return SYNOD_CONFLICT;
	}
	if (request->op != SYNOD_OP_GET) {
		on_model_write(synod, request);
		model_store(can_create ? synod->session : stored()->owner,
		            request->op != SYNOD_OP_DELETE ? request->text : NULL,
		            SYNOD_CAUSE_REQUEST);
	}
	return SYNOD_OK;
}

static void
model_expire(struct synod *synod)
{
	if (model_owns(synod))
		model_store(0, stored()->text, SYNOD_CAUSE_EXPIRED);
	synod->has_expired = synod->session != 0;
}

/* ---- progress; the caller sets is_in_callback.  False means that there was nothing to do ---- */

static void
report_state(struct synod *synod, enum synod_state state)
{
	for (struct synod_hook *hook = synod->hooks; hook < synod->hooks + MODEL_SLOTS; hook++) {
		if (is_active(hook) && hook->options.on_state != NULL)
			hook->options.on_state(hook->options.context, state,
			                       synod_session_remaining_ms(synod));
	}
}

static bool
is_write(const struct model_request *request)
{
	return request->op != SYNOD_OP_GET && request->op != SYNOD_OP_STAT;
}

/* Execute the next request, or refuse it with ERROR if it writes data. */
static bool
model_execute(struct synod *synod, int error)
{
	struct model_request *request = &synod->requests[synod->executed_count];

	if (synod->executed_count == synod->request_count ||
	    (synod->has_expired && is_write(request)))
		return false;
	if (synod->session == 0 && is_write(request)) {
		synod->session = ++model.last_session;
		report_state(synod, SYNOD_CONNECTED);
		return true;
	}
	synod->executed_count++;
	request->result.error =
		error != SYNOD_OK && request->text[0] != '\0' ? error : apply(synod, request);
	request->result.revision = model.revision;
	request->result.node = stored_node();
	return true;
}

static bool
model_deliver_event(struct synod_watch *watch)
{
	struct synod_node node = stored_node();
	struct synod_event event = {SYNOD_EVENT_STATE, model.revision, .nodes = &node,
	                            .node_count = stored()->exists};
	struct synod_change change;

	if (watch->state != WATCH_RUNNING || watch->revision == model.revision)
		return false;
	if (watch->revision != 0) {
		const struct version *next = &history[watch->revision + 1];

		change = (struct synod_change){
			.revision = watch->revision + 1,
			.kind = next->exists ? SYNOD_MODIFIED : SYNOD_DELETED,
			.owner = next->owner,
			.cause = next->cause,
			.data = next->text,
			.size = strlen(next->text),
		};
		event = (struct synod_event){SYNOD_EVENT_CHANGES, change.revision,
		                             .changes = &change, .change_count = 1};
	}
	watch->revision = event.revision;
	watch->options.on_event(watch->options.context, watch, &event);
	return true;
}

static void
model_end_watch(struct synod_watch *watch)
{
	if (watch->state != WATCH_RUNNING)
		return;
	watch->state = WATCH_OVER;
	watch->options.on_event(watch->options.context, watch,
	                        &(struct synod_event){SYNOD_EVENT_END, .error = SYNOD_LIMIT});
}

/* End the first request with its result, or with ERROR. */
static void
complete(struct synod *synod, int error)
{
	struct model_request first = synod->requests[0];

	memmove(synod->requests, synod->requests + 1, --synod->request_count * sizeof first);
	synod->executed_count -= synod->executed_count > 0;
	if (error != SYNOD_OK)
		first.result = (struct synod_result){.error = error};
	if (first.call.done != NULL)
		first.call.done(first.call.context, &first.result);
}

static bool
model_respond(struct synod *synod)
{
	if (synod->executed_count == 0)
		return false;
	for (struct synod_watch *watch = synod->watches; watch < synod->watches + MODEL_SLOTS;
	     watch++) {
		if (watch->revision != 0 && watch->revision < synod->requests->result.revision &&
		    model_deliver_event(watch))
			return true;
	}
	complete(synod, SYNOD_OK);
	return true;
}

static void
model_time_out(struct synod *synod, bool was_sent)
{
	struct synod_call call = synod->requests->call;

	if (synod->request_count == 0 || call.done == NULL)
		return;
	if (!is_write(synod->requests) || synod->session == 0 ||
	    (!was_sent && synod->executed_count == 0)) {
		complete(synod, SYNOD_TIMEOUT);
		return;
	}
	synod->requests->call.done = NULL;
	call.done(call.context, &(struct synod_result){.error = SYNOD_UNKNOWN});
}

static bool
model_notice_expiry(struct synod *synod)
{
	if (!synod->has_expired)
		return false;
	synod->has_expired = false;
	synod->session = 0;
	for (unsigned count = synod->request_count; count > 0; count--)
		complete(synod, is_write(synod->requests) ? SYNOD_UNKNOWN : SYNOD_TIMEOUT);
	report_state(synod, SYNOD_EXPIRED);
	return true;
}

/* Fire the hook's timer, or complete its removal. */
static bool
model_run_hook(struct synod *synod, struct synod_hook *hook)
{
	const struct synod_hook_options options = hook->options;

	if (hook->state == HOOK_TIMED) {
		hook->state = HOOK_IDLE;
		options.on_time(options.context);
		return true;
	}
	if (hook->state != HOOK_REMOVED || synod->is_closing)
		return false;
	hook->state = HOOK_UNUSED;
	if (options.on_gone != NULL)
		options.on_gone(options.context);
	options.on_free(options.context);
	return true;
}

/* Close the handle, which can then be used as a new one. */
static void
model_close(struct synod *synod)
{
	synod->is_closing = true;
	for (struct synod_hook *hook = synod->hooks; hook < synod->hooks + MODEL_SLOTS; hook++) {
		if (is_active(hook) && hook->options.on_close != NULL)
			hook->options.on_close(hook->options.context);
	}
	model.is_in_callback = true;
	while (synod->request_count > 0)
		complete(synod, SYNOD_CLOSED);
	if (model_owns(synod))
		model_store(synod->session, NULL, SYNOD_CAUSE_CLOSED);
	synod->session = 0;
	synod->is_closing = synod->has_expired = false;
	for (unsigned i = 0; i < MODEL_SLOTS; i++) {
		EXPECT(!is_active(&synod->hooks[i]) && synod->watches[i].state == WATCH_UNUSED);
		model_run_hook(synod, &synod->hooks[i]);
	}
	model.is_in_callback = false;
}

#endif
