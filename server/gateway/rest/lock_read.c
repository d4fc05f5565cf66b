/* Reads a lock's node, its Consul holder and its contenders, in this order. */
#include "server/gateway/rest/lock_read.h"

#include <stdlib.h>

#include "client/json/consul_lock.h"
#include "shared/base/check.h"

struct reading {
	struct synod *synod;
	const char *path;
	struct synod_read_options options;
	struct synod_stat stat;
	struct buffer value;
	bool has_read_delay;
	uint64_t delay_ms;       /* that is stored outside the lock's node */
	struct json_writer json; /* begun if there is a Consul holder */
	lock_read_done *done;
	void *context;
};

static void
finish(struct reading *reading, const struct synod_result *result)
{
	if (result->error != SYNOD_OK)
		json_fini(&reading->json);
	reading->done(reading->context, result, &reading->json);
	buffer_fini(&reading->value);
	free(reading);
}

static void
fail_if(struct reading *reading, int error)
{
	if (error != SYNOD_OK)
		finish(reading, &(struct synod_result){.error = error});
}

static int
list(struct reading *reading, const char *path, void (*done)(void *, const struct synod_result *))
{
	struct synod_read_options options = reading->options;

	options.call.done = done;
	options.with_stat = options.with_data = true;
	options.with_owner = true;
	return synod_list(reading->synod, path, &options, NULL);
}

/* An idle lock that has a value is a persistent node. */
static bool
is_lockable(const struct synod_stat *stat, uint64_t children)
{
	return stat->kind == SYNOD_LOCK || (stat->kind == SYNOD_PERSISTENT && children == 0);
}

static void on_contenders(void *context, const struct synod_result *result);

static void
on_delay(void *context, const struct synod_result *result)
{
	struct reading *reading = context;

	if (result->error == SYNOD_OK)
		reading->delay_ms = result->node.stat.ttl_ms;
	fail_if(reading, list(reading, reading->path, on_contenders));
}

/* The delay of a Consul session, or of a lock that was deleted, has a node of its own. */
static int
read_delay(struct reading *reading)
{
	struct synod_read_options options = reading->options;
	struct kv_text path;

	reading->has_read_delay = true;
	options.call.done = on_delay;
	consul_delay_path(reading->path, &path);
	return synod_stat(reading->synod, path.bytes, &options, NULL);
}

static void
add_contenders(struct reading *reading, const struct synod_result *result)
{
	struct synod_stat lock = result->node.stat;
	const struct synod_stat *stat = &lock;
	bool has_holder = result->child_count > 0 && result->children[0].stat.token != 0;

	if (result->error == SYNOD_OK && !is_lockable(stat, result->child_count)) {
		fail_if(reading, SYNOD_NOT_A_LOCK);
		return;
	}
	if (result->error == SYNOD_OK && !has_holder && lock.ttl_ms == 0) {
		if (!reading->has_read_delay && read_delay(reading) == SYNOD_OK)
			return;
		consul_delay_apply(&lock, reading->delay_ms);
	}
	/* The lock may have passed from the Consul session to a contender between the reads. */
	if (reading->json.text.size == 0 || has_holder) {
		json_fini(&reading->json);
		reading->json = (struct json_writer){0};
		json_lock_begin(&reading->json, reading->path, stat);
	}
	json_lock_end(&reading->json, stat, result);
	finish(reading, result);
}

static void
on_contenders(void *context, const struct synod_result *result)
{
	const struct synod_result ordered = contenders_in_order(result);

	add_contenders(context, &ordered);
	free((void *)ordered.children);
}

static void
on_holder(void *context, const struct synod_result *result)
{
	struct reading *reading = context;
	struct slice value = reading->value.size > 0 ? buffer_slice(&reading->value) : slice_of("");
	struct consul_lock lock;
	bool is_held = consul_lock_init(&lock, result, value);

	if (is_held) {
		json_lock_begin(&reading->json, reading->path, &reading->stat);
		json_contender(&reading->json, &reading->stat, &lock.holder);
	}
	if (result->error != SYNOD_OK && !consul_lock_is_absent(result->error)) {
		finish(reading, result);
	} else if (reading->stat.kind == SYNOD_LOCK ||
	           (!is_held && is_lockable(&reading->stat, reading->stat.children))) {
		fail_if(reading, list(reading, reading->path, on_contenders));
	} else if (is_held) {
		json_lock_end(&reading->json, &reading->stat, &(struct synod_result){0});
		finish(reading, result);
	} else {
		fail_if(reading, SYNOD_NOT_A_LOCK);
	}
}

static void
on_node(void *context, const struct synod_result *result)
{
	struct reading *reading = context;
	struct kv_text path;
	int error;

	if (result->error != SYNOD_OK) {
		finish(reading, result);
		return;
	}
	reading->stat = result->node.stat;
	buffer_append(&reading->value, result->node.data, result->node.size);
	CHECK(!reading->value.failed);
	consul_lock_path(reading->path, &path);
	error = reading->stat.has_data ? list(reading, path.bytes, on_holder) : SYNOD_NOT_FOUND;
	if (error != SYNOD_OK)
		on_holder(reading, &(struct synod_result){.error = error});
}

int
lock_read(struct synod *synod, const char *path, const struct synod_read_options *options,
          bool may_be_key, lock_read_done *done, void *context)
{
	struct reading *reading;
	int error;

	if (synod == NULL)
		return SYNOD_NO_MEMORY;
	reading = check_malloc(sizeof *reading);
	*reading = (struct reading){.synod = synod,
	                            .path = path,
	                            .options = *options,
	                            .done = done,
	                            .context = context};
	reading->options.call.done = on_node;
	reading->options.call.context = reading;
	error = may_be_key ? synod_get(synod, path, &reading->options, NULL)
	                   : list(reading, path, on_contenders);
	if (error != SYNOD_OK)
		free(reading);
	return error;
}
