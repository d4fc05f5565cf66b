/* Encodes quotas. */
#include "client/json/quota.h"

void
json_quota(struct json_writer *json, const struct synod_quota *quota)
{
	json_open(json, NULL, '{');
	json_string(json, "path", quota->path);
	json_number(json, "nodes", quota->nodes);
	if (quota->nodes_max != SYNOD_UNLIMITED)
		json_number(json, "nodes_max", quota->nodes_max);
	json_number(json, "bytes", quota->bytes);
	if (quota->bytes_max != SYNOD_UNLIMITED)
		json_number(json, "bytes_max", quota->bytes_max);
	json_number(json, "soft_percent", quota->soft_percent);
	json_bool(json, "counting", quota->is_counting);
	json_close(json, '}');
}
