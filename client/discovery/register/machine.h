/*
 * The state machine of a registration.  It does no I/O, reads no clock and calls nothing back:
 * shell.c gives it events and performs its actions.
 *
 *   NEW --> ACQUIRING ---- written ----> OWNING --- a peer took the record ---> STANDBY
 *             |   ^                       |  ^                                   |  ^
 *             |   +-- session or record --+  +------------- written -------------+  |
 *             |       lost                                                          |
 *             +----------------------- a peer has the record -----------------------+
 *
 *   any of them -- deregistered --> DELETING --> ENDED -- deregistered --> FINISHED
 *        |                                         ^
 *        +---- removed, taken over or refused -----+
 *
 *   state      requests, one at a time
 *   ACQUIRING  CLAIM the first time.  Later READ, and then CREATE or TAKE
 *   OWNING     UPDATE when the record has changed, also for a handover or a drain
 *   STANDBY    READ, and then CREATE, TAKE or ANNOUNCE, by the rules in sharing.h
 *   DELETING   MARK if a standby may be watching, and DELETE
 *
 * A peer is another process with the same id, address and port.  Only CLAIM is unconditional, and
 * it is not repeated once it may have been executed.  Other writes require the owner and revision
 * that were last seen, so they overwrite neither a successor nor an operator's drain.
 *
 * A watch follows the record.  Its events can overtake responses, so revisions decide their order.
 */
#ifndef CLIENT_DISCOVERY_REGISTER_MACHINE_H
#define CLIENT_DISCOVERY_REGISTER_MACHINE_H

#include "client/discovery/register/own_record.h"
#include "client/discovery/register/standby.h"

#define REGISTRATION_SESSIONS_KEPT 4
#define REGISTRATION_MESSAGE_SIZE  512
#define REGISTRATION_UNDECIDED     (-1)

enum registration_state {
	REGISTRATION_NEW,
	REGISTRATION_ACQUIRING,
	REGISTRATION_OWNING,
	REGISTRATION_STANDBY,
	REGISTRATION_DELETING,
	REGISTRATION_ENDED,    /* the program still has it, or a write is in flight */
	REGISTRATION_FINISHED, /* ignores all events */
};

enum registration_event_kind {
	/* From callbacks of the handle.  Only these lead to a status report. */
	ON_RESPONSE, /* result */
	ON_WATCH,    /* watch */
	ON_SESSION,  /* session_state, remaining_ms */
	ON_RETRY_TIMER,
	ON_DEPARTURE_TIMER,
	/* From any thread. */
	ON_INHERIT, /* before ON_START: it replaces a registration that is leaving */
	ON_START,
	ON_CONTINUE,     /* `record` was changed, or the status has been reported */
	ON_NOT_SENT,     /* result: the library has refused the request */
	ON_WATCH_FAILED, /* the library has refused the watch */
	ON_PREDECESSOR_FINISHED,
	ON_DEREGISTER, /* drain_ms, timeout_ms; a second one ends the drain */
	ON_DELETE,     /* timeout_ms: deregister without a handover or a drain */
	ON_SUPERSEDE,  /* a new registration inherits the record */
	ON_CLOSING,    /* the handle can still wait for a handover */
	ON_CLOSED,
};

struct registration_event {
	enum registration_event_kind kind;
	uint64_t session; /* the handle's, or 0 */
	uint64_t now_ms;
	const struct synod_result *result;
	const struct synod_event *watch;
	enum synod_state session_state;
	unsigned remaining_ms;
	unsigned drain_ms;
	unsigned timeout_ms;
};

enum record_request {
	RECORD_NO_REQUEST,
	RECORD_FIND_ADDRESS,   /* that replaces a wildcard */
	RECORD_CREATE_SERVICE, /* only after a transaction was refused */
	RECORD_READ,
	RECORD_CLAIM,     /* become the owner, whatever is there */
	RECORD_CREATE,    /* become the owner of a missing record */
	RECORD_TAKE,      /* become the owner of the record that was read */
	RECORD_INHERITED, /* never sent: stands for the predecessor's request in flight */
	RECORD_UPDATE,
	RECORD_ANNOUNCE, /* add "standby" to a peer's record */
	RECORD_MARK,     /* add "leaving", so that standbys do not infer an operator's removal */
	RECORD_DELETE,
};

struct registration_request {
	enum record_request kind;
	struct buffer text;   /* of a write; the shell frees it */
	uint64_t owner;       /* the record must have this owner, */
	uint64_t modified;    /* and this revision unless it is 0 */
	unsigned timeout_ms;  /* 0: the call timeout */
	bool creates_service; /* if it is missing, in the same transaction */
};

/* Steps add to these, and the shell performs them in this order.  Zero means no action. */
struct registration_actions {
	bool open_watch;
	struct registration_request request;
	unsigned retry_timer_ms;
	unsigned departure_timer_ms;
	bool finish; /* close the watch and the timers */
};

/* What the program wants.  It only moves down this list. */
enum registration_goal {
	GOAL_REGISTER,
	GOAL_HAND_OVER, /* the record says "leaving", and a standby may take it */
	GOAL_DRAIN,
	GOAL_DELETE,
	GOAL_ABANDON, /* the record is left to a successor, or ends with the session */
};

/* Has this registration ever owned the record?  It only moves down this list. */
enum ownership {
	OWNED_NEVER,
	OWNED_PERHAPS,        /* a write has an unknown outcome */
	OWNED_BY_PREDECESSOR, /* so a record of this session proves nothing */
	OWNED_CERTAINLY,
};

/* The evidence of peers, from weak to strong. */
enum peer_evidence {
	PEERS_UNKNOWN, /* no earlier record was seen */
	PEERS_NONE,
	PEERS_POSSIBLE, /* the first write replaced a record that was not seen */
	PEERS_SEEN,
	PEERS_STANDING_BY,
};

struct registration_status {
	enum synod_service_status status;
	int error;
};

struct registration_machine {
	struct {
		bool is_shared;
		bool reads_first; /* a peer, or a failed registration of the handle, may have the
		                     record */
		bool is_blocking; /* the first failure ends the registration */
		unsigned handover_ms;
	} options;
	struct own_record record; /* the shell may change it, and then sends ON_CONTINUE */

	enum registration_state state;
	enum registration_goal goal;
	unsigned drain_ms;
	unsigned delete_timeout_ms;
	bool has_offered;   /* the record to the standbys, for the program's current drain */
	bool has_failed;    /* set by the shell: MARK reports the failure before the deletion */
	bool leaves_record; /* set by the shell: no handover or drain, and DELETING ends after MARK
	                     */

	struct registration_request next; /* it stays until its response has arrived */
	enum record_request in_flight;
	unsigned refused;  /* a bit for each request that has fallen back to a simpler form */
	unsigned failures; /* in a row */
	bool is_backing_off;

	/* What is known of the stored record. */
	enum ownership ownership;
	bool has_unconfirmed_write; /* it may be the owner without being in OWNING */
	uint64_t sessions[REGISTRATION_SESSIONS_KEPT]; /* of the handle, the latest first */
	uint64_t written_revision;                     /* of the last successful write */
	uint64_t known_revision;                       /* the newest that was seen or written */
	enum peer_evidence peers;
	struct standby standby;
	struct {
		enum synod_service_status status;
		uint64_t revision;
	} loss; /* seen during a write, which may have undone it: see on_loss() */
	struct {
		uint64_t revision;      /* of the last event since the last request, or 0 */
		uint64_t node_revision; /* of the last state that had the record */
		int refusal;
		bool has_worked;
		bool has_ended;
	} watch;

	/* Results for the program. */
	struct registration_status current, reported;
	bool is_session_overdue;
	int register_error; /* of the first attempt, or REGISTRATION_UNDECIDED */
	int delete_error;   /* SYNOD_UNKNOWN: the deletion continues without its caller */
	char message[REGISTRATION_MESSAGE_SIZE]; /* explains the last error */
};

/* The machine takes over the contents of RECORD. */
void registration_machine_init(struct registration_machine *machine,
                               const struct synod_service_options *options,
                               const struct own_record *record);
void registration_machine_fini(struct registration_machine *machine);

/* Handle EVENT, and add to ACTIONS.  If it returns true, report machine->reported to the program,
 * and then send ON_CONTINUE. */
bool registration_step(struct registration_machine *machine, const struct registration_event *event,
                       struct registration_actions *actions);

/* Return the status for the program.  While the session IS_OVERDUE, the record may be gone. */
enum synod_service_status registration_status(const struct registration_machine *machine,
                                              bool is_overdue);

/* Return true if SESSION is the handle's, or one of its last. */
bool registration_has_session(const struct registration_machine *machine, uint64_t session);

#endif
