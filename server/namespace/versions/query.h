/* The steps that the operations on stored versions share. */
#ifndef SERVER_NAMESPACE_VERSIONS_QUERY_H
#define SERVER_NAMESPACE_VERSIONS_QUERY_H

#include "server/namespace/versions/row.h"

struct answer;
struct node;

/* Set an error in ANSWER unless the level has OPERATION, the user has RIGHTS at its path, and its
 * conditions hold. */
[[nodiscard]] int query_check(struct namespace *namespace, const struct operation *operation,
                              unsigned rights, struct answer *answer);
/* Set COMPACTED in ANSWER: no scope covers the path. */
int query_refuse_uncovered(struct answer *answer);
/* Set COMPACTED in ANSWER: the versions begin at FLOOR. */
int query_refuse_below(struct answer *answer, uint64_t floor);

/* Find out whether a tombstone after revision SINCE has yet to record versions at or below PATH. */
[[nodiscard]] int query_has_pending_cut(struct namespace *namespace, struct slice path,
                                        uint64_t since, bool *is_pending);
/* Find out whether rules and ACLs let the caller see the past of PATH, which is within TOP. */
[[nodiscard]] int query_may_see(struct namespace *namespace, struct slice top, struct slice path,
                                bool *may_see);
/* The checks of VERSIONS and READ_AT: query_check(), the ACLs of a single node, and tombstones. */
[[nodiscard]] int query_begin_reading(struct namespace *namespace,
                                      const struct operation *operation, struct answer *answer);

/* A path at a past revision.  Free row.storage. */
struct old_node {
	enum old_state state;
	struct version_state value; /* its data is valid until nodes_trim() or the next lookup */
	struct version_row row;     /* id 0: the node has not changed since */
	struct node *live;          /* or null */
};

/* Look up PATH, which a scope covers, at REVISION.  NODE is zeroed or was used before. */
[[nodiscard]] int query_node_at(struct namespace *namespace, struct slice path, uint64_t revision,
                                bool with_data, struct old_node *node);

/* A page of items in namespace->items. */
struct query_page {
	uint32_t count;
	bool is_partial; /* the caller may not see everything */
};

struct query_page query_page_begin(struct namespace *namespace, const struct operation *operation);
/* Count the item that begins at START.  Return false, and drop it, if it belongs to the next page.
 */
bool query_page_add(struct namespace *namespace, const struct operation *operation,
                    struct query_page *page, size_t start);
/* Return true once a page has done its share of work. */
bool query_has_worked_enough(const struct namespace *namespace);
/* NEXT is absent for the last page. */
void query_page_answer(struct namespace *namespace, const struct query_page *page,
                       struct slice next, uint64_t floor, struct answer *answer);

#endif
