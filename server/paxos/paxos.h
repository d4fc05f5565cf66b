/*
 * The consensus core: leader-based Multi-Paxos over one gap-free sequence.
 *
 *     paxos_step(paxos, event, update)
 *
 * is a function of its inputs.  No clock, no I/O, no threads, no random numbers
 * but those drawn from the seed in the struct.  Time arrives in the event; what
 * must be persisted, sent, applied and reported leaves in the update.
 *
 * The caller (the member) owes the core this:
 *
 *   - carry out update->persist in order, and report the last token that is
 *     durable with EVENT_PERSISTED.  The core itself holds back every message
 *     that must not leave earlier (PREPARE, PROMISE, ACCEPTED): update->messages
 *     may all be sent at once, before or after the persist operations;
 *   - feed chosen entries to the namespace in order and report progress with
 *     EVENT_APPLIED, but commit none before it is durable here;
 *   - call again, at the latest, at paxos_deadline();
 *   - on a failed write or sync: stop the process.
 *
 * Messages may be lost, repeated, delayed and reordered; never altered.
 *
 * Rules and sources: Lamport, "Paxos Made Simple" (2001); Haridi, Kroll and
 * Carbone, "Sequence Paxos" (2018); Ng, Haridi and Carbone, "Omni-Paxos"
 * (EuroSys'23); Ongaro's dissertation 4.2.3, 6.4, 9.6 for stickiness, reads,
 * pre-vote and transfer.
 *
 * Who holds what:
 *   acceptor   promised, accepted, the log's length           (durable)
 *   learner    chosen
 *   proposer   the candidate's promises, the leader's view of each voter
 *   defer      which members get their values in larger batches
 *   election   deadlines, pre-vote, stickiness, check-quorum
 *   failover   turns and grants after the leader's process has ended
 *   reads      confirmation rounds
 *   touch      how old our news of a confirmed leader is
 *   reconfigure  the way from one epoch to the next, see configuration.h
 *   base       where the kept log begins, and what a snapshot does to it
 *   pace       how late things are here, and the patience that follows
 */
#ifndef SERVER_PAXOS_PAXOS_H
#define SERVER_PAXOS_PAXOS_H

#include "server/paxos/configuration.h"
#include "server/paxos/message.h"

struct paxos;

#define PAXOS_HEARTBEAT_MS        50
#define PAXOS_ELECTION_TIMEOUT_MS 250
#define PAXOS_DEFER_MS            10
#define PAXOS_DEFER_STALL_MS      3

struct paxos_options {
	member_id self;
	/* The configuration as in configuration.h; `self` may be in neither list. */
	uint64_t epoch;
	uint64_t begin;
	member_id voters[PAXOS_VOTERS_MAX];
	unsigned voter_count;
	member_id learners[PAXOS_MEMBERS_MAX];
	unsigned learner_count;
	uint64_t seed;         /* randomized timeouts, nonces: a different one at every start */
	unsigned heartbeat_ms; /* default PAXOS_HEARTBEAT_MS */
	/* On a machine that is not overloaded: see pace.h. */
	unsigned election_timeout_min_ms; /* default PAXOS_ELECTION_TIMEOUT_MS */
	unsigned election_timeout_max_ms; /* default: twice the least */
	/* An advance of `chosen` is told within this, default 2; at once, unless more values are on
	 * their way, to those voters that are watched. */
	unsigned chosen_delay_ms;
	/* See defer.h.  The interval between deferred batches; 0: nothing is deferred. */
	unsigned defer_ms;
	unsigned defer_stall_ms;  /* default PAXOS_DEFER_STALL_MS */
	unsigned window_entries;  /* proposed and not yet chosen; default 16384 */
	size_t window_bytes;      /* the same in bytes; default 64 MiB */
	unsigned cache_entries;   /* recent entries kept in memory; default 65536 */
	size_t cache_bytes;       /* default 16 MiB */
	unsigned message_entries; /* per message; default and maximum MESSAGE_ENTRIES_MAX */
	size_t message_bytes;     /* default 1 MiB; one larger entry travels alone */
};

/* What the disk says at start-up. */
struct paxos_restored {
	struct ballot promised;
	struct ballot accepted;
	uint64_t length;
	uint64_t base;    /* slots up to this one are in the database only; not above `applied` */
	uint64_t applied; /* applied durably, hence chosen */
	/* The newest entries, for the cache: slots tail_first .. length, and the last one in any
	 * case unless it is applied: it may be a STOP.  References are taken over. */
	uint64_t tail_first;
	struct entry **tail;
};

/* ---- events ---- */

enum paxos_event_type {
	EVENT_TICK,       /* time passed */
	EVENT_MESSAGE,    /* .message: from another member; the caller keeps ownership */
	EVENT_PROPOSE,    /* .propose: values from clients; leader only */
	EVENT_PERSISTED,  /* .persisted: everything up to this token is durable */
	EVENT_APPLIED,    /* .applied: the namespace has applied up to this slot */
	EVENT_READ,       /* .read: asks for an index to read at */
	EVENT_LOADED,     /* .loaded: answer to an update's load */
	EVENT_STALLED,    /* .stalled: the journal or the namespace has not moved for this long */
	EVENT_TRANSFER,   /* .transfer: hand leadership to this voter (0: any that is caught up) */
	EVENT_NO_SPACE,   /* .no_space: the journal cannot grow (true), or can again (false) */
	EVENT_LOW_SPACE,  /* .low_space: as leader this member would refuse growth, or not any more
	                   */
	EVENT_WATCHED,    /* .watched: somebody waits here for what is chosen, or nobody any more */
	EVENT_AWAITED,    /* .awaited: clients read or watch here, or have stopped: see defer.h */
	EVENT_LINK_DOWN,  /* .link_down: as leader, the link to this member has closed */
	EVENT_CHANGE,     /* .change: propose a STOP, which ends the epoch; leader only */
	EVENT_CONFIGURED, /* .configured: a STOP was applied, and this follows from it */
	EVENT_TRIMMED,    /* .trimmed: the journal has nothing up to this slot any more */
	EVENT_INSTALLED,  /* .installed: the database is a snapshot now, see below */
	EVENT_CONNECTED,  /* a link to another member has come up */
	EVENT_UNREACHABLE, /* .unreachable: its link was reset, and then a dial was refused */
	EVENT_RECEIVING,   /* .receiving: values from this member arrive ahead of its messages */
	EVENT_TAKE_OVER,   /* a majority wants another leader: stand without asking for pre-votes */
};

/*
 * EVENT_INSTALLED: another member's database has replaced ours and stands at SLOT.  Chosen, applied
 * and base rise to it; the log, if shorter, begins anew behind it.  BALLOT is what the sender had
 * promised (paxos_view.ballot) when it had applied SLOT, or later; ours rises to it.  Why both are
 * needed, and safe, stands in base.h.  A slot that is applied already changes nothing.
 *
 * The order: first the new database is in its place, durably, and says itself that it was
 * installed, with SLOT and BALLOT; then this event; its persist operations make promise and journal
 * follow.  After a crash in between the start does the same before paxos_new(): it raises the
 * promise to BALLOT and opens the journal with journal_options.base = SLOT.
 *
 * A database of a later epoch brings its configuration: the member enters that epoch.  What its
 * journal has behind SLOT was not chosen then, and is cut off at ballot EPOCH.0.0.  The start, if
 * it has to finish this, does so as well: nothing else would.
 */
struct paxos_installed {
	uint64_t slot;
	struct ballot ballot;
	const struct paxos_configuration *configuration; /* NULL: of the same epoch */
};

struct paxos_event {
	enum paxos_event_type type;
	uint64_t now_ms; /* never decreases; counts the time that the machine sleeps */
	union {
		const struct paxos_message *message;
		struct {
			struct entry **entries; /* references are taken over if accepted */
			uint32_t count;
		} propose;
		uint64_t persisted;
		uint64_t applied;
		uint64_t read; /* a cookie, returned with the index */
		struct {
			uint64_t id;
			uint64_t first;         /* slot of entries[0] */
			struct entry **entries; /* references stay with the caller */
			uint32_t count;         /* may be less than asked for; 0: gone, try later */
		} loaded;
		struct {
			/* UINT32_MAX in either: step down for another reason. */
			unsigned journal_ms;
			unsigned namespace_ms;
		} stalled;
		member_id transfer;
		bool no_space;
		bool low_space;
		bool watched;
		bool awaited;
		member_id link_down;
		member_id receiving;
		struct {
			/* The reference is taken over if update->proposed_count is 1. */
			struct entry *stop;
			const struct paxos_configuration *next; /* of its voters only */
		} change;
		const struct paxos_configuration *configured;
		uint64_t trimmed;
		struct paxos_installed installed;
		struct {
			member_id member;
			unsigned round_trip_ms; /* how long the refusal took */
		} unreachable;
	};
};

/* ---- updates ---- */

/*
 * PERSIST_SYNC is atomic: after a crash the disk shows either all of it (ballot, cut and every
 * entry) or nothing.  Half of it would be a log that outranks others while lacking
 * what they hold.  Its ballot may equal the present accepted ballot: a member that lags far
 * behind writes chosen values so, without having accepted them; one that has never accepted
 * anything does it at 0.0.1, below every leader's ballot.
 */
enum persist_type {
	PERSIST_PROMISE, /* the promise file: promised = ballot */
	PERSIST_SYNC, /* accepted = ballot; the log is cut after slot `previous`; entries follow */
	PERSIST_APPEND, /* entries after slot `previous`, at the same accepted ballot */
	PERSIST_BEGIN,  /* the log begins behind slot `previous`; if it was shorter, it is that long
	                 */
};

struct paxos_persist {
	enum persist_type type;
	uint64_t token; /* strictly increasing */
	struct ballot ballot;
	uint64_t previous;
	uint32_t entry_count;
	struct entry **entries; /* each holds a reference of the update's */
};

/* Entries wanted from the journal: answer with EVENT_LOADED, in any order. */
struct paxos_load {
	uint64_t id;
	uint64_t first;
	uint32_t count_max;
	size_t bytes_max;
};

struct paxos_read {
	uint64_t cookie;
	int error;      /* SYNOD_OK, or SYNOD_RETRY */
	uint64_t index; /* read once applied >= index */
};

/* A voter of the next configuration that is not up, or lags behind by more than PAXOS_LAG_MAX. */
#define PAXOS_LAG_MAX 4096

struct paxos_lack {
	member_id member;
	bool is_up;
	uint64_t behind; /* slots that are chosen and not durable there, as far as is known */
};

/* What happened, for logs, scenarios and the simulator.  The core never logs. */
enum transition_type {
#define TRANSITION(name, text) TRANSITION_##name,
#include "server/paxos/transitions.def"
#undef TRANSITION
};

struct paxos_transition {
	enum transition_type type;
	struct ballot ballot;
	uint64_t slot;
	member_id member;
	unsigned ms;
};

/*
 * Filled by one step; arrays belong to the update and live until
 * paxos_update_clear().  Zero it before first use; reuse it for speed.
 */
struct paxos_update {
	struct paxos_persist *persists;
	uint32_t persist_count, persist_capacity;
	struct paxos_message *messages;
	uint32_t message_count, message_capacity;
	struct paxos_load *loads;
	uint32_t load_count, load_capacity;
	struct paxos_read *reads;
	uint32_t read_count, read_capacity;
	struct paxos_transition *transitions;
	uint32_t transition_count, transition_capacity;
	/* EVENT_PROPOSE: how many of the values were taken (the first ones), and the slot of the
	 * first.  0 taken: not leading or not yet serving (SYNOD_RETRY), or window full
	 * (SYNOD_BUSY), or disk full (SYNOD_NO_SPACE). */
	uint32_t proposed_count;
	uint64_t proposed_first;
	int propose_error;
	/* EVENT_CHANGE tells the same, and who lacks what; SYNOD_NO_QUORUM: too many do. */
	struct paxos_lack lacks[PAXOS_VOTERS_MAX];
	uint32_t lack_count;
};

void paxos_update_clear(struct paxos_update *update); /* releases references, keeps memory */
void paxos_update_fini(struct paxos_update *update);

/* ---- the core ---- */

/* Zero fields of OPTIONS get the defaults above.  NOW_MS starts the election clock. */
struct paxos *paxos_new(const struct paxos_options *options, const struct paxos_restored *restored,
                        uint64_t now_ms);
void paxos_free(struct paxos *paxos);

void paxos_step(struct paxos *paxos, const struct paxos_event *event, struct paxos_update *update);

/* When to call with EVENT_TICK at the latest. */
uint64_t paxos_deadline(const struct paxos *paxos);

/* The entry of SLOT if it is in memory, else NULL; no reference is taken. */
struct entry *paxos_entry(const struct paxos *paxos, uint64_t slot);

/* Read-only view, cheap, valid until the next step. */
struct paxos_view {
	int role;         /* enum member_role of the protocol: 0 follower, 1 candidate, 2 leader */
	bool is_serving;  /* leader, and LEADER_START is applied */
	member_id leader; /* 0: none known */
	struct ballot ballot; /* promised */
	struct ballot accepted;
	uint64_t length;
	uint64_t durable_length;
	uint64_t chosen; /* may be applied: see learner.h */
	uint64_t applied;
	uint64_t epoch;
	bool is_voter, is_learner; /* neither: this member is out */
	bool is_released;  /* it is out, and the others need it no more to bring members up */
	uint64_t heard_ms; /* when the leader (or, as leader, a quorum) was last heard; 0: never */
	uint64_t base;     /* the journal begins behind this slot */
	/* Nobody who could lead has the entries that are missing here: only a snapshot at this
	 * slot, or a later one, helps.  0: none is wanted, or no more. */
	uint64_t snapshot_wanted;
	size_t log_bytes; /* of the entries in memory */
};

void paxos_view(const struct paxos *paxos, struct paxos_view *view);

/* What the disk holds, as far as it has told us: no less will be there after a crash, whenever that
 * comes.  Valid until the next step. */
const struct durable_state *paxos_durable(const struct paxos *paxos);

/* The leader's knowledge of a member: the length it has reported durable, and when it was heard. */
struct paxos_voter {
	member_id member;
	bool is_learner;
	uint64_t matched;
	uint64_t heard_ms;
};

/* Fills up to PAXOS_MEMBERS_MAX rows, the voters' first, then the learners'; returns their count.
 * Useful on the leader only. */
unsigned paxos_voters(const struct paxos *paxos, struct paxos_voter *voters);

/* For how long this member has not been in touch with a leader that a quorum follows, as far as it
 * can be sure; 0: it is in touch.  NOW_MS as in events. */
uint64_t paxos_away_ms(const struct paxos *paxos, uint64_t now_ms);

/* The worst delay that was seen lately, of timers, messages and answers. */
uint64_t paxos_delay_ms(const struct paxos *paxos, uint64_t now_ms);

/* How long this member's journal writes take at present, if they are late; otherwise 0. */
uint64_t paxos_journal_late_ms(const struct paxos *paxos, uint64_t now_ms);

/* For how long others may be silent: the longest election time-out, as it is at present. */
uint64_t paxos_patience_ms(const struct paxos *paxos);
uint64_t paxos_patience_usual_ms(const struct paxos *paxos); /* where nothing is late */

/* What is applied here lacks nothing that anybody was told longer ago than this. */
#define PAXOS_UNKNOWN_MS UINT64_MAX
uint64_t paxos_stale_ms(const struct paxos *paxos, uint64_t now_ms);

/* For how long something that was chosen has not been applied here; 0: nothing is known to be
 * missing. */
uint64_t paxos_behind_ms(const struct paxos *paxos, uint64_t now_ms);

/* As leader with little space: another voter that follows closely has more, and is to lead. */
bool paxos_has_roomier_voter(const struct paxos *paxos);

/* One line for people: "lost leadership: no quorum for 500 ms ballot=1.7.2 slot=8812". */
void paxos_transition_format(const struct paxos_transition *transition, char *text, size_t size);

#endif
