/* JSON for service instances.  `synod --json` and the REST API use the same fields. */
#ifndef CLIENT_JSON_INSTANCE_H
#define CLIENT_JSON_INSTANCE_H

#include "client/record/lookup_status.h"
#include "shared/base/json_writer.h"

void json_instance(struct json_writer *json, const char *key,
                   const struct synod_instance *instance);

/* Write only the fields that say how to call the instance, into an open object. */
void json_instance_fields(struct json_writer *json, const struct synod_instance *instance);

/* Write the other fields of json_instance(), into an open object. */
void json_instance_details(struct json_writer *json, const struct synod_instance *instance);

/* Write "lookup_counts": {STATUS: COUNT, ...}, with "hidden" only if there are such records. */
void json_lookup_counts(struct json_writer *json, const struct lookup_counts *counts);

#endif
