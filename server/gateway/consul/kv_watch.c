/* What a blocking query on keys watches. */
#include <stdio.h>
#include <string.h>

#include "server/gateway/consul/blocking_query.h"
#include "server/gateway/consul/kv.h"

static bool
is_relevant(const struct watch_spec *spec, const char *path)
{
	size_t size = sizeof KV_METADATA_PATH - 1;

	if (strncmp(path, KV_METADATA_PATH "/", size + 1) == 0)
		path += size;
	return !kv_key_is_reserved(path + 1) &&
	       strncmp(path + 1, spec->subject, strlen(spec->subject)) == 0;
}

static void
watch_subtrees(struct watch_spec *spec, size_t size)
{
	snprintf(spec->path[0], CONSUL_PATH_SIZE, "/%.*s", (int)size, spec->subject);
	snprintf(spec->path[1], CONSUL_PATH_SIZE, "%s%s%.*s", KV_METADATA_PATH, size > 0 ? "/" : "",
	         (int)size, spec->subject);
}

/* If the user may not watch the parent, the prefix selects only the node with that exact name.
 * Return false if SPEC already watches that node. */
static bool
narrow_watch(struct watch_spec *spec)
{
	size_t size = strlen(spec->subject);

	if (size == 0 || spec->subject[size - 1] == '/' ||
	    strcmp(spec->path[0] + 1, spec->subject) == 0)
		return false;
	watch_subtrees(spec, size);
	return true;
}

/* Watch the keys that start with PREFIX, and their metadata. */
static bool
watch_prefix(const char *prefix, struct watch_spec *spec)
{
	size_t size = strlen(prefix);

	while (size > 0 && prefix[size - 1] != '/')
		size--;
	while (size > 0 && prefix[size - 1] == '/')
		size--;
	if (strlen(prefix) > PATH_SIZE_MAX)
		return false;
	spec->is_relevant = is_relevant;
	spec->narrow = narrow_watch;
	snprintf(spec->subject, sizeof spec->subject, "%s", prefix);
	spec->scope[0] = spec->scope[1] = SYNOD_WATCH_SUBTREE;
	watch_subtrees(spec, size);
	return true;
}

bool
watch_keys(struct exchange *exchange, struct watch_spec *spec)
{
	const char *key = consul_path_suffix(exchange);
	size_t size;

	if (exchange_has(exchange, "recurse") || exchange_has(exchange, "keys"))
		return watch_prefix(key, spec);
	if (!kv_key_paths(key, spec->path[0], spec->path[1]))
		return false;
	size = strlen(spec->path[1]);
	snprintf(spec->path[1] + size, CONSUL_PATH_SIZE - size, "/!lock");
	spec->scope[0] = SYNOD_WATCH_NODE;
	spec->scope[1] = SYNOD_WATCH_CHILDREN;
	return true;
}
