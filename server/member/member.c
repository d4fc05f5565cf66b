/* The member: one strand that drives Paxos, and the order persist -> send -> apply -> answer. */
#include "server/member/member.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "server/auth/access_setup.h"
#include "server/base/log.h"
#include "server/member/request/slow.h"
#include "server/member/state.h"
#include "server/worker/fetcher.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/planted.h"
#include "shared/net/naming.h"

/* Without news from the recorder or the executor for this long, while they have work, the core is
 * told that they stall. */
#define STALL_MIN_MS 100

/* A checkpoint of the database holds the executor for as long as the disk needs.  The other members
 * have the same to write, so handing over would only add an election to the wait: it is a stall
 * only beyond this. */
#define CHECKPOINT_GRACE_MS 3000

/* A member that stops waits this long for somebody else to lead, or as long as two elections. */
#define HAND_OVER_MIN_MS 1000
/* An ensemble that is new may be closed a moment after its start. */
#define TELL_ACCESS_MS     5000
#define ACCESS_TOLD_OPEN   1
#define ACCESS_TOLD_CLOSED 2

#define HAND_OVER_MAX_MS   10000

/* A commit costs as much as thousands of commands, most of it for pages that the next one writes
 * again. What a crash takes back is applied again from the journal. */
#define COMMIT_INTERVAL_MS 400

/* An election is over sooner. */
#define AWAY_LOGGED_MS 3000

/* A leader that cannot read what another member needs gives way, but not more often than this. */
#define GIVE_WAY_EVERY_MS 2000

void
member_fatal(struct member *member, int error, const char *why)
{
	member->options.fatal(member->options.context, error, why);
}

uint64_t
member_uptime_ms(const struct member *member)
{
	return member->uptime_base_ms + (member->now_ms - member->serving_since_ms);
}

const struct member_identity *
member_find(const struct member *member, uint64_t id)
{
	for (unsigned i = 0; i < member->identity.member_count; i++) {
		if (member->identity.members[i].id == id)
			return &member->identity.members[i];
	}
	return NULL;
}

unsigned
member_index(const struct member *member, uint64_t id)
{
	const struct member_identity *found = member_find(member, id);

	CHECK(found);
	return (unsigned)(found - member->identity.members);
}

/* ---- one step of the core ---- */

static void
log_transitions(struct member *member)
{
	char text[256];

	for (uint32_t i = 0; i < member->update.transition_count; i++) {
		const struct paxos_transition *transition = &member->update.transitions[i];

		if (transition->type ==
		    TRANSITION_CHOSEN) /* one for every batch: too many to log */
			continue;
		if (log_threshold < LOG_LEVEL_INFO)
			continue;
		paxos_transition_format(transition, text, sizeof text);
		log_info("%s", text);
	}
}

static void
persist(struct member *member)
{
	struct paxos_update *update = &member->update;

	if (update->persist_count == 0)
		return;
	if (member->durable_token == member->posted_token)
		member->persist_progress_ms = member->now_ms;
	member->posted_token = update->persists[update->persist_count - 1].token;
	recorder_persist(member->recorder, update->persists, update->persist_count);
}

/* Whose sessions a leader keeps says the state at the beginning of its leadership, or a later one:
 * after a fault of the database that may have to be applied again first, and all that was told of
 * sessions before. */
static void
ask_for_survey(struct member *member)
{
	uint64_t slot = member->serving_slot > member->told ? member->serving_slot : member->told;

	member->lacks_survey = member->applied < slot && !PLANTED(SURVEY_TOO_EARLY);
	if (!member->lacks_survey)
		executor_survey(member->executor, slot);
}

/* Leadership won, serving begun, or leadership lost: what the rest of the member must know. */
static void
note_role(struct member *member)
{
	bool is_leader = member->view.role == ROLE_LEADER;

	if (member->was_leader && !is_leader) {
		member->is_surveyed = false;
		sessions_clear(member->sessions);
		proposals_on_leadership_lost(member);
		keepalives_on_leader_change(member);
	}
	if (member->view.is_serving && !member->was_serving) {
		member->serving_slot = member->view.applied;
		ask_for_survey(member);
	}
	if (member->view.leader != 0 && member->view.leader != member->last_leader) {
		member->last_leader = member->view.leader;
		member->leader_changes++;
		forward_on_new_leader(member);
	}
	member->was_leader = is_leader;
	member->was_serving = member->view.is_serving;
}

/*
 * Give the core one event and carry out the update.  Persist operations are
 * handed to the recorder and messages to the links at once: the core itself holds
 * back the messages that must wait for the disk.
 */
void
member_step(struct member *member, struct paxos_event *event)
{
	uint64_t chosen;

	event->now_ms = member->now_ms;
	paxos_update_clear(&member->update);
	chosen = member->view.chosen;
	paxos_step(member->paxos, event, &member->update);
	paxos_view(member->paxos, &member->view);
	if (member->view.chosen > chosen)
		member->chosen_ballot = member->view.ballot;
	about_note_waits(member, chosen);
	log_transitions(member);
	levels_on_persist(member);
	persist(member);
	peers_send_messages(member);
	for (uint32_t i = 0; i < member->update.load_count; i++)
		recorder_load(member->recorder, &member->update.loads[i], false);
	reads_on_answer(member);
	note_role(member);
}

static void
look_at_clock(struct member *member)
{
	member->now_us = clock_now_us(member->options.clock);
	member->now_ms = member->now_us / 1000;
}

static void
step_simple(struct member *member, enum paxos_event_type type)
{
	struct paxos_event event = {.type = type};

	member_step(member, &event);
}

/* ---- items ---- */

static void
on_durable(struct member *member, struct durable_item *item)
{
	struct paxos_event event = {.type = EVENT_PERSISTED, .persisted = item->token};

	member->durable_token = item->token;
	member->persist_progress_ms = member->now_ms;
	free(item);
	member_step(member, &event);
	slow_on_durable(member, member->view.durable_length);
}

/* Nobody follows closely enough to be handed to, because nobody can be sent what is missing: those
 * who have it must be free to elect one of their own. */
static void
stand_back(struct member *member)
{
	struct paxos_event event = {.type = EVENT_STALLED, .stalled.journal_ms = UINT32_MAX};

	member_step(member, &event);
}

/* Others have the entries that cannot be read here: one of them shall lead. */
static void
give_way(struct member *member)
{
	struct paxos_event event = {.type = EVENT_TRANSFER, .transfer = 0};

	if (member->view.role != ROLE_LEADER || changes_voters(member) < 2 ||
	    (member->unreadable_ms != 0 &&
	     member->now_ms < member->unreadable_ms + GIVE_WAY_EVERY_MS))
		return;
	member->unreadable_ms = member->now_ms;
	log_error("giving leadership away: the journal cannot be read where another member needs "
	          "it");
	member_step(member, &event);
	if (member->view.role == ROLE_LEADER && !member->view.is_serving)
		stand_back(member);
}

static void
on_loaded(struct member *member, struct loaded_item *item)
{
	if (item->for_feed) {
		feed_on_loaded(member, item);
	} else {
		struct paxos_event event = {.type = EVENT_LOADED};

		event.loaded.id = item->id;
		event.loaded.first = item->first;
		event.loaded.entries = item->entries;
		event.loaded.count = item->count;
		member_step(member, &event);
		if (item->error) {
			snapshots_note_damage(member, item->first);
			give_way(member);
		}
	}
	loaded_free(item);
}

/* The file system has little room, or a quota that it does not tell of is used up. */
static void
note_low_space(struct member *member)
{
	bool is_low = member->is_disk_low || member->lacks_commit;
	struct paxos_event event = {.type = EVENT_LOW_SPACE, .low_space = is_low};

	if (is_low == member->is_low)
		return;
	member->is_low = is_low;
	member_step(member, &event);
}

static void
on_space(struct member *member, struct space_item *item)
{
	executor_note_room(member->executor, item->is_low);
	member->is_disk_low = item->is_low;
	note_low_space(member);
	if (member->is_full != item->is_full) {
		struct paxos_event event = {.type = EVENT_NO_SPACE, .no_space = item->is_full};

		member->is_full = item->is_full;
		member_step(member, &event);
	}
	free(item);
}

static void
on_progress(struct member *member, struct progress_item *item)
{
	struct paxos_event event = {.type = EVENT_APPLIED, .applied = item->applied};

	feed_on_progress(member, item);
	if (item->told > member->told)
		member->told = item->told;
	expiry_on_progress(member, item);
	if (item->level > member->level)
		member->level = item->level;
	if (item->applied > 0) /* else the database is closed */
		member->is_restricted = item->is_restricted;
	levels_on_naming(member, item->naming, item->ensemble_id);
	member->lacks_commit = item->lacks_room;
	note_low_space(member);
	if (item->applied > member->applied) {
		member->applied = item->applied;
		feed_note_progress(member);
		checkpoints_on_progress(member, item);
		if (item->applied > member->view.applied)
			member_step(member, &event);
		if (member->lacks_survey && member->view.is_serving)
			ask_for_survey(member);
	}
	if (item->configuration)
		changes_on_configuration(member, item->configuration);
	progress_free(item);
}

static void
on_rewound(struct member *member, struct rewound_item *item)
{
	uint64_t before = member->applied;

	member->applied = item->applied;
	feed_begin(member, item->generation);
	snapshots_on_rewound(member, before);
	/* Its last slot may be a STOP, behind which nothing is applied before the next epoch. */
	if (item->configuration)
		changes_on_configuration(member, item->configuration);
	if (member->view.is_serving && !member->is_surveyed)
		ask_for_survey(member);
	rewound_free(item);
}

static void
on_survey(struct member *member, struct survey_item *item)
{
	uint64_t from_ms = member->now_ms;

	if (member->survey)
		survey_free(member->survey);
	member->survey = item;
	if (member->view.is_serving && !member->is_surveyed) {
		member->uptime_base_ms = item->uptime_ms;
		member->serving_since_ms = member->now_ms;
		/* Where everything is slow, clients find this leader later. */
		from_ms +=
			paxos_patience_ms(member->paxos) - paxos_patience_usual_ms(member->paxos);
		for (uint32_t i = 0; i < item->session_count; i++)
			sessions_add(member->sessions, item->sessions[i].session,
			             item->sessions[i].is_lease, item->sessions[i].generation,
			             item->sessions[i].timeout_ms,
			             from_ms - (PLANTED(NO_GRACE) ? item->sessions[i].timeout_ms / 2
			                                          : 0));
		member->is_surveyed = true;
		log_info("leading: ballot=%lu.%lu.%lu sessions=%lu",
		         (unsigned long)member->view.ballot.epoch,
		         (unsigned long)member->view.ballot.round,
		         (unsigned long)member->view.ballot.member,
		         (unsigned long)sessions_count(member->sessions));
	}
	peers_on_survey(member, item);
}

static void
tell_stalls(struct member *member)
{
	unsigned journal_ms = 0, namespace_ms = feed_stalled_ms(member);

	if (member->watchdog.state == READINESS_DATABASE_HUNG)
		namespace_ms = (unsigned)member->watchdog.database_silent_ms;
	if (member->durable_token != member->posted_token)
		journal_ms = (unsigned)(member->now_ms - member->persist_progress_ms);
	if (namespace_ms < CHECKPOINT_GRACE_MS)
		namespace_ms = 0;
	if (PLANTED(STALL_IGNORED))
		return;
	if (journal_ms >= STALL_MIN_MS || namespace_ms >= STALL_MIN_MS) {
		struct paxos_event event = {.type = EVENT_STALLED};

		event.stalled.journal_ms = journal_ms;
		event.stalled.namespace_ms = namespace_ms;
		member_step(member, &event);
	}
}

/* "b, c": the members without a link to this one. */
static void
name_unlinked(const struct member *member, char *text, size_t size)
{
	size_t used = 0;

	snprintf(text, size, "nobody");
	for (unsigned i = 0; i < member->identity.member_count && used < size; i++) {
		const struct member_identity *other = &member->identity.members[i];

		if (other->id != member->identity.self && !links_is_up(member->links, other->id))
			used += (size_t)snprintf(text + used, size - used, "%s%s",
			                         used > 0 ? ", " : "", other->name);
	}
}

/* The quorum is lost, or there again, for every member that notices. */
static void
log_touch(struct member *member)
{
	uint64_t away_ms = paxos_away_ms(member->paxos, member->now_ms);
	char unlinked[256];

	if (away_ms >= AWAY_LOGGED_MS && member->away_ms == 0) {
		name_unlinked(member, unlinked, sizeof unlinked);
		log_warning("no leader with a quorum for %lu ms: writes are not accepted here; not "
		            "linked with: %s",
		            (unsigned long)away_ms, unlinked);
		member->away_ms = away_ms;
	} else if (away_ms == 0 && member->away_ms > 0 && member->view.leader != 0) {
		log_warning("a leader with a quorum is in touch again: %s",
		            member_find(member, member->view.leader)->name);
		member->away_ms = 0;
	}
}

/* Stopping: leadership is handed over first, so that the others need not wait for a timeout. */
static void
hand_over(struct member *member)
{
	struct paxos_event event = {.type = EVENT_TRANSFER, .transfer = 0};

	if (member->view.role != ROLE_LEADER || changes_voters(member) < 2)
		return;
	member_step(member, &event);
	member->left_length = member->view.length;
}

/* The first value of the next leader is chosen.  Until then this member may be needed for the
 * majority that chooses it: another one may have been started a moment ago. */
static bool
is_succeeded(const struct member *member)
{
	if (changes_voters(member) < 2)
		return true;
	return member->view.role != ROLE_LEADER &&
	       (member->left_length == 0 || member->view.chosen > member->left_length);
}

/* What the core has learnt of delays holds for links and greetings as well. */
static void
be_patient(struct member *member)
{
	uint64_t usual_ms = paxos_patience_usual_ms(member->paxos);
	unsigned times = (unsigned)((paxos_patience_ms(member->paxos) + usual_ms - 1) / usual_ms);

	links_set_patience(member->links, times);
	clients_set_patience(member->clients, times);
}

/* Once, and when it has changed. */
static void
tell_access(struct member *member)
{
	const char *address = about_outside(member);
	const int access = member->is_restricted ? ACCESS_TOLD_CLOSED : ACCESS_TOLD_OPEN;

	if (member->view.leader == 0 || member->told_access == access ||
	    member->now_ms < member->started_ms + TELL_ACCESS_MS)
		return;
	if (access == ACCESS_TOLD_OPEN && address != NULL)
		log_warning("the ensemble is open: whoever reaches %s may do everything; `synod "
		            "access enable` closes it",
		            address);
	else if (access == ACCESS_TOLD_CLOSED && member->told_access == ACCESS_TOLD_OPEN)
		log_info("the ensemble is closed: rules say who may do what");
	member->told_access = access;
}

static void
housekeep(struct member *member)
{
	if (member->now_ms < member->housekept_ms + HOUSEKEEPING_MS)
		return;
	member->housekept_ms = member->now_ms;
	be_patient(member);
	links_tick(member->links, member->now_ms);
	clients_tick(member->clients, member->now_ms);
	forward_tick(member);
	keepalives_tick(member);
	expiry_tick(member);
	checkpoints_tick(member);
	pledges_tick(member);
	levels_tick(member);
	tell_access(member);
	changes_tick(member);
	snapshots_tick(member);
	tell_stalls(member);
	watchdog_tick(member);
	links_set_eager(member->links, bootstrap_is_founding(member));
	log_touch(member);
	executor_answer_on(member->executor);
	/* Again: whoever could take over may have been started a moment ago. */
	if (member->stop_ms != 0 && !member->is_closing)
		hand_over(member);
	if (member->now_ms >= member->actors_ticked_ms + ACTOR_TICK_MS) {
		member->actors_ticked_ms = member->now_ms;
		trimming_tick(member);
		executor_tick(member->executor);
		recorder_tick(member->recorder);
	}
}

static void
on_stop(struct member *member)
{
	uint64_t patience_ms = 2 * (uint64_t)member->options.election_timeout_max_ms;

	if (patience_ms < HAND_OVER_MIN_MS)
		patience_ms = HAND_OVER_MIN_MS;
	if (patience_ms > HAND_OVER_MAX_MS)
		patience_ms = HAND_OVER_MAX_MS;
	member->stop_ms = member->now_ms + patience_ms;
	hand_over(member);
}

static void
close_if_stopping(struct member *member)
{
	if (member->stop_ms == 0 || member->is_closing ||
	    (!is_succeeded(member) && member->now_ms < member->stop_ms))
		return;
	if (!is_succeeded(member))
		log_warning("nobody has taken leadership over in time: writing stops until others "
		            "have elected one");
	else if (member->left_length != 0)
		log_info("another member leads, this one is no longer needed");
	member->is_closing = true;
	links_close(member->links);
	clients_close(member->clients);
	snapshots_close(member);
}

/* The timer only wakes the member: what is due is done at the end of each run. */
static void
on_tick(struct member *member)
{
	member->is_ticking = false;
	member->armed_ms = 0;
}

static uint64_t
core_deadline_ms(const struct member *member)
{
	uint64_t deadline_ms = paxos_deadline(member->paxos);
	uint64_t quiet_ms = bootstrap_quiet_until_ms(member);

	return deadline_ms > quiet_ms ? deadline_ms : quiet_ms;
}

/* On a machine that has too much to do the timer may ring much later than this member runs. */
static void
do_what_is_due(struct member *member)
{
	if (PLANTED(TIMER_AWAITED) && member->armed_ms != 0)
		return;
	if (member->now_ms >= core_deadline_ms(member))
		step_simple(member, EVENT_TICK);
	housekeep(member);
}

static int
start_network(struct member *member, char *why)
{
	const struct member_options *options = &member->options;
	struct links_options links = {
		.transport = options->transport,
		.actor = member->actor,
		.identity = &member->identity,
		.pledge = pledges_of(member, member_index(member, member->identity.self)),
		.listen_address = options->listen,
		.software = member->software,
		.silence_ms = options->link_silence_ms,
		.clock = options->clock,
		.handler = &peers_handler,
		.owner = member,
	};
	struct clients_options clients = {
		.transport = options->clients_transport,
		.actor = member->actor,
		.identity = &member->identity,
		.listen_address = member->clients_listen,
		.software = member->software,
		.connections_max = options->connections_max,
		.idle_ms = options->connection_idle_ms,
		.limits =
			{
				[LIMIT_CONNECTIONS] = options->limits[LIMIT_CONNECTIONS],
				[LIMIT_SESSIONS] = options->limits[LIMIT_SESSIONS],
				[LIMIT_WATCHES] = options->limits[LIMIT_WATCHES],
				[LIMIT_REQUESTS] = options->limits[LIMIT_REQUESTS],
			},
		.handler = &requests_handler,
		.owner = member,
	};
	int error;

	if (!links.listen_address)
		links.listen_address = member_find(member, member->identity.self)->address;
	error = links_new(&links, member->now_ms, &member->links, why);
	if (error)
		return error;
	error = clients_new(&clients, member->now_ms, &member->clients, why);
	if (!error) {
		unsigned self = member_index(member, member->identity.self);

		snprintf(
			member->client_addresses[self], sizeof member->client_addresses[self], "%s",
			options->advertise ? options->advertise : clients_address(member->clients));
		bootstrap_listen(member);
	}
	return error;
}

/* The network starts inside the strand: connections may arrive before the listeners' handles are
 * known here, and wait in the inbox until this has ended. */
static void
on_start(struct member *member)
{
	member->start_error = start_network(member, member->start_why);
	if (!member->start_error)
		member->is_started = true;
	else if (member->links)
		links_close(member->links);
}

static void
on_item(void *owner, struct actor_item *item)
{
	struct member *member = owner;

	look_at_clock(member);
	if (connection_is_item(item)) {
		connection_on_item(item, member->now_ms);
		return;
	}
	switch (item->kind) {
	case RECORDER_ITEM_DURABLE: on_durable(member, (struct durable_item *)item); return;
	case RECORDER_ITEM_LOADED: on_loaded(member, (struct loaded_item *)item); return;
	case RECORDER_ITEM_IDENTITY:
		peers_on_identity(member, (struct identity_item *)item);
		return;
	case RECORDER_ITEM_TRIMMED:
		trimming_on_trimmed(member, (struct trimmed_item *)item);
		return;
	case RECORDER_ITEM_SPACE: on_space(member, (struct space_item *)item); return;
	case EXECUTOR_ITEM_PROGRESS: on_progress(member, (struct progress_item *)item); return;
	case EXECUTOR_ITEM_REWOUND: on_rewound(member, (struct rewound_item *)item); return;
	case EXECUTOR_ITEM_ANNOUNCED:
		snapshots_on_announced(member, (struct announced_item *)item);
		return;
	case EXECUTOR_ITEM_INSTALLED:
		snapshots_on_installed(member, (struct installed_item *)item);
		return;
	case EXECUTOR_ITEM_SURVEY: on_survey(member, (struct survey_item *)item); return;
	case VERIFIER_ITEM_DONE: logins_on_verified(member, (struct verification *)item); return;
	case FETCHER_ITEM_FETCHED:
		snapshots_on_fetched(member, (struct fetched_item *)item);
		return;
	case ALLOWANCES_ITEM:
		allowances_take((struct allowances_item *)item, clients_limits(member->clients));
		return;
	case MEMBER_ITEM_TICK: on_tick(member); return;
	case MEMBER_ITEM_START: on_start(member); return;
	case MEMBER_ITEM_STOP: on_stop(member); return;
	default: CHECK(!"an item that the member knows");
	}
}

/* ---- the end of each run ---- */

static uint64_t
earliest(uint64_t a, uint64_t b)
{
	return a < b ? a : b;
}

static void
arm_timer(struct member *member)
{
	uint64_t deadline_ms = member->housekept_ms + HOUSEKEEPING_MS;

	deadline_ms = earliest(deadline_ms, core_deadline_ms(member));
	if (member->armed_ms != 0 && member->armed_ms <= deadline_ms)
		return;
	member->armed_ms = deadline_ms;
	member->timer->ops->timer_set(
		member->timer,
		deadline_ms > member->now_ms ? (unsigned)(deadline_ms - member->now_ms) : 1);
}

/* Everything that arrived has been looked at: cut one batch of it, and let it go. */
static void
on_idle(void *owner)
{
	struct member *member = owner;

	if (!member->is_started) {
		member->is_closed = !member->links || links_is_closed(member->links);
		return;
	}
	/* Recorder and executor may have ended: they would take nothing more, nor free it. */
	if (member->is_closed)
		return;
	look_at_clock(member);
	do_what_is_due(member);
	turns_next(member);
	proposals_send(member);
	reads_ask_index(member);
	keepalives_send(member);
	feed_executor(member);
	links_flush(member->links);
	flusher_flush(&member->flusher);
	close_if_stopping(member);
	if (links_is_closed(member->links) && clients_is_closed(member->clients) &&
	    snapshots_is_closed(member))
		member->is_closed = true;
	else
		arm_timer(member);
}

static void
fire(void *context)
{
	struct member *member = context;

	if (atomic_exchange(&member->is_ticking, true))
		return;
	member->tick_item.kind = MEMBER_ITEM_TICK;
	actor_post(member->actor, &member->tick_item);
}

/* ---- starting and stopping ---- */

static struct paxos *
start_paxos(struct member *member, struct opened *opened)
{
	const struct member_options *options = &member->options;
	struct paxos_configuration configuration = changes_of_core(&member->identity);
	uint64_t first = opened->recovered.first_slot;
	uint64_t base = first > 0 ? first - 1 : 0;
	struct paxos_options core = {
		.self = member->identity.self,
		.seed = clock_random(options->clock),
		.heartbeat_ms = options->heartbeat_ms,
		.election_timeout_min_ms = options->election_timeout_min_ms,
		.election_timeout_max_ms = options->election_timeout_max_ms,
		.window_entries = options->window_entries,
		.cache_entries = options->cache_entries,
	};
	struct paxos_restored restored = {
		.promised = member->identity.promised,
		.accepted = opened->recovered.accepted,
		.length = opened->recovered.length,
		.base = base,
		/* What only a snapshot has was chosen, too. */
		.applied = member->applied > base ? member->applied : base,
		.tail_first = opened->recovered.tail_first,
		.tail = opened->recovered.tail,
	};

	core.epoch = configuration.epoch;
	core.begin = configuration.begin;
	core.voter_count = configuration.voter_count;
	memcpy(core.voters, configuration.voters, sizeof core.voters);
	core.learner_count = configuration.learner_count;
	memcpy(core.learners, configuration.learners, sizeof core.learners);
	return paxos_new(&core, &restored, member->now_ms);
}

static void
fatal_of_member(void *context, int error, const char *why)
{
	member_fatal(context, error, why);
}

/* (executor) The journal has all that has led to the state, or others have that. */
static enum remedy
remedy(void *context)
{
	const struct member *member = context;

	if (recorder_is_whole(member->recorder))
		return REMEDY_JOURNAL;
	return member->has_others ? REMEDY_OTHERS : REMEDY_NONE;
}

static void
look_at_access(struct member *member, struct namespace *namespace, uint64_t now_ms)
{
	if (member->options.revoke)
		revocations_look(&member->revocations, namespace, now_ms, member->options.revoke,
		                 member->options.certificates);
	access_setup_look(member->options.awaits_access_control, namespace);
}

static void
look(void *context, struct namespace *namespace)
{
	struct member *member = context;

	uint64_t now_ms = clock_now_ms(member->options.clock);

	atomic_fetch_add(&member->watchdog.database_ticks, 1);
	look_at_access(member, namespace, now_ms);
	allowances_look(&member->allowances, namespace, now_ms, member->actor);
}

/* On a small disk the log of the database begins anew the sooner. */
static uint64_t
log_pages(const struct member_options *options)
{
	uint64_t room = space_reserve_for(options->disk, options->data, 0);

	if (options->log_pages || room >= SPACE_RESERVE_BYTES)
		return options->log_pages;
	return room / PAGES_SIZE + 1;
}

static void
start_actors(struct member *member, struct opened *opened)
{
	const struct member_options *options = &member->options;
	enum actor_mode mode = options->manual ? ACTOR_MANUAL : ACTOR_THREAD;
	struct recorder_options recorder = {
		.mode = mode,
		.stalls = member->stalls,
		.journal = opened->journal,
		.identity_store = opened->identity_store,
		.identity = member->identity,
		.space = opened->space,
		.journal_keep = options->journal_keep,
		.syncs = options->tallies != NULL ? &options->tallies->syncs : NULL,
		.clock = options->clock,
		.member = member->actor,
		.fatal = options->fatal,
		.context = options->context,
	};
	struct executor_options executor = {
		.mode = mode,
		.stalls = member->stalls,
		.namespace = opened->namespace,
		.database = opened->database,
		.clock = options->clock,
		.member = member->actor,
		.fatal = fatal_of_member,
		.reopen = startup_reopen,
		.set_aside = startup_set_aside,
		.remedy = remedy,
		.announce = startup_announce,
		.decide = startup_decide,
		.look = look,
		.tallies = options->tallies,
		.is_closed = options->is_closed,
		.context = member,
		.promised = member->identity.promised,
		.watch_output_max = options->watch_output_max,
		.commit_interval_ms = COMMIT_INTERVAL_MS,
		.scrub_interval_ms = options->scrub_interval_ms,
		.log_pages = log_pages(options),
	};

	member->recorder = recorder_new(&recorder);
	member->executor = executor_new(&executor);
	member->keeper = keeper_new(mode, options->disk, options->data);
	member->verifier = verifier_new(mode, options->clock, member->actor);
	member->snapshots = snapshots_new(member);
}

/* Not while the strand may still set it: one that is closed does so no more.  Until then it can
 * wake the strand, also after actor_stop(). */
static void
free_timer(struct member *member)
{
	if (member->timer)
		member->timer->ops->timer_free(member->timer);
	member->timer = NULL;
}

static void
release_parts(struct member *member)
{
	free_timer(member);
	proposals_free(member);
	forwards_free(member);
	reads_free(member);
	turns_free(member);
	keepalives_free(member);
	pendings_free_pool(member);
	free(member->feed);
	free(member->pledges);
	free(member->levels);
	free(member->checkpoints);
	free(member->expiry);
	changes_free(member);
	snapshots_free(member);
	links_free(member->links);
	clients_free(member->clients);
	executor_free(member->executor);
	recorder_free(member->recorder);
	stalls_free(member->stalls);
	keeper_free(member->keeper);
	verifier_free(member->verifier);
	actor_free(member->actor);
	flusher_flush(&member->flusher);
	if (member->lock)
		member->lock->ops->close(member->lock);
	if (member->survey)
		survey_free(member->survey);
	sessions_free(member->sessions);
	endings_free(member->endings);
	paxos_free(member->paxos);
	paxos_update_fini(&member->update);
	buffer_fini(&member->scratch);
	buffer_fini(&member->body);
	free(member);
}

/* Wait for the strand to have closed everything: at most LIMIT_MS. */
static void
wait_closed(struct member *member, uint64_t limit_ms)
{
	uint64_t end_ms = clock_now_ms(member->options.clock) + limit_ms;
	struct timespec pause = {.tv_nsec = 2 * 1000 * 1000};

	while (!member->is_closed && clock_now_ms(member->options.clock) < end_ms) {
		if (member->options.manual) {
			if (!member_run(member))
				return;
		} else {
			fire(member);
			nanosleep(&pause, NULL);
		}
	}
}

int
member_new(const struct member_options *options, struct member **result, char *why)
{
	static const struct actor_handler handler = {on_item, on_idle};
	struct member *member = check_calloc(1, sizeof *member);
	struct opened opened = {.takes_part = true};
	uint8_t ensemble_id[CLUSTER_ID_SIZE];
	struct actor_item start;
	int error;

	member->options = *options;
	member->stalls = stalls_new(options->clock);
	if (!member->options.clients_transport)
		member->options.clients_transport = options->transport;
	snprintf(member->name, sizeof member->name, "%s", options->name);
	snprintf(member->software, sizeof member->software, "%s", options->software);
	snprintf(member->clients_listen, sizeof member->clients_listen, "%s", options->clients);
	look_at_clock(member);
	member->started_ms = member->now_ms;
	member->sessions = sessions_new();
	member->endings = endings_new();
	if (member->options.in_flight_max == 0)
		member->options.in_flight_max = IN_FLIGHT_MAX;
	member->turns = turns_new();
	member->proposals = proposals_new(member->options.in_flight_max * SLOTS_PER_FLIGHT);
	member->forwards = forwards_new(member->options.in_flight_max * SLOTS_PER_FLIGHT);
	member->reads = reads_new();
	member->keepalives = keepalives_new();
	member->feed = feed_new();
	member->changes = changes_new();
	member->levels = levels_new();
	member->checkpoints = checkpoints_new();
	member->expiry = expiry_new();
	member->members_news = 1;
	error = startup_open(member, &opened, why);
	if (error) {
		startup_undo(member, &opened);
		release_parts(member);
		return error;
	}
	member->applied = member->told = namespace_applied(opened.namespace);
	member->damaged = opened.recovered.damaged_last;
	feed_begin(member, 0);
	member->level = namespace_level(opened.namespace);
	member->is_restricted = namespace_is_closed(opened.namespace);
	levels_on_naming(member, namespace_ensemble(opened.namespace, ensemble_id), ensemble_id);
	member->actor = actor_new("member", options->manual ? ACTOR_MANUAL : ACTOR_STRAND, &handler,
	                          member);
	CHECK(member->actor);
	member->paxos = start_paxos(member, &opened);
	free(opened.recovered.tail); /* the core has the entries now */
	paxos_view(member->paxos, &member->view);
	member->chosen_ballot = member->view.ballot;
	bootstrap_init(member);
	look_at_access(member, opened.namespace, clock_now_ms(member->options.clock));
	start_actors(member, &opened);
	member->timer = member->options.clients_transport->ops->timer_new(
		member->options.clients_transport, fire, member);
	CHECK(member->timer);
	start.kind = MEMBER_ITEM_START;
	actor_post(member->actor, &start);
	if (options->manual)
		actor_run(member->actor);
	if (member->start_error) {
		error = member->start_error;
		snprintf(why, MEMBER_WHY_SIZE, "%s", member->start_why);
		wait_closed(member, HAND_OVER_MAX_MS);
		executor_stop(member->executor);
		recorder_stop(member->recorder);
		actor_stop(member->actor);
		release_parts(member);
		return error;
	}
	executor_survey(member->executor, 0);
	fire(member);
	*result = member;
	return SYNOD_OK;
}

bool
member_run(struct member *member)
{
	bool has_run = false, runs;

	do {
		runs = actor_run(member->actor);
		runs = recorder_run(member->recorder) || runs;
		runs = recorder_prepare(member->recorder) || runs;
		runs = executor_run(member->executor) || runs;
		runs = executor_copy(member->executor) || runs;
		runs = keeper_run(member->keeper) || runs;
		runs = verifier_run(member->verifier) || runs;
		runs = snapshots_run(member) || runs;
		has_run = has_run || runs;
	} while (runs);
	return has_run;
}

void
member_begin_stop(struct member *member)
{
	if (member->stop_item.kind == MEMBER_ITEM_STOP)
		return;
	member->stop_item.kind = MEMBER_ITEM_STOP;
	actor_post(member->actor, &member->stop_item);
}

bool
member_is_closed(const struct member *member)
{
	return member->is_closed;
}

void
member_stop(struct member *member)
{
	member_begin_stop(member);
	wait_closed(member, 2 * HAND_OVER_MAX_MS);
	snapshots_stop(member);
	executor_stop(member->executor);
	verifier_stop(member->verifier);
	recorder_stop(member->recorder);
	if (member->is_closed)
		free_timer(member);
	actor_stop(member->actor);
	pledges_close(member);
}

void
member_free(struct member *member)
{
	if (member)
		release_parts(member);
}

const char *
member_clients_address(const struct member *member)
{
	return clients_address(member->clients);
}

const char *
member_peers_address(const struct member *member)
{
	return links_address(member->links);
}
