/* Maps Consul's keys and prefixes to node paths as release 0.2.0 does. */
#include <string.h>

#include "server/gateway/consul/legacy/kv.h"
#include "shared/protocol/kv_key.h"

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
kv_key_paths(const char *key, char node[CONSUL_PATH_SIZE], char metadata[CONSUL_PATH_SIZE])
{
	struct kv_text path, below;

	if (kv_key_to_old_folder(slice_of(key), &path))
		below = path;
	else if (kv_key_to_node(slice_of(key), &path) && strcmp(path.bytes + 1, key) == 0)
		kv_metadata_of(kv_slice(&path), &below);
	else
		return false;
	memcpy(node, path.bytes, path.size + 1);
	memcpy(metadata, below.bytes, below.size + 1);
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
