/*
 * The namespace: a deterministic state machine over SQLite.
 *
 * Same commands in the same order, same rows and same answers on every member.
 * No clock, no random numbers, no iteration in hash order.  One thread at a time.
 *
 * What is in memory.  SQLite holds everything; in front of it stand a bounded
 * cache of nodes (written back when the transaction is committed, so a node that
 * is written a thousand times between two commits costs one row), the sessions
 * with their kept answers, and the changes of the open transaction.  Any query
 * that could miss what is in memory writes it back first.  Memory does not grow
 * with the number of nodes.
 *
 * Durability.  namespace_commit() makes everything applied so far durable, with
 * the applied slot and the state hash, in one transaction.  After a crash the
 * journal is replayed from namespace_applied().
 *
 * The state hash.  H = sum over nodes, sessions and members of XXH3-128(row),
 * added as two 64-bit lanes modulo 2^64, so that a change costs one subtraction
 * and one addition (AdHash: Bellare and Micciancio 1997; ZooKeeper's digest does
 * the same).  Equal at equal applied slots on every member.
 *
 * Exactly once.  A session's writes are applied in the order of their seq: the
 * next one is applied, an earlier one gets the answer that was kept, one that
 * skips is answered OUT_OF_ORDER and changes nothing.  Answers are kept until
 * acknowledged; at most SESSION_WINDOW and SESSION_REPLY_BYTES_MAX per session,
 * beyond which a write is answered BUSY and changes nothing (nor uses its seq).
 */
#ifndef SERVER_NAMESPACE_NAMESPACE_H
#define SERVER_NAMESPACE_NAMESPACE_H

#include <sqlite3.h>

#include "server/namespace/command.h"
#include "server/namespace/local.h"

#define SESSION_REPLY_BYTES_MAX (16u << 20)

struct namespace;

#define NAMESPACE_CACHE_NODES     65536
#define NAMESPACE_CACHE_BYTES     (8u << 20)
#define NAMESPACE_WRITE_BUFFER    (64u << 20)
#define NAMESPACE_HISTORY_CHANGES 100000
#define NAMESPACE_HISTORY_BYTES   (64u << 20)
#define NAMESPACE_HISTORY_AGE_MS  3600000
#define NAMESPACE_CUT_NODES       500
#define NAMESPACE_PURGE_NODES     500
#define NAMESPACE_COUNT_NODES     2000

/* Zero: the default, for the first five as above. */
struct namespace_options {
	MEMBER_LOCAL unsigned cache_nodes;
	MEMBER_LOCAL size_t cache_bytes;         /* counts data, paths and overhead */
	MEMBER_LOCAL uint64_t change_count_max;  /* history kept: so many changes, */
	MEMBER_LOCAL uint64_t change_bytes_max;  /* so much data, */
	MEMBER_LOCAL uint64_t change_age_ms_max; /* so much uptime; whichever is reached first */
	MEMBER_LOCAL unsigned
		commit_operations; /* namespace_wants_commit() after this many; default 20,000 */
	MEMBER_LOCAL unsigned commit_nodes; /* or with so many nodes to write back; default 2,000 */
	MEMBER_LOCAL size_t
		row_bytes; /* beyond this, with the path, data stands apart; default 850 */
	MEMBER_LOCAL size_t write_buffer_bytes; /* of deferred rows: deferred/deferred.h */
	MEMBER_LOCAL uint64_t defer_nodes; /* a smaller namespace defers no rows; default 10,000 */
	/* See history/holding.h: */
	MEMBER_LOCAL size_t hold_bytes; /* the largest history that may be held; default: none */
	MEMBER_LOCAL uint64_t
		hold_turnover_ms;      /* hold while the history is replaced within this time, */
	MEMBER_LOCAL uint64_t hold_ms; /* and write a chunk after this long */
	/* The same for all members, as above: */
	size_t chunk_bytes;   /* a chunk of the history is full at this size; default 16 KiB */
	uint64_t cut_nodes;   /* a subtree with so many nodes below its top goes in slices, */
	uint64_t purge_nodes; /* of so many; */
	uint64_t count_nodes; /* quotas count so many at a time */
	uint64_t work_max;    /* the budget of one command (meter.h), */
	uint64_t kv_work_max; /* and of one KV request below feature level 3 (kv/budget.h) */
	size_t page_bytes;    /* of a listing; default LIST_PAGE_SIZE_MAX */
};

struct state_hash {
	uint64_t low;
	uint64_t high;
};

/*
 * DB has a transaction open (server/storage/database/database.h); it stays the caller's
 * and must outlive the namespace.  Makes the schema in an empty database.
 * SYNOD_OK, SYNOD_CORRUPT (a schema that no release had, or damage), SYNOD_WRONG_PROTOCOL (that of
 * a newer version), SYNOD_IO;
 * WHY has at least 256 bytes.
 */
int namespace_open(struct namespace **result, sqlite3 *db, const struct namespace_options *options,
                   char *why);
void namespace_close(
	struct namespace *namespace); /* does not write back: uncommitted work is replayed */

/*
 * What an applied command answers: goes to the client that asked, if it asked
 * this member.  The RESULT buffer receives exactly one packed element.
 */
struct applied {
	int error;
	uint64_t revision; /* at which the answer is true */
	/* Session bookkeeping for the member: */
	uint64_t session_opened; /* or lease granted */
	uint64_t session_ended;  /* or lease */
	uint64_t timeout_ms;
};

/*
 * Apply the command of SLOT, which is namespace_applied() + 1 (CHECKed).  SYNOD_OK
 * even when the command's own answer is an error; other codes (IO, CORRUPT,
 * NO_SPACE from SQLite) mean that this member must stop.  A value that is no
 * command is skipped deterministically with BAD_MESSAGE as its answer.
 */
int namespace_apply(struct namespace *namespace, uint64_t slot, struct slice value,
                    struct applied *applied, struct buffer *result);

/* LEADER_START of this ballot was chosen at SLOT: expiries of other ballots are void from here on.
 * An unknown kind of entry is applied with namespace_skip(). */
int namespace_apply_start(struct namespace *namespace, uint64_t slot, struct command_ballot ballot);
/* A STOP with NEXT, the packed configuration of the next epoch. */
int namespace_apply_stop(struct namespace *namespace, uint64_t slot, struct slice next);
int namespace_skip(struct namespace *namespace, uint64_t slot);

/*
 * Answer a READ operation (GET, STAT, LIST, LOG) of USER on the present state.  Returns
 * like namespace_apply(); the operation's own error goes to *ERROR, its answer to
 * RESULT, and *REVISION gets the present revision.  BODY was checked with operation_decode() by
 * the caller and is decoded again here.
 *
 * LIST in pages: the request carries the revision of the first page; if the
 * parent or any of its children changed since, the answer is CONFLICT and the
 * client starts again, so that all pages are of one revision.
 */
int namespace_read(struct namespace *namespace, struct slice user, uint8_t op, struct slice body,
                   int *error, uint64_t *revision, struct buffer *result);

/* Appends one field to RESULT, that of a GET of the suspect at PATH.  Returns a fault. */
typedef int suspect_function(void *context, struct namespace *namespace, struct slice path,
                             struct buffer *result);

/* The client on whose behalf the namespace is read. */
struct requester {
	struct slice user;                  /* for access rules: shared/protocol/access.h */
	struct slice identities;            /* for node ACLs: shared/protocol/acl.h */
	uint64_t session;                   /* of its connection, or 0 */
	suspect_function *describe_suspect; /* or NULL */
	void *context;                      /* for that */
};

/* Like namespace_read(), which reads with no identities and no session. */
int namespace_read_as(struct namespace *namespace, const struct requester *caller, uint8_t op,
                      struct slice body, int *error, uint64_t *revision, struct buffer *result);

/* The same for a READ_TXN whose result need not fit into a client's frame, and may have 24 MiB. */
int namespace_read_bulk(struct namespace *namespace, const struct requester *caller,
                        struct slice body, int *error, struct buffer *result);

/* SESSION_ATTACH: SYNOD_OK with the session's facts in RESULT, SYNOD_SESSION_ENDED (no such
 * session), SYNOD_WRONG_SECRET or SYNOD_DENIED (it is not USER's), in *ERROR. */
int namespace_attach(struct namespace *namespace, uint64_t session, struct slice secret_hash,
                     struct slice user, int *error, struct buffer *result);

/*
 * Who may do what, see shared/protocol/access.h.  Commands are judged as they are applied, by the
 * rules at that slot and the user whose session it is; reads and events by the present ones.
 */
bool namespace_is_closed(const struct namespace *namespace);
/* May USER do all of RIGHTS (enum access_right) at PATH? */
bool namespace_permits(const struct namespace *namespace, struct slice user, unsigned rights,
                       struct slice path);
/* The same at PATH or somewhere below it, if that is not the ensemble's own. */
bool namespace_permits_some(const struct namespace *namespace, struct slice user, unsigned rights,
                            struct slice path);
/* Whose session, or lease, this is; empty: nobody's who had logged in, or there is none. */
struct slice namespace_owner(struct namespace *namespace, uint64_t session);
/* The data of the node at PATH, which may be nobody's to see, and the revision in which it was set;
 * absent, and 0, if there is no node.  Valid until the namespace is used again.  Returns SYNOD_OK,
 * or a fault. */
int namespace_secret(struct namespace *namespace, struct slice path, struct slice *data,
                     uint64_t *revision);
/*
 * Set *EXPIRES_MS to the Unix time at which the token at PATH expires, or to 0 if there is no such
 * token or it has no TTL.  The node lasts longer if the ensemble was stopped or restored.  No
 * command may compare this time with a clock.  Returns SYNOD_OK, or a fault.
 */
int namespace_token_expiry(struct namespace *namespace, struct slice path, uint64_t *expires_ms);
/*
 * Does LOGIN (struct access_login) still hold?  *WHY: NULL, or why not.  That may change only when
 * namespace_logins_changed() does: the last slot in which a secret came, changed or went, or a
 * later one.  Returns SYNOD_OK, or a fault.
 */
int namespace_judge_login(struct namespace *namespace, struct slice login, const char **why);
uint64_t namespace_logins_changed(const struct namespace *namespace);
/* Take out of the STAT of PATH what tells of children that USER may not read. */
void namespace_mask(const struct namespace *namespace, struct slice user, struct slice path,
                    struct node_stat *stat);
/* The first revision whose changes at and below PATH USER may see.  Earlier permissions are not
 * recorded, so this follows the last change of permissions that may have affected USER there. */
MEMBER_LOCAL uint64_t namespace_told_from(const struct namespace *namespace, struct slice user,
                                          struct slice path);
/* The revision of the last change of any permission, or a later one. */
MEMBER_LOCAL uint64_t namespace_ruled(const struct namespace *namespace);
/* A digest of the paths below PATH, down to DEPTH levels, at which rules give or take RIGHTS from
 * USER; 0 if there are none.  It depends on the rules only. */
uint64_t namespace_visibility(const struct namespace *namespace, struct slice user, unsigned rights,
                              struct slice path, unsigned depth);
/* Append a text, without a terminator, that names USER, PATH and those of RIGHTS that USER lacks
 * there. */
void namespace_explain_denial(const struct namespace *namespace, struct slice user, unsigned rights,
                              struct slice path, struct buffer *out);
/* Call EACH for every rule at the root, at LEASES_PATH and at its children.  A rule for a role is
 * also reported for each user who has the role, with IS_BY_ROLE. */
typedef void lease_rule_visitor(void *context, struct slice path, struct slice subject,
                                unsigned rights, bool is_by_role);
void namespace_each_lease_rule(const struct namespace *namespace, lease_rule_visitor *each,
                               void *context);

/* Write back, with the applied slot and the hash, into the open transaction.  The caller then
 * commits the transaction (database_commit) and calls namespace_committed(). */
int namespace_write_back(struct namespace *namespace);
void namespace_committed(struct namespace *namespace);

/* Move every deferred row into the table `node`, for readers that use SQL.  Nothing may have been
 * applied since the last namespace_write_back(). */
int namespace_flush_deferred(struct namespace *namespace);

/* Enough has gathered that a commit should not wait for the time to come. */
MEMBER_LOCAL bool namespace_wants_commit(const struct namespace *namespace);
/* The same, but only for the size of what is uncommitted. */
MEMBER_LOCAL bool namespace_has_large_changes(const struct namespace *namespace);
MEMBER_LOCAL unsigned
namespace_changed_nodes(const struct namespace *namespace); /* to write back now */
/* Something is applied and not committed. */
MEMBER_LOCAL bool namespace_is_dirty(const struct namespace *namespace);

uint64_t namespace_applied(const struct namespace *namespace);
MEMBER_LOCAL uint64_t namespace_committed_slot(const struct namespace *namespace);
uint64_t namespace_revision(const struct namespace *namespace);
unsigned namespace_level(const struct namespace *namespace); /* of features: level.h */

/*
 * What clients know the ensemble by.  The first leader of a new ensemble draws an
 * id and records it before the first write of a client.  Ensembles that are older
 * than this have no record, and go by the hash of their peers.
 */
enum ensemble_naming {
	ENSEMBLE_UNNAMED, /* new, or restored just now: no client has written anything */
	ENSEMBLE_BY_PEERS,
	ENSEMBLE_NAMED,
};
/* ID is filled when it is NAMED. */
enum ensemble_naming namespace_ensemble(const struct namespace *namespace,
                                        uint8_t id[CLUSTER_ID_SIZE]);
/* Who belongs to the ensemble; version 0: not recorded yet.  Valid until the next command. */
const struct configuration *namespace_configuration(const struct namespace *namespace);
uint64_t namespace_uptime_ms(const struct namespace *namespace);
uint64_t namespace_nodes(const struct namespace *namespace);
uint64_t namespace_sessions(const struct namespace *namespace);
/* Who holds a lock, each holder of a shared one too, and who waits for one. */
void namespace_locks(const struct namespace *namespace, uint64_t *holders, uint64_t *waiters);
enum suspect_use {
	SUSPECTS_NONE,
	SUSPECTS_OMITTED,
	SUSPECTS_RETURNED,
};

/* Find out what lookups do with the suspects of the service at PATH.  Returns a fault. */
int namespace_suspect_use(struct namespace *namespace, struct slice path, enum suspect_use *use);

/* How many instances of each service are suspect, in no order; services without any are left out.
 */
void namespace_each_suspected(const struct namespace *namespace,
                              void (*each)(void *context, struct slice service, uint64_t count),
                              void *context);
/* How often nodes were looked up in memory, and found there. */
MEMBER_LOCAL void namespace_cache_use(const struct namespace *namespace, uint64_t *lookups,
                                      uint64_t *hits);
/* The sum of what the last command or read was charged (meter.h), to compare members. */
uint64_t namespace_work(const struct namespace *namespace);
struct state_hash namespace_hash(const struct namespace *namespace);

/* Recompute the hash from the rows, after writing back: for tests and `synodd --verify`. */
int namespace_rehash(struct namespace *namespace, struct state_hash *hash);
/* The same without writing anything: of what the database holds. */
int namespace_hash_rows(struct namespace *namespace, struct state_hash *hash);

/* Every live session and lease, ascending: for a new leader, which gives each a full timeout. */
int namespace_each_session(struct namespace *namespace,
                           void (*each)(void *context, uint64_t session, uint64_t generation,
                                        uint64_t timeout_ms),
                           void *context);
/* Is ID a lease? */
bool namespace_is_lease(const struct namespace *namespace, uint64_t id);

/* When the next node is due, in the cluster's uptime: then the leader proposes a COLLECT.
 * UINT64_MAX: none is. */
uint64_t namespace_next_due_ms(const struct namespace *namespace);

/* ---- for watches ---- */

/*
 * The changes of the command that was applied last, packed one after the other
 * (change_decode()); valid until the next call.  *IS_WHOLE is false if there were
 * too many to keep: then namespace_each_change() has them.
 */
MEMBER_LOCAL struct slice namespace_last_changes(const struct namespace *namespace, bool *is_whole);

/* The first revision of which every change is still kept. */
MEMBER_LOCAL uint64_t namespace_history_from(const struct namespace *namespace);

/* Call EACH for every kept change from revision FROM on, in order, until it returns false.  EACH
 * must not call the namespace. */
MEMBER_LOCAL int namespace_each_change(struct namespace *namespace, uint64_t from,
                                       bool (*each)(void *context, const struct change *change),
                                       void *context);

/* The same from the change ORDINAL of revision FROM on. */
MEMBER_LOCAL int namespace_each_change_at(struct namespace *namespace, uint64_t from,
                                          uint64_t ordinal,
                                          bool (*each)(void *context, const struct change *change),
                                          void *context);
/*
 * A large subtree that was deleted: its changes are read like all others, but take
 * their time.  The first function leaves out those that are not written down yet.  The
 * second says whether there are any of REVISION for a watch of PATH in SCOPE, or of what
 * OWNER owns; perhaps also if there are none.
 */
MEMBER_LOCAL int namespace_each_written_change(struct namespace *namespace, uint64_t from,
                                               bool (*each)(void *context,
                                                            const struct change *change),
                                               void *context);
int namespace_cut_concerns(struct namespace *namespace, uint64_t revision, struct slice path,
                           uint8_t scope, uint64_t owner, bool *result);

/*
 * Call EACH for the node at PATH, and those in SCOPE (enum watch_scope, not OWNED)
 * below it, by parent and name: parents before children.  Until it returns false.
 * EACH must not call the namespace.
 */
int namespace_each_node(struct namespace *namespace, struct slice path, uint8_t scope,
                        bool (*each)(void *context, const struct state_item *item), void *context);
/* The same, faster for large values: an item's data may be empty, and its stat has the size. */
int namespace_each_stat(struct namespace *namespace, struct slice path, uint8_t scope,
                        bool (*each)(void *context, const struct state_item *item), void *context);
/* Either of these for a whole subtree, but faster: a stat may have only `created`, `modified`,
 * `children_modified`, `children`, `kind`, `has_data`, `data_size` and `acl`. */
int namespace_each_summary(struct namespace *namespace, struct slice path, bool with_values,
                           bool (*each)(void *context, const struct state_item *item),
                           void *context);
/* Like namespace_each_stat(), for the nodes below PATH that have a lock delay: locks, contenders
 * and KV_DELAY nodes. */
int namespace_each_delay(struct namespace *namespace, struct slice path,
                         bool (*each)(void *context, const struct state_item *item), void *context);
/* Like namespace_each_node(), for what OWNER owns. */
int namespace_each_owned(struct namespace *namespace, uint64_t owner,
                         bool (*each)(void *context, const struct state_item *item), void *context);

/* Every member recorded with COMMAND_MEMBER, ascending. */
int namespace_each_member(struct namespace *namespace,
                          void (*each)(void *context, const struct command *member), void *context);

/* Give EACH the quotas that have reached their soft shares since the last call, for the log. */
void namespace_take_warnings(struct namespace *namespace,
                             void (*each)(void *context, struct slice path, struct slice text),
                             void *context);

/* The last failure of SQLite in words, for the log. */
const char *namespace_why(const struct namespace *namespace);

#endif
