/* The rules and roles of shared/protocol/access.h as the namespace has them at hand: rules.c. */
#ifndef SERVER_NAMESPACE_RULES_H
#define SERVER_NAMESPACE_RULES_H

#include <sys/queue.h>

#include "server/namespace/access/access.h"
#include "shared/protocol/access.h"

#define RULES_DEPTH 2 /* of ACCESS_PATH */

struct rule {
	uint8_t rights;
	uint8_t size;
	uint8_t subject[ACCESS_NAME_MAX];
};

LIST_HEAD(access_places, access_place);

/* A path with rules, or above one. */
struct access_place {
	struct hash_entry by_path, by_key;
	struct access_place *parent; /* NULL: this is the root */
	struct access_places children;
	LIST_ENTRY(access_place) link; /* the parent's */
	struct rule *rules;            /* by subject */
	uint32_t count, capacity;
	uint64_t descendants; /* places below it */
	struct buffer key;    /* the path of its node; empty: there is none */
	uint16_t path_size;
	uint8_t path[];
};

/* Somebody with roles. */
struct access_member {
	struct hash_entry by_user;
	struct rule *roles; /* their names are the subjects; by them */
	uint32_t count, capacity;
	uint8_t size;
	uint8_t user[ACCESS_NAME_MAX];
};

/* What the rules give USER at PARENT, and at all of its children that have none of their own. */
struct access_decision {
	bool is_made;        /* and no rule has changed since */
	bool knows_children; /* the next one has been found out, too */
	bool sees_children;  /* he may read all that there could be */
	unsigned rights;
	struct buffer user, path;
};

/* The one that is about them, or else is the first to be forgotten; NULL: none can be kept. */
struct access_decision *rules_decision(const struct access *access, struct slice user,
                                       struct slice path);

/* Those of PATH, or NULL. */
struct access_place *rules_find(const struct access *access, struct slice path);
struct slice rules_path(const struct access_place *place);
/* The roles of USER, or NULL. */
struct access_member *rules_member(const struct access *access, struct slice user);
struct rule *rule_find(struct rule *rules, uint32_t count, struct slice subject);

/* The part of PATH number INDEX, from 0; empty if it has fewer. */
struct slice rules_part(struct slice path, unsigned index);

/* Add the node at PATH to tables that belong to no namespace (rule_set.h). */
void rules_add_node(struct access *access, struct slice path, struct slice data);

/* Report the permissions of USER at PATH, and then at each path below it where they differ from
 * those at its parent.  Several threads may call this at once (access.c). */
typedef void rights_visitor(void *context, struct slice path, unsigned rights);
void rules_each_difference(const struct access *access, struct slice user, struct slice path,
                           rights_visitor *visit, void *context);

/* Return true if the rules at some path give other permissions at the feature level LEVEL. */
bool rules_change_at_level(const struct access *access, unsigned level);

/* rule_changes.c */

/* The permissions of SUBJECT at and below PATH changed in REVISION. */
void rule_changes_add(struct access *access, uint64_t revision, struct slice subject,
                      struct slice path);
/* Assume that the last change, access->since, affected every user at every path. */
void rule_changes_forget(struct access *access);
/* The revision of the last change that may have affected USER at or below PATH, or a later one. */
uint64_t rule_changes_last(const struct access *access, struct slice user, struct slice path);

#endif
