/*
 * Service administration as jobs, and retries.
 *
 *   services   u32 count; for each: text name; u64 instances, passing, warning, starting, critical,
 *              draining, suspects, malformed; u8 brake_holds; u32 brake_percent
 */
#ifndef CLIENT_BINDING_SERVICES_H
#define CLIENT_BINDING_SERVICES_H

#include "client/discovery.h"

SYNOD_API int synod_binding_services(uint64_t id, uint64_t client, const char *trace,
                                     unsigned timeout_ms);
SYNOD_API int synod_binding_services_drain(uint64_t id, uint64_t client, const char *trace,
                                           const char *service, const char *instance);
SYNOD_API int synod_binding_services_remove(uint64_t id, uint64_t client, const char *trace,
                                            const char *service, const char *instance);
SYNOD_API int synod_binding_services_brake(uint64_t id, uint64_t client, const char *trace,
                                           const char *service, unsigned percent);

/* A retry and its budget are in the caller's memory, so they need no id. */
SYNOD_API void synod_binding_retry_begin(struct synod_retry *retry,
                                         const struct synod_retry_options *options);

/* Return the delay before the next attempt in milliseconds, or -1 if there is none. */
SYNOD_API int64_t synod_binding_retry_next(struct synod_retry *retry);
SYNOD_API unsigned synod_binding_retry_remaining_ms(const struct synod_retry *retry);

#endif
