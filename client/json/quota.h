/* Encodes quotas. */
#ifndef CLIENT_JSON_QUOTA_H
#define CLIENT_JSON_QUOTA_H

#include "client/synod.h"
#include "shared/base/json_writer.h"

/* Write one object with the usage of QUOTA and the limits that it has. */
void json_quota(struct json_writer *json, const struct synod_quota *quota);

#endif
