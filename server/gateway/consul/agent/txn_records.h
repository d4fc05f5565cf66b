/*
 * The records that a transaction on the catalog reads and changes.
 *
 * The operations edit copies, so each sees the results of earlier ones.  One native transaction
 * then writes all of them, on the condition that none has changed since the request's view.
 */
#ifndef SERVER_GATEWAY_CONSUL_AGENT_TXN_RECORDS_H
#define SERVER_GATEWAY_CONSUL_AGENT_TXN_RECORDS_H

#include "client/record/record.h"
#include "server/gateway/consul/agent/request.h"

struct txn_record {
	char directory[CONSUL_NAME_SIZE], name[CONSUL_NAME_SIZE];
	const struct catalog_instance *stored; /* in the view; or NULL */
	/* After the edits so far, or NULL.  Its revisions are 0 where they will be the write's. */
	const struct catalog_instance *current;
	bool is_changed;
	bool creates_directory;
};

/* Zero it, and set `request`. */
struct txn_records {
	const struct agent_request *request;
	struct txn_record **items;
	size_t count, capacity;
};

void txn_records_fini(struct txn_records *records);

/* Return the record at this path, which need not exist. */
struct txn_record *txn_record_at(struct txn_records *records, const char *directory,
                                 const char *name);

/* Add the instances on NODE that the user may read to `items`: all, those with a service ID, or
 * those with a check ID. */
void txn_records_load_node(struct txn_records *records, const char *node);
void txn_records_load_service(struct txn_records *records, const char *node, const char *id);
void txn_records_load_check(struct txn_records *records, const char *node, const char *id);

/* Return true if RECORD exists, is on NODE, and the user may read it. */
bool txn_record_is_on(const struct txn_records *records, const struct txn_record *record,
                      const char *node);

typedef int txn_edit(const void *context, struct instance_record *record, char *why);

/* Apply EDIT.  It must not add or remove a check that the members run, because the nodes of those
 * checks cannot be written in a transaction. */
int txn_record_edit(const struct txn_records *records, struct txn_record *record, txn_edit *edit,
                    const void *context, char *why);
void txn_record_delete(struct txn_record *record);

/* Return ENTRY, a `current` of some time, as it is after the write at REVISION.  Release it. */
const struct catalog_instance *txn_entry_at(const struct catalog_instance *entry,
                                            uint64_t revision);

bool txn_records_have_changes(const struct txn_records *records);

/* Return true if the user may make the changes, or else write the reason to WHY. */
bool txn_records_are_permitted(const struct txn_records *records, char *why, size_t size);

/* Start the write.  It ends with SYNOD_CONFLICT, EXISTS or NOT_FOUND if a record has changed. */
int txn_records_write(const struct txn_records *records, struct synod_call call);

/* Prepare another write after RESULT, if that failed because a service has no node yet. */
bool txn_records_add_directory(struct txn_records *records, const struct synod_result *result);

#endif
