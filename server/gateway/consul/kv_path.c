/* Maps Consul's keys and prefixes to node paths. */
#include <stdio.h>
#include <string.h>

#include "server/gateway/consul/kv.h"

bool
kv_key_is_reserved(const char *key)
{
	static const char *const prefixes[] = {"consul", "services", "synod"};
	size_t size = strcspn(key, "/");

	for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
		if (strlen(prefixes[i]) == size && memcmp(prefixes[i], key, size) == 0)
			return true;
	return false;
}

bool
kv_key_names_metadata(const char *key)
{
	static const char *const names[] = {"flags", "lock", "delay", "folder"};

	for (const char *part = strstr(key, "/!"); part != NULL; part = strstr(part + 1, "/!")) {
		size_t size = strcspn(part + 2, "/");

		for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
			if (strlen(names[i]) == size && memcmp(names[i], part + 2, size) == 0)
				return true;
	}
	return false;
}

bool
kv_key_paths(const char *key, char node[CONSUL_PATH_SIZE], char metadata[CONSUL_PATH_SIZE])
{
	size_t size = strlen(key);

	if (size == 0 || size > PATH_SIZE_MAX)
		return false;
	if (key[size - 1] == '/') {
		snprintf(metadata, CONSUL_PATH_SIZE, "%s/%s!folder", KV_METADATA_PATH, key);
		memcpy(node, metadata, strlen(metadata) + 1);
	} else {
		snprintf(metadata, CONSUL_PATH_SIZE, "%s/%s", KV_METADATA_PATH, key);
		snprintf(node, CONSUL_PATH_SIZE, "/%s", key);
	}
	return true;
}

size_t
kv_parent_size(const char *prefix)
{
	const char *slash = strrchr(prefix, '/');

	return slash != NULL ? (size_t)(slash - prefix) : 0;
}

bool
kv_name_before(const char *name, char *text, size_t capacity)
{
	size_t size = strlen(name);

	if (size == 0 || size + 5 > capacity || name[size - 1] <= '!' || name[size - 1] > '~')
		return false;
	memcpy(text, name, size - 1);
	text[size - 1] = (char)(name[size - 1] - 1);
	memcpy(text + size, "~~~~", sizeof "~~~~");
	return true;
}
