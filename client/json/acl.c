/* Encodes node ACLs. */
#include "client/json/acl.h"

#include "shared/protocol/acl.h"

void
json_acl(struct json_writer *json, const struct synod_acl *acl)
{
	char letters[ACL_PERMISSIONS_TEXT_SIZE];

	json_open(json, "acl", '[');
	for (size_t i = 0; i < acl->count; i++) {
		const struct synod_acl_entry *entry = &acl->entries[i];

		json_open(json, NULL, '{');
		json_string(json, "scheme", entry->scheme);
		json_string(json, "id", entry->id);
		json_string(json, "permissions",
		            acl_permissions_format(entry->permissions, letters));
		json_close(json, '}');
	}
	json_close(json, ']');
}

void
json_acl_result(struct json_writer *json, const char *path, const struct synod_result *result)
{
	json_string(json, "path", path);
	json_number(json, "revision", result->revision);
	json_number(json, "access_version", result->node.stat.access_version);
	if (result->acl != NULL)
		json_acl(json, result->acl);
}
