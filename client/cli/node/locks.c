/* The command locks: who holds, and who waits. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/node/holders.h"
#include "client/cli/util/escape.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/show.h"
#include "client/cli/util/show_client.h"

#define VALUE_WIDTH 40

struct survey {
	struct cli *cli;
	struct table table;
	struct json_writer json; /* printed only if the whole walk succeeds */
	struct held_keys held_keys;
	uint64_t count;
	bool shows_clients;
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

static int
find_held_keys(struct survey *survey, const char *metadata)
{
	const struct synod_read_options options = {.with_stat = true};
	struct synod_result *result = NULL;
	int error = synod_list(survey->cli->synod, metadata, &options, &result);
	int code = error && !consul_lock_is_absent(error)
	                   ? cli_fail(survey->cli, metadata, error, result)
	                   : 0;

	for (size_t i = 0; !error && code == 0 && i < result->child_count; i++) {
		char *below;

		if (!held_keys_visit(&survey->held_keys, metadata, &result->children[i]))
			continue;
		below = must_format("%s/%s", metadata, result->children[i].path);
		code = find_held_keys(survey, below);
		free(below);
	}
	synod_result_free(result);
	return code;
}

static void
read_delay(struct survey *survey, const char *path, struct synod_stat *lock)
{
	struct synod_result *result = NULL;
	struct kv_text delay;

	consul_delay_path(path, &delay);
	if (synod_stat(survey->cli->synod, delay.bytes, NULL, &result) == SYNOD_OK)
		consul_delay_apply(lock, result->node.stat.ttl_ms);
	synod_result_free(result);
}

/* Add the node at PATH if it is a lock, or a key that is held or in a lock delay. */
static int
add_node(struct survey *survey, const char *path, const struct synod_stat *stat,
         const struct synod_result *contenders)
{
	bool has_holder = contenders->child_count > 0 && contenders->children[0].stat.token != 0;
	struct holders consul = {0};
	struct synod_stat lock = *stat;
	int code, error = SYNOD_OK;

	if (!has_holder && held_keys_has(&survey->held_keys, path))
		error = holders_read_consul(survey->cli->synod, path, 0, &consul);
	if (consul.count == 0 && consul.key != NULL && consul.key->error == SYNOD_OK)
		read_delay(survey, path, &lock);
	if (consul.count > 0 || lock.kind == SYNOD_LOCK)
		add_lock(survey, path, &lock, consul.count > 0 ? consul.nodes[0] : NULL,
		         contenders);
	code = error ? cli_fail(survey->cli, path, error, consul.failure) : 0;
	holders_fini(&consul);
	return code;
}

/* NODE at PATH, if it is a lock, and whatever locks are below it. */
static int
visit(struct survey *survey, const char *path, const struct synod_stat *stat, bool is_top)
{
	bool needs_owner = survey->shows_clients || survey->cli->json;
	struct synod_read_options options = {.with_stat = true,
	                                     .with_data = stat->kind == SYNOD_LOCK,
	                                     .with_owner = stat->kind == SYNOD_LOCK && needs_owner};
	struct synod_result *result = NULL;
	int code = 0;
	int error = synod_list(survey->cli->synod, path, &options, &result);

	if (error == SYNOD_DENIED && !is_top && (stat->acl_summary & SYNOD_ACL_READ) != 0) {
		cli_warn(path, "skipped: its ACL does not permit listing");
	} else if (error && error != SYNOD_NOT_FOUND) {
		code = cli_fail(survey->cli, path, error, result);
	} else if (!error && stat->kind == SYNOD_LOCK) {
		code = add_node(survey, path, stat, result);
	} else if (!error) {
		code = add_node(survey, path, stat, &no_contenders);
		for (size_t i = 0; i < result->child_count && code == 0; i++) {
			const struct synod_node *child = &result->children[i];
			char *below = must_format("%s/%s", strcmp(path, "/") == 0 ? "" : path,
			                          child->path);

			/* Rules can hide the number of children, and then this revision too. */
			if (child->stat.kind != SYNOD_LOCK && child->stat.children == 0 &&
			    child->stat.children_modified != 0)
				code = add_node(survey, below, &child->stat, &no_contenders);
			else if (strcmp(below, KV_METADATA_PATH) != 0)
				code = visit(survey, below, &child->stat, false);
			free(below);
		}
	}
	synod_result_free(result);
	return code;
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
	struct kv_text metadata;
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
	kv_metadata_of(slice_of(path), &metadata);
	error = synod_stat(cli->synod, path, NULL, &result);
	code = error ? cli_fail(cli, path, error, result) : find_held_keys(&survey, metadata.bytes);
	if (code == 0)
		code = visit(&survey, path, &result->node.stat, true);
	if (code == 0)
		print_survey(&survey);
	held_keys_fini(&survey.held_keys);
	json_fini(&survey.json);
	synod_result_free(result);
	table_fini(&survey.table);
	return code;
}
