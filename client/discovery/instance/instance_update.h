/*
 * The read-modify-write of an instance, shared by the library, the gateways and the checker.
 *
 * An update reads /services/SERVICE/ID, lets the caller edit the record, renews or grants the
 * leases of TTL checks, and writes the record if its revision is unchanged.  After a conflict it
 * starts again.  An unchanged record is not written, but the write permission is still checked.
 * The lease of a check that is removed is revoked if the caller may; otherwise it expires.
 *
 * Records without TTL checks and probes are written with operations that every release supports.
 */
#ifndef CLIENT_DISCOVERY_INSTANCE_INSTANCE_UPDATE_H
#define CLIENT_DISCOVERY_INSTANCE_INSTANCE_UPDATE_H

#include "client/record/instance_record.h"
#include "client/record/record.h"

#define INSTANCE_CONDITIONS_MAX 4

/* Change RECORD, which may not exist, and return SYNOD_OK; or end the update with an error and WHY.
 * It runs as a callback of the handle, once per attempt, each time with a newly read record. */
typedef int instance_edit(void *context, struct instance_record *record, char *why);

struct instance_update_options {
	/* The timeout covers the whole update.  The result has `error`, `message` and `revision`:
	 * that of the write, or of the read if nothing was written. */
	struct synod_call call;
	instance_edit *edit;
	void *edit_context; /* must stay valid until the update ends */
	/* Optional; called once with EDIT_CONTEXT, also if instance_update() fails. */
	void (*free_context)(void *context);
	/* Further conditions of the write, each with a path and without data; copied.  If one does
	 * not hold, the update ends with SYNOD_CONFLICT. */
	const struct synod_condition *conditions;
	size_t condition_count; /* at most INSTANCE_CONDITIONS_MAX */
	const char *origin;     /* gateways: the IP address of their client; copied */
	unsigned brake_percent; /* of a service that the update creates; 0: the default */
	char *message;          /* optional; the reason for an error that the function returns */
	size_t message_size;
};

/* Start an update, and block unless options->call.done is set.  SERVICE and ID may be any path
 * components.  Returns SYNOD_CONFLICT if other writers win too many attempts. */
int instance_update(struct synod *synod, const char *service, const char *id,
                    const struct instance_update_options *options);

/* Return SYNOD_OK if an instance may have ADDED_PROBES more HTTP, TCP and gRPC checks. */
typedef int instance_admit(size_t added_probes, char *why);

/* Like synod_instance_register(), for a gateway whose client has the IP address ORIGIN.  ADMIT may
 * be NULL. */
int instance_register_from(struct synod *synod, const char *service,
                           const struct synod_registration *registration, const char *origin,
                           instance_admit *admit, const struct synod_update_options *options);

#endif
