/* Writes the resolved addresses of the members. */
#include "server/health/member_addresses.h"

#include <string.h>

#include "server/base/member_hosts.h"
#include "shared/base/check.h"
#include "shared/base/json_writer.h"
#include "shared/protocol/hosts.h"

#define RETRY_MS         1000
#define WRITE_TIMEOUT_MS 5000

/* Return the number of addresses. */
static size_t
write_addresses(struct json_writer *json)
{
	char ips[MEMBER_LIST_SIZE], *rest = NULL;
	size_t count = 0;

	member_hosts_list_resolved(ips, sizeof ips);
	json_open(json, NULL, '{');
	for (char *ip = strtok_r(ips, " ", &rest); ip != NULL; ip = strtok_r(NULL, " ", &rest)) {
		struct host_node node;

		member_hosts_find(ip, &node);
		if (node.is_member) {
			json_string(json, ip, node.name);
			count++;
		}
	}
	json_close(json, '}');
	CHECK(!json->text.failed);
	return count;
}

static void
on_written(void *context, const struct synod_result *result)
{
	struct stored_addresses *stored = context;

	stored->is_writing = false;
	stored->is_current &= result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND;
}

void
stored_addresses_turn(struct stored_addresses *stored, struct synod *synod, uint64_t now_ms)
{
	const struct synod_call call = {
		.done = on_written, .context = stored, .timeout_ms = WRITE_TIMEOUT_MS};
	struct json_writer json = {0};
	int error;

	if (stored->is_writing || now_ms < stored->retry_ms ||
	    (stored->is_current && stored->version == member_hosts_version()))
		return;
	stored->version = member_hosts_version();
	stored->retry_ms = now_ms + RETRY_MS;
	if (write_addresses(&json) > 0)
		error = synod_put(synod, MEMBER_ADDRESSES_PATH, json.text.bytes, json.text.size,
		                  &(struct synod_write_options){.call = call, .make_parents = true},
		                  NULL);
	else
		error = synod_delete(synod, MEMBER_ADDRESSES_PATH,
		                     &(struct synod_write_options){.call = call}, NULL);
	stored->is_writing = stored->is_current = error == SYNOD_OK;
	json_fini(&json);
}
