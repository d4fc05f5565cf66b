/* JSON for status, members and sessions.  `synod --json` and the REST API use the same fields. */
#ifndef CLIENT_JSON_ENSEMBLE_H
#define CLIENT_JSON_ENSEMBLE_H

#include "client/json/verdict.h"
#include "client/synod.h"
#include "shared/base/json_writer.h"

/* The two released forms of a member's status have the same fields, except as noted here. */
enum status_format {
	STATUS_FORMAT_CLI,  /* `access` is a name; an unreachable member has four fields only */
	STATUS_FORMAT_HTTP, /* `access` is a number; an unreachable member reports zeroes */
};

/* Write the status of all members and VERDICT, their summary, as a whole document. */
void json_status(struct json_writer *json, const struct synod_status *status,
                 const struct verdict *verdict, enum status_format format);

/* Write the member list as a whole document. */
void json_members(struct json_writer *json, const struct synod_members *members);

/* Write the fields of a session or lease into the open object. */
void json_owner(struct json_writer *json, const struct synod_owner *owner);

/* The name of an enum synod_standing, or NULL if it is unknown. */
const char *member_state_name(uint64_t standing);

#endif
