/*
 * The text of a drained instance's record, for the parts of a member that have no JSON library.
 *
 * TEXT may be any bytes.  A function with OUT appends the changed record to it and returns true, or
 * returns false if the record stays as it is.  The caller checks out->failed.
 */
#ifndef SHARED_PROTOCOL_DRAINED_RECORD_H
#define SHARED_PROTOCOL_DRAINED_RECORD_H

#include <stdbool.h>

#include "shared/base/buffer.h"

/*
 * Add the check "_host" for the drain of the node record called NODE, in the form that
 * client/record/host_check.h removes again.  A record stays as it is if it is draining or has a
 * critical "_host" already, or if it has no room for the check.
 *
 * The state machine stores the result, so it must not change for a released feature level.
 */
bool drained_record_add_host(struct buffer *out, struct slice text, const char *node,
                             uint64_t now_ms);

/*
 * If the instance is starting, critical or drained, if its host is drained, or if it IS_OMITTED by
 * lookups because it is a suspect, say so in the only fields that ZooKeeper's callers read:
 * Curator's "enabled", and Spring Cloud's "instance_status" if the record has Spring's payload.
 * With IS_FOR_SPRING, a record without a payload gets one. Other callers fail on its class.
 *
 * These fields are never stored, so no program has to restore them, and they need no feature level.
 */
bool drained_record_for_curator(struct buffer *out, struct slice text, bool is_omitted,
                                bool is_for_spring);

/* Return true if the record has Spring Cloud's payload. */
bool drained_record_is_of_spring(struct slice text);

#endif
