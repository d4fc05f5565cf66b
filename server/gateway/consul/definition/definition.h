/*
 * Parses the service, check and node definitions in the requests of Consul's API.  No I/O.
 *
 * Field names match in any letter case, and with underscores between their words.  A field that
 * asks for a feature that members lack is refused.  The results point into the JSON that was
 * parsed.
 */
#ifndef SERVER_GATEWAY_CONSUL_DEFINITION_DEFINITION_H
#define SERVER_GATEWAY_CONSUL_DEFINITION_DEFINITION_H

#include <cjson/cJSON.h>

#include "client/record/check_definition.h"
#include "client/record/host_record.h"

#define CONSUL_SERVICE_NAME_MAX 255 /* bytes; also of a node's name */
#define CONSUL_SERVICE_ID_MAX   480 /* leaves room in the IDs of its checks */

/* The IDs of the checks that stand for maintenance mode. */
#define SERVICE_MAINTENANCE_PREFIX "_service_maintenance:"

/* The response to an invalid definition. */
struct definition_error {
	unsigned status;
	char text[INSTANCE_WHY_SIZE + 100];
};

struct consul_check {
	struct synod_check_definition definition; /* valid, and with an id */
	const char *service_id;                   /* "": a check of the node */
	const cJSON *json;                        /* the object that defines it */
	const cJSON *catalog_definition; /* stored for external monitors, never run; or NULL */
	uint64_t extra_ttl_ms;           /* the part of the TTL that exceeds that of a lease */
	struct synod_pair headers[CHECK_HEADERS_MAX];
	char *target;        /* of a probe; owns definition.target */
	char *authorization; /* the header's value, if the URL had a user name */
	char default_id[CHECK_ID_MAX + 1];
	char default_name[CHECK_ID_MAX + 1];
};

/* Each check is allocated separately, because it points into itself.  A zeroed list is empty. */
struct consul_checks {
	struct consul_check **items;
	size_t count, capacity;
	/* Set before parsing.  An agent runs the probes, so Args is accepted too, as the kind
	 * SYNOD_CHECK_COMMAND without a target. */
	bool is_for_agent;
};

struct consul_service {
	const char *name, *id;
	const char *address;                     /* any text; "": omitted */
	unsigned port;                           /* 0: none */
	unsigned passing_weight, warning_weight; /* both 0: omitted */
	bool enables_tag_override;
	/* Or NULL.  Here and in a node, a null element stands for an empty one, and of repeated
	 * keys the last counts. */
	const cJSON *tags, *meta, *tagged_addresses;
};

/* The node of a catalog registration. */
struct node_definition {
	const char *name, *id, *address;
	const cJSON *meta, *tagged_addresses; /* or NULL */
	bool skips_update;
};

/* The functions that return bool set ERROR when they return false.  The caller frees CHECKS in
 * either case. */

/* Parse the body of /v1/agent/service/register. */
bool consul_parse_service(const cJSON *json, struct consul_service *service,
                          struct consul_checks *checks, struct definition_error *error);

/* Parse the body of /v1/agent/check/register into one check. */
bool consul_parse_check(const cJSON *json, struct consul_checks *checks,
                        struct definition_error *error);

/* Parse the body of /v1/catalog/register.  Without a service, service->name is NULL. */
bool consul_parse_catalog(const cJSON *json, struct node_definition *node,
                          struct consul_service *service, struct consul_checks *checks,
                          struct definition_error *error);

/* Return false if the registration JSON has an unknown field that is not empty.  The parsers ignore
 * such fields, so that an agent keeps the registrations that it has stored. */
bool consul_knows_service(const cJSON *json, struct definition_error *error);
bool consul_knows_check(const cJSON *json, struct definition_error *error);
bool consul_knows_catalog(const cJSON *json, struct definition_error *error);

void consul_checks_fini(struct consul_checks *checks);

/* Return what the members store of a check that an agent runs. */
struct synod_check_definition consul_check_as_external(const struct consul_check *check);

/* Parse "passing", "warning" or "critical". */
bool consul_parse_status(const char *text, enum synod_health *status);

/* Return true if TEXT is not empty and has no control characters. */
bool consul_is_printable(const char *text);

#endif
