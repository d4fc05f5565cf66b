/* Permission checks, and the in-memory copy of the access rules. */
#ifndef SERVER_NAMESPACE_ACCESS_H
#define SERVER_NAMESPACE_ACCESS_H

#include "server/namespace/namespace.h"
#include "shared/base/hash_map.h"

struct answer;

struct access {
	bool is_closed;          /* access control is enabled */
	bool is_whole;           /* the tables are current, except for `changed` */
	unsigned level;          /* the feature level by which rules are combined */
	uint64_t since;          /* no permission changed after this revision */
	uint64_t notes;          /* the number of changes below ACCESS_PATH */
	uint64_t logins_changed; /* no credential changed after this slot */
	struct buffer changed;   /* packed paths of changed nodes, not yet read */
	unsigned changed_count;
	struct hash_map places;  /* struct access_place, by path */
	struct hash_map keys;    /* those with rules, by their node's path */
	struct hash_map members; /* struct access_member, by user */
	struct access_decision *decisions;
	/* The latest changes of rules and roles (rule_changes.c).  Any change up to revision
	 * `unknown_until` may have affected any user at any path. */
	struct rule_change *changes;
	unsigned change_count;
	uint64_t unknown_until;
	struct buffer denial; /* the text of the last refusal */
};

void access_fini(struct access *access);
/* Note that the node at PATH, or many nodes below it, changed. */
void access_note(struct namespace *namespace, struct slice path);
void access_note_below(struct namespace *namespace, struct slice path);
/* Reload the nodes that were noted as changed.  Returns SYNOD_OK, or a fault. */
int access_refresh(struct namespace *namespace);
/* Call this before the feature level rises to LEVEL.  Returns SYNOD_OK, or a fault. */
[[nodiscard]] int access_before_raise(struct namespace *namespace, unsigned level);

/*
 * Return true if namespace->user has all of RIGHTS (enum access_right) at PATH; for the second,
 * also at every path below it.  Call access_refresh() first.
 */
bool access_permits(const struct namespace *namespace, unsigned rights, struct slice path);
bool access_permits_below(const struct namespace *namespace, unsigned rights, struct slice path);
/* Return true if namespace->user may learn how many children PATH has. */
bool access_sees_children(const struct namespace *namespace, struct slice path);
/* Count the children of PATH that rules hide from namespace->user, who may read PATH.  Returns
 * SYNOD_OK, or a fault. */
int access_count_hidden(struct namespace *namespace, struct slice path, uint64_t *count);
/* Append the STAT of PATH as namespace->user may see it. */
void access_show_stat(const struct namespace *namespace, struct buffer *out, struct slice path,
                      const struct node_stat *stat);
/* Return DATA, unless the data at PATH is hidden from all users. */
struct slice access_show_data(struct slice path, struct slice data);
bool access_permits_condition(const struct namespace *namespace, const struct condition *condition,
                              struct slice path);

/* Set DENIED in ANSWER unless namespace->user may run OPERATION. */
int access_check(struct namespace *namespace, const struct operation *operation,
                 struct answer *answer);
/* Respond to the ACCESS in OPERATION: a user's permissions, and the rules that grant them. */
int access_describe(struct namespace *namespace, const struct operation *operation,
                    struct answer *answer);

#endif
