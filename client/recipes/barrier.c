/*
 * Double barriers.  A participant is an ephemeral child of the barrier, named
 * after its session; "ready" opens the barrier for a round.
 *
 *     enter  create the child, unless the barrier is open; who sees COUNT children
 *            opens it, all leave when it is open
 *     leave  delete the child; who sees an open barrier without participants closes
 *            it, all leave when the round is over
 *
 * Who comes while the barrier is open belongs to the next round, and waits.  Every
 * step has a condition that makes it harmless in a round that is not the step's own.
 *
 * The members collect the nodes that are left when all participants have gone.
 *
 * A waiting client counts the other participants from its watch, and lists the children again only
 * when its wait may be over.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "client/internal/recipe_support.h"
#include "client/recipes/children.h"
#include "client/recipes/recipes.h"
#include "client/recipes/task.h"
#include "shared/protocol/path.h"
#include "shared/protocol/recipe_nodes.h"

/* Longer paths are refused by the calls that they are given to. */
#define BARRIER_PATH_SIZE (PATH_SIZE_MAX + 64)

#define INTERRUPTIBLE     (TASK_TIMED | TASK_CANCELLABLE)

struct barrier;

/* What a listing shows. */
struct view {
	unsigned participants;
	uint64_t opened; /* the revision of "ready"; 0: the barrier is closed */
	bool has_own;
};

/* A loop of requests.  It repeats from `begin` after a change, until it finishes or fails. */
struct phase {
	void (*begin)(struct barrier *barrier);
	void (*on_view)(struct barrier *barrier, const struct view *view);
	void (*fail)(struct barrier *barrier, const struct synod_result *result);
	unsigned request_flags;
};

struct barrier {
	struct task task;
	struct children children;
	const struct phase *phase;
	struct view view; /* at children.listed */
	unsigned count;   /* 0: leaving */
	bool try_only;
	bool finishes_delete;
	bool is_waiting; /* for a change; no request is in flight */
	int error;       /* why it withdraws */
	uint64_t events; /* for children_on_listing() */
	uint64_t opened; /* the round that it leaves */
	uint64_t session;
	char own[BARRIER_PATH_SIZE];
	char ready[BARRIER_PATH_SIZE];
};

static void
name_paths(struct barrier *barrier)
{
	const char *parent = strcmp(barrier->task.path, "/") != 0 ? barrier->task.path : "";

	barrier->session = synod_session_id(barrier->task.synod);
	snprintf(barrier->own, sizeof barrier->own, "%s/" BARRIER_PARTICIPANT "%016" PRIx64, parent,
	         barrier->session);
	snprintf(barrier->ready, sizeof barrier->ready, "%s/" BARRIER_READY, parent);
}

static bool
has_same_session(const struct barrier *barrier)
{
	return synod_session_id(barrier->task.synod) == barrier->session;
}

static void
begin_phase(struct barrier *barrier, const struct phase *phase)
{
	barrier->phase = phase;
	phase->begin(barrier);
}

static void
finish(struct barrier *barrier, const struct synod_result *result)
{
	children_fini(&barrier->children);
	task_finish(&barrier->task, result);
}

static void
finish_with(struct barrier *barrier, int error)
{
	finish(barrier, &(struct synod_result){.error = error, .failed_index = -1});
}

static void
fail_with(struct barrier *barrier, int error)
{
	barrier->phase->fail(barrier, &(struct synod_result){.error = error, .failed_index = -1});
}

/* ---- listing and waiting ---- */

static bool
is_participant(const char *name)
{
	return strncmp(name, BARRIER_PARTICIPANT, strlen(BARRIER_PARTICIPANT)) == 0;
}

static struct view
view_of(const struct barrier *barrier, const struct synod_result *listing)
{
	const char *own = strrchr(barrier->own, '/') + 1;
	struct view view = {0};

	for (size_t i = 0; i < listing->child_count; i++) {
		const struct synod_node *child = &listing->children[i];

		if (strcmp(child->path, BARRIER_READY) == 0)
			view.opened = child->stat.created;
		if (is_participant(child->path))
			view.participants++;
		if (strcmp(child->path, own) == 0)
			view.has_own = true;
	}
	return view;
}

static void
on_listed(void *context, const struct synod_result *result)
{
	struct barrier *barrier = context;

	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		barrier->phase->fail(barrier, result);
		return;
	}
	barrier->view = result->error == SYNOD_OK ? view_of(barrier, result) : (struct view){0};
	children_on_listing(&barrier->children, result->revision, barrier->events);
	barrier->phase->on_view(barrier, &barrier->view);
}

static void
look(struct barrier *barrier)
{
	const struct synod_read_options options = {
		.call = task_request(&barrier->task, on_listed, barrier->phase->request_flags),
		.with_stat = true};
	struct synod_result *refusal = NULL;
	int error;

	barrier->events = barrier->children.events;
	error = synod_list(barrier->task.synod, barrier->task.path, &options, &refusal);
	task_requested(&options.call, error, refusal);
}

static void
await_change(struct barrier *barrier)
{
	int error = task_interruption(&barrier->task);

	barrier->is_waiting = false;
	if (error == SYNOD_OK)
		error = barrier->try_only ? SYNOD_TIMEOUT : children_watch(&barrier->children);
	if (error != SYNOD_OK)
		fail_with(barrier, error);
	else if (children_have_changed(&barrier->children))
		barrier->phase->begin(barrier);
	else
		barrier->is_waiting = true;
}

static void
on_change(void *context)
{
	struct barrier *barrier = context;

	if (barrier->is_waiting)
		await_change(barrier);
}

static bool
is_other_participant(const struct barrier *barrier, const char *path)
{
	return strcmp(path, barrier->own) != 0 && strcmp(path, barrier->task.path) != 0 &&
	       is_participant(strrchr(path, '/') + 1);
}

/* An open barrier waits for its last participant to leave, and a closed one for COUNT. */
static bool
count_participants(void *context, const struct synod_event *event)
{
	struct barrier *barrier = context;
	unsigned participants = barrier->view.participants;
	bool has_counted = false;

	if (!barrier->is_waiting)
		return false;
	for (size_t i = 0; i < event->change_count; i++) {
		const struct synod_change *change = &event->changes[i];

		if (change->revision <= barrier->children.listed)
			continue;
		if (!is_other_participant(barrier, change->path))
			return false;
		participants += change->kind == SYNOD_CREATED;
		participants -= change->kind == SYNOD_DELETED;
		has_counted = true;
	}
	barrier->view.participants = participants;
	return has_counted &&
	       (barrier->view.opened != 0 ? participants > 0 : participants < barrier->count);
}

/* ---- writes ---- */

/* Create PATH and its parents.  CONDITION may be NULL, here and below. */
static void
create_node(struct barrier *barrier, const char *path, const struct synod_condition *condition,
            synod_done *done)
{
	const struct synod_write_options options = {
		.call = task_request(&barrier->task, done, barrier->phase->request_flags),
		.conditions = condition,
		.condition_count = condition != NULL,
		.kind = path == barrier->own ? SYNOD_EPHEMERAL : SYNOD_PERSISTENT,
		.make_parents = path != barrier->ready,
	};
	struct synod_result *refusal = NULL;
	int error = synod_create(barrier->task.synod, path, NULL, 0, &options, &refusal);

	task_requested(&options.call, error, refusal);
}

static void
delete_node(struct barrier *barrier, const char *path, const struct synod_condition *condition,
            synod_done *done)
{
	const struct synod_write_options options = {
		.call = task_request(&barrier->task, done, barrier->phase->request_flags),
		.conditions = condition,
		.condition_count = condition != NULL,
	};
	struct synod_result *refusal = NULL;
	int error = synod_delete(barrier->task.synod, path, &options, &refusal);

	task_requested(&options.call, error, refusal);
}

static struct synod_condition
if_closed(const struct barrier *barrier)
{
	return (struct synod_condition){.kind = SYNOD_IF_EXISTS, .path = barrier->ready};
}

/* Another participant may have opened it first. */
static void
on_opened(void *context, const struct synod_result *result)
{
	struct barrier *barrier = context;
	int error = result->error;

	if (error == SYNOD_OK || error == SYNOD_EXISTS || error == SYNOD_CONFLICT)
		barrier->phase->begin(barrier);
	else
		barrier->phase->fail(barrier, result);
}

/* Open the barrier, provided that this participant is still in it. */
static void
open_barrier(struct barrier *barrier)
{
	const struct synod_condition is_in = {
		.kind = SYNOD_IF_EXISTS, .path = barrier->own, .number = 1};

	create_node(barrier, barrier->ready, &is_in, on_opened);
}

static void
on_closed(void *context, const struct synod_result *result)
{
	struct barrier *barrier = context;
	int error = result->error;

	if (error != SYNOD_OK && error != SYNOD_NOT_FOUND && error != SYNOD_CONFLICT)
		barrier->phase->fail(barrier, result);
	else if (barrier->count == 0)
		finish_with(barrier, SYNOD_OK);
	else
		barrier->phase->begin(barrier);
}

/* Close the barrier that was opened at OPENED, and has no participants any more. */
static void
close_barrier(struct barrier *barrier, uint64_t opened)
{
	const struct synod_condition is_same = {.kind = SYNOD_IF_CREATED, .number = opened};

	delete_node(barrier, barrier->ready, &is_same, on_closed);
}

/* ---- withdrawing: a participant that gives up must not be counted, but it has entered if the
 * barrier has opened with it.  These requests are made even after a timeout or cancellation. ----
 */

static void
finish_withdrawing(struct barrier *barrier, const struct synod_result *result)
{
	(void)result;
	finish_with(barrier, barrier->error);
}

/* The session can continue with another login, and the participant would then still count. */
static void
delete_own_if_locked_out(const struct barrier *barrier, const struct synod_result *result)
{
	const struct synod_write_options options = {.call = {cleanup_done, NULL, RECIPE_FOREVER}};

	if (result->error == SYNOD_WRONG_LOGIN && barrier->session != 0)
		synod_delete(barrier->task.synod, barrier->own, &options, NULL);
}

static void
on_withdrawn(void *context, const struct synod_result *result)
{
	struct barrier *barrier = context;

	delete_own_if_locked_out(barrier, result);
	if (result->error != SYNOD_CONFLICT)
		finish_with(barrier, barrier->error);
	else if (barrier->phase->on_view != NULL)
		look(barrier);
	else
		finish_with(barrier, SYNOD_OK);
}

static void
delete_own_if_closed(struct barrier *barrier)
{
	const struct synod_condition is_closed = if_closed(barrier);

	delete_node(barrier, barrier->own, &is_closed, on_withdrawn);
}

static void
withdraw(struct barrier *barrier, const struct synod_result *result)
{
	static const struct phase withdrawing = {.begin = delete_own_if_closed};

	barrier->error = result->error;
	begin_phase(barrier, &withdrawing);
}

static void
on_uncertain_view(struct barrier *barrier, const struct view *view)
{
	finish_with(barrier, view->has_own ? SYNOD_OK : barrier->error);
}

/* After SYNOD_UNKNOWN, only a listing shows whether an open barrier includes this participant. */
static void
withdraw_if_uncertain(struct barrier *barrier, const struct synod_result *result)
{
	static const struct phase uncertain = {.begin = delete_own_if_closed,
	                                       .on_view = on_uncertain_view,
	                                       .fail = finish_withdrawing};

	barrier->error = task_is_cancelled(&barrier->task) ? SYNOD_CANCELLED : SYNOD_TIMEOUT;
	if (result->error != SYNOD_UNKNOWN)
		finish(barrier, result);
	else if (!has_same_session(barrier))
		finish_with(barrier, SYNOD_SESSION_ENDED);
	else
		begin_phase(barrier, &uncertain);
}

/* ---- entering ---- */

static void
on_gathering_view(struct barrier *barrier, const struct view *view)
{
	if (view->opened != 0)
		finish_with(barrier, SYNOD_OK);
	else if (!view->has_own) /* it went with the session */
		fail_with(barrier, SYNOD_SESSION_ENDED);
	else if (view->participants >= barrier->count)
		open_barrier(barrier);
	else
		await_change(barrier);
}

static void
on_own_created(void *context, const struct synod_result *result)
{
	static const struct phase gathering = {look, on_gathering_view, withdraw, INTERRUPTIBLE};
	struct barrier *barrier = context;

	if (result->error == SYNOD_CONFLICT) /* the barrier is open */
		look(barrier);
	else if (result->error != SYNOD_OK)
		barrier->phase->fail(barrier, result);
	else if (has_same_session(barrier))
		begin_phase(barrier, &gathering);
	else /* the child has the name of an earlier session */
		withdraw(barrier, &(struct synod_result){.error = SYNOD_SESSION_ENDED});
}

static void
create_own(struct barrier *barrier)
{
	const struct synod_condition is_closed = if_closed(barrier);

	create_node(barrier, barrier->own, &is_closed, on_own_created);
}

/* The round of other participants has to end first. */
static void
on_arriving_view(struct barrier *barrier, const struct view *view)
{
	if (view->has_own)
		finish_with(barrier, SYNOD_EXISTS);
	else if (view->opened == 0)
		create_own(barrier);
	else if (view->participants == 0) /* their sessions have ended */
		close_barrier(barrier, view->opened);
	else
		await_change(barrier);
}

static void
on_session_opened(void *context, const struct synod_result *result)
{
	struct barrier *barrier = context;

	name_paths(barrier);
	if (result->error != SYNOD_CONFLICT && result->error != SYNOD_EXISTS)
		finish(barrier, result);
	else if (barrier->session == 0)
		finish_with(barrier, SYNOD_SESSION_ENDED);
	else
		create_own(barrier);
}

/* The participant's name needs a session; any write opens one.  This one cannot succeed, because
 * the barrier's node is collected only if it is created with a participant. */
static void
arrive(struct barrier *barrier)
{
	const struct synod_condition exists = {.kind = SYNOD_IF_EXISTS, .number = 1};

	if (barrier->session == 0)
		create_node(barrier, barrier->task.path, &exists, on_session_opened);
	else
		create_own(barrier);
}

/* ---- leaving ---- */

static void
on_dispersing_view(struct barrier *barrier, const struct view *view)
{
	if (view->opened != barrier->opened)
		finish_with(barrier, SYNOD_OK);
	else if (view->participants == 0)
		close_barrier(barrier, barrier->opened);
	else
		await_change(barrier);
}

static void
finish_leaving(struct barrier *barrier, const struct synod_result *result)
{
	delete_own_if_locked_out(barrier, result);
	finish(barrier, result);
}

static void
on_own_deleted(void *context, const struct synod_result *result)
{
	static const struct phase dispersing = {look, on_dispersing_view, finish, INTERRUPTIBLE};
	struct barrier *barrier = context;

	if (result->error != SYNOD_OK || barrier->opened == 0)
		finish_leaving(barrier, result);
	else
		begin_phase(barrier, &dispersing);
}

static void
on_leaving_view(struct barrier *barrier, const struct view *view)
{
	barrier->opened = view->opened;
	delete_node(barrier, barrier->own, NULL, on_own_deleted);
}

/* ---- the task ---- */

static void
start_barrier(struct task *task)
{
	static const struct phase arriving = {arrive, on_arriving_view, withdraw_if_uncertain,
	                                      INTERRUPTIBLE};
	static const struct phase leaving = {look, on_leaving_view, finish_leaving, INTERRUPTIBLE};
	static const struct phase leaving_anyway = {look, on_leaving_view, finish_leaving,
	                                            TASK_TIMED};
	struct barrier *barrier = (struct barrier *)task;

	barrier->children = (struct children){
		.synod = task->synod,
		.path = task->path,
		.on_change = on_change,
		.absorb = count_participants,
		.context = task,
	};
	name_paths(barrier);
	if (barrier->count > 0)
		begin_phase(barrier, &arriving);
	else
		begin_phase(barrier, barrier->finishes_delete ? &leaving_anyway : &leaving);
}

static void
interrupt_barrier(struct task *task)
{
	on_change(task);
}

static int
submit_barrier(struct synod *synod, const char *path, unsigned count, bool try_only,
               bool finishes_delete, const struct synod_call *call)
{
	static const struct task_type type = {.size = sizeof(struct barrier),
	                                      .start = start_barrier,
	                                      .interrupt = interrupt_barrier};
	struct task *task;
	int error;

	if (path != NULL && strlen(path) > PATH_SIZE_MAX)
		return SYNOD_BAD_PATH;
	error = task_new(&type, synod, path, call, &task);
	if (error != SYNOD_OK)
		return error;
	((struct barrier *)task)->count = count;
	((struct barrier *)task)->try_only = try_only;
	((struct barrier *)task)->finishes_delete = finishes_delete;
	return task_submit(task);
}

int
barrier_enter_start(struct synod *synod, const char *path, unsigned count, bool try_only,
                    const struct synod_call *call)
{
	return count > 0 ? submit_barrier(synod, path, count, try_only, false, call)
	                 : SYNOD_BAD_ARGUMENT;
}

int
barrier_leave_start(struct synod *synod, const char *path, bool try_only, bool finishes_delete,
                    const struct synod_call *call)
{
	return submit_barrier(synod, path, 0, try_only, finishes_delete, call);
}
