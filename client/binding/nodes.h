/* Reads, writes and transactions as calls.  The outcome of each is a result. */
#ifndef CLIENT_BINDING_NODES_H
#define CLIENT_BINDING_NODES_H

#include "client/synod.h"

/* VERB is an enum synod_op, or one of these. */
enum binding_read {
	BINDING_READ_LOG = 256,
	BINDING_READ_QUOTAS = 257,
	BINDING_READ_COUNT = 258,
};

SYNOD_API int synod_binding_read(uint64_t id, uint64_t client, const char *trace, unsigned verb,
                                 const char *path, const struct synod_read_options *options);

enum binding_past {
	BINDING_PAST_VERSIONS,
	BINDING_PAST_READ_AT,     /* NUMBER is the revision */
	BINDING_PAST_REVISION_AT, /* NUMBER is the time */
};

/* The outcome is a past (encode.h). */
SYNOD_API int synod_binding_past(uint64_t id, uint64_t client, const char *trace, unsigned verb,
                                 const char *path, uint64_t number,
                                 const struct synod_past_options *options);

/* SYNOD_OP_SET_ACL sets options->acl. */
SYNOD_API int synod_binding_write(uint64_t id, uint64_t client, const char *trace, unsigned verb,
                                  const char *path, const void *data, size_t size,
                                  const struct synod_write_options *options);

/* If the library refuses an operation before sending, the result has its index and branch too. */
SYNOD_API int synod_binding_txn(uint64_t id, uint64_t client, const char *trace,
                                const struct synod_transaction *transaction,
                                const struct synod_write_options *options);
SYNOD_API int synod_binding_read_txn(uint64_t id, uint64_t client, const char *trace,
                                     const struct synod_transaction *transaction,
                                     const struct synod_read_options *options);

#endif
