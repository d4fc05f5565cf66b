/* JSON for node ACLs.  `synod acl --json` and the REST API use the same fields. */
#ifndef CLIENT_JSON_ACL_H
#define CLIENT_JSON_ACL_H

#include "client/synod.h"
#include "shared/base/json_writer.h"

/* Write "acl": [{"scheme": ..., "id": ..., "permissions": "cdrwa"}...]. */
void json_acl(struct json_writer *json, const struct synod_acl *acl);

/* Write the result of synod_get_acl() or synod_set_acl() into the open object. */
void json_acl_result(struct json_writer *json, const char *path, const struct synod_result *result);

#endif
