/*
 * The deferred rows as SQL sees them, for the statements of sql/merged.def:
 *
 *     deferred(PARENT, NAME, END_PARENT, END_NAME, OWNER)
 *             a table of the rows whose keys lie strictly between the two given ones, in either
 *             order; with an OWNER that is not NULL, only of those that it owns
 *     is_deferred(PARENT, NAME)
 *             true if a deferred row overrides this row of `node`
 */
#ifndef SERVER_NAMESPACE_DEFERRED_VIEW_H
#define SERVER_NAMESPACE_DEFERRED_VIEW_H

struct namespace;

/* Make range queries include the deferred rows, or stop that.  No statement is being stepped. */
void deferred_view_open(struct namespace *namespace);
void deferred_view_close(struct namespace *namespace);

#endif
