/* The replicated records of the members and of the ensemble. */
#ifndef SERVER_NAMESPACE_MEMBERSHIP_MEMBER_H
#define SERVER_NAMESPACE_MEMBERSHIP_MEMBER_H

#include "server/namespace/namespace.h"

struct answer;

int member_record(struct namespace *namespace, const struct command *command,
                  struct answer *answer);
struct state_hash member_hash_of(const struct command *member);
/* Replace the record that has the id of RECORD.  Returns SYNOD_OK, or a fault. */
int records_write(struct namespace *namespace, const struct command *record);
/* Call EACH for every record, including those of the whole ensemble. */
int records_each(struct namespace *namespace,
                 void (*each)(void *context, const struct command *record), void *context);
int records_load(struct namespace *namespace);
/* Return true if a record has been loaded or written since the last call. */
bool records_take_change(struct namespace *namespace);

#endif
