/*
 * How records belong to a machine (consul_format/machine.h).  No I/O.
 *
 * A registration through the proxy has the TTL check HEARTBEAT_CHECK_ID, whose notes name the
 * machine.  When the heartbeats stop, that check falls silent like any other.  The record of a node
 * names its machine in the "consul" object.
 */
#ifndef SERVER_HEALTH_MACHINE_RECORD_H
#define SERVER_HEALTH_MACHINE_RECORD_H

#include "client/record/instance_record.h"
#include "server/gateway/consul_format/machine.h"

/* Return the machine of the instance that has these checks; it may be unknown. */
struct machine machine_of_checks(const struct synod_check_result *checks, size_t count);

/* Remove all checks and the drain. */
void machine_record_clear(struct instance_record *record);

/* Remove the checks and the drain of an instance that another machine than MACHINE registered. */
void machine_record_drop_inherited(struct instance_record *record, const struct machine *machine);

/* Make the instance depend on the heartbeats of MACHINE, or on none if that is unknown. */
int machine_record_bind_instance(struct instance_record *record, const struct machine *machine,
                                 char *why);

/* Make the heartbeat check pass, unless it is absent or another machine than MACHINE has it. */
int machine_record_report(struct instance_record *record, const struct machine *machine, char *why);

/* Give a node to MACHINE, if that is known.  The checks and the drain of another one are removed.
 */
void machine_record_bind_node(struct instance_record *record, const struct machine *machine);

#endif
