/*
 * Keeps an operator's drain when the instance's program crashes, from feature level 8.
 *
 * An operator's drain has an "undrained_state", which a program's own drain lacks.  A program that
 * stops in order deletes its record, and that ends either drain.  One that crashes leaves it:
 *
 *   another session takes the record,     the new record inherits the drain
 *   with the same address and port
 *   it is a suspect and would be deleted  it stays for DRAINED_SUSPECT_MS, but counts as deleted in
 *                                         the decisions on other suspects
 *   a write ends the drain of a suspect   the same command deletes it, with the cause EXPIRED
 *
 * In the last case watchers see both changes.  So a program that was only cut off learns that the
 * drain has ended, and registers again.
 */
#ifndef SERVER_NAMESPACE_DISCOVERY_PROGRAM_DRAIN_H
#define SERVER_NAMESPACE_DISCOVERY_PROGRAM_DRAIN_H

#include "server/namespace/namespace.h"

struct node;

/* The command's session is about to take NODE over with *DATA.  If that inherits a drain, point
 * *DATA to the content of MERGED. */
void program_drain_inherit(const struct namespace *namespace, const struct node *node,
                           struct slice *data, struct buffer *merged);

/* SUSPECT is about to be deleted.  Return true if it stays for its drain instead. */
bool program_drain_keep(struct namespace *namespace, struct node *suspect);

/* The node at PATH is about to get DATA in place of OLD. */
void program_drain_note_write(struct namespace *namespace, struct slice path, struct slice old,
                              struct slice data);
/* Delete the suspects whose drain the command has ended.  Called at the end of each one. */
int program_drain_settle(struct namespace *namespace);

#endif
