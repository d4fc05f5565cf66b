/* The settings of Consul's files that the agent uses, and their conversion to the API's JSON. */
#ifndef SERVER_AGENT_CONFIG_SCHEMA_H
#define SERVER_AGENT_CONFIG_SCHEMA_H

#include "server/agent/config/config.h"
#include "server/agent/config/hcl.h"

/* The field in which a converted service or check has its FILE:LINE. */
#define SCHEMA_ORIGIN "Origin"

struct config_reader {
	const char *path; /* of the current file */
	cJSON *settings;  /* of all files so far, under the names in schema.c */
	cJSON *others;
	char *error; /* empty until the first error */
};

/* Record an error, unless there is one already. */
void config_reader_fail(struct config_reader *reader, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Merge a FILE into the settings: lists and maps grow, and other values are replaced. */
void schema_merge(struct config_reader *reader, const struct hcl_value *file);

#endif
