/* The executor: applies chosen commands, serves reads, writes every answer, commits. */
#include "server/executor/executor.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/log.h"
#include "server/executor/backups.h"
#include "server/executor/copying.h"
#include "server/executor/lease_guard.h"
#include "server/executor/readers.h"
#include "server/executor/status.h"
#include "server/member/request/logins.h"
#include "server/namespace/history_limit.h"
#include "server/network/flusher.h"
#include "server/paxos/codec.h"
#include "server/storage/database/damage.h"
#include "server/storage/database/scrub.h"
#include "server/watch/watches.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"

/* Items that the executor gets. */
enum {
	ITEM_APPLY = 1,
	ITEM_READ,
	ITEM_SURVEY,
	ITEM_TICK,
	ITEM_ANSWER_ON,
	ITEM_FORGET,
	ITEM_CATCH_UP,
	ITEM_INSTALL,
	ITEM_ANNOUNCE,
	ITEM_COPIED,
	ITEM_READ_ON,
};

struct install_item {
	struct actor_item item;
	struct snapshot_facts facts;
};

struct forget_item {
	struct actor_item item;
	uint64_t connection;
};

/* A read that waits longer for its slot is given back to the client to try elsewhere. */
#define READ_WAIT_MAX_MS 5000
/* While a full disk keeps the database closed.  Who asks how a member is soon takes it for dead. */
#define CLOSED_WAIT_MAX_MS 500

#define COMMIT_INTERVAL_MS 100
#define SHRINK_INTERVAL_MS 100
#define COMMIT_WAIT_MAX_MS 10000 /* while there is no room */

/* Everybody waits for a commit: it should take about so long, whatever that means here. */
#define COMMIT_MS        12
#define COMMIT_NODES_MIN 250
#define COMMIT_NODES_MAX 2000

/* Reads are served for so long before others are told of the answers. */
#define READING_US 500

/* To look whether a client takes its answers costs as much as a small read: it is done for so many
 * reads after a large answer. */
#define LARGE_ANSWER  4096
#define READS_CHECKED 100000

/* Which nodes are damaged is told at most so often: it takes a look at all of them. */
#define TELL_DAMAGE_MS 3600000

struct executor {
	struct actor *actor;
	struct executor_options options;
	struct stall_meter meter;
	struct namespace *namespace;
	struct database *database;
	struct readers readers; /* what can be served */
	struct actor_item read_on_item;
	bool is_reading_on; /* the item is posted */
	/* What has to wait until its slot is applied, in the order in which it came. */
	struct pending *waiting, **waiting_end;
	uint64_t relayed;     /* the highest slot that a relayed answer has waited for */
	struct pending *done; /* answered since the last progress report */
	struct session_event *session_events;
	uint32_t session_count, session_capacity;
	uint64_t reported;
	uint64_t reported_version; /* of the configuration */
	uint64_t committed_ms;     /* the end of the last try */
	unsigned commit_wait_ms;   /* and how long not to try again */
	unsigned commit_nodes;     /* so many that were changed are enough for one */
	uint64_t reopen_ms;        /* once it is down: when to open the database again */
	uint64_t checkpoint_slot;
	struct state_hash checkpoint;
	struct buffer result;
	struct buffer scratch;
	struct flusher flusher;
	struct watches *watches;
	struct admissions admissions;
	struct lease_guard *lease_guard;
	uint64_t judged; /* applied when they were last judged */
	bool has_ended_logins;
	struct backups backups;   /* for clients */
	struct backups snapshots; /* for other members */
	struct scrub scrub;
	uint64_t scrubbed_at; /* applied when there was last time for it */
	struct actor_item catch_up_item;
	bool is_catching_up; /* the item is posted */
	struct copying copying;
	struct actor_item copied_item;
	atomic_bool is_copied_posted;
	_Atomic uint64_t settled;
	atomic_size_t fed_bytes; /* executor_fed_bytes() */
	atomic_bool wants_settling;
	atomic_bool is_tight; /* the disk is nearly full */
	atomic_bool has_room_again;
	atomic_bool is_ticking;
	struct actor_item tick_item;
	unsigned reads_to_check;   /* whether their clients take the answers */
	atomic_bool awaits_client; /* a read waits until its client has taken other answers */
	atomic_bool is_answering_on;
	struct actor_item answer_on_item;
	bool has_failed;
	/* The disk was full in the middle of a transaction: what was not committed is gone, and is
	 * applied again from the journal.  Until the database is open again: */
	bool is_down;
	bool is_damaged;    /* and the database is not to be opened again */
	bool is_installing; /* what was decided on takes the database's place once that is closed */
	atomic_bool is_rotten; /* it is damaged where nobody has needed it yet */
	uint64_t damage_told_ms;
	bool lacks_room; /* the last commit found none, or was not even reached */
	bool is_lack_reported;
	uint64_t generation;    /* of the feed; items of an older one are void */
	struct ballot promised; /* when what is applied was known to be chosen, or later */
	uint64_t floor;         /* the highest slot ever applied: no read goes back behind it */
};

/* Each try that finds no room costs all that was applied since the last commit: they become rare.
 */
static void
wait_longer(struct executor *executor)
{
	executor->commit_wait_ms *= 2;
	if (executor->commit_wait_ms > COMMIT_WAIT_MAX_MS)
		executor->commit_wait_ms = COMMIT_WAIT_MAX_MS;
}

static void
stop_process(struct executor *executor, int error, const char *what)
{
	char why[512];

	if (executor->has_failed)
		return;
	executor->has_failed = true;
	snprintf(why, sizeof why,
	         "%s: %s (%s); the journal has everything: start again once the cause is mended",
	         what, error_text(error),
	         executor->namespace ? namespace_why(executor->namespace) : "");
	executor->options.fatal(executor->options.context, error, why);
}

/* The database is opened anew, and applied to from where it is then. */
static void
go_down(struct executor *executor)
{
	/* What was applied in this run has been answered already. */
	if (!executor->is_down && namespace_applied(executor->namespace) > executor->floor)
		executor->floor = namespace_applied(executor->namespace);
	executor->is_down = true;
	executor->generation++;
}

static enum remedy
remedy(const struct executor *executor)
{
	return executor->options.remedy ? executor->options.remedy(executor->options.context)
	                                : REMEDY_NONE;
}

static void
tell_damage(const struct executor *executor, const char *what)
{
	char text[DAMAGE_TEXT_SIZE] = "";

	if (!executor->is_down && !damage_describe(database_handle(executor->database), text))
		snprintf(text, sizeof text, "%s", namespace_why(executor->namespace));
	log_error("%s: the database is damaged (%s): it is set aside, and made anew from the "
	          "journal or from another member's",
	          what, text);
}

static void
wait_no_longer(struct executor *executor)
{
	executor->commit_wait_ms = executor->options.commit_interval_ms;
	executor->reopen_ms = 0;
}

/*
 * An error of the database.  Full disks are survived: the database goes back to
 * its last commit, and the member feeds the rest again.  So is damage where others
 * have the same state.  Everything else stops the process.
 */
static void
break_off(struct executor *executor, int error, const char *what)
{
	if (error == SYNOD_CORRUPT && (executor->is_damaged || remedy(executor) != REMEDY_NONE)) {
		if (!executor->is_damaged)
			tell_damage(executor, what);
		executor->is_damaged = true;
		go_down(executor);
		return;
	}
	if (error != SYNOD_NO_SPACE) {
		stop_process(executor, error, what);
		return;
	}
	if (!executor->lacks_room)
		log_error("%s: the disk or a quota is full; going back to the last commit, the "
		          "journal has the rest",
		          what);
	executor->lacks_room = true;
	wait_longer(executor);
	go_down(executor);
}

/* ---- answers ---- */

static bool
is_answered_by_member(const struct pending *pending)
{
	return pending->op == OP_SESSION_OPEN || pending->op == OP_SESSION_ATTACH ||
	       pending->op == OP_SESSION_CLOSE || pending->op == OP_SESSIONS ||
	       pending->op == OP_LOGIN || pending->op == OP_TRANSFER;
}

/* Write the response that is packed, unless the member does, and hand the request back with the
 * next report. */
static void
hand_back(struct executor *executor, struct pending *pending)
{
	if (!is_answered_by_member(pending)) {
		pending->answered_us = clock_now_us(executor->options.clock);
		pending_write(pending, buffer_slice(&pending->response), &executor->scratch);
		buffer_fini(&pending->response);
		flusher_touch(&executor->flusher, pending->connection);
	}
	pending->next = executor->done;
	executor->done = pending;
}

/* Those that waited for the events that they reflect. */
static void
hand_back_released(struct executor *executor)
{
	struct pending *pending = watches_released(executor->watches);

	while (pending) {
		struct pending *next = pending->next;

		hand_back(executor, pending);
		pending = next;
	}
}

static void
finish_packed(struct executor *executor, struct pending *pending, uint64_t revision, bool must_hold)
{
	if (must_hold)
		watches_keep_back(executor->watches, pending, revision);
	else
		hand_back(executor, pending);
}

static bool
must_hold(const struct executor *executor, const struct pending *pending, uint64_t revision)
{
	return pending->op != OP_WATCH && pending->op != OP_UNWATCH &&
	       watches_must_hold(executor->watches, pending, revision);
}

/* Answer, or keep the answer for the member or until its time, and hand the request back with the
 * next report. */
static void
finish(struct executor *executor, struct pending *pending, int error, uint64_t revision,
       uint64_t stale_ms, struct slice result)
{
	bool is_held = must_hold(executor, pending, revision);

	pending->applied_us = pending->answered_us = clock_now_us(executor->options.clock);
	buffer_clear(&pending->response);
	if (is_held || is_answered_by_member(pending)) {
		response_encode_head(&pending->response, pending->xid, error, revision, stale_ms);
		if (result.size > 0)
			pack_raw(&pending->response, result);
		else
			pack_nil(&pending->response);
		finish_packed(executor, pending, revision, is_held);
		return;
	}
	pending_answer(pending, error, revision, stale_ms, result, &executor->scratch);
	flusher_touch(&executor->flusher, pending->connection);
	pending->next = executor->done;
	executor->done = pending;
}

/* ---- applying ---- */

static void
note_session(struct executor *executor, uint64_t session, uint64_t timeout_ms)
{
	if (executor->session_count == executor->session_capacity) {
		executor->session_capacity =
			executor->session_capacity ? executor->session_capacity * 2 : 16;
		executor->session_events = check_realloc(executor->session_events,
		                                         executor->session_capacity *
		                                                 sizeof *executor->session_events);
	}
	executor->session_events[executor->session_count++] = (struct session_event){
		session, timeout_ms, namespace_is_lease(executor->namespace, session)};
}

static int
apply_entry(struct executor *executor, uint64_t slot, const struct entry *entry,
            struct applied *applied)
{
	struct slice bytes = {entry->bytes, entry->size};
	struct ballot ballot;
	struct cursor cursor;

	switch (entry->kind) {
	case ENTRY_COMMAND:
		return namespace_apply(executor->namespace, slot, bytes, applied,
		                       &executor->result);
	case ENTRY_LEADER_START:
		cursor_init(&cursor, bytes);
		ballot_decode(&cursor, &ballot);
		if (cursor_finish(&cursor) == SYNOD_OK)
			return namespace_apply_start(
				executor->namespace, slot,
				(struct command_ballot){ballot.epoch, ballot.round, ballot.member});
		return namespace_skip(executor->namespace, slot);
	case ENTRY_STOP: return namespace_apply_stop(executor->namespace, slot, bytes);
	default: return namespace_skip(executor->namespace, slot);
	}
}

/* A failure is one of the database; whoever is to be told will be, from the history. */
static void
publish(struct executor *executor, uint64_t slot, bool has_changes)
{
	int error = watches_publish(executor->watches, executor->namespace, slot, has_changes);

	if (error)
		break_off(executor, error, "cannot read the history");
}

static int
judge_login(void *context, struct slice login, const char **why)
{
	return namespace_judge_login(context, login, why);
}

static void
look(struct executor *executor)
{
	if (executor->options.look != NULL)
		executor->options.look(executor->options.context, executor->namespace);
}

/* Before anybody is told of this slot.  What is behind the floor was told already: there secrets
 * may be missing that somebody has shown since. */
static void
judge_logins(struct executor *executor)
{
	struct namespace *namespace = executor->namespace;
	uint64_t applied = namespace_applied(namespace);
	bool has_ended;
	int error;

	if (namespace_logins_changed(namespace) <= executor->judged || applied < executor->floor)
		return;
	look(executor); /* for revoked certificates */
	error = admissions_judge(&executor->admissions, judge_login, namespace, &has_ended);
	if (error) {
		break_off(executor, error, "cannot read who may log in");
		return;
	}
	executor->has_ended_logins |= has_ended;
	executor->judged = applied;
}

static void
tell_access(struct executor *executor)
{
	if (executor->options.is_closed != NULL)
		atomic_store(executor->options.is_closed, namespace_is_closed(executor->namespace));
}

/* While slots behind the floor are applied again, the guard keeps the newer state that it has. */
static void
guard_leases(struct executor *executor, uint64_t opened, uint64_t ended)
{
	if (namespace_applied(executor->namespace) >= executor->floor)
		lease_guard_update(executor->lease_guard, executor->namespace, opened, ended);
}

static void
apply_row(struct executor *executor, uint64_t slot, struct apply_row *row)
{
	bool is_command = row->entry->kind == ENTRY_COMMAND;
	struct applied applied = {0};
	int error;

	buffer_clear(&executor->result);
	error = apply_entry(executor, slot, row->entry, &applied);
	entry_release(row->entry);
	if (error) {
		if (executor->lacks_room) /* again: it would end here at once */
			executor->reopen_ms =
				clock_now_ms(executor->options.clock) + executor->commit_wait_ms;
		break_off(executor, error, "cannot apply to the namespace");
		if (row->pending)
			finish(executor, row->pending, SYNOD_RETRY, 0, 0, (struct slice){0});
		return;
	}
	/* One that was opened before the database went back may have ended since. */
	if (applied.session_opened && slot > executor->floor)
		note_session(executor, applied.session_opened, applied.timeout_ms);
	if (applied.session_ended)
		note_session(executor, applied.session_ended, 0);
	guard_leases(executor, applied.session_opened, applied.session_ended);
	if (slot % CHECKPOINT_SLOTS == 0) {
		executor->checkpoint_slot = slot;
		executor->checkpoint = namespace_hash(executor->namespace);
	}
	judge_logins(executor);
	if (!PLANTED(EVENT_AFTER_ANSWER))
		publish(executor, slot, is_command);
	if (row->pending)
		finish(executor, row->pending, applied.error, applied.revision, 0,
		       buffer_slice(&executor->result));
	if (PLANTED(EVENT_AFTER_ANSWER))
		publish(executor, slot, is_command);
}

/* A row of a feed that was broken off.  It is chosen, and will be fed again: who asked may ask
 * again and gets the answer that is kept. */
static void
skip_row(struct executor *executor, struct apply_row *row)
{
	entry_release(row->entry);
	if (row->pending)
		finish(executor, row->pending, SYNOD_RETRY, 0, 0, (struct slice){0});
}

static void
warn_of_quota(void *context, struct slice path, struct slice use)
{
	(void)context;
	log_warning("quota is nearly used up path=%.*s use=\"%.*s\"", (int)path.size,
	            (const char *)path.bytes, (int)use.size, (const char *)use.bytes);
}

static void
apply(struct executor *executor, struct apply_item *item)
{
	executor->promised = item->promised;
	stall_begin(&executor->meter);
	for (uint32_t i = 0; i < item->count; i++) {
		atomic_fetch_sub(&executor->fed_bytes, item->rows[i].entry->size);
		if (executor->has_failed || item->generation != executor->generation)
			skip_row(executor, &item->rows[i]);
		else
			apply_row(executor, item->first + i, &item->rows[i]);
		stall_end(&executor->meter, STALL_COMMAND);
	}
	free(item);
	if (!executor->is_down) {
		namespace_take_warnings(executor->namespace, warn_of_quota, NULL);
		tell_access(executor);
		look(executor);
	}
	flusher_flush(&executor->flusher);
}

/* ---- reading ---- */

static void commit(struct executor *executor);

/* What is applied is committed first, since a copy has all that is committed. */
static int
begin_backup(struct executor *executor, struct backups *backups, uint64_t *id, uint64_t now_ms)
{
	commit(executor);
	if (executor->is_down || executor->has_failed || executor->lacks_room)
		return SYNOD_NO_SPACE;
	if (!copying_pause(&executor->copying))
		return SYNOD_BUSY;
	*id = clock_random(executor->options.clock) | 1;
	return backups_begin(
		backups, executor->database, *id, namespace_revision(executor->namespace),
		backups == &executor->snapshots ? executor->promised : BALLOT_NONE, now_ms);
}

/* Clients cannot take the places of members. */
static int
read_backup(struct executor *executor, const struct pending *pending, uint64_t *revision)
{
	struct backups *backups = pending->client ? &executor->backups : &executor->snapshots;
	struct slice body = {pending->body, pending->body_size};
	uint64_t now_ms = clock_now_ms(executor->options.clock);
	struct operation backup;
	int error = SYNOD_OK;

	CHECK(request_body_decode(OP_BACKUP, body, &backup, NULL) == SYNOD_OK);
	if (backup.copy == 0)
		error = begin_backup(executor, backups, &backup.copy, now_ms);
	if (error)
		return error;
	return backups_read(backups, backup.copy, backup.position, backup.held, now_ms, revision,
	                    &executor->result);
}

/* What is about the member rather than about nodes: the namespace judges all else itself. */
static bool
may_ask(const struct namespace *namespace, const struct pending *pending)
{
	const struct op_row *row = op_row(pending->op);
	struct slice user = pending_user(pending);

	if (row->class != OP_CLASS_MEMBER || !pending->client)
		return true;
	if (row->right == RIGHT_LOGIN)
		return !namespace_is_closed(namespace) || user.size > 0;
	return row->right == RIGHT_NOTHING ||
	       namespace_permits(namespace, user, row->right, slice_of("/"));
}

/* Writes the text of the refusal to the result. */
static void
explain_denial(struct executor *executor, const struct pending *pending)
{
	unsigned right = op_row(pending->op)->right;
	struct buffer text = BUFFER_EMPTY;

	if (right == RIGHT_LOGIN) {
		pack_string(&executor->result, slice_of(ACCESS_LOG_IN));
		return;
	}
	namespace_explain_denial(executor->namespace, pending_user(pending), right, slice_of("/"),
	                         &text);
	pack_string(&executor->result, buffer_slice(&text));
	buffer_fini(&text);
}

static int
look_up_login(struct executor *executor, struct pending *pending)
{
	struct slice body = {pending->body, pending->body_size};
	struct buffer login = BUFFER_EMPTY;
	int fault = logins_look_up(executor->namespace, body, &executor->result, &login);

	CHECK(!login.failed);
	if (login.size > 0)
		pending->admission = admissions_add(&executor->admissions, buffer_slice(&login));
	buffer_fini(&login);
	return fault;
}

static int
read_one(struct executor *executor, struct pending *pending, int *error, uint64_t *revision)
{
	struct namespace *namespace = executor->namespace;
	struct slice body = {pending->body, pending->body_size};

	*error = SYNOD_OK;
	*revision = namespace_revision(namespace);
	if (pending->client && admission_end(pending->client->admission)) {
		*error = SYNOD_RETRY; /* elsewhere: this connection is about to be refused */
		return SYNOD_OK;
	}
	if (!may_ask(namespace, pending)) {
		*error = SYNOD_DENIED;
		explain_denial(executor, pending);
		return SYNOD_OK;
	}
	switch (pending->op) {
	case OP_STATUS:
		status_encode(&executor->result, (const struct status_half *)pending->body,
		              namespace, pending_user(pending), database_bytes(executor->database),
		              watches_count(executor->watches));
		return SYNOD_OK;
	case OP_MEMBERS:
		return members_encode(&executor->result, (const struct status_half *)pending->body,
		                      namespace);
	case OP_SESSIONS:
		sessions_encode(&executor->result, body, namespace, pending_user(pending));
		return SYNOD_OK;
	case OP_TRANSFER: pack_array(&executor->result, 0); return SYNOD_OK;
	case OP_BACKUP: *error = read_backup(executor, pending, revision); return SYNOD_OK;
	case OP_LOGIN: return look_up_login(executor, pending);
	case OP_SESSION_ATTACH:
		return namespace_attach(namespace, pending->session, body, pending_user(pending),
		                        error, &executor->result);
	case OP_WATCH:
		return watches_start(executor->watches, namespace, pending, error, revision,
		                     &executor->result);
	case OP_UNWATCH:
		*error = watches_end(executor->watches, pending, &executor->result);
		return SYNOD_OK;
	default:
		return namespace_read(namespace, pending_user(pending), pending->op, body, error,
		                      revision, &executor->result);
	}
}

/* Who is alone can only say which nodes have suffered. */
static void
tell_nodes(struct executor *executor)
{
	uint64_t now_ms = clock_now_ms(executor->options.clock);

	if (executor->damage_told_ms != 0 && now_ms < executor->damage_told_ms + TELL_DAMAGE_MS)
		return;
	executor->damage_told_ms = now_ms;
	damage_log(database_handle(executor->database));
	go_down(executor);
}

/*
 * Reading has changed nothing, so what is whole can still be served.  Others may have damaged pages
 * as well, though other ones: what is here is not given up before something better has come.
 *
 * Once a statement has met damage, SQLite refuses to write until the transaction is rolled back:
 * whoever runs one that does goes down, and on from the last commit.
 */
static void
on_rot(struct executor *executor, const char *what)
{
	char text[DAMAGE_TEXT_SIZE];

	if (remedy(executor) == REMEDY_NONE || PLANTED(ROT_IGNORED)) {
		tell_nodes(executor);
		return;
	}
	if (executor->is_rotten)
		return;
	if (!damage_describe(database_handle(executor->database), text))
		snprintf(text, sizeof text, "a page cannot be read");
	log_error("%s: the database is damaged (%s): it stays in use until that of another member "
	          "has come",
	          what, text);
	executor->is_rotten = true;
	go_down(executor);
}

static void
serve(struct executor *executor, struct pending *pending)
{
	bool is_watch = pending->op == OP_WATCH || pending->op == OP_UNWATCH;
	bool is_long = pending->op != OP_GET;
	uint64_t revision = 0;
	int error = SYNOD_OK, failure;

	if (pending->response.size > 0) {
		finish_packed(executor, pending, pending->index,
		              must_hold(executor, pending, pending->index));
		return;
	}
	buffer_clear(&executor->result);
	if (is_long)
		stall_begin(&executor->meter);
	failure = read_one(executor, pending, &error, &revision);
	if (executor->result.size > LARGE_ANSWER)
		executor->reads_to_check = READS_CHECKED;
	if (is_long)
		stall_end(&executor->meter, STALL_READ);
	if (failure == SYNOD_CORRUPT && remedy(executor) != REMEDY_JOURNAL) {
		on_rot(executor, "cannot read the namespace");
		if (!executor->is_down)
			go_down(executor);
		error = remedy(executor) == REMEDY_NONE ? SYNOD_CORRUPT : SYNOD_RETRY;
		buffer_clear(&executor->result);
	} else if (failure) {
		break_off(executor, failure, "cannot read the namespace");
		error = SYNOD_RETRY;
		buffer_clear(&executor->result);
	}
	finish(executor, pending, error, revision, pending->stale_ms,
	       buffer_slice(&executor->result));
	if (is_watch) {
		pending_started(pending);
		watches_begin(executor->watches);
		hand_back_released(executor);
	}
}

/* What is read for it would only lie here, and everybody else would wait meanwhile. */
static bool
is_client_behind(struct executor *executor, const struct pending *pending)
{
	if (executor->reads_to_check == 0 || !pending->client ||
	    op_class(pending->op) != OP_CLASS_READ)
		return false;
	executor->reads_to_check--;
	if (connection_unsent(pending->connection) < ANSWERS_UNSENT_MAX ||
	    PLANTED(ANSWERS_WITHOUT_BOUND))
		return false;
	executor->awaits_client = true;
	return true;
}

static bool
is_readable(struct executor *executor, const struct pending *pending)
{
	uint64_t applied;

	if (executor->is_down)
		return false;
	if (pending->op == OP_STATUS || pending->op == OP_MEMBERS)
		return true; /* whatever is here */
	applied = namespace_applied(executor->namespace);
	if (pending->op == OP_WATCH && !watches_may_start(executor->watches, pending))
		return false;
	return applied >= pending->index && applied >= executor->floor &&
	       !is_client_behind(executor, pending);
}

/* Take the one at LINK out of those that wait. */
static struct pending *
take_waiting(struct executor *executor, struct pending **link)
{
	struct pending *pending = *link;

	*link = pending->next;
	if (!pending->next)
		executor->waiting_end = link;
	return pending;
}

/* Whose turn it is depends on what others ask for. */
static bool
takes_turns(const struct pending *pending)
{
	return pending->client != NULL && pending->response.size == 0 &&
	       op_class(pending->op) == OP_CLASS_READ;
}

/* Serve every read whose slot has been applied, or let it take turns. */
static void
serve_waiting(struct executor *executor)
{
	struct pending **link = &executor->waiting;

	while (*link) {
		struct pending *pending = *link;

		if (!is_readable(executor, pending)) {
			link = &pending->next;
			continue;
		}
		take_waiting(executor, link);
		if (takes_turns(pending))
			readers_add(&executor->readers, pending);
		else
			serve(executor, pending);
	}
}

/* After all answers have left: others have their turn before the next ones. */
static void
answer_on_if_taken(struct executor *executor)
{
	if (!atomic_exchange(&executor->awaits_client, false))
		return;
	for (struct pending *pending = executor->waiting; pending; pending = pending->next) {
		if (is_readable(executor, pending)) {
			executor->awaits_client = true;
			executor_answer_on(executor);
			return;
		}
	}
}

/* A full disk can keep the database closed for long: then that is the answer. */
static bool
tells_lack_of_room(const struct executor *executor, const struct pending *pending)
{
	return executor->is_down && executor->lacks_room &&
	       (pending->op == OP_STATUS || pending->op == OP_MEMBERS);
}

static unsigned
wait_max_ms(const struct executor *executor, const struct pending *pending)
{
	bool is_closed = executor->is_down && executor->lacks_room;

	return tells_lack_of_room(executor, pending) ||
	                       (is_closed && op_class(pending->op) == OP_CLASS_READ)
	               ? CLOSED_WAIT_MAX_MS
	               : READ_WAIT_MAX_MS;
}

static void
give_up_waiting(struct executor *executor, uint64_t now_ms)
{
	struct pending **link = &executor->waiting;

	while (*link) {
		struct pending *pending = *link;
		bool tells = tells_lack_of_room(executor, pending);

		if (now_ms - pending->started_ms < wait_max_ms(executor, pending)) {
			link = &pending->next;
			continue;
		}
		take_waiting(executor, link);
		finish(executor, pending, tells ? SYNOD_NO_SPACE : SYNOD_RETRY, 0, 0,
		       (struct slice){0});
	}
}

/* ---- watches ---- */

/* The connection is gone, and what it still wanted of its watches is void. */
static void
forget(struct executor *executor, struct forget_item *item)
{
	struct pending **link = &executor->waiting;

	while (*link) {
		struct pending *pending = *link;

		if (op_class(pending->op) != OP_CLASS_WATCH ||
		    pending->connection->id != item->connection) {
			link = &pending->next;
			continue;
		}
		take_waiting(executor, link);
		finish(executor, pending, SYNOD_CLOSED, 0, 0, (struct slice){0});
	}
	watches_forget(executor->watches, item->connection);
	hand_back_released(executor);
	free(item);
}

/* One slice, so that requests in between need not wait for long. */
static void
catch_up(struct executor *executor)
{
	int error;

	executor->is_catching_up = false;
	if (executor->is_down || executor->has_failed ||
	    !watches_want_to_catch_up(executor->watches, namespace_applied(executor->namespace)))
		return;
	error = watches_catch_up(executor->watches, executor->namespace);
	if (error)
		break_off(executor, error, "cannot read the history");
	hand_back_released(executor);
}

static void
want_to_catch_up(struct executor *executor)
{
	if (executor->is_catching_up || executor->is_down ||
	    !watches_want_to_catch_up(executor->watches, namespace_applied(executor->namespace)))
		return;
	executor->is_catching_up = true;
	executor->catch_up_item.kind = ITEM_CATCH_UP;
	actor_post(executor->actor, &executor->catch_up_item);
}

/* ---- committing and reporting ---- */

/* Without room for a commit the transaction stays open, and everything in it can be read: the next
 * interval tries again. */
static void
note_room(struct executor *executor, bool has_room)
{
	if (has_room == !executor->lacks_room)
		return;
	executor->lacks_room = !has_room;
	if (has_room)
		log_info("the database is committed again");
	else
		log_error(
			"the database cannot be committed: disk full; the journal has everything");
}

static void
note_copied(struct executor *executor, int error)
{
	if (error)
		break_off(executor, error, "cannot copy the log of the database");
	else
		executor->settled = executor->copying.settled;
}

static void
try_to_commit(struct executor *executor)
{
	int error;

	stall_begin(&executor->meter);
	error = namespace_write_back(executor->namespace);
	stall_end(&executor->meter, STALL_WRITE_BACK);
	if (error) {
		break_off(executor, error, "cannot write to the database");
		return;
	}
	error = database_commit(executor->database);
	stall_end(&executor->meter,
	          database_is_settled(executor->database) ? STALL_CHECKPOINT : STALL_COMMIT);
	if (error == SYNOD_CLOSED) {
		break_off(executor, SYNOD_NO_SPACE, "cannot commit the database");
		return;
	}
	if (error != SYNOD_OK && error != SYNOD_NO_SPACE) {
		break_off(executor, error, "cannot commit the database");
		return;
	}
	note_room(executor, error == SYNOD_OK);
	if (error != SYNOD_OK)
		return;
	executor->commit_wait_ms = executor->options.commit_interval_ms;
	namespace_committed(executor->namespace);
	error = copying_on_commit(&executor->copying, namespace_applied(executor->namespace));
	stall_end(&executor->meter, STALL_CHECKPOINT);
	note_copied(executor, error);
}

/* How long a node takes depends on whether its neighbours change as well, and on the disk. */
static void
size_next_commit(struct executor *executor, unsigned nodes, uint64_t took_us)
{
	uint64_t most = COMMIT_NODES_MAX;

	if (nodes < COMMIT_NODES_MIN)
		return;
	if (took_us > 0)
		most = nodes * (COMMIT_MS * UINT64_C(1000)) / took_us;
	most = (executor->commit_nodes * 3 + most) / 4;
	if (most < COMMIT_NODES_MIN)
		most = COMMIT_NODES_MIN;
	executor->commit_nodes = most < COMMIT_NODES_MAX ? (unsigned)most : COMMIT_NODES_MAX;
}

/* It costs the less the more often a node was written since the last one.  So only where most
 * writes are of new nodes there are small commits. */
static bool
has_enough_to_commit(const struct executor *executor)
{
	const struct namespace *namespace = executor->namespace;
	uint64_t nodes = namespace_changed_nodes(namespace);
	uint64_t slots = namespace_applied(namespace) - namespace_committed_slot(namespace);

	return namespace_wants_commit(namespace) ||
	       (nodes >= executor->commit_nodes && nodes * 4 >= slots * 3);
}

static void
commit(struct executor *executor)
{
	unsigned nodes = namespace_changed_nodes(executor->namespace);
	uint64_t begun_us = clock_now_us(executor->options.clock);

	if (atomic_exchange(&executor->wants_settling, false))
		database_want_checkpoint(executor->database);
	try_to_commit(executor);
	size_next_commit(executor, nodes, clock_now_us(executor->options.clock) - begun_us);
	executor->committed_ms = clock_now_ms(executor->options.clock);
}

/* On a nearly full disk, writes are refused until the database has shrunk. */
static void
save_room(struct executor *executor)
{
	bool has_dropped;

	if (executor->is_down || executor->has_failed)
		return;
	database_save_room(executor->database, executor->is_tight);
	if (!executor->is_tight || executor->lacks_room)
		return;
	int error =
		namespace_limit_history(executor->namespace, HISTORY_BYTES_WHEN_FULL, &has_dropped);
	if (error) {
		break_off(executor, error, "cannot shorten the history");
		return;
	}
	if (has_dropped)
		executor->wants_settling = true;
	if (database_is_shrinking(executor->database) &&
	    executor->commit_wait_ms > SHRINK_INTERVAL_MS)
		executor->commit_wait_ms = SHRINK_INTERVAL_MS;
}

/* What the member has not been told yet; NULL: it knows. */
static struct configuration *
new_configuration(struct executor *executor)
{
	const struct configuration *present;
	struct configuration *copy;

	if (executor->is_down)
		return NULL;
	present = namespace_configuration(executor->namespace);
	if (present->version == executor->reported_version)
		return NULL;
	executor->reported_version = present->version;
	copy = check_malloc(sizeof *copy);
	*copy = *present;
	return copy;
}

static void
report(struct executor *executor)
{
	uint64_t applied = executor->is_down ? 0 : namespace_applied(executor->namespace);
	size_t events_size = executor->session_count * sizeof *executor->session_events;
	struct buffer ended_watches = watches_take_ended(executor->watches);
	struct progress_item *item;

	if (applied > executor->floor)
		executor->floor = applied;
	if (applied == executor->reported && !executor->done && ended_watches.size == 0 &&
	    executor->is_lack_reported == executor->lacks_room)
		return;
	item = check_calloc(1, sizeof *item + events_size);
	item->item.kind = EXECUTOR_ITEM_PROGRESS;
	item->applied = applied;
	item->told = executor->floor;
	item->lacks_room = executor->is_lack_reported = executor->lacks_room;
	item->uptime_ms = executor->is_down ? 0 : namespace_uptime_ms(executor->namespace);
	item->next_due_ms =
		executor->is_down ? UINT64_MAX : namespace_next_due_ms(executor->namespace);
	item->level = executor->is_down ? 0 : namespace_level(executor->namespace);
	item->is_restricted = !executor->is_down && namespace_is_closed(executor->namespace);
	item->naming = executor->is_down
	                       ? ENSEMBLE_UNNAMED
	                       : namespace_ensemble(executor->namespace, item->ensemble_id);
	item->configuration = new_configuration(executor);
	item->done = executor->done;
	item->ended_watches = ended_watches;
	item->checkpoint_slot = executor->checkpoint_slot;
	item->checkpoint = executor->checkpoint;
	item->has_ended_logins = executor->has_ended_logins;
	executor->has_ended_logins = false;
	item->session_count = executor->session_count;
	if (events_size > 0)
		memcpy(item->sessions, executor->session_events, events_size);
	executor->done = NULL;
	executor->session_count = 0;
	executor->reported = applied;
	actor_post(executor->options.member, &item->item);
}

/* From the thread that copies. */
static void
on_copied(void *context)
{
	struct executor *executor = context;

	if (atomic_exchange(&executor->is_copied_posted, true))
		return;
	executor->copied_item.kind = ITEM_COPIED;
	actor_post(executor->actor, &executor->copied_item);
}

static void
report_installed(struct executor *executor, int error)
{
	struct installed_item *item = check_calloc(1, sizeof *item);

	item->item.kind = EXECUTOR_ITEM_INSTALLED;
	item->error = error;
	executor->is_installing = false;
	actor_post(executor->options.member, &item->item);
}

static void
open_copying(struct executor *executor)
{
	copying_open(&executor->copying, executor->database, executor->options.mode, on_copied,
	             executor);
}

/* Try to open the database where its last commit left it, and say from where to feed.  If that
 * cannot be now, the next tick tries again. */
static void
reopen(struct executor *executor)
{
	struct rewound_item *item;
	int error;

	if (!copying_pause(&executor->copying))
		return;
	backups_end_all(&executor->backups);
	backups_end_all(&executor->snapshots);
	if (executor->namespace)
		namespace_close(executor->namespace);
	copying_close(&executor->copying);
	if (executor->database)
		database_close(executor->database);
	executor->namespace = NULL;
	executor->database = NULL;
	executor->scrub = (struct scrub){.interval_ms = executor->options.scrub_interval_ms};
	executor->settled = 0; /* it may be another one */
	if (executor->is_damaged)
		executor->is_rotten = false;
	error = executor->is_damaged ? executor->options.set_aside(executor->options.context)
	                             : SYNOD_OK;
	if (!error) {
		executor->is_damaged = false;
		error = executor->options.reopen(executor->options.context, &executor->namespace,
		                                 &executor->database);
	}
	if (error == SYNOD_NO_SPACE)
		return;
	if (error) {
		executor->has_failed = true;
		executor->options.fatal(
			executor->options.context, error,
			"cannot open the database again; the journal has everything");
		return;
	}
	open_copying(executor);
	executor->is_down = false;
	executor->reported = namespace_applied(executor->namespace);
	judge_logins(executor);
	tell_access(executor);
	lease_guard_invalidate(executor->lease_guard);
	guard_leases(executor, 0, 0);
	watches_skip(executor->watches, executor->reported);
	item = check_calloc(1, sizeof *item);
	item->item.kind = EXECUTOR_ITEM_REWOUND;
	item->applied = executor->reported;
	item->generation = executor->generation;
	item->configuration = new_configuration(executor);
	actor_post(executor->options.member, &item->item);
	if (executor->is_installing)
		report_installed(executor, SYNOD_OK);
	log_debug("the database is open again; applying from slot %lu on",
	          (unsigned long)executor->reported + 1);
}

static void
announce(struct executor *executor, const struct install_item *order)
{
	struct announced_item *item = check_calloc(1, sizeof *item);

	item->item.kind = EXECUTOR_ITEM_ANNOUNCED;
	item->facts = order->facts;
	item->error = executor->options.announce(executor->options.context, &order->facts);
	actor_post(executor->options.member, &item->item);
}

/* Put the snapshot of another member in the place of the database, unless it has come as far by
 * itself, and is whole. */
static void
install(struct executor *executor, const struct snapshot_facts *facts)
{
	bool is_ahead = executor->is_down || executor->is_rotten ||
	                namespace_applied(executor->namespace) < facts->applied;
	int error;

	if (executor->has_failed)
		return;
	error = executor->options.decide(executor->options.context, is_ahead ? facts : NULL);
	if (error || !is_ahead) {
		report_installed(executor, error);
		return;
	}
	executor->is_installing = true;
	if (ballot_compare(facts->promised, executor->promised) > 0)
		executor->promised = facts->promised;
	executor->is_damaged = false;
	executor->is_rotten = false;
	go_down(executor);
	reopen(executor);
}

/* ---- scrubbing ---- */

static void
scrub(struct executor *executor)
{
	bool wants_commit;
	uint64_t applied;
	int error;

	/* Pages that are being written may look damaged; and the end of a pass is committed, which
	 * without room would throw away what was applied. */
	if (executor->is_down || executor->has_failed || executor->lacks_room ||
	    copying_is_copying(&executor->copying))
		return;
	applied = namespace_applied(executor->namespace);
	error = scrub_step(&executor->scrub, executor->database,
	                   clock_wall_ms(executor->options.clock), applied == executor->scrubbed_at,
	                   &wants_commit);
	executor->scrubbed_at = applied;
	if (error == SYNOD_CORRUPT && remedy(executor) != REMEDY_JOURNAL)
		on_rot(executor, "reading all pages in idle time");
	else if (error)
		break_off(executor, error, "reading all pages in idle time");
	if (wants_commit && !executor->is_down && !executor->has_failed)
		commit(executor);
}

/* ---- surveys ---- */

struct surveyed {
	struct survey_item *item;
	struct namespace *namespace;
};

static void
survey_session(void *context, uint64_t session, uint64_t generation, uint64_t timeout_ms)
{
	struct surveyed *surveyed = context;
	struct survey_item *survey = surveyed->item;
	bool is_lease = namespace_is_lease(surveyed->namespace, session);

	if (PLANTED(LEASE_NOT_SURVEYED) && is_lease)
		return;
	if (survey->session_count == survey->session_capacity) {
		survey->session_capacity =
			survey->session_capacity ? survey->session_capacity * 2 : 64;
		survey->sessions = check_realloc(
			survey->sessions, survey->session_capacity * sizeof *survey->sessions);
	}
	survey->sessions[survey->session_count++] =
		(struct survey_session){session, generation, timeout_ms, is_lease};
}

static void
copy_text(char *to, size_t size, struct slice from)
{
	size_t length = from.size < size ? from.size : size - 1;

	if (length > 0)
		memcpy(to, from.bytes, length);
	to[length] = '\0';
}

static void
survey_member(void *context, const struct command *recorded)
{
	struct survey_item *survey = context;
	struct survey_member *member;

	if (survey->member_count == MEMBERS_MAX)
		return;
	member = &survey->members[survey->member_count++];
	member->id = recorded->member;
	copy_text(member->name, sizeof member->name, recorded->name);
	copy_text(member->peer_address, sizeof member->peer_address, recorded->peer_address);
	copy_text(member->client_address, sizeof member->client_address, recorded->client_address);
	member->has_disk_id = recorded->disk_id.size == DISK_ID_SIZE;
	if (member->has_disk_id)
		memcpy(member->disk_id, recorded->disk_id.bytes, DISK_ID_SIZE);
}

static void
survey(struct executor *executor, struct survey_item *item)
{
	int error;

	if (executor->is_down || (namespace_applied(executor->namespace) < item->asked_at &&
	                          !PLANTED(SURVEY_TOO_EARLY))) {
		survey_free(item); /* the member asks again when the feed begins anew */
		return;
	}
	error = namespace_each_session(executor->namespace, survey_session,
	                               &(struct surveyed){item, executor->namespace});
	if (!error)
		error = namespace_each_member(executor->namespace, survey_member, item);
	if (error) {
		break_off(executor, error, "cannot read sessions and members");
		survey_free(item); /* as above */
		return;
	}
	item->uptime_ms = namespace_uptime_ms(executor->namespace);
	item->item.kind = EXECUTOR_ITEM_SURVEY;
	report(executor);
	actor_post(executor->options.member, &item->item);
}

/* ---- items ---- */

static void
wait_for_slot(struct executor *executor, struct pending *pending)
{
	struct pending **at = executor->waiting_end;

	if (PLANTED(RELAYED_REVERSED) && executor->waiting)
		at = &executor->waiting;
	pending->next = *at;
	*at = pending;
	if (!pending->next)
		executor->waiting_end = &pending->next;
}

static void
serve_or_wait(struct executor *executor, struct pending *pending)
{
	if (is_readable(executor, pending))
		serve(executor, pending);
	else
		wait_for_slot(executor, pending);
}

/* For a while: then others are told what has been done, and what has come meanwhile is looked at.
 */
static void
serve_readers(struct executor *executor)
{
	struct clock *clock = executor->options.clock;
	uint64_t before_us, now_us, end_us;
	struct pending *pending;

	if (!readers_are_waiting(&executor->readers))
		return;
	now_us = clock_now_us(clock);
	end_us = now_us + READING_US;
	while (now_us < end_us && (pending = readers_next(&executor->readers)) != NULL) {
		struct client *client = pending->client;

		before_us = now_us;
		serve_or_wait(executor, pending);
		now_us = clock_now_us(clock);
		readers_charge(client, now_us - before_us + 1);
	}
	if (!readers_are_waiting(&executor->readers) || executor->is_reading_on)
		return;
	executor->is_reading_on = true;
	executor->read_on_item.kind = ITEM_READ_ON;
	actor_post(executor->actor, &executor->read_on_item);
}

static void
take_read(struct executor *executor, struct pending *pending)
{
	bool is_relayed = pending->response.size > 0;

	/* The leader's answers come in the order in which they became true, and none overtakes
	 * another here. */
	if (is_relayed && pending->index > executor->relayed)
		executor->relayed = pending->index;
	else if (is_relayed)
		pending->index = executor->relayed;
	if (takes_turns(pending))
		readers_add(&executor->readers, pending);
	else
		serve_or_wait(executor, pending);
}

static void
on_item(void *owner, struct actor_item *item)
{
	struct executor *executor = owner;

	stall_enter(&executor->meter);
	switch (item->kind) {
	case ITEM_APPLY:
		apply(executor, (struct apply_item *)item);
		if (executor->waiting)
			serve_waiting(executor);
		serve_readers(executor);
		if (!executor->is_down && !executor->lacks_room &&
		    !copying_hold_commits(&executor->copying) && has_enough_to_commit(executor))
			commit(executor);
		report(executor);
		return;
	case ITEM_READ: take_read(executor, (struct pending *)item); return;
	case ITEM_SURVEY: survey(executor, (struct survey_item *)item); return;
	case ITEM_TICK:
		executor->is_ticking = false;
		stall_look(&executor->meter);
		stall_begin(&executor->meter);
		if (atomic_exchange(&executor->has_room_again, false))
			wait_no_longer(executor);
		if (executor->is_down &&
		    clock_now_ms(executor->options.clock) >= executor->reopen_ms)
			reopen(executor);
		save_room(executor);
		scrub(executor);
		backups_tick(&executor->backups, clock_now_ms(executor->options.clock));
		backups_tick(&executor->snapshots, clock_now_ms(executor->options.clock));
		if (!executor->is_down && executor->options.look)
			executor->options.look(executor->options.context, executor->namespace);
		watches_tick(executor->watches, clock_now_ms(executor->options.clock));
		stall_end(&executor->meter, STALL_UPKEEP);
		hand_back_released(executor);
		if (executor->waiting)
			serve_waiting(executor);
		return;
	case ITEM_ANSWER_ON:
		executor->is_answering_on = false;
		serve_waiting(executor);
		return;
	case ITEM_READ_ON: executor->is_reading_on = false; return; /* on_idle() follows */
	case ITEM_FORGET: forget(executor, (struct forget_item *)item); return;
	case ITEM_CATCH_UP: catch_up(executor); return;
	case ITEM_INSTALL:
		install(executor, &((struct install_item *)item)->facts);
		free(item);
		return;
	case ITEM_ANNOUNCE:
		announce(executor, (struct install_item *)item);
		free(item);
		return;
	case ITEM_COPIED:
		executor->is_copied_posted = false;
		if (!executor->is_down && !executor->has_failed)
			note_copied(executor, copying_tick(&executor->copying));
		return;
	default: CHECK(!"an item that the executor knows");
	}
}

static void
on_idle(void *owner)
{
	struct executor *executor = owner;
	uint64_t now_ms = clock_now_ms(executor->options.clock);

	if (executor->has_failed)
		return;
	serve_readers(executor);
	if (executor->waiting)
		give_up_waiting(executor, now_ms);
	want_to_catch_up(executor);
	flusher_flush(&executor->flusher);
	answer_on_if_taken(executor);
	report(executor);
	if (!executor->is_down && !copying_hold_commits(&executor->copying) &&
	    (namespace_is_dirty(executor->namespace) || executor->wants_settling ||
	     database_is_shrinking(executor->database)) &&
	    now_ms >= executor->committed_ms + executor->commit_wait_ms)
		commit(executor);
	stall_leave(&executor->meter);
}

/* ---- from outside ---- */

struct executor *
executor_new(const struct executor_options *options)
{
	static const struct actor_handler handler = {on_item, on_idle};
	struct executor *executor = check_calloc(1, sizeof *executor);

	executor->options = *options;
	executor->promised = options->promised;
	if (executor->options.commit_interval_ms == 0)
		executor->options.commit_interval_ms = COMMIT_INTERVAL_MS;
	executor->commit_wait_ms = executor->options.commit_interval_ms;
	executor->namespace = options->namespace;
	executor->database = options->database;
	executor->reported = namespace_applied(options->namespace);
	executor->scrub.interval_ms = options->scrub_interval_ms;
	executor->waiting_end = &executor->waiting;
	executor->watches = watches_new(&executor->flusher, options->watch_output_max);
	watches_tick(executor->watches, clock_now_ms(options->clock));
	stall_meter_init(&executor->meter, options->stalls, options->mode == ACTOR_THREAD);
	executor->actor = actor_new("executor", options->mode, &handler, executor);
	CHECK(executor->actor);
	executor->commit_nodes = COMMIT_NODES_MAX;
	executor->copying.clock = options->clock;
	executor->copying.log_pages = options->log_pages;
	if (options->tallies != NULL)
		executor->copying.tally = &options->tallies->checkpoints;
	open_copying(executor);
	tell_access(executor);
	executor->lease_guard = lease_guard_new();
	guard_leases(executor, 0, 0);
	return executor;
}

struct apply_item *
apply_item_new(uint64_t first, uint32_t capacity, uint64_t generation)
{
	struct apply_item *item = check_malloc(sizeof *item + capacity * sizeof item->rows[0]);

	item->item.kind = ITEM_APPLY;
	item->first = first;
	item->generation = generation;
	item->count = 0;
	item->capacity = capacity;
	return item;
}

void
executor_apply(struct executor *executor, struct apply_item *item)
{
	size_t bytes = 0;

	for (uint32_t i = 0; i < item->count; i++)
		bytes += item->rows[i].entry->size;
	atomic_fetch_add(&executor->fed_bytes, bytes);
	actor_post(executor->actor, &item->item);
}

size_t
executor_fed_bytes(const struct executor *executor)
{
	return executor->fed_bytes;
}

void
executor_read(struct executor *executor, struct pending *pending)
{
	pending->item.kind = ITEM_READ;
	actor_post(executor->actor, &pending->item);
}

void
executor_relay(struct executor *executor, struct pending *pending)
{
	CHECK(pending->response.size > 0);
	executor_read(executor, pending);
}

void
executor_forget(struct executor *executor, uint64_t connection)
{
	struct forget_item *item = check_calloc(1, sizeof *item);

	item->item.kind = ITEM_FORGET;
	item->connection = connection;
	actor_post(executor->actor, &item->item);
}

void
executor_survey(struct executor *executor, uint64_t slot)
{
	struct survey_item *item = check_calloc(1, sizeof *item);

	item->item.kind = ITEM_SURVEY;
	item->asked_at = slot;
	actor_post(executor->actor, &item->item);
}

uint64_t
executor_settled(const struct executor *executor)
{
	return executor->settled;
}

struct lease_guard *
executor_lease_guard(const struct executor *executor)
{
	return executor->lease_guard;
}

bool
executor_is_rotten(const struct executor *executor)
{
	return executor->is_rotten;
}

void
executor_settle(struct executor *executor)
{
	executor->wants_settling = true;
}

void
executor_note_room(struct executor *executor, bool is_tight)
{
	if (atomic_exchange(&executor->is_tight, is_tight) && !is_tight)
		executor->has_room_again = true;
}

static void
post_facts(struct executor *executor, int kind, const struct snapshot_facts *facts)
{
	struct install_item *item = check_calloc(1, sizeof *item);

	item->item.kind = kind;
	item->facts = *facts;
	actor_post(executor->actor, &item->item);
}

void
executor_announce(struct executor *executor, const struct snapshot_facts *facts)
{
	post_facts(executor, ITEM_ANNOUNCE, facts);
}

void
executor_install(struct executor *executor, const struct snapshot_facts *facts)
{
	post_facts(executor, ITEM_INSTALL, facts);
}

void
executor_tick(struct executor *executor)
{
	if (atomic_exchange(&executor->is_ticking, true))
		return;
	executor->tick_item.kind = ITEM_TICK;
	actor_post(executor->actor, &executor->tick_item);
}

void
executor_answer_on(struct executor *executor)
{
	if (!executor->awaits_client || atomic_exchange(&executor->is_answering_on, true))
		return;
	executor->answer_on_item.kind = ITEM_ANSWER_ON;
	actor_post(executor->actor, &executor->answer_on_item);
}

bool
executor_run(struct executor *executor)
{
	return actor_run(executor->actor);
}

bool
executor_copy(struct executor *executor)
{
	struct checkpointer *checkpointer = executor->copying.checkpointer;

	return checkpointer && checkpointer_run(checkpointer);
}

bool
executor_is_copying(const struct executor *executor)
{
	return copying_is_copying(&executor->copying);
}

const struct namespace *
executor_namespace(const struct executor *executor)
{
	return executor->is_down ? NULL : executor->namespace;
}

void
executor_stop(struct executor *executor)
{
	struct pending *pending;

	actor_stop(executor->actor);
	copying_close(&executor->copying);
	while ((pending = readers_next(&executor->readers)) != NULL)
		wait_for_slot(executor, pending);
	give_up_waiting(executor, UINT64_MAX);
	watches_end_all(executor->watches);
	hand_back_released(executor);
	flusher_flush(&executor->flusher);
	report(executor);
	if (!executor->has_failed && !executor->is_down && namespace_is_dirty(executor->namespace))
		commit(executor);
}

void
executor_free(struct executor *executor)
{
	if (!executor)
		return;
	actor_free(executor->actor);
	stall_meter_fini(&executor->meter);
	flusher_flush(&executor->flusher);
	backups_end_all(&executor->backups);
	backups_end_all(&executor->snapshots);
	if (executor->namespace)
		namespace_close(executor->namespace);
	copying_close(&executor->copying);
	if (executor->database)
		database_close(executor->database);
	watches_free(executor->watches);
	admissions_fini(&executor->admissions);
	lease_guard_free(executor->lease_guard);
	free(executor->session_events);
	buffer_fini(&executor->result);
	buffer_fini(&executor->scratch);
	free(executor);
}

void
progress_free(struct progress_item *item)
{
	buffer_fini(&item->ended_watches);
	free(item->configuration);
	free(item);
}

void
rewound_free(struct rewound_item *item)
{
	free(item->configuration);
	free(item);
}

void
survey_free(struct survey_item *item)
{
	free(item->sessions);
	free(item);
}
