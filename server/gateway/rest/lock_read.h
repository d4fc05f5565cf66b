/* Reads one lock, whether it has native contenders or a Consul session holds it. */
#ifndef SERVER_GATEWAY_REST_LOCK_READ_H
#define SERVER_GATEWAY_REST_LOCK_READ_H

#include "server/gateway/rest/rest.h"

/* RESULT has the error, its message and the revision.  Without an error, the callback owns JSON. */
typedef void lock_read_done(void *context, const struct synod_result *result,
                            struct json_writer *json);

/* Start reading the lock at PATH with the consistency in OPTIONS.  Unless this returns an error,
 * DONE is called later, and PATH must be valid until then.  A node that cannot be locked yields
 * SYNOD_NOT_A_LOCK. Without MAY_BE_KEY, no Consul holder is looked for. */
int lock_read(struct synod *synod, const char *path, const struct synod_read_options *options,
              bool may_be_key, lock_read_done *done, void *context);

#endif
