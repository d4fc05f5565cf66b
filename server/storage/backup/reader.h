/*
 * Reads the nodes of a backup (backup.h) of any release.  The file is not changed, and memory does
 * not grow with the number of nodes.
 */
#ifndef SERVER_STORAGE_BACKUP_READER_H
#define SERVER_STORAGE_BACKUP_READER_H

#include "server/storage/backup/backup.h"
#include "shared/protocol/protocol.h"

struct backup_reader;

struct backup_node {
	struct state_item item;
	struct slice acl;        /* packed; absent: the open ACL */
	bool is_implicit_parent; /* a lock made it, and it exists only for its children */
	/* As a key of Consul's KV store: */
	uint64_t flags;
	bool is_held;           /* by a session */
	bool ends_with_session; /* whose Behavior is "delete" */
};

/* NODE is valid during the call.  Return false to stop. */
typedef bool backup_visitor(void *context, const struct backup_node *node);

/* Verify the backup at PATH, and open it.  Returns as backup_verify(). */
int backup_reader_open(const char *path, struct backup_facts *facts, struct backup_reader **reader,
                       char *why);
/* Free READER.  Returns the first error of any read, with the reason in WHY. */
int backup_reader_close(struct backup_reader *reader, char *why);

/* Visit the node at PATH, if it exists, and with IS_RECURSIVE its descendants, parents first.
 * After an error, nothing more is visited. */
void backup_reader_visit(struct backup_reader *reader, struct slice path, bool is_recursive,
                         backup_visitor *visit, void *context);

/* In a callback, read the data of another node, which is absent if that is missing.  It is valid
 * until the callback returns.  Returns false after an error. */
bool backup_reader_get(struct backup_reader *reader, struct slice path, struct slice *data);

#endif
