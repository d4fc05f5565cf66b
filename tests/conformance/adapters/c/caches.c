/* Operations on tree caches. */
#include <stdio.h>

#include "tests/conformance/adapters/c/adapter.h"

static int
cache_open(struct request *request)
{
	const struct synod_call call = {.timeout_ms = request->timeout_ms};
	struct synod_cache_status status;
	struct synod_cache *cache = NULL;
	int error =
		synod_cache_open(request->on->synod, argument_text(request, "path"), NULL, &cache);

	request->created->handle = cache;
	if (error != SYNOD_OK || argument_flag(request, "background"))
		return error;
	error = synod_cache_wait(cache, 0, &call);
	if (error == SYNOD_OK)
		return error;
	synod_cache_status(cache, &status);
	snprintf(request->message, sizeof request->message, "%.200s", status.message);
	synod_cache_close(cache);
	return error;
}

static int
cache_state(struct request *request)
{
	struct synod_cache_status status;

	synod_cache_status(request->on->handle, &status);
	return respond_state(request, !status.is_stale, false, status.error);
}

static int
cache_wait(struct request *request)
{
	const struct synod_call call = {.timeout_ms = request->timeout_ms};
	const struct synod_cache_node *node = NULL;
	struct synod_snapshot *snapshot;
	cJSON *nodes;
	int error =
		synod_cache_wait(request->on->handle, argument_number(request, "revision"), &call);

	if (error == SYNOD_OK)
		error = synod_cache_snapshot(request->on->handle, &snapshot);
	if (error != SYNOD_OK)
		return error;
	add_number(request->response, "revision", synod_snapshot_revision(snapshot));
	nodes = cJSON_AddArrayToObject(request->response, "nodes");
	while ((node = synod_snapshot_next(snapshot, node)) != NULL) {
		cJSON *item = cJSON_CreateObject();

		add_text(item, "path", node->path);
		add_text(item, "data", node->data);
		cJSON_AddItemToArray(nodes, item);
	}
	synod_snapshot_free(snapshot);
	return SYNOD_OK;
}

static int
cache_get(struct request *request)
{
	const char *path = argument_text(request, "path");
	const struct synod_cache_node *node, *child = NULL;
	struct synod_snapshot *snapshot;
	int error = synod_cache_snapshot(request->on->handle, &snapshot);

	if (error != SYNOD_OK)
		return error;
	node = synod_snapshot_get(snapshot, path);
	if (node != NULL) {
		cJSON *names = cJSON_AddArrayToObject(request->response, "names");

		add_text(request->response, "data", node->data);
		add_number(request->response, "revision", node->modified);
		add_number(request->response, "version", node->version);
		add_id(request->response, "owner", node->owner);
		while ((child = synod_snapshot_next_child(snapshot, path, child)) != NULL)
			cJSON_AddItemToArray(names, cJSON_CreateString(child->name));
	}
	synod_snapshot_free(snapshot);
	return node != NULL ? SYNOD_OK : SYNOD_NOT_FOUND;
}

static int
cache_close(struct request *request)
{
	synod_cache_close(request->on->handle);
	return SYNOD_OK;
}

const struct operation cache_operations[] = {
	{"cache", KIND_CLIENT, KIND_CACHE, cache_open},
	{"state", KIND_CACHE, KIND_NONE, cache_state},
	{"wait", KIND_CACHE, KIND_NONE, cache_wait},
	{"get", KIND_CACHE, KIND_NONE, cache_get},
	{"close", KIND_CACHE, KIND_NONE, cache_close},
	{0},
};
