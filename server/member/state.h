/* The member's own state, shared by the files that make up its strand. */
#ifndef SERVER_MEMBER_STATE_H
#define SERVER_MEMBER_STATE_H

#include "server/auth/allowances.h"
#include "server/auth/verifier.h"
#include "server/executor/executor.h"
#include "server/executor/status.h"
#include "server/member/member.h"
#include "server/member/request/audit.h"
#include "server/member/session/endings.h"
#include "server/member/session/sessions.h"
#include "server/member/startup/bootstrap.h"
#include "server/member/startup/restoring.h"
#include "server/member/watchdog.h"
#include "server/network/flusher.h"
#include "server/worker/keeper.h"
#include "server/worker/recorder.h"

struct keepalive_batch;

/* Items that the member posts to itself. */
#define MEMBER_ITEM_TICK  0x400
#define MEMBER_ITEM_STOP  0x401
#define MEMBER_ITEM_START 0x402

/* Commands chosen and not yet applied, or proposed and not yet chosen: beyond this, BUSY.  A power
 * of two. */
#define IN_FLIGHT_MAX 16384
/* Of the slots whose requests are remembered, and of the requests forwarded and not yet answered,
 * there may be so many times as many. */
#define SLOTS_PER_FLIGHT 4
/* Requests of all kinds held by this member. */
#define PENDING_MAX 100000
/* Bytes of the bodies held by pending requests. */
#define PENDING_BYTES_MAX (256u << 20)

/* Links, clients, sessions and stalls are looked at this often; recorder and executor less so. */
#define HOUSEKEEPING_MS 20
#define ACTOR_TICK_MS   100

/* When this member's journal was durable how far, of late; and what was said of slow requests. */
#define SLOW_SYNCS 256
struct slow {
	struct slow_sync {
		uint64_t length, at_us;
	} durable[SLOW_SYNCS];
	unsigned next;
	uint64_t logged_us;
	unsigned left_out; /* since then */
};

struct member {
	struct member_options options;
	char name[MEMBER_NAME_MAX + 1];
	char software[64];
	char clients_listen[MEMBER_ADDRESS_MAX + 1];
	struct identity identity;
	struct revocations revocations; /* the executor's, as the next one */
	struct allowances allowances;
	struct restoring restoring;
	struct disk_file *lock;
	struct actor *actor;
	struct timer *timer;
	struct actor_item tick_item;
	struct actor_item stop_item;
	atomic_bool is_ticking;
	uint64_t armed_ms; /* 0: the timer is not set */
	uint64_t now_ms;   /* of the run of items being handled */
	uint64_t now_us;   /* the same */
	uint64_t started_ms;
	uint64_t housekept_ms;
	uint64_t actors_ticked_ms;

	struct paxos *paxos;
	struct paxos_update update;
	struct paxos_view view;
	struct ballot chosen_ballot; /* at which view.chosen last grew, or a higher one */
	struct stalls *stalls;
	uint64_t leaderless_ms; /* since when no leader is known; 0: one is, or none was yet */
	uint64_t unchosen_ms;   /* since when a leader waits for the next slot to be chosen; 0: it
	                           does not */
	struct recorder *recorder;
	struct executor *executor;
	struct links *links;
	struct clients *clients;
	struct flusher flusher;

	/* Parts with doors of their own: what is in them stands in the file of each. */
	struct turns *turns;
	struct proposals *proposals;
	struct forwards *forwards;
	struct reads *reads;
	struct keepalives *keepalives;
	struct feed *feed;
	struct changes *changes;
	struct snapshots *snapshots;
	struct pledges *pledges;
	struct levels *levels;
	struct checkpoints *checkpoints;
	struct expiry *expiry;
	struct watchdog watchdog;
	struct bootstrap bootstrap;
	uint64_t applied; /* by the executor */
	uint64_t told;    /* what became of sessions and leases up to this slot is known here */
	uint64_t damaged; /* this slot of the journal cannot be read, nor perhaps some before it */
	atomic_bool has_others; /* with PART_LEARNER, for the executor */

	unsigned watcher_count; /* clients that have asked for a watch */
	uint64_t pending_count;
	uint64_t pending_bytes;
	uint64_t noted_bytes; /* for the audit trail */
	struct slow slow;
	struct pending *pool; /* for reuse */
	unsigned pool_count;

	uint64_t posted_token; /* last persist token given to the recorder */
	uint64_t durable_token;
	uint64_t persist_progress_ms; /* the recorder last reported, or writing began */

	/* Leadership. */
	bool was_leader, was_serving;
	uint64_t last_leader; /* 0: none was known yet */
	uint64_t leader_changes;
	bool is_surveyed;      /* the table of sessions is complete */
	bool lacks_survey;     /* it is asked for once serving_slot is applied again */
	uint64_t serving_slot; /* the last one applied when this member began to serve */
	struct sessions *sessions;
	struct endings *endings;
	uint64_t uptime_base_ms; /* cluster time when this leadership began to serve */
	uint64_t serving_since_ms;
	struct survey_item *survey; /* members recorded, at the last survey */

	/* Other members. */
	char client_addresses[MEMBERS_MAX][MEMBER_ADDRESS_MAX + 1]; /* as identity.members */
	/* What each has reported on its present link; as identity.members. */
	struct peer_facts {
		bool is_blocked;
		char address[MEMBER_ADDRESS_MAX + 1]; /* for members; empty: not reported */
	} peer_facts[MEMBERS_MAX];
	uint64_t members_news; /* from 1; grows when anything changes that clients are told of them
	                        */
	bool is_binding;       /* a new list is being written down */
	bool is_released;      /* it was removed, and nobody needs it any more */
	struct keeper *keeper;
	struct verifier *verifier;
	uint64_t login_logged_ms; /* when one that failed was last logged */
	unsigned login_failures;  /* since then */
	unsigned level;           /* the feature level that the state has */
	bool is_restricted;       /* not everybody may do everything */
	int told_access;          /* what the log says of that */

	uint64_t settle_again_ms; /* when to ask again that the database do without the journal */
	uint64_t away_ms; /* for how long, when it was last logged that no leader is in touch; 0:
	                     one is */
	bool is_disk_low, lacks_commit; /* as recorder and executor say */
	bool is_low;                    /* either: growth is refused */
	bool is_full;
	uint64_t unreadable_ms; /* leadership was last handed over for want of old entries */
	uint64_t stop_ms;       /* 0: not stopping; else when to stop waiting for a successor */
	uint64_t left_length;   /* the log that a successor begins with; 0: did not lead */
	bool is_closing;
	bool is_started;
	int start_error;
	char start_why[MEMBER_WHY_SIZE];
	atomic_bool is_closed;
	struct buffer scratch;
	struct buffer body;
};

/* member.c */
void member_step(struct member *member, struct paxos_event *event);
void member_fatal(struct member *member, int error, const char *why);
uint64_t member_uptime_ms(const struct member *member); /* the cluster's clock, on the leader */
const struct member_identity *member_find(const struct member *member, uint64_t id);
unsigned member_index(const struct member *member, uint64_t id); /* CHECKed */

/* startup.c: the data directory.  Fills identity, lock, pledges and the parts that recorder and
 * executor take over. */
struct opened {
	bool takes_part; /* given: what the journal has lost can come from other members */
	struct identity_store *identity_store;
	struct journal *journal;
	struct journal_recovered recovered;
	struct database *database;
	struct namespace *namespace;
	struct space *space;
};
int startup_open(struct member *member, struct opened *opened, char *why);
/* Startup_open() does this itself unless member->lock is there already. */
int startup_lock(const struct member_options *options, struct disk_file **lock, char *why);
/* For the executor: the database and the namespace only.  CONTEXT is the member. */
int startup_reopen(void *context, struct namespace **namespace, struct database **database);
int startup_set_aside(void *context); /* the same: it is damaged */
/* Make the journal begin after slot BASE, creating it if it is missing. */
int startup_make_journal(struct member *member, uint64_t base, char *why);
/* The same, of the snapshot that has come: snapshot_announce(); snapshot_decide(), or
 * snapshot_withdraw() where FACTS are NULL. */
int startup_announce(void *context, const struct snapshot_facts *facts);
int startup_decide(void *context, const struct snapshot_facts *facts);
void startup_undo(struct member *member, struct opened *opened);

/* requests.c: what clients ask. */
extern const struct clients_handler requests_handler;
/* A write whose turn has come: propose it here, or forward it. */
void requests_carry_out(struct member *member, struct pending *pending, struct request *request);
/* What is wrong with a write, for the leader to find out before it proposes it. */
int requests_check_write(const struct member *member, const struct request *request);
/* What was taken for PENDING stays taken if it has succeeded: see network/limits.h. */
void requests_settle(struct member *member, struct pending *pending);
/* This member leads, and knows every session. */
bool member_leads(const struct member *member);

/* turns.c: whose write is carried out next. */
/* So many bytes of writes are under way; the last of them may exceed it.  Less where they take
 * long, since everybody waits for those before him. */
#define TURNS_UNDER_WAY_MAX (2u << 20)
#define TURNS_UNDER_WAY_MIN (512u << 10)
/* So many of one session wait for their turn; beyond, BUSY. */
#define TURNS_WAITING_MAX (16u << 20)
struct turns *turns_new(void);
void turns_free(struct member *member);
size_t turns_under_way(const struct member *member);
/* A write of a client of this member or of another one: carry it out now, or in its turn. */
void turns_take(struct member *member, struct pending *pending, struct request *request);
/* Carry out what there is room for now. */
void turns_next(struct member *member);
/* For pending_free(). */
void turns_done(struct member *member, struct pending *pending);

/* pending.c: a request's life. */
struct pending *pending_new(struct member *member, uint64_t xid, uint8_t op);
void pending_free(struct member *member, struct pending *pending);
void pendings_drop(struct member *member, struct pending *list);
/* Answer with an error at once, and free.  TEXT may be NULL. */
void pending_fail(struct member *member, struct pending *pending, int error, const char *text);
void pending_set_body(struct member *member, struct pending *pending, const void *bytes,
                      size_t size);
/* Keep the traceparent of REQUEST, if it is one; from then on it has that. */
void pending_set_trace(struct pending *pending, struct request *request);
/* Write a response that is already packed, binding or unbinding the session first; and free. */
void pending_answer_packed(struct member *member, struct pending *pending, struct slice packed);

void pendings_free_pool(struct member *member);

/* proposals.c: commands gathered in one run, and the requests of those that are under way. */
struct proposals *proposals_new(uint64_t slot_count);
void proposals_free(struct member *member);
uint32_t proposals_count(const struct member *member); /* in this run */
void proposals_on_leadership_lost(struct member *member);
void proposals_add_write(struct member *member, struct pending *pending,
                         const struct request *request, int refusal);
/* A command of the member's own (expiry, a member's facts). */
void proposals_add_command(struct member *member, const struct command *command);
void proposals_send(struct member *member);
/* PENDING is answered by the command in SLOT. */
void proposals_remember(struct member *member, struct pending *pending, uint64_t slot);
/* The request that was proposed here for SLOT, whose entry goes to the executor now; NULL if it is
 * somebody else's, or was given already. */
struct pending *proposals_take(struct member *member, uint64_t slot);

/* forward.c: writes on their way to the leader. */
/* One without an answer for this long is given back to the client. */
#define FORWARD_WAIT_MAX_MS 5000
struct forwards *forwards_new(uint64_t slot_count);
void forwards_free(struct member *member);
/* For checks: the request that was forwarded last; NULL: it is answered, or there was none. */
struct pending *forwards_last(const struct member *member);
void forward_request(struct member *member, struct pending *pending, struct slice request);
int forward_on_request(struct member *member, uint64_t from, struct slice body);
int forward_on_response(struct member *member, uint64_t from, struct slice body);
void forward_on_link_down(struct member *member, uint64_t peer);
/* What an earlier leader was asked is given back: it may never answer, and its link is found to be
 * down only seconds later. */
void forward_on_new_leader(struct member *member);
void forward_tick(struct member *member);

/* reads.c: reads on their way to a confirmed index. */
struct reads *reads_new(void);
void reads_free(struct member *member);
void reads_add(struct member *member, struct pending *pending);
void reads_ask_index(struct member *member);
/* For how long the disk has had no room for what is chosen, so that nothing can be read here that
 * depends on it; 0: this member follows. */
uint64_t reads_stuck_ms(const struct member *member);
/* Takes KEEPALIVES over until an index is confirmed: keepalives_on_confirmed(). */
void reads_ask_for(struct member *member, struct keepalive_batch *keepalives);
void reads_on_answer(struct member *member);

/* about.c: STATUS, MEMBERS, TRANSFER, SESSIONS, BACKUP. */
void about_take(struct member *member, struct pending *pending, const struct request *request);
/* Answer MEMBERS on the strand, and free PENDING. */
void about_members_without_database(struct member *member, struct pending *pending);
/* Where others than this machine reach the member, or NULL. */
const char *about_outside(const struct member *member);
/* After a step before which CHOSEN was chosen: how long had a majority, or a leader, been missing?
 */
void about_note_waits(struct member *member, uint64_t chosen);
/* TRANSFER was judged: begin, unless its answer is an error.  Frees. */
void about_transfer(struct member *member, struct pending *pending);
/* Answer SESSIONS, and free: the executor has packed the rows, sessions_encode(). */
void about_complete_sessions(struct member *member, struct pending *pending);

/* logins.c: who a client is. */
void logins_take(struct member *member, struct pending *pending, const struct request *request);
/* There is no leader to confirm an index: what this member has must do. */
void logins_look_here(struct member *member, struct pending *pending);
/* The executor has looked it up: logins.h. */
void logins_on_found(struct member *member, struct pending *pending);
void logins_on_verified(struct member *member, struct verification *verification);

/* feed.c: the executor's work, and what it has done. */
/* It is given more while less than this is unapplied: one slice may go beyond. */
#define FEED_AHEAD_BYTES_MAX (2u << 20)
struct feed *feed_new(void);
/* From member->applied on: at the start, and after a full disk took the executor back. */
void feed_begin(struct member *member, uint64_t generation);
/* At once, unless this is a follower and nobody asks: then a little later, and more at a time. */
void feed_executor(struct member *member);
/* Give the executor a read.  It sees all that is chosen now, as far as its index asks for it. */
void feed_read(struct member *member, struct pending *pending);
void feed_on_loaded(struct member *member, struct loaded_item *item);
void feed_note_progress(struct member *member); /* member->applied has moved */
unsigned feed_stalled_ms(const struct member *member);
void feed_on_progress(struct member *member, struct progress_item *item);

/* keepalives.c: sessions and leases that are alive, and those that are not. */
void keepalives_on_client(void *owner, struct client *client, uint64_t number,
                          const uint64_t *leases, unsigned lease_count);
int keepalives_on_sessions(struct member *member, uint64_t from, struct slice body);
int keepalives_on_verdicts(struct member *member, uint64_t from, struct slice body);
void keepalives_send(struct member *member);
void keepalives_on_confirmed(struct member *member, struct keepalive_batch *batch, int error);
void keepalives_tick(struct member *member); /* sends again what nobody answered */
void keepalives_on_leader_change(struct member *member);
struct keepalives *keepalives_new(void);
void keepalives_free(struct member *member);
/* For checks: the id of the batch that went to the leader last; 0: none is unanswered. */
uint64_t keepalives_unanswered(const struct member *member);
void keepalive_batch_free(struct keepalive_batch *batch); /* accepts NULL */

/* expiry.c: what the leader proposes as time passes. */
struct expiry *expiry_new(void);
void expiry_on_progress(struct member *member, const struct progress_item *item);
void expiry_tick(struct member *member);
/* For checks: the slot of the COLLECT that was proposed last; 0: none was. */
uint64_t expiry_collects(const struct member *member);

/* snapshots.c: the database of another member in the place of this one's, and copies for others. */
struct snapshots *snapshots_new(struct member *member);
void snapshots_stop(struct member *member);
void snapshots_free(struct member *member);
bool snapshots_run(struct member *member);           /* manual mode */
bool snapshots_is_busy(const struct member *member); /* ... has something to run */
void snapshots_tick(struct member *member);
struct fetched_item;
void snapshots_on_fetched(struct member *member, struct fetched_item *item);
void snapshots_on_announced(struct member *member, struct announced_item *item);
void snapshots_on_installed(struct member *member, struct installed_item *item);
/* member->applied is not what it was BEFORE. */
void snapshots_on_rewound(struct member *member, uint64_t before);
void snapshots_on_copier(void *owner, uint64_t peer, struct connection *connection);
/* Slots are missing between the database and the journal: nothing can be applied before a snapshot
 * has come. */
bool snapshots_lacks_slots(const struct member *member);
/* SLOT of the journal cannot be read.  False: nobody else can send what it led to. */
bool snapshots_note_damage(struct member *member, uint64_t slot);
/* The database is to be replaced, and that of another member needs what the journal has now. */
bool snapshots_need_journal(const struct member *member);
/* What is being fetched, for people; false: nothing is. */
bool snapshots_describe(const struct member *member, char *text, size_t size);
void snapshots_close(struct member *member);
bool snapshots_is_closed(const struct member *member);

/* trimming.c: what of the journal may go. */
void trimming_tick(struct member *member);
void trimming_on_trimmed(struct member *member, struct trimmed_item *item);

/* pledges.c: whose disk was put back to an earlier state. */
struct pledges *pledges_new(void);
/* The most that the disk of member INDEX, as identity.members, is known to have held; this member's
 * own included.  Valid until the members change. */
struct durable_state *pledges_of(const struct member *member, unsigned index);
/* For checks: member INDEX is told of pledges; one of 0.1.0 is not. */
bool pledges_hears(const struct member *member, unsigned index);
void pledges_on_members(struct member *member, const struct identity *next);
/* FOUND is on this member's disk.  SYNOD_OK, or WRONG_DISK with WHY (MEMBER_WHY_SIZE bytes): it
 * held more. */
int pledges_open(struct member *member, const struct durable_state *found, char *why);
void pledges_close(struct member *member);
/* A message of FROM, this member or another. */
void pledges_note(struct member *member, uint64_t from, const struct paxos_message *message);
void pledges_on_hello(struct member *member, const struct hello *hello);
void pledges_on_up(struct member *member, uint64_t peer);
int pledges_on_news(struct member *member, uint64_t from, struct slice body);
void pledges_tick(struct member *member);

/* levels.c: the feature level, see namespace/level.h. */
struct levels *levels_new(void);
/* The highest that member INDEX, as identity.members, has said to know. */
unsigned levels_of(const struct member *member, unsigned index);
void levels_on_members(struct member *member, const struct identity *next);
/* SYNOD_OK, or WRONG_PROTOCOL with WHY (256 bytes): the member lacks what the ensemble uses. */
int levels_on_hello(struct member *member, const struct hello *hello, char *why);
/* This member's files have something of LEVEL now, which did not come through its journal. */
void levels_raise(struct member *member, unsigned level);
/* Before the entries that the core wants to have written are written or sent. */
void levels_on_persist(struct member *member);
/* What the state says about the ensemble's id. */
void levels_on_naming(struct member *member, enum ensemble_naming naming, const uint8_t *id);
/* May REQUEST be carried out at the present level?  SYNOD_OK, UNSUPPORTED, or RETRY: soon. */
int levels_check(struct member *member, const struct request *request);
/* The leader proposes the next level when everybody knows it, and names a new ensemble. */
void levels_tick(struct member *member);

/* changes.c: members that come and go. */
struct changes *changes_new(void);
void changes_free(struct member *member);
unsigned changes_voters(const struct member *member);
/* Does the state say who belongs to the ensemble?  At a level above 0 it soon does. */
bool changes_are_recorded(const struct member *member);
/* The configuration that was applied last; version 0: none was. */
const struct configuration *changes_configuration(const struct member *member);
/* Is there another voter, who has what is chosen; or, with PART_LEARNER, anybody who may have it?
 */
bool changes_has_others(const struct member *member, enum part part);
struct paxos_configuration changes_of_core(const struct identity *identity);
/* The state has this one now. */
void changes_on_configuration(struct member *member, const struct configuration *configuration);
/* The promise files have these members now. */
void changes_on_saved(struct member *member, const struct identity *saved);
/* Who greets is not known here: RETRY, it will be; REMOVED or WRONG_MEMBER.  WHY: 256 bytes. */
int changes_admit(struct member *member, const struct hello *hello, char *why);
void changes_on_refused(struct member *member, uint64_t peer, int error);
/* For the leader: NOT_READY if REQUEST would leave too few voters that can go on, else SYNOD_OK. */
int changes_check(const struct member *member, const struct request *request);
/* A message of another member. */
void changes_note(struct member *member, uint64_t from, const struct paxos_message *message);
void changes_tick(struct member *member);
/* ROWS has one of SIZE bytes for each member, as identity.members: each goes where its member is in
 * NEXT, and who is new begins with zeroes. */
void changes_move_rows(const struct member *member, const struct identity *next, void *rows,
                       size_t size);

/* peers.c: the links to the other members. */
extern const struct links_handler peers_handler;
void peers_send_messages(struct member *member);
/* Report this member's addresses, and whether it is blocked, to all linked members. */
void peers_send_facts(struct member *member);
/* Is member INDEX, as identity.members, this member or linked with it, and not blocked? */
bool peers_is_working(const struct member *member, unsigned index);
void peers_on_identity(struct member *member, struct identity_item *item);
void peers_on_survey(struct member *member, struct survey_item *item);

/* checkpoints.c: whether the others' state is this member's. */
#define CHECKPOINTS_KEPT 64
struct checkpoint {
	uint64_t slot;
	struct state_hash hash;
};
struct checkpoints *checkpoints_new(void);
void checkpoints_on_progress(struct member *member, const struct progress_item *item);
int checkpoints_on_frame(struct member *member, uint64_t from, struct slice body);
void checkpoints_tick(struct member *member);
/* For checks: where the hash at SLOT is kept. */
struct checkpoint *checkpoints_at(const struct member *member, uint64_t slot);

#endif
