/*
 * `synod import --from-zookeeper`: what its files share.
 *
 * A visit reads one path in ZooKeeper (the source) and in Synod (the target), and makes the target
 * match.  Visits run in batches, with all requests of a batch in flight together.  A pass visits
 * the whole tree, parents first; a pass that has nothing to change has verified the copy.  Copying,
 * resuming, verifying and following are therefore the same code.
 *
 * Functions that return an int return 0, or an exit code after a message.
 */
#ifndef CLIENT_CLI_ZOOKEEPER_IMPORT_H
#define CLIENT_CLI_ZOOKEEPER_IMPORT_H

#include "client/cli/cli.h"
#include "client/cli/transfer/zookeeper_client.h"
#include "client/cli/transfer/zookeeper_state.h"
#include "client/cli/util/pipeline.h"
#include "client/cli/util/progress.h"
#include "shared/base/hash_map.h"
#include "shared/protocol/protocol.h"

/* A batch holds the data of this many nodes in memory. */
#define ZK_BATCH_VISITS 128

#define ZK_RESERVED     "/zookeeper"
#define ZK_UNREADABLE                                                                              \
	"ZooKeeper denies reading it: give credentials with --source-auth, --source-sasl or "      \
	"--source-gssapi"

struct zk_names {
	char **items;
	size_t count, capacity;
};

/* A zeroed set is empty. */
struct zk_paths {
	struct hash_map map;
};

/* One side of a visit. */
struct zk_node {
	int error;         /* the source: enum zk_error; the target: enum synod_error */
	struct buffer acl; /* Jute entries without a count or duplicates */
	struct fingerprint data, content; /* of the data; of the data and the ACL */
	struct zk_names children;         /* sorted; empty unless they were listed */
};

enum zk_visit_kind {
	ZK_VISIT_TREE,     /* the node and its descendants */
	ZK_VISIT_NODE,     /* the node, after an event */
	ZK_VISIT_ANCESTOR, /* above the imported tree: only created if it is missing */
	ZK_VISIT_STAT,     /* its Stat and sequence counter, once its children are copied */
	ZK_VISIT_REMOVE,   /* the copies at and below it, whatever the source has */
	ZK_VISIT_RESERVED, /* at or below /zookeeper: only reported */
};

struct zk_task {
	char *path;
	enum zk_visit_kind kind;
	bool is_new;        /* the parent's listing in the target does not have it */
	bool is_below_copy; /* an import has copied the parent from this source */
	unsigned attempts;  /* that a concurrent change has spoiled */
};

enum zk_write {
	ZK_WRITE_NONE,
	ZK_WRITE_CREATE,
	ZK_WRITE_UPDATE,
	ZK_WRITE_STAT,    /* and the sequence counter */
	ZK_WRITE_COUNTER, /* where the Stat cannot be set */
};

/* The fields of a Stat that are preserved.  A set of them has the bits 1 << field. */
enum zk_field {
	ZK_FIELD_VERSION,
	ZK_FIELD_CVERSION,
	ZK_FIELD_AVERSION,
	ZK_FIELD_CTIME,
	ZK_FIELD_MTIME,
	ZK_FIELD_CZXID,
	ZK_FIELD_MZXID,
	ZK_FIELD_PZXID,
	ZK_FIELD_COUNT,
};

#define ZK_FIELDS_TEXT_SIZE (ZK_FIELD_COUNT * sizeof "cversion, ")

struct zk_visit {
	struct zk_import *import;
	struct zk_task task;
	struct zk_node source, target;
	struct zk_stat source_stat;
	struct synod_stat target_stat;
	uint8_t *data; /* of the source; NULL: absent */
	size_t size;
	bool is_torn;        /* the source's ACL changed between the reads */
	const char *problem; /* why the source's ACL cannot be copied; static */
	bool lists_source, lists_target;
	enum zk_write write;
	int write_error;
	char *message; /* of the target's error, or NULL */
};

struct zk_tasks {
	struct zk_task *items;
	size_t count, capacity;
};

/* A copy that is to be deleted if it is still unchanged. */
struct zk_removal {
	struct zk_import *import;
	char *path;
	uint64_t modified, acl_version;
	int error;
};

enum zk_finding_kind {
	ZK_FINDING_SKIPPED, /* no failure: it is ZooKeeper's own */
	ZK_FINDING_NOTE,    /* no failure: it is only in Synod */
	ZK_FINDING_NODE,    /* the node is not as in the source */
	ZK_FINDING_SUBTREE, /* nor is anything below it copied */
};

struct zk_finding {
	struct hash_entry by_path;
	char *path, *text;
	enum zk_finding_kind kind;
	uint64_t pass; /* in which it was last seen */
};

/* Of the current or last pass. */
struct zk_counts {
	uint64_t nodes, bytes;
	uint64_t changes; /* writes to the target, and those that are left to the next pass */
	uint64_t inexact; /* nodes whose Stat differs, */
	unsigned inexact_fields; /* in these fields */
	uint64_t higher_counters;
};

struct zk_import {
	struct cli *cli;
	const char *source; /* as given */
	char *root;         /* the same path on both sides */
	struct zk_names hosts, secrets;
	struct sasl_table sasl_secrets; /* none or one */
	struct tls *tls;
	bool compares, overwrites, follows;

	struct zk_client *client;
	struct zk_state *state; /* NULL with --compare */
	struct pipeline pipeline;
	struct progress progress;
	const char *activity; /* for the progress line */

	struct zk_tasks tasks, stats;
	struct zk_removal *removals; /* parents before their children */
	size_t removal_count, removal_capacity;
	struct hash_map findings;
	uint64_t notes_printed;

	uint64_t pass;
	uint64_t pass_zxid, earlier_zxid; /* when this pass began, and the one before */
	int target_error;                 /* that has ended a walk */
	struct zk_counts counts;
	struct zk_paths ephemerals; /* in the source: those of the last pass, and of later events */
	uint64_t released_ns;       /* when the last one may have gone; 0: never */
	int64_t deletion_zxid;      /* at least that of the last deletion that was noticed */
	uint64_t created, updated, deleted, stats_corrected, revision;
	uint64_t raised_for; /* the source's epoch at the last raise, plus one */
	uint64_t zxid_max;   /* later revisions are above it */
	bool is_raise_refused;
	bool sets_stats;
	const char *stat_refusal; /* why the ensemble lets it set none; static */

	/* With --follow. */
	struct zk_paths changed; /* still to be visited */
	bool needs_pass;         /* events may be missing */
	bool has_all_events;     /* false in a pass that replaces events */
	bool lacks_watches;      /* the source is older than 3.6 */
	bool is_stopping;
};

/* ---- zookeeper_options.c ---- */

/* Fill in the source, the root, the credentials and the modes. */
int zk_options_read(struct zk_import *import);

/* Return the name of the state file, to be freed. */
char *zk_options_state_file(const struct zk_import *import);

/* ---- zookeeper_paths.c ---- */

bool zk_paths_have(const struct zk_paths *paths, struct slice path);
void zk_paths_add(struct zk_paths *paths, struct slice path);
void zk_paths_remove(struct zk_paths *paths, struct slice path);
void zk_paths_list(const struct zk_paths *paths, struct zk_names *sorted);
void zk_paths_clear(struct zk_paths *paths);

/* ---- zookeeper_node.c ---- */

void zk_names_add(struct zk_names *names, struct slice name);
void zk_names_sort(struct zk_names *names);
bool zk_names_have(const struct zk_names *sorted, const char *name);
void zk_names_fini(struct zk_names *names);

void zk_node_add_acl(struct zk_node *node, const struct zk_acl *entry);
void zk_node_set_data(struct zk_node *node, const char *path, struct slice data);
void zk_node_finish(struct zk_node *node); /* compute `content` */
void zk_node_fini(struct zk_node *node);

/* Return why Synod cannot store ENTRY, or NULL. */
const char *zk_acl_problem(const struct zk_acl *entry);
bool zk_acl_is_open(const struct buffer *acl);
bool zk_acl_is_masked(const struct buffer *acl);
/* Compare two ACLs, ignoring the hashes that either side has masked. */
bool zk_acl_may_equal(const struct buffer *a, const struct buffer *b);
/* Does ACL give READ to world:anyone, or to a digest user among SECRETS? */
bool zk_acl_lets_read(const struct buffer *acl, const struct zk_names *secrets);

/* The number of children ever created, which is the next sequential suffix. */
uint64_t zk_stat_counter(const struct zk_stat *stat);
/* The kind and the TTL, as far as STAT reveals them. */
enum synod_node_kind zk_stat_kind(const struct zk_stat *stat, uint64_t *ttl_ms);

/* ---- zookeeper_stat.c ---- */

extern const char *const zk_field_names[ZK_FIELD_COUNT];

/* Return the SET_STAT, without a path, that comes closest to the source's Stat. */
struct operation zk_stat_operation(const struct zk_visit *visit);
/* Return the fields in which it differs from the source; from the target. */
unsigned zk_stat_out_of_range(const struct zk_visit *visit);
unsigned zk_stat_differences(const struct zk_visit *visit);
/* Have writes in Synod raised the version above the source's? */
bool zk_stat_is_ahead(const struct zk_visit *visit);
/* Has an import copied the target's node from this very node of the source? */
bool zk_stat_is_imported(const struct zk_visit *visit);
bool zk_stat_may_set(const struct zk_visit *visit);
const char *zk_fields_format(unsigned fields, char text[ZK_FIELDS_TEXT_SIZE]);

/* ---- zookeeper_source.c: each reconnects when necessary ---- */

/* Bring the server up to date with its leader.  *EXISTS tells whether it has the root. */
int zk_source_sync(struct zk_import *import, bool *exists);
int zk_source_read(struct zk_import *import, struct zk_visit *visits, size_t count);
int zk_source_list(struct zk_import *import, struct zk_visit *visits, size_t count);

/* ---- zookeeper_target.c: each starts calls, which pipeline_drain() waits for ---- */

void zk_target_read(struct zk_visit *visit);
void zk_target_list(struct zk_visit *visit);
void zk_target_write(struct zk_visit *visit);
void zk_target_remove(struct zk_removal *removal);
/* Block, change nothing, and return SYNOD_OK if the ensemble lets this user set stats. */
int zk_target_probe(struct zk_import *import);

/* ---- zookeeper_visit.c ---- */

/* Decide which listings VISIT needs; then what to write; then what follows from the result. */
void zk_visit_plan_listings(struct zk_visit *visit);
void zk_visit_decide(struct zk_visit *visit);
void zk_visit_conclude(struct zk_visit *visit);

/* ---- zookeeper_holders.c ---- */

/* Take note of whether the pass replaces events: after a lost connection, or at the end. */
void zk_holders_begin_pass(struct zk_import *import);
/* Take note of what VISIT shows about ephemeral nodes. */
void zk_holders_track(const struct zk_visit *visit);
/* Return how long blocked clients may still rely on ephemeral nodes, if none is left; or 0. */
uint64_t zk_holders_wait_s(const struct zk_import *import);

/* ---- zookeeper_reserved.c ---- */

/* Add the first task of ZK_VISIT_RESERVED. */
void zk_reserved_begin(struct zk_import *import);
void zk_reserved_decide(struct zk_visit *visit);

/* ---- zookeeper_walk.c ---- */

/* Add a task, which takes over its path. */
void zk_tasks_push(struct zk_tasks *tasks, struct zk_task task);

/* Run the tasks, and those that follow from them. */
int zk_walk_nodes(struct zk_import *import);
/* The same, and then the removals and the stats. */
int zk_walk(struct zk_import *import);
void zk_walk_fini(struct zk_import *import);

/* Visit the whole tree.  ACTIVITY is shown in the progress line. */
int zk_pass(struct zk_import *import, const char *activity);

/* Raise the revision above the source's zxid, unless that was done in this epoch. */
int zk_raise_revision(struct zk_import *import);

/* ---- zookeeper_follow.c ---- */

void zk_follow_on_event(void *context, struct slice path);
/* Has an event at PATH, or at one of its children, not been processed yet? */
bool zk_follow_will_visit(const struct zk_import *import, const char *path);
/* Return true once a signal has asked for the last pass. */
bool zk_follow_is_stopping(struct zk_import *import);
/* Keep the copy current until then. */
int zk_follow(struct zk_import *import);

/* ---- zookeeper_report.c ---- */

/* Remember what is wrong at PATH, and print it unless that was done before. */
void zk_finding_add(struct zk_import *import, const char *path, enum zk_finding_kind kind,
                    const char *format, ...) __attribute__((format(printf, 4, 5)));
void zk_finding_clear(struct zk_import *import, const char *path);
/* Is PATH below a node whose subtree is not copied? */
bool zk_findings_exclude(const struct zk_import *import, struct slice path);
/* Forget those that were last seen before PASS. */
void zk_findings_expire(struct zk_import *import, uint64_t pass);
uint64_t zk_findings_failures(const struct zk_import *import);

/* WAIT_S is from zk_holders_wait_s(). */
void zk_report_caught_up(const struct zk_import *import, uint64_t wait_s);
void zk_report(const struct zk_import *import, bool is_verified, uint64_t wait_s, double seconds);
/* Explain why a lock could have two holders after a switch. */
void zk_report_holders(const struct zk_import *import, uint64_t wait_s);

/* ---- zookeeper_import.c ---- */

int import_from_zookeeper(struct cli *cli);

#endif
