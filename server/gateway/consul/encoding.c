/* Consul's text encodings: session IDs, base64 values and JSON fields. */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "client/record/json_access.h"
#include "server/gateway/consul/consul.h"
#include "shared/base/check.h"

/* A session ID is a version 8 (custom) UUID (RFC 9562, 5.8): "synod" in ASCII, then the lease
 * ID. */
#define SESSION_ZERO "73796e6f-6400-8000-0000-000000000000"

/* With snprintf() this would take a tenth of a listing of held keys. */
void
consul_session_id(uint64_t lease, char id[SESSION_ID_SIZE])
{
	memcpy(id, SESSION_ZERO, SESSION_ID_SIZE);
	for (char *digit = id + SESSION_ID_SIZE - 2; lease != 0; lease >>= 4) {
		digit -= *digit == '-';
		*digit-- = "0123456789abcdef"[lease & 15];
	}
}

uint64_t
consul_session_lease(const char *id)
{
	char canonical[SESSION_ID_SIZE];
	uint64_t lease;

	if (strlen(id) != SESSION_ID_SIZE - 1)
		return 0;
	lease = strtoull(id + 19, NULL, 16) << 48 | strtoull(id + 24, NULL, 16);
	consul_session_id(lease, canonical);
	return strcasecmp(id, canonical) == 0 ? lease : 0;
}

char *
consul_base64_encode(const void *data, size_t size)
{
	size_t text_size = sodium_base64_encoded_len(size, sodium_base64_VARIANT_ORIGINAL);
	char *text = check_malloc(text_size);

	return sodium_bin2base64(text, text_size, data, size, sodium_base64_VARIANT_ORIGINAL);
}

const cJSON *
consul_json_field(const cJSON *json, const char *field)
{
	const cJSON *item = cJSON_IsObject(json) ? json->child : NULL, *found = NULL;

	for (; item != NULL; item = item->next)
		if (strcasecmp(item->string, field) == 0 && (found == NULL || !cJSON_IsNull(item)))
			found = item;
	return found;
}

const char *
consul_json_string(const cJSON *json, const char *field)
{
	return json_as_text(consul_json_field(json, field));
}
