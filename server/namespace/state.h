/*
 * The fields of struct namespace, private to this folder and its tests.
 *
 * The namespace distinguishes two kinds of failure.  The error of an operation is a response: it
 * goes into struct answer, and the function returns SYNOD_OK.  A returned error code is a fault of
 * SQLite or of the disk, after which the member must stop.
 */
#ifndef SERVER_NAMESPACE_STATE_H
#define SERVER_NAMESPACE_STATE_H

#include "server/namespace/access/access.h"
#include "server/namespace/access/quotas.h"
#include "server/namespace/counts.h"
#include "server/namespace/deferred/deferred.h"
#include "server/namespace/discovery/state.h"
#include "server/namespace/history/change.h"
#include "server/namespace/history/held.h"
#include "server/namespace/kv/old_folders.h"
#include "server/namespace/kv/results.h"
#include "server/namespace/lock/state.h"
#include "server/namespace/membership/configuration.h"
#include "server/namespace/meter.h"
#include "server/namespace/namespace.h"
#include "server/namespace/op/undo.h"
#include "server/namespace/safety.h"
#include "server/namespace/session/session.h"
#include "server/namespace/settings.h"
#include "server/namespace/sql/statement.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/cut.h"
#include "server/namespace/tree/listings.h"
#include "server/namespace/tree/name_cache.h"
#include "server/namespace/versions/versions.h"

#define WHY_SIZE 256

struct namespace
{
	MEMBER_LOCAL sqlite3 *db;
	sqlite3_stmt *statements[STATEMENT_COUNT];
	int unprepared[STATEMENT_COUNT]; /* the error of a failed prepare, until reported */
	bool lacks_zxids; /* a read-only database of an earlier release has no such column */
	struct namespace_options options;
	char why[WHY_SIZE];
	bool lacked_space; /* at the latest SQLite error, which a background read may have ignored
	                    */

	uint64_t applied;
	MEMBER_LOCAL uint64_t written; /* the applied slot last written back */
	MEMBER_LOCAL uint64_t committed;
	uint64_t revision;
	MEMBER_LOCAL uint64_t keys_modified; /* no key of Consul's API has changed in a later one */
	MEMBER_LOCAL struct kv_old_folders old_folders;
	uint64_t revision_offset; /* see revision.h */
	uint64_t uptime_ms;
	uint64_t nodes;
	unsigned level;                 /* the feature level: see level.h */
	MEMBER_LOCAL bool is_level_new; /* it has risen since the last commit */
	bool has_members;               /* at least one member is recorded */
	bool are_members_new;           /* see records_take_change(); not replicated */
	bool is_restored;               /* the ensemble was restored from a backup */
	bool has_ensemble_id;
	uint8_t ensemble_id[CLUSTER_ID_SIZE];
	struct configuration configuration; /* version 0: none is recorded */
	struct command_ballot ballot;
	struct state_hash hash;
	unsigned operations;            /* since the last commit */
	MEMBER_LOCAL size_t long_bytes; /* of large values and history written since */
	uint64_t next_due_ms;           /* no node is due earlier; not part of the state */

	/* The command that is being applied. */
	uint64_t slot; /* not its revision: see revision_of_command() */
	uint64_t wall_ms;
	uint64_t session;        /* its session, or 0 */
	struct slice user;       /* its user, or the reader: see shared/protocol/access.h */
	struct slice identities; /* the same for node ACLs: see shared/protocol/acl.h */
	enum change_cause cause;
	uint64_t previous_owner; /* of the node that is being taken over, or becomes suspect */
	struct safety safety;
	struct meter meter;
	const struct requester *reader; /* while a read is running; otherwise NULL */
	bool is_standalone_read;        /* a GET, STAT or LIST outside a transaction is running */

	MEMBER_LOCAL struct node_cache cache;
	MEMBER_LOCAL struct deferred deferred;
	struct cut_table cuts;
	struct quota_table quotas;
	struct versions versions;
	struct settings_cache settings;
	struct session_table sessions;
	MEMBER_LOCAL struct history history;
	MEMBER_LOCAL struct history_rows history_rows;
	MEMBER_LOCAL struct holding holding;
	struct undo undo;
	struct lock_table locks;
	struct hash_map queues; /* see recipes/queue_index.h */
	struct counts counts;
	struct discovery_state discovery;
	struct access access;
	struct acl_table *acls;
	MEMBER_LOCAL struct listings listings;     /* not part of the state */
	MEMBER_LOCAL struct name_cache names;      /* the same */
	MEMBER_LOCAL struct kv_results kv_results; /* the same */

	/* Scratch buffers, reused from one command to the next. */
	struct buffer items;    /* of a page */
	struct buffer results;  /* of a transaction's operations */
	struct buffer previous; /* the node as it was */
	struct buffer name;     /* the path that the server chose */
};

/* Return the revision of the command that is being applied. */
static inline uint64_t
revision_of_command(const struct namespace *namespace)
{
	return namespace->slot + namespace->revision_offset;
}

#endif
