/*
 * The messages between clients and members, as MessagePack arrays inside frames.
 *
 * Rules of every message: fields are positional; new fields are appended;
 * fields beyond those known are skipped; a missing trailing field takes its
 * default.  A decoder never allocates: slices point into the frame.
 *
 *   HELLO     [versions_min, versions_max, role, cluster(16 bytes or nil),
 *              member_id, disk_id(16 bytes or nil), epoch, name, software, level,
 *              pledge]
 *             role: 1 client, 2 member, 3 member that only fetches a copy.  A client
 *             sends nil identities; a member answers with its own.  The version used is
 *             the highest common one.
 *             LEVEL: the highest feature level that the member knows, see
 *             server/namespace/level.h.
 *             PLEDGE: between members, the most that the sender has told anybody to be on
 *             its disk, [promised epoch, round, member, accepted epoch, round, member,
 *             length], see server/member/pledges.c; else nil.
 *   REFUSED   [error, text]
 *   REQUEST   [xid, op, a, b, body], and perhaps a traceparent (shared/protocol/trace.h)
 *             WRITE, SESSION_CLOSE: a = seq, b = acknowledged; a gateway may add the address
 *                                   of its caller behind the traceparent
 *             READ:                 a = consistency, b = at_least; an ordered read has
 *                                   after_seq behind the traceparent, which may be nil
 *             WATCH:                a = 0 or CONSISTENCY_LOCAL, b = at_least
 *             else 0, 0.  BODY is the operation's own array, below.
 *   RESPONSE  [xid, error, revision, stale_ms, result]
 *             REVISION: the one at which the answer is true (a write: its own).
 *             STALE_MS: 0, or how old a local read is at most; STALE_UNKNOWN_MS when the
 *             member cannot tell, as while it catches up.
 *             RESULT: the operation's own array; for an error nil or a text that
 *             says what was wrong.
 *
 * Bodies and results: a row of shared/protocol/ops.def names the arguments of each operation and
 * the form of its answer (shared/protocol/results.def).  What the rows do not say:
 *
 *   operation  [path, flags, data, conditions, argument...]
 *   condition  [kind, relation, path or nil (the operation's own), value]
 *   TXN        [conditions, then, else]; then, else: [[op, operation]...]; every condition
 *              of the transaction itself names its path
 *   READ_TXN   the same, with reads only.  Its result has an entry for every operation of the
 *              branch, each with its own error, and no failed index
 *   REGISTER   see check_nodes.h.  The member that receives it sets ADDRESS and MEMBER
 *   WATCH      [watch, path, scope, flags, from]
 *
 *   stat       [created, modified, children_modified, version, children_version,
 *               access_version, created_ms, modified_ms, owner, data_size or nil,
 *               children, sequence, kind, ttl_ms, token, mode, ACL summary]
 *   change     [revision, ordinal, path, change kind, version, owner, cause, data or nil,
 *               previous owner, ACL summary]
 *              The ACL summary (shared/protocol/acl.h) is left out when it is 0.
 *   owner      [id, is lease, timeout_ms, remaining_ms or nil, opened_ms, user, address, name]
 *              It follows a node only if the read has WITH_OWNER and the node has an owner.
 *
 * Kinds of nodes.  Ephemeral ones belong to the session of the request, leased
 * ones to LEASE: they go with it, and have no children.  A container goes some
 * time after its last child went, a ttl node once it was not written for TTL_MS
 * and has no children.  PUT of an existing node with a kind other than persistent
 * makes it that kind with that owner, whoever owned it before; persistent, which
 * is 0, leaves it as it is.
 *
 * Locks.  ACQUIRE makes the lock node (and its missing parents) if there is none,
 * and under it a contender: an ephemeral, sequential child of the session with
 * the request's data as its value.  Contenders are granted in the order of their
 * sequence; those that go make room for the next ones in the same revision.  A
 * grant is a change of the contender, of kind GRANTED, and its revision is the
 * token.  HOLDERS is how many may hold at a time (0: 1; all contenders name the
 * same); shared holders keep exclusive ones out and count as one.  Those that are
 * granted in one revision share its token.  DELAY_MS: for
 * this long after the expiry of this holder's session nobody is granted.  A
 * session contends once for a lock: EXISTS.  TRY: HELD instead of waiting.
 * With LEASE the contender goes with that instead, and RELEASE names it again: for
 * clients that have no session.  Asked for once more in the same way, ACQUIRE answers
 * with the place that the lease has.
 * A condition of kind TOKEN is a guard: FENCED unless the token is that of a
 * present holder.
 *
 * LOGIN comes before all other requests of its connection, and nothing else is sent before its
 * answer.  With USER, SECRET is the password, else a token.  KEY is that of the member asked:
 * without SECRET it is enough to be USER, or whoever may do everything; with it ADDRESS says
 * where the password came from, for wrong ones are counted there.
 *
 * Watches.  The number of a watch is the client's, unique on its connection, not
 * 0.  FROM: the first revision to be told; 0: the first after the answer's
 * revision.  With INITIAL the present state comes first, whatever FROM is.  If
 * FROM is no longer kept, the present state comes with `compacted`; if it is in
 * the future, the answer is BAD_ARGUMENT.  Events begin after the answer:
 *
 *   EVENT  [watch, event kind, revision, more, items, compacted]
 *     CHANGES  items: changes, in order, of one or more whole revisions up to
 *              REVISION.  MORE: the last of them goes on in the next event
 *     STATE    items: [path, stat, data or nil], parents before children, as of
 *              REVISION; changes after it follow.  MORE: so does the rest of the state
 *     MARK     watch 0: all watches of this connection have been told everything
 *              up to REVISION
 *     END      items: [error]; the watch is no more
 *
 * On one connection an event comes before every answer that reflects it.
 */
#ifndef SHARED_PROTOCOL_H
#define SHARED_PROTOCOL_H

#include <stdbool.h>

#include "shared/protocol/frame.h"
#include "shared/protocol/op.h"
#include "shared/protocol/pack.h"

#define PROTOCOL_VERSION_MIN      1
#define PROTOCOL_VERSION_MAX      1

#define DATA_SIZE_MAX             (1u << 20) /* of one node, bytes */
#define TXN_OPERATIONS_MAX        10000      /* in each branch */
#define TXN_OPERATIONS_LEGACY_MAX 128        /* below feature level 2 */
#define READ_TXN_OPERATIONS_MAX   10000
#define CONDITIONS_MAX            64 /* of one operation or transaction */
#define SEQUENCE_DIGITS_MAX       20 /* of the counter in a sequential node's name */
/* A larger sequence_min counts as this one, which leaves room to count on.  Level 0 skips the
 * field whatever it holds, so nothing in it is an error. */
#define SEQUENCE_MIN_MAX   UINT64_C(1000000000000000000)
#define LIST_LIMIT_MAX     10000 /* children in one page */
#define RESPONSE_SIZE_MAX  (FRAME_CLIENT_MAX - 4096)
#define LIST_PAGE_SIZE_MAX (1u << 20) /* bytes in one page of a listing or log */
/* 17 years: very old for whoever does not know it, also when it is cut to 32 bits or multiplied to
 * nanoseconds. */
#define STALE_UNKNOWN_MS           UINT64_C(0x7f7fffffff)
#define SESSION_TIMEOUT_MIN_MS     1000
#define SESSION_TIMEOUT_MAX_MS     3600000
#define SESSION_TIMEOUT_DEFAULT_MS 10000
#define SESSION_SECRET_MIN         16
#define SESSION_SECRET_MAX         64
#define SESSION_WINDOW             1024 /* writes of one session in flight */
#define LEASE_TTL_MIN_MS           1000
#define LEASE_TTL_MAX_MS           (7u * 24 * 3600 * 1000)
#define NODE_TTL_MIN_MS            1
#define NODE_TTL_MAX_MS            ((UINT64_C(1) << 40) - 1)
#define STAT_TIME_MAX_MS           UINT64_C(253402300799999) /* the end of the year 9999 */
#define LOCK_LIMIT_MAX             10000                     /* holders of one semaphore */
#define LOCK_DELAY_MAX_MS          600000                    /* 10 min */
#define CONTENDERS_PER_LOCK_MAX    10000
#define CONTENDERS_PER_SESSION_MAX 1024
#define LEASES_MAX                 1000000 /* sessions and leases together */
#define KEEPALIVE_LEASES_MAX       1024    /* in one KEEPALIVE */
#define WATCHES_PER_CLIENT_MAX     10000
#define WATCH_STATE_SIZE_MAX       (16u << 20) /* of the present state that a watch begins with */
#define EVENT_SIZE_MAX             (1u << 20)  /* events are split with `more` beyond it */
#define OWNED_LIMIT_MAX            10000
#define SESSIONS_LIMIT_MAX         10000
#define VERSIONS_SIZE_MIN          4096 /* of one scope of stored versions */
#define VERSIONS_SIZE_MAX          (UINT64_C(1) << 40)

/* A member's own gateways add this to the id of a lease in a KEEPALIVE, to get the time that it has
 * left without renewing it. */
#define KEEPALIVE_LEASE_QUERY (UINT64_C(1) << 63)

enum consistency {
	CONSISTENCY_LINEARIZABLE = 0,
	CONSISTENCY_AT_LEAST = 1, /* any member that has applied the given revision */
	CONSISTENCY_LOCAL = 2,    /* whatever this member has; the answer says how stale */
	/* AT_LEAST, and between the write `after_seq` of the connection's session and the next. */
	CONSISTENCY_ORDERED = 3,
};

enum condition_kind {
	CONDITION_EXISTS = 1,  /* value 1 or 0, relation EQUAL */
	CONDITION_VERSION = 2, /* of an existing node */
	CONDITION_CREATED = 3,
	CONDITION_MODIFIED = 4,
	CONDITION_OWNER = 5,
	CONDITION_DATA = 6, /* value: bytes or nil; relation EQUAL or NOT_EQUAL */
	CONDITION_CHILDREN_VERSION = 7,
	CONDITION_CHILDREN = 8, /* how many */
	CONDITION_TOKEN =
		9, /* EQUAL: a holder of the lock, or the item's claim, has it; or FENCED */
	/* These two compare the low 32 bits, as ZooKeeper's clients need. */
	CONDITION_VERSION_32 = 10,
	CONDITION_ACL_VERSION = 11,
};

enum relation {
	RELATION_EQUAL = 1,
	RELATION_NOT_EQUAL = 2,
	RELATION_LESS = 3,
	RELATION_GREATER = 4,
};

struct condition {
	uint8_t kind;
	uint8_t relation;
	struct slice path; /* bytes NULL: the operation's own */
	uint64_t number;
	struct slice data; /* CONDITION_DATA; bytes NULL: absent */
};

/* An operation, decoded.  What its row in ops.def does not have is zero. */
struct operation {
	uint8_t op;
	uint32_t flags;
	struct slice path;
	struct slice data; /* bytes NULL: absent, which is not empty */
	uint32_t condition_count;
	struct cursor conditions; /* at the first of them: condition_next() */

	/* Pages. */
	struct slice after;   /* the page begins behind this name or path */
	uint64_t after_owner; /* the page begins behind this session or lease */
	uint64_t limit;       /* how many; 0: as many as fit */
	uint64_t as_of;       /* the revision of the listing's first page; 0: this is it */
	uint64_t from;        /* the first revision of a log */

	/* What a node is made as. */
	uint8_t kind;           /* enum node_kind */
	uint64_t lease;         /* that a leased node belongs to, or a contender; 0: the session */
	uint64_t ttl_ms;        /* of a ttl node, or of a lease */
	uint64_t brake_percent; /* of a service; 0: BRAKE_PERCENT */
	uint64_t sequence_min;  /* stat.sequence is at least this afterwards */

	/* Node ACLs: shared/protocol/acl.h. */
	struct slice acl;    /* a packed list */
	struct slice scheme; /* of the identity that SECRET proves */

	/* SET_STAT. */
	uint64_t version, children_version, access_version;
	uint64_t created_ms, modified_ms;
	uint64_t czxid, mzxid, pzxid;

	/* Registration. */
	struct slice checks;  /* packed changes of check nodes: check_changes_decode() */
	bool replaces_checks; /* remove the check nodes that are not named */
	bool sets_kind;       /* an existing record gets KIND even if that is persistent */

	uint64_t delta; /* of ADD, in two's complement */

	/* Queues. */
	uint64_t level; /* the feature level that a consumer needs; the leader checks it */
	bool is_unseen; /* the program never got the item, so there is no pause */

	/* Stored versions. */
	uint64_t time_ms;    /* Unix time */
	uint64_t size_bytes; /* of a scope; 0: it keeps nothing */
	bool is_newest_first;
	bool only_differences; /* from the present state */

	/* Locks. */
	uint64_t holders;  /* how many may hold it at a time; 0: 1 */
	uint64_t delay_ms; /* how long nobody is granted it after this holder's expiry */
	uint64_t token;    /* that is given back; 0: any */

	/* Sessions and leases. */
	uint64_t owner;      /* the session or lease that is meant */
	bool is_session;     /* and which of both it is */
	uint64_t timeout_ms; /* of a session */
	struct slice secret; /* of a session; in commands its hash */
	struct slice user;   /* whose session it is; said by the member that the client asked */
	struct slice key;    /* of a member's data directory, see LOGIN above */
	struct slice client; /* its name and address: shared/protocol/client_info.h */
	uint64_t with_owner; /* not 0: a read also describes the owner of each node */

	/* Members. */
	struct slice member;   /* a member's name; absent: any */
	uint64_t member_id;    /* that MEMBER is expected to have */
	struct slice address;  /* where its peers reach it */
	struct slice replaced; /* the name of the voter in whose place it is to come */
	struct slice disk;     /* the id of the disk that it joins with */
	uint64_t aim;          /* enum standing; 0: as before */
	uint64_t watch;        /* a watch's number */

	/* Backups. */
	uint64_t copy; /* whose next piece is wanted; 0: of a new one */
	/* Of the piece: what the one before it said; UINT64_MAX: end it.  Of a log: 1 + the first
	 * ordinal in revision FROM; 0: pages have whole revisions. */
	uint64_t position;
	uint64_t at_least; /* a new copy has this revision, or a later one; 0: the newest */
	uint64_t held; /* XXH3-64 of what the asker has there; if the piece is the same, it comes
	                  without its bytes */
};

/* Each branch: a count of pairs [op, operation] and a cursor at the first: operation_next(). */
struct transaction {
	uint32_t condition_count;
	struct cursor conditions;
	uint32_t then_count;
	struct cursor then_operations;
	uint32_t else_count;
	struct cursor else_operations;
};

struct request {
	uint64_t xid;
	uint8_t op;
	uint64_t seq;          /* WRITE */
	uint64_t acknowledged; /* WRITE: every seq up to this one has been answered */
	uint8_t consistency;   /* READ, WATCH */
	uint64_t at_least;     /* READ, WATCH: what the client has seen of elsewhere */
	uint64_t after_seq;    /* CONSISTENCY_ORDERED: the write that the read follows */
	struct slice body;     /* one packed element */
	struct slice trace;    /* a traceparent, or empty */
	struct slice caller;   /* WRITE: the address of a gateway's client, or empty */
};

struct response {
	uint64_t xid;
	int error;
	uint64_t revision;
	uint64_t stale_ms;
	struct slice result; /* one packed element */
};

#define CLUSTER_ID_SIZE 16
#define DISK_ID_SIZE    16

/* What a member has told others that its disk holds.  Ballots are epoch, round, member. */
struct hello_pledge {
	bool is_known; /* only in a HELLO on a link between members */
	uint64_t promised[3];
	uint64_t accepted[3];
	uint64_t length; /* of the log, at that */
};

struct hello {
	uint32_t version_min;
	uint32_t version_max;
	uint8_t role; /* HELLO_CLIENT, HELLO_MEMBER */
	uint64_t member_id;
	uint64_t epoch;
	struct slice cluster_id; /* CLUSTER_ID_SIZE bytes, or absent */
	struct slice disk_id;    /* DISK_ID_SIZE bytes, or absent */
	struct slice name;
	struct slice software; /* "synod 0.1.0" */
	uint32_t level;        /* of features, the highest that a member knows; 0: before them */
	struct hello_pledge pledge;
};

enum hello_role {
	HELLO_CLIENT = 1,
	HELLO_MEMBER = 2,
	HELLO_COPIER = 3, /* a member that fetches the database of another, and does nothing else */
};

enum node_kind {
	NODE_PERSISTENT = 0,
	NODE_EPHEMERAL = 1, /* goes with the session that owns it */
	NODE_LEASED = 2,    /* goes with the lease that owns it */
	NODE_CONTAINER = 3, /* goes some time after its last child */
	NODE_TTL = 4,       /* goes when not written for its ttl, without children */
	NODE_LOCK = 5,      /* made by ACQUIRE; its children are contenders; goes as a container */
	NODE_CONTENDER = 6, /* made by ACQUIRE: ephemeral */
	NODE_SERVICE = 7,   /* goes as a container; children whose owner expires become suspect */
	NODE_SUSPECT = 8,   /* such a child: no owner; made by an expiry only; goes in time */
};

/*
 * The brake.  A child of a service that would go because its owner's time ran out
 * becomes suspect in that revision (a MODIFIED change with the cause EXPIRED and the
 * previous owner), and is judged when its owner's timeout has passed once more, at
 * most SUSPECT_MAX_MS later.  It is then deleted (EXPIRED), or kept for up to BRAKE_MS if it is
 * part of a mass expiry: see server/namespace/discovery/mass_expiry.h.  It is judged once.  Taking
 * it over with put ends the suspicion.
 */
#define BRAKE_PERCENT  50
#define BRAKE_MIN      3
#define BRAKE_MS       (UINT64_C(3600) * 1000)
#define SUSPECT_MAX_MS 60000

/* For this long a suspect stays only for an operator's drain.  It differs from BRAKE_MS, so that
 * the stat shows that the instance is not kept for lookups. */
#define DRAINED_SUSPECT_MS (BRAKE_MS + 1)

static inline bool
brake_holds(uint64_t suspects, uint64_t children, uint64_t percent)
{
	return suspects >= BRAKE_MIN && suspects * 100 > children * percent;
}

/* Return true if a client chose the threshold.  The arguments are from the service's stat. */
static inline bool
brake_is_explicit(uint64_t percent, uint64_t brake_mark)
{
	return percent != BRAKE_PERCENT || brake_mark != 0;
}

/* Of a contender, in its stat. */
enum lock_mode {
	LOCK_EXCLUSIVE = 1,
	LOCK_SHARED = 2,
};

/*
 * The zxids that SET_STAT has given a node, each plus 1.  ZooKeeper's clients see them in place of
 * the revisions `created`, `modified` and `children_modified`.  Each is reset to 0 when its
 * revision changes, so `czxid` is 0 only if the node was never imported.
 */
struct imported_zxids {
	uint64_t czxid, mzxid, pzxid;
};

static inline uint64_t
shown_zxid(uint64_t imported, uint64_t revision)
{
	return imported != 0 ? imported - 1 : revision;
}

struct node_stat {
	uint64_t created; /* revisions */
	uint64_t modified;
	uint64_t children_modified;
	uint64_t version;          /* data writes, from 0 */
	uint64_t children_version; /* creations and deletions of children */
	uint64_t access_version;
	uint64_t created_ms; /* Unix time, informational */
	uint64_t modified_ms;
	uint64_t owner; /* session or lease, 0: none */
	uint64_t data_size;
	bool has_data;
	uint64_t children;
	uint64_t sequence; /* children ever created */
	uint8_t kind;
	/* One field on the wire and on disk; the node's kind says which of them it is. */
	union {
		uint64_t ttl_ms;     /* of a ttl node */
		uint64_t delay_ms;   /* of a contender: after its expiry; of a lock: in force */
		uint64_t suspect_ms; /* of a suspect: its grace period, or how long it stays */
		uint64_t brake_mark; /* of a service: 1 if BRAKE_PERCENT was set explicitly */
	};
	uint64_t token; /* of a contender: the revision of its grant, 0: it waits */
	/* The same here. */
	union {
		uint64_t mode;          /* of a contender: enum lock_mode */
		uint64_t holders;       /* of a lock: how many may hold it */
		uint64_t brake_percent; /* of a service: its brake's share */
	};
	uint64_t expires_ms; /* not on the wire: the cluster's uptime at which the node, or a
	                      * lock's delay, is due; 0: never */
	uint64_t acl;        /* not on the wire: the number of its ACL; 0: the open one */
	uint8_t acl_summary; /* see shared/protocol/acl.h */
	struct imported_zxids imported;
};

enum change_kind {
	CHANGE_CREATED = 1,
	CHANGE_MODIFIED = 2,
	CHANGE_DELETED = 3,
	CHANGE_GRANTED = 4, /* a contender holds its lock: the revision is the token */
	CHANGE_ACL = 5,     /* the ACL was replaced; sent only with WATCH_WITH_ACL_CHANGES */
};

enum change_cause {
	CAUSE_REQUEST = 0,    /* somebody asked for just this */
	CAUSE_CLOSED = 1,     /* the owner closed its session, or deregistered the instance */
	CAUSE_EXPIRED = 2,    /* the owner's session or lease, or the node's own time, ran out */
	CAUSE_REVOKED = 3,    /* the owner was ended by somebody */
	CAUSE_SUPERSEDED = 4, /* another owner took the node over */
};

struct change {
	uint64_t revision;
	uint64_t ordinal; /* order within the revision, from 0 */
	struct slice path;
	uint8_t kind;
	uint64_t version;
	uint64_t owner;
	uint8_t cause;
	struct slice data;       /* absent for deletions, when not asked for, and when absent */
	uint64_t previous_owner; /* SUPERSEDED, and of what became suspect: whose it was */
	uint8_t acl_summary;     /* of the node after the change, or before its deletion */
};

/* What is known about a versioned node at a past revision. */
enum old_state {
	OLD_ABSENT = 0,
	OLD_EXISTS = 1,
	OLD_GONE = 2,        /* trimmed or forgotten */
	OLD_UNVERSIONED = 3, /* a TTL node, a container or Consul flags have changed since */
};

/* What a watch is about. */
enum watch_scope {
	WATCH_NODE = 1,     /* the node at the path, whether it exists or not */
	WATCH_CHILDREN = 2, /* it and its children */
	WATCH_SUBTREE = 3,  /* it and everything below */
	WATCH_OWNED = 4,    /* what this connection's session owns or owned; the path is "/" */
	WATCH_QUEUE = 5,    /* no changes, but turns to take an item of the queue at the path */
};

enum watch_flags {
	WATCH_INITIAL = 1 << 0,
	WATCH_WITH_DATA = 1 << 1,
	WATCH_WITH_ACL_CHANGES = 1 << 2,
	WATCH_LOCKS = 1 << 3, /* alone, with WATCH_OWNED: follow the contenders of the session */
	WATCH_EARLY_STATE = 1 << 4, /* pieces of the initial state may precede the response */
	WATCH_FLAGS_KNOWN = (1 << 5) - 1,
};

enum event_kind {
	EVENT_CHANGES = 1,
	EVENT_STATE = 2,
	EVENT_MARK = 3,
	EVENT_END = 4,
	EVENT_NOTIFY = 5, /* of path watches: shared/protocol/path_watch.h */
};

struct watch_request {
	uint64_t watch; /* not 0 */
	struct slice path;
	uint8_t scope;
	uint32_t flags;
	uint64_t from;
	uint64_t ordinal; /* the member may skip the changes of revision FROM below this */
};

/* An EVENT as it arrives.  Changes and nodes follow ITEMS: change_decode(), state_item_decode(). */
struct event {
	uint64_t watch;
	uint8_t kind;
	uint64_t revision;
	bool more;
	bool compacted;
	int error; /* END */
	uint32_t item_count;
	struct cursor items; /* at the first */
};

struct state_item {
	struct slice path;
	struct node_stat stat;
	struct slice data; /* absent when not asked for, and when absent */
};

/* What a member is in the ensemble, or is to become. */
enum standing {
	STANDING_GONE = 1,
	STANDING_INVITED = 2, /* it may join, with the token that was made for it */
	STANDING_LEARNER = 3, /* receives everything, and has no vote */
	STANDING_VOTER = 4,   /* one of the majority */
};

enum member_role {
	ROLE_FOLLOWER = 0,
	ROLE_CANDIDATE = 1,
	ROLE_LEADER = 2,
};

#define ROLE_LEARNER 3 /* in STATUS: a follower without a vote */

/* What has held a member lately, the longest first. */
#define STATUS_STALLS_MAX 16
struct stall_list {
	uint32_t count;
	struct stall_row {
		struct slice cause; /* a word of server/storage/stalls.def, or a newer one */
		uint64_t duration_us;
		uint64_t ago_ms; /* since its end */
	} rows[STATUS_STALLS_MAX];
};

/* One figure for each of several things.  Where there are more, the last row is STATUS_OTHERS, for
 * the rest of them. */
#define STATUS_FIGURES_MAX 64
#define STATUS_OTHERS      "(others)"
struct figure_list {
	uint32_t count;
	struct figure_row {
		struct slice name;
		uint64_t number;
	} rows[STATUS_FIGURES_MAX];
};

/* Everything `synod status` prints of a member. */
struct member_status {
#define STATUS_TEXT(field, text)           struct slice field;
#define STATUS_NUMBER(field, text)         uint64_t field;
#define STATUS_ROLE(field)                 uint8_t field;
#define STATUS_STALLS(field)               struct stall_list field;
#define STATUS_FIGURES(field, label, text) struct figure_list field;
#include "shared/protocol/status.def"
};

/* ---- encoding: each appends one packed element ---- */

void hello_encode(struct buffer *out, const struct hello *hello);
void request_encode(struct buffer *out, const struct request *request);

/* The response's head; the caller then appends exactly one element, the result. */
void response_encode_head(struct buffer *out, uint64_t xid, int error, uint64_t revision,
                          uint64_t stale_ms);
void condition_encode(struct buffer *out, const struct condition *condition);

/* OPERATION with CONDITIONS (operation->condition_count of them). */
void operation_encode(struct buffer *out, const struct operation *operation,
                      const struct condition *conditions);

/* The body of a REQUEST of ops.def that has no codec of its own: OPERATION's arguments. */
void request_body_encode(struct buffer *out, const struct operation *operation);
void stat_encode(struct buffer *out, const struct node_stat *stat);
void watch_request_encode(struct buffer *out, const struct watch_request *watch);
/* Everything up to the items: the caller appends an array of them, and then one bool, compacted. */
void event_encode_head(struct buffer *out, uint64_t watch, uint8_t kind, uint64_t revision,
                       bool more);
void change_encode(struct buffer *out, const struct change *change);
void member_status_encode(struct buffer *out, const struct member_status *status);

/*
 * ---- decoding: SYNOD_OK or SYNOD_BAD_MESSAGE ----
 *
 * request_decode() also returns SYNOD_UNSUPPORTED, for an op or a consistency of a
 * later version, with `xid` set so that it can be answered.
 */

int hello_decode(struct slice body, struct hello *hello);
int request_decode(struct slice body, struct request *request);
int response_decode(struct slice body, struct response *response);

/*
 * Decode and check one operation from BODY: shape, flags that OP knows, path
 * grammar, sizes, and every condition.  Returns SYNOD_OK, BAD_MESSAGE, BAD_PATH,
 * RESERVED (a write below /synod), TOO_LARGE, BAD_ARGUMENT or UNSUPPORTED (an
 * operation, flag, condition or relation of a later version); for an error *WHY
 * (may be NULL) receives a static text that names what was wrong.
 *
 * The root can be SET, and not created, put or deleted.  With OP_SEQUENTIAL the
 * path is a prefix, to which any counter of up to SEQUENCE_DIGITS_MAX digits can
 * be appended with a valid path as the result; "/dir/" is a prefix without a
 * name of its own, and conditions must name their path.  OP_CHECK is an operation
 * of transactions only.
 */
int operation_decode(uint8_t op, struct slice body, struct operation *operation, const char **why);

/*
 * The body of a REQUEST of ops.def that has no codec of its own.  SYNOD_OK, BAD_MESSAGE, or
 * BAD_ARGUMENT for a number out of its bounds, and then only *WHY (may be NULL) receives a
 * static text.
 */
int request_body_decode(uint8_t op, struct slice body, struct operation *operation,
                        const char **why);

/* As operation_decode() for a TXN: every operation of both branches is checked. */
int transaction_decode(struct slice body, struct transaction *transaction, const char **why);

/* The same two, refusing as the release of feature level LEVEL does. */
int operation_decode_at(unsigned level, uint8_t op, struct slice body, struct operation *operation,
                        const char **why);
int transaction_decode_at(unsigned level, struct slice body, struct transaction *transaction,
                          const char **why);

/* As transaction_decode() for a READ_TXN. */
int read_transaction_decode(struct slice body, struct transaction *transaction, const char **why);

/* The next of operation->conditions; only after a successful decode.  Cannot fail. */
void condition_next(struct cursor *conditions, struct condition *condition);

/* The next [op, operation] of a branch; only after a successful decode.  Cannot fail. */
void operation_next(struct cursor *operations, struct operation *operation);

/* WATCH: shape, path, scope and flags, like operation_decode(). */
int watch_request_decode(struct slice body, struct watch_request *watch, const char **why);

/* The whole EVENT is checked for its shape, each item when it is read. */
int event_decode(struct slice body, struct event *event);
void state_item_decode(struct cursor *cursor, struct state_item *item);

void stat_decode(struct cursor *cursor, struct node_stat *stat);
void change_decode(struct cursor *cursor, struct change *change);
int member_status_decode(struct slice body, struct member_status *status);

#endif
