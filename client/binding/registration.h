/*
 * A registration as an object.  Its final event is the result of deregistering.
 *
 * Its events are for one consumer, which runs the application's callbacks.  Everything else waits
 * through child objects, so it does not depend on that consumer.  A function check is such a wait:
 * the check's thread requests a run, and waits for the result no longer than the check's timeout.
 */
#ifndef CLIENT_BINDING_REGISTRATION_H
#define CLIENT_BINDING_REGISTRATION_H

#include "client/discovery.h"

enum binding_registration_event {
	BINDING_REGISTRATION_STATUS = 1, /* u32 status, error; text message; u8 was_registered */
	BINDING_REGISTRATION_CHECK = 2,  /* u32 index, health; text why */
};

/* What a wait waits for.  The outcome of the first two has the payload of a status event. */
enum binding_registration_wait {
	BINDING_WAIT_ATTEMPT = 0, /* the first attempt to register has succeeded or failed */
	BINDING_WAIT_DRAINED = 1, /* the instance is drained, taken over, removed or refused */
	BINDING_WAIT_RUN = 2,     /* plus an index: that function check is due; u64 run */
};

/* Register.  The callbacks of OPTIONS and of its checks are ignored.  The reason for an error goes
 * to options->message. */
SYNOD_API int synod_binding_register(uint64_t id, uint64_t client, const char *trace,
                                     const char *service,
                                     const struct synod_service_options *options);

/* Create a wait, which has an outcome. */
SYNOD_API int synod_binding_registration_wait(uint64_t id, uint64_t registration, const char *trace,
                                              unsigned what);

/* Answer at once, as binding_copy_out() does: u32 status, health; text id. */
SYNOD_API int64_t synod_binding_registration_state(uint64_t id, void *buffer, size_t capacity);

/* Supply the result of RUN.  A late result is ignored. */
SYNOD_API int synod_binding_registration_result(uint64_t id, unsigned index, uint64_t run,
                                                unsigned health);

SYNOD_API int synod_binding_registration_set_health(uint64_t id, unsigned health);
SYNOD_API int synod_binding_registration_set_weight(uint64_t id, unsigned weight);
SYNOD_API int synod_binding_registration_set_tags(uint64_t id, const char *const *tags,
                                                  size_t count);
SYNOD_API int synod_binding_registration_set_metadata(uint64_t id, const char *name,
                                                      const char *value);

/* See synod_service_keep_drain().  Returns SYNOD_NOT_FOUND if the instance has no drain to keep. */
SYNOD_API int synod_binding_registration_keep_drain(uint64_t id);

/* Begin to deregister.  Only the first call counts. */
SYNOD_API int synod_binding_deregister(uint64_t id, unsigned drain_ms);

#endif
