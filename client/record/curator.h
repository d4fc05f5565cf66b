/* Records that Apache Curator's ServiceDiscovery wrote. */
#ifndef CLIENT_RECORD_CURATOR_H
#define CLIENT_RECORD_CURATOR_H

#include <cjson/cJSON.h>

#include "client/record/record.h"

/* Holds what the instance points to, besides the JSON object. */
struct curator_fields {
	char ssl_port[12];
	struct synod_pair metadata[RECORD_LIST_MAX];
};

bool record_is_of_curator(const cJSON *object);

/*
 * If OBJECT is in Curator's format, fill in the port, health and metadata of INSTANCE that its
 * native fields have not set.  What has no native equivalent is ignored.
 */
void record_read_curator(const cJSON *object, struct synod_instance *instance,
                         struct curator_fields *fields);

#endif
