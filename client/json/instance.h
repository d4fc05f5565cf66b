/* JSON for service instances.  `synod --json` and the REST API use the same fields. */
#ifndef CLIENT_JSON_INSTANCE_H
#define CLIENT_JSON_INSTANCE_H

#include "client/discovery.h"
#include "shared/base/json_writer.h"

void json_instance(struct json_writer *json, const char *key,
                   const struct synod_instance *instance);

#endif
