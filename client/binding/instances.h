/*
 * Instances in the flat encoding, and the calls for those that the ensemble checks.
 *
 *   instance   u32 port, health, weight, tag count, metadata count, check count; u8 is_suspect;
 *              u64 owner, created, modified; text id, address, zone, version, maintenance;
 *              the tags as texts; the metadata as pairs of texts; the checks
 *   check      u32 kind, status, source; u8 is_protected; u64 since_ms; text id, name, notes,
 * output
 */
#ifndef CLIENT_BINDING_INSTANCES_H
#define CLIENT_BINDING_INSTANCES_H

#include "client/discovery.h"
#include "shared/base/buffer.h"

void binding_put_instance(struct buffer *out, const struct synod_instance *instance);

/* Each of these creates a call.  Its outcome has no payload. */
SYNOD_API int synod_binding_instance_register(uint64_t id, uint64_t client, const char *trace,
                                              unsigned timeout_ms, const char *service,
                                              const struct synod_registration *registration);
SYNOD_API int synod_binding_instance_deregister(uint64_t id, uint64_t client, const char *trace,
                                                unsigned timeout_ms, const char *service,
                                                const char *instance);
SYNOD_API int synod_binding_instance_report(uint64_t id, uint64_t client, const char *trace,
                                            unsigned timeout_ms, const char *service,
                                            const char *instance, const char *check,
                                            unsigned status, const char *output);
SYNOD_API int synod_binding_instance_drain(uint64_t id, uint64_t client, const char *trace,
                                           unsigned timeout_ms, const char *service,
                                           const char *instance, const char *reason);
SYNOD_API int synod_binding_instance_undrain(uint64_t id, uint64_t client, const char *trace,
                                             unsigned timeout_ms, const char *service,
                                             const char *instance);

#endif
