/* Fuzzes the descriptions of Consul sessions, as requests and as nodes, and the cleaning of paths.
 */
/* test: subject=consul */
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/errors.h"
#include "server/gateway/consul/session/session.h"
#include "server/gateway/http/json.h"
#include "shared/base/check.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size);

/* Whatever a node holds, its response is JSON, and stays the same when it is indented. */
static void
write_response(const cJSON *session)
{
	const char *ids[SESSION_CHECKS_MAX];
	struct json_writer writer = {0};
	cJSON *plain, *indented;

	session_check_ids(session, ids);
	CHECK(session_lease_ttl_ms(session) >= session_ttl_ms(session));
	session_write(&writer, session, &(struct synod_stat){.owner = 1});
	plain = cJSON_ParseWithLength((const char *)writer.text.bytes, writer.text.size);
	json_indent(&writer.text);
	indented = cJSON_ParseWithLength((const char *)writer.text.bytes, writer.text.size);
	CHECK(cJSON_Compare(plain, indented, true));
	cJSON_Delete(plain);
	cJSON_Delete(indented);
	json_fini(&writer);
}

static void
clean_path(const uint8_t *bytes, size_t size)
{
	char *path = check_calloc(1, size + 2), *again;

	path[0] = '/';
	memcpy(path + 1, bytes, size);
	consul_clean_path(path);
	CHECK(path[0] == '/' && strstr(path, "//") == NULL && strstr(path, "/../") == NULL);
	again = check_strdup(path);
	consul_clean_path(again);
	CHECK(strcmp(path, again) == 0);
	free(again);
	free(path);
}

int
LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t size)
{
	cJSON *json = cJSON_ParseWithLength((const char *)bytes, size), *session = NULL;
	struct session_refusal refusal;

	if (cJSON_IsObject(json)) {
		write_response(json);
		session = session_from_request(json, "a", 0, &refusal);
	}
	if (session != NULL)
		write_response(session);
	cJSON_Delete(session);
	cJSON_Delete(json);
	clean_path(bytes, size);
	return 0;
}
