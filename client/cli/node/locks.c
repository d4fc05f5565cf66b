/* The command locks: who holds, and who waits. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/node/holders.h"
#include "client/cli/transfer/snapshot_listing.h"
#include "client/cli/util/escape.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/show.h"
#include "client/cli/util/show_client.h"
#include "client/internal/multicall.h"
#include "client/json/node.h"

#define VALUE_WIDTH 40

/* The reads of one node, in their order. */
enum step {
	STEP_CONTENDERS, /* of a lock */
	STEP_KEY_LOCK,   /* this and the next: of a key that is held or in a lock delay */
	STEP_KEY,
};

struct read {
	const struct snapshot_node *node;
	enum step step;
};

struct survey {
	struct cli *cli;
	struct table table;
	struct json_writer json; /* printed only if the whole walk succeeds */
	struct held_keys held_keys;
	uint64_t count;
	bool shows_clients;
	struct snapshot metadata, tree; /* sorted */
	struct read *reads;
	size_t read_count, read_capacity;
	struct holders node; /* the results of the current node's reads */
	int code;
};

static const struct synod_result no_contenders;

/* Scripts rely on VALUE being the seventh column and the last. */
static const struct table_column columns[] = {
	{"LOCK", false},   {"STATE", false},     {"MODE", false},  {"TOKEN", true},
	{"SESSION", true}, {"CONTENDER", false}, {"VALUE", false},
};

static const struct table_column long_columns[] = {
	{"LOCK", false},  {"STATE", false},  {"MODE", false},
	{"TOKEN", true},  {"SESSION", true}, {"CONTENDER", false},
	{"SINCE", false}, CLIENT_COLUMNS,    {"VALUE", false},
};

static void
add_contender(struct survey *survey, const char *path, const struct synod_stat *lock,
              const struct synod_node *contender)
{
	const struct synod_stat *stat = &contender->stat;
	char *value = escape_preview(contender->data, contender->size, VALUE_WIDTH);
	char since[HOLDER_SINCE_SIZE];

	table_add(&survey->table, "%s", path);
	table_add(&survey->table, "%s", contender_holds(stat) ? "holds" : "waits");
	table_add(&survey->table, "%s", contender_mode_name(lock, stat));
	if (stat->token)
		table_add(&survey->table, "%" PRIu64, stat->token);
	else
		table_add(&survey->table, "-");
	table_add(&survey->table, "%" PRIu64, stat->owner);
	table_add(&survey->table, "%s", contender->path);
	if (survey->shows_clients) {
		table_add(&survey->table, "%s", holder_since(since, stat));
		client_cells(&survey->table, contender->owner);
	}
	table_add(&survey->table, "%s", value);
	free(value);
}

/* HOLDER is a Consul session, or NULL. */
static void
add_lock(struct survey *survey, const char *path, const struct synod_stat *lock,
         const struct synod_node *holder, const struct synod_result *contenders)
{
	survey->count++;
	if (survey->cli->json) {
		json_lock_begin(&survey->json, path, lock);
		if (holder != NULL)
			json_contender(&survey->json, lock, holder);
		json_lock_end(&survey->json, lock, contenders);
		return;
	}
	if (holder != NULL)
		add_contender(survey, path, lock, holder);
	for (size_t i = 0; i < contenders->child_count; i++)
		add_contender(survey, path, lock, &contenders->children[i]);
	if (holder == NULL && contenders->child_count == 0) {
		table_add(&survey->table, "%s", path);
		table_end_row(&survey->table, lock_is_delayed(lock) ? "delayed" : "free");
	}
}

/* ---- finding the locks ---- */

static bool
descends_in_metadata(void *context, const char *parent, const struct snapshot_node *child)
{
	struct survey *survey = context;

	return held_keys_visit(
		&survey->held_keys, parent,
		&(struct synod_node){.path = snapshot_name(child), .stat = child->stat});
}

static bool
on_metadata_error(void *context, const struct snapshot_node *parent, uint64_t depth,
                  const struct synod_result *result)
{
	struct survey *survey = context;

	(void)depth;
	if (!consul_lock_is_absent(result->error))
		survey->code = cli_fail(survey->cli, parent->path, result->error, result);
	return survey->code == 0;
}

static bool
descends_in_tree(void *context, const char *parent, const struct snapshot_node *child)
{
	(void)context;
	(void)parent;
	return child->stat.kind != SYNOD_LOCK && stat_may_have_children(&child->stat) &&
	       strcmp(child->path, KV_METADATA_PATH) != 0;
}

static void
note_listing_error(struct survey *survey, const struct snapshot_node *node, int error,
                   const struct synod_result *result)
{
	if (error == SYNOD_DENIED && node != survey->tree.nodes &&
	    (node->stat.acl_summary & SYNOD_ACL_READ) != 0)
		cli_warn(node->path, "skipped: its ACL does not permit listing");
	else if (error != SYNOD_NOT_FOUND)
		survey->code = cli_fail(survey->cli, node->path, error, result);
}

static bool
on_tree_error(void *context, const struct snapshot_node *parent, uint64_t depth,
              const struct synod_result *result)
{
	struct survey *survey = context;

	(void)depth;
	note_listing_error(survey, parent, result->error, result);
	return survey->code == 0;
}

static void
walk(struct survey *survey, const char *path, const struct synod_node *top)
{
	struct snapshot_listing listing = {.depth_max = UINT64_MAX,
	                                   .descends = descends_in_metadata,
	                                   .on_error = on_metadata_error,
	                                   .context = survey};
	struct kv_text metadata;

	kv_metadata_of(slice_of(path), &metadata);
	snapshot_add(&survey->metadata, must_copy(metadata.bytes), &(struct synod_node){0});
	snapshot_list(survey->cli, &listing, &survey->metadata);
	snapshot_sort(&survey->metadata);
	listing.descends = descends_in_tree;
	listing.on_error = on_tree_error;
	snapshot_add(&survey->tree, must_copy(path), top);
	if (survey->code == 0 && top->stat.kind != SYNOD_LOCK)
		snapshot_list(survey->cli, &listing, &survey->tree);
	snapshot_sort(&survey->tree);
}

/* ---- reading them ---- */

static void
add_read(struct survey *survey, const struct snapshot_node *node, enum step step)
{
	MUST_RESERVE(survey->reads, survey->read_capacity, survey->read_count + 1);
	survey->reads[survey->read_count++] = (struct read){node, step};
}

static int
start_read(void *context, size_t index, const struct synod_call *call,
           struct synod_result **refusal)
{
	const struct survey *survey = context;
	const struct read *read = &survey->reads[index];
	struct synod *synod = survey->cli->synod;
	struct synod_read_options options = {.call = *call};
	struct kv_text key_lock;

	if (read->step == STEP_KEY)
		return synod_get(synod, read->node->path, &options, refusal);
	options.with_stat = true;
	options.with_data = read->step == STEP_CONTENDERS;
	options.with_owner = survey->shows_clients || survey->cli->json;
	if (read->step == STEP_CONTENDERS)
		return synod_list(synod, read->node->path, &options, refusal);
	consul_lock_path(read->node->path, &key_lock);
	return synod_list(synod, key_lock.bytes, &options, refusal);
}

/* Add NODE if it is a lock, or a key that is held or in a lock delay. */
static void
add_node(struct survey *survey, const struct snapshot_node *node)
{
	const struct holders *reads = &survey->node;
	const struct synod_result contenders =
		contenders_in_order(reads->contenders != NULL ? reads->contenders : &no_contenders);
	bool has_holder = contenders.child_count > 0 && contenders.children[0].stat.token != 0;
	bool has_key = !has_holder && reads->key != NULL && reads->key_lock != NULL;
	struct consul_lock consul;
	bool is_held = has_key && consul_lock_init(&consul, reads->key_lock,
	                                           (struct slice){reads->key->node.data,
	                                                          reads->key->node.size});
	struct synod_stat lock = node->stat;

	if (has_key && !is_held) {
		const struct snapshot_node *delay;
		struct kv_text path;

		consul_delay_path(node->path, &path);
		delay = snapshot_find(&survey->metadata, path.bytes);
		consul_delay_apply(&lock, delay != NULL ? delay->stat.ttl_ms : 0);
	}
	if (is_held || lock.kind == SYNOD_LOCK)
		add_lock(survey, node->path, &lock, is_held ? &consul.holder : NULL, &contenders);
	free((void *)contenders.children);
}

static bool
finish_read(void *context, size_t index, int error, struct synod_result *result)
{
	struct survey *survey = context;
	const struct read *read = &survey->reads[index];
	struct synod_result **const results[] = {&survey->node.contenders, &survey->node.key_lock,
	                                         &survey->node.key};

	if (error == SYNOD_OK)
		*results[read->step] = result;
	else if (read->step == STEP_CONTENDERS)
		note_listing_error(survey, read->node, error, result);
	else if (!consul_lock_is_absent(error))
		survey->code = cli_fail(survey->cli, read->node->path, error, result);
	if (error != SYNOD_OK)
		synod_result_free(result);
	if (survey->code == 0 && index + 1 < survey->read_count && read[1].node == read->node)
		return true;
	if (read->node->stat.kind != SYNOD_LOCK || survey->node.contenders != NULL)
		add_node(survey, read->node);
	holders_fini(&survey->node);
	survey->node = (struct holders){0};
	return survey->code == 0;
}

static void
read_locks(struct survey *survey)
{
	struct multicall reads = {.start = start_read, .finish = finish_read, .context = survey};

	for (size_t i = 0; i < survey->tree.count; i++) {
		const struct snapshot_node *node = &survey->tree.nodes[i];

		if (node->stat.kind == SYNOD_LOCK)
			add_read(survey, node, STEP_CONTENDERS);
		if (held_keys_has(&survey->held_keys, node->path)) {
			add_read(survey, node, STEP_KEY_LOCK);
			add_read(survey, node, STEP_KEY);
		}
	}
	reads.count = survey->read_count;
	multicall_run(survey->cli->synod, &reads);
}

static void
print_survey(struct survey *survey)
{
	if (survey->cli->json)
		json_end(&survey->json, ']');
	else if (survey->count > 0)
		table_print(&survey->table, stdout, cli_bold(survey->cli), cli_plain(survey->cli));
	else if (!survey->cli->quiet)
		puts("no locks");
}

int
command_locks(struct cli *cli)
{
	struct survey survey = {.cli = cli};
	struct synod_result *result = NULL;
	const char *path = cli->word_count ? cli->words[0] : "/";
	int code = cli_open(cli);
	int error;

	if (code)
		return code;
	survey.shows_clients = cli->options.given[OPTION_LONG] || isatty(STDOUT_FILENO);
	if (survey.shows_clients)
		table_init(&survey.table, long_columns,
		           sizeof long_columns / sizeof long_columns[0]);
	else
		table_init(&survey.table, columns, sizeof columns / sizeof columns[0]);
	survey.json = json_begin('[');
	error = synod_stat(cli->synod, path, NULL, &result);
	if (error)
		survey.code = cli_fail(cli, path, error, result);
	else
		walk(&survey, path, &result->node);
	if (survey.code == 0)
		read_locks(&survey);
	if (survey.code == 0)
		print_survey(&survey);
	free(survey.reads);
	snapshot_fini(&survey.tree);
	snapshot_fini(&survey.metadata);
	held_keys_fini(&survey.held_keys);
	json_fini(&survey.json);
	synod_result_free(result);
	table_fini(&survey.table);
	return survey.code;
}
