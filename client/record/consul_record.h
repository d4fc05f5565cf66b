/*
 * Edits the "consul" object of an instance record.
 *
 * The functions take the JSON values that they get, and free the old value of a field that they
 * change.  Only a registration creates the object: without one, the others change nothing.
 */
#ifndef CLIENT_RECORD_CONSUL_RECORD_H
#define CLIENT_RECORD_CONSUL_RECORD_H

#include "client/record/instance_record.h"

/* Register the object FIELDS with the new object CONSUL, and keep the checks.  Returns what
 * instance_record_register() returns. */
int consul_record_register(struct instance_record *record, struct cJSON *fields,
                           struct cJSON *consul, char *why);

/* Store CHANGED, which is a changed copy of record->consul: see consul_fields_write(). */
void consul_record_update(struct instance_record *record, const struct consul_fields *changed);

/* Set the entry for the check ID in the field TABLE.  A NULL VALUE removes it, and an empty table
 * is removed too. */
void consul_record_set_entry(struct instance_record *record, enum consul_field table,
                             const char *id, struct cJSON *value);

/* Store that an agent runs the check ID as KIND; or, if KIND is NULL, the SEQUENCE of its result.
 */
void consul_record_set_agent_check(struct instance_record *record, const char *id, const char *kind,
                                   uint64_t sequence);

#endif
