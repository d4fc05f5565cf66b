/* Sessions and leases.  All of them are in memory. */
#ifndef SERVER_NAMESPACE_SESSION_H
#define SERVER_NAMESPACE_SESSION_H

#include "server/namespace/namespace.h"
#include "shared/base/hash_map.h"

struct session {
	bool is_lease;            /* a lease has no secret, seq or responses */
	bool has_owned;           /* it may own nodes; never false if it does */
	uint32_t contender_count; /* The exact number of its contenders, including those that cuts
	                             hide.  Maintained by node_create(), node_delete() and
	                             undo_rollback(). */
	struct hash_entry by_id, by_secret;
	uint64_t id;
	uint64_t generation;
	uint64_t timeout_ms;
	uint64_t seq;          /* of the last write applied */
	uint64_t acknowledged; /* responses up to this seq were dropped */
	struct buffer answers; /* from answers_start on: one for each seq above `acknowledged` */
	size_t answers_start;
	struct buffer messages; /* not replicated: see error_messages.h */
	struct state_hash answers_hash;
	struct state_hash hash;
	size_t dirty_index; /* in sessions.dirty; SIZE_MAX: clean */
	uint8_t secret_hash[32];
	bool has_user_row;
	uint8_t user_size;  /* of the user name (shared/protocol/access.h); 0: anonymous */
	uint8_t login_size; /* of the name and its credential: struct access_login */
	/* See client_record.h. */
	bool has_client_row;
	bool is_client_dirty;
	uint8_t client_size;
	uint8_t *client; /* NULL: unknown */
	uint8_t *user;
	uint64_t silent_since_ms; /* see silence.h; 0: it has no mark */
	uint64_t stored_since_ms; /* the same in the database */
	uint64_t judged;          /* the applied slot when the credential was last checked */
	bool has_lost_token;      /* as of then: only another login of its user can continue it */
};

#define SECRET_HASH_SIZE 32

struct session_table {
	struct hash_map by_id;     /* sessions and leases */
	struct hash_map by_secret; /* sessions only */
	struct session **dirty;
	size_t dirty_count;
	size_t dirty_capacity;
	struct session **retired; /* ascending by id; in `by_id` too */
	size_t retired_count, retired_capacity;
	bool has_client_table, has_silence_table;
};

/* Decode the current row of SESSION_EACH.  The caller frees session->answers. */
int session_of_row(struct namespace *namespace, struct session *session);

void sessions_fini(struct session_table *sessions);
int sessions_load(struct namespace *namespace);
int sessions_write_back(struct namespace *namespace);
/* Find a session or a lease. */
struct session *session_find(struct namespace *namespace, uint64_t id);
/* The same for the owner of a node, which may be retired. */
struct session *session_find_owner(struct namespace *namespace, uint64_t id);
struct session *session_find_by_secret(struct namespace *namespace, struct slice secret_hash);
struct session *session_open(struct namespace *namespace, uint64_t id, uint64_t timeout_ms,
                             struct slice secret_hash, struct slice login);
/* Set *IS_ORPHAN if SESSION cannot continue, because of the credentials that opened it (login.c).
 */
int session_judge(struct namespace *namespace, struct session *session, bool *is_orphan);
/* Check a write in SESSION from a connection with LOGIN, which may be empty.  *REFUSAL is SYNOD_OK,
 * SESSION_ENDED, or RETRY if another login may resend the write.  *WHY is a static text. */
int session_judge_write(struct namespace *namespace, struct session *session, struct slice login,
                        int *refusal, const char **why);
/* Return true if LOGIN is of the user of SESSION, or access control is disabled. */
bool session_belongs_to(const struct namespace *namespace, const struct session *session,
                        struct slice login);
/* Open a lease that belongs to namespace->user. */
struct session *lease_open(struct namespace *namespace, uint64_t id, uint64_t ttl_ms);
struct slice session_user(const struct session *session);
/* Return true if SESSION belongs to namespace->user, or that user may end any session. */
bool session_is_own(const struct namespace *namespace, const struct session *session);
/* Remove SESSION.  Its nodes must have been deleted. */
int session_end(struct namespace *namespace, struct session *session);
/*
 * End SESSION for all purposes but as the owner of its remaining nodes (ending.h).  The row of a
 * retired session has the generation 0, no responses, and CAUSE in place of its sequence numbers.
 */
void session_retire(struct namespace *namespace, struct session *session, enum change_cause cause);
bool session_is_retired(const struct session *session);
enum change_cause session_end_cause(const struct session *session);
/* Update the owner's counters after a node with STAT was created (STEP 1) or deleted (-1). */
void session_count_owned(struct namespace *namespace, const struct node_stat *stat, int step);
/* Call these before and after every change to a session's fields. */
void session_begin_change(struct namespace *namespace, struct session *session);
void session_end_change(struct namespace *namespace, struct session *session);
/* Have the rows of SESSION written with the next commit. */
void session_mark_dirty(struct session_table *sessions, struct session *session);
struct state_hash session_hash_of(const struct session *session);

#endif
