/* Registering and deregistering for language bindings and the command.  Not installed. */
#ifndef CLIENT_DISCOVERY_REGISTER_REGISTRATION_ASYNC_H
#define CLIENT_DISCOVERY_REGISTER_REGISTRATION_ASYNC_H

#include "client/discovery.h"

/*
 * Like synod_service_register() with options->on_status.  After SYNOD_OK the caller has an extra
 * reference: the registration stays valid until registration_unrefer(), also when its handle
 * closes.  Its other functions still need an open handle.
 *
 * ON_FREED receives options->context when no callback and no check function can run any more.  It
 * is called exactly once, also after an error.
 */
int registration_start(struct synod *synod, const char *name,
                       const struct synod_service_options *options, void (*on_freed)(void *context),
                       struct synod_service **result);

/*
 * Like synod_service_deregister(), but return at once, and hand over or drain in the background.
 * ON_ENDED, which may be NULL, is called once with options->context and the result, possibly before
 * this function returns, and at the latest when the handle closes.  Call it at most once.
 */
void registration_end(struct synod_service *service, unsigned drain_ms,
                      void (*on_ended)(void *context, int error));

void registration_unrefer(struct synod_service *service);

#endif
