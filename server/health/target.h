/* The target of an HTTP, TCP or gRPC check. */
#ifndef SERVER_HEALTH_TARGET_H
#define SERVER_HEALTH_TARGET_H

#include "client/discovery.h"
#include "client/record/http_url.h"

/* Describe the target of DEFINITION as a URL; that of a TCP check has no path.  Returns NULL, or a
 * static text that says what is wrong. */
const char *target_parse(const struct synod_check_definition *definition, struct http_url *url);

/* Return the service name in the target of a gRPC check; "" means the whole server. */
const char *target_grpc_service(const struct synod_check_definition *definition);

#endif
