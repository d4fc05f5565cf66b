/* The messages of the gRPC health checking protocol (grpc.health.v1), with their gRPC framing. */
#ifndef SERVER_HEALTH_GRPC_HEALTH_H
#define SERVER_HEALTH_GRPC_HEALTH_H

#include <stdbool.h>

#include "shared/base/buffer.h"

#define GRPC_RESPONSE_MAX 1024

/* Append a HealthCheckRequest for SERVICE. */
void grpc_health_encode(const char *service, struct buffer *body);

/* Return the code in LINE if it is a grpc-status header or trailer, and otherwise -1. */
int grpc_health_status_code(struct slice line);

/* Return whether a response with the grpc-status CODE (-1: none) and BODY says SERVING.  *WHY is a
 * static text that describes it. */
bool grpc_health_is_serving(int code, struct slice body, const char **why);

#endif
