/*
 * /v1/kv with ?recurse or ?keys: all keys that begin with a text.
 *
 * "app/con" means /app/config with everything below it, and /app/context, too.  Most
 * prefixes mean one node and what is below it: a look at the names tells, and then nothing
 * else is read.  The index is that of the look: whoever waits from there on misses nothing.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/consul/entry.h"
#include "server/gateway/http/annex.h"
#include "server/gateway/rest/subtree.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/protocol.h"

/* A state that is read, node by node. */
struct sight {
	struct search *search;
	struct subtree_reader *reader;
	uint64_t revision;
	bool is_whole;
};

struct row {
	struct entry entry;
	char *key;
};

struct search {
	struct exchange *exchange;
	const char *prefix;
	size_t folder; /* so much of it names a node, without the slash behind it */
	uint64_t revision;
	size_t size; /* of what the rows were made of */
	int error;
	struct sight keys, side;
	struct row *rows, *marks; /* keys; what else is known of some */
	size_t row_count, mark_count;
};

/* ---- rows ---- */

static struct row *
add_row(struct row **rows, size_t *count, const char *key, size_t size)
{
	struct row *row;

	if ((*count & (*count - 1)) == 0) /* a power of two: full */
		*rows = check_realloc(*rows, (*count > 0 ? *count * 2 : 1) * sizeof **rows);
	row = &(*rows)[(*count)++];
	*row = (struct row){.key = check_malloc(size + 1)};
	memcpy(row->key, key, size);
	row->key[size] = '\0';
	row->entry.key = row->key;
	return row;
}

static void
free_rows(struct row *rows, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		free(rows[i].key);
		free(rows[i].entry.value);
	}
	free(rows);
}

static int
compare_rows(const void *left, const void *right)
{
	return strcmp(((const struct row *)left)->key, ((const struct row *)right)->key);
}

static void
end_search(struct search *search)
{
	subtree_close(search->keys.reader);
	subtree_close(search->side.reader);
	free_rows(search->rows, search->row_count);
	free_rows(search->marks, search->mark_count);
	consul_release(search->exchange->door, search->size);
	search->exchange->work = NULL;
	search->exchange->on_gone = NULL;
	free(search);
}

/* Others who asked the same go on waiting. */
static void
on_gone(struct exchange *exchange)
{
	if (exchange->alike != NULL && !atomic_load(&exchange->door->gate.is_closing)) {
		exchange->on_gone = on_gone;
		return;
	}
	end_search(exchange->work);
	exchange_fail(exchange, SYNOD_CLOSED, NULL);
}

static void
fail(struct search *search, int error, const char *why)
{
	struct exchange *exchange = search->exchange;

	end_search(search);
	exchange_fail(exchange, error, why);
}

/* ---- answers ---- */

/* Keys up to the first separator behind the prefix, each once. */
static void
add_names(struct json_writer *document, const struct search *search)
{
	const char *separator = exchange_parameter(search->exchange, "separator");
	const char *before = "";
	size_t before_size = 0, prefix_size = strlen(search->prefix);

	for (size_t i = 0; i < search->row_count; i++) {
		char *key = search->rows[i].key;
		const char *end = separator != NULL && separator[0] != '\0'
		                          ? strstr(key + prefix_size, separator)
		                          : NULL;
		size_t size = end != NULL ? (size_t)(end - key) + strlen(separator) : strlen(key);

		if (size == before_size && memcmp(before, key, size) == 0)
			continue;
		key[size] = '\0';
		json_string(document, NULL, key);
		before = key;
		before_size = size;
	}
}

/* Both are sorted. */
static void
add_marks(struct search *search)
{
	size_t at = 0;

	for (size_t i = 0; i < search->mark_count; i++) {
		const struct entry *mark = &search->marks[i].entry;
		struct entry *entry;

		while (at < search->row_count && strcmp(search->rows[at].key, mark->key) < 0)
			at++;
		if (at == search->row_count)
			return;
		entry = &search->rows[at].entry;
		if (strcmp(entry->key, mark->key) != 0)
			continue;
		entry->flags += mark->flags;
		entry->locks += mark->locks;
		entry->session += mark->session;
	}
}

static void
answer(struct search *search)
{
	struct exchange *exchange = search->exchange;
	bool has_names = exchange_has(exchange, "keys");
	uint64_t revision = search->revision;
	struct json_writer document = {0};
	bool is_empty = search->row_count == 0;

	if (!is_empty)
		qsort(search->rows, search->row_count, sizeof *search->rows, compare_rows);
	if (search->mark_count > 0)
		qsort(search->marks, search->mark_count, sizeof *search->marks, compare_rows);
	json_open(&document, NULL, '[');
	if (has_names)
		add_names(&document, search);
	else
		add_marks(search);
	for (size_t i = 0; !has_names && i < search->row_count; i++)
		consul_add_entry(&document, NULL, &search->rows[i].entry);
	json_close(&document, ']');
	end_search(search);
	if (!is_empty) {
		consul_answer(exchange, revision, &document);
		return;
	}
	json_fini(&document);
	consul_answer_missing(exchange, revision);
}

/* ---- nodes ---- */

static bool
is_meant(const struct search *search, const char *key)
{
	return strncmp(key, search->prefix, strlen(search->prefix)) == 0 &&
	       !consul_key_is_hidden(key);
}

static void
take_key(struct search *search, const struct synod_node *node, const char *key, size_t size)
{
	struct row *row = add_row(&search->rows, &search->row_count, key, size);

	if (node->data != NULL)
		row->entry.value = consul_base64(node->data, node->size);
	row->entry.created = node->stat.created;
	row->entry.modified = node->stat.modified;
}

/* KEYS_PLACE/a/b/!flags, .../!lock, .../!lock/h0000000001, .../!folder and what is below that. */
static void
take_mark(struct search *search, const struct synod_node *node)
{
	const char *key = node->path + sizeof KEYS_PLACE;
	const char *mark = strstr(key, "/!");
	size_t size = mark != NULL ? (size_t)(mark - key) : 0;
	struct row *row;

	if (mark == NULL)
		return;
	if (strncmp(mark, "/!folder", 8) == 0) {
		size += 1;
		mark += 8;
		if (mark[0] == '\0' && node->stat.has_data && size >= strlen(search->prefix))
			take_key(search, node, key, size);
	}
	if (mark[0] == '\0')
		return;
	row = add_row(&search->marks, &search->mark_count, key, size);
	if (strcmp(mark, "/!flags") == 0 && node->data != NULL)
		row->entry.flags = strtoull(node->data, NULL, 10);
	else if (strcmp(mark, "/!lock") == 0)
		row->entry.locks = node->stat.sequence;
	else if (strncmp(mark, "/!lock/", 7) == 0)
		row->entry.session = node->stat.owner;
}

static void
take_node(struct sight *sight, const struct synod_node *node)
{
	struct search *search = sight->search;

	if (!consul_gather(search->exchange->door, &search->size, strlen(node->path) + node->size))
		search->error = SYNOD_BUSY;
	if (sight == &search->side) {
		if (strlen(node->path) > sizeof KEYS_PLACE &&
		    is_meant(search, node->path + sizeof KEYS_PLACE))
			take_mark(search, node);
	} else if (node->stat.has_data && is_meant(search, node->path + 1)) {
		take_key(search, node, node->path + 1, strlen(node->path + 1));
	}
}

static void
on_event(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct sight *sight = context;
	struct search *search = sight->search;
	struct exchange *exchange = search->exchange;

	(void)watch;
	if (event->kind == SYNOD_EVENT_END) {
		fail(search, event->error, event->message);
		return;
	}
	if (event->kind != SYNOD_EVENT_STATE || sight->is_whole)
		return;
	if (annex_is_for(exchange, event->more ? UINT64_MAX : event->node_count)) {
		end_search(search);
		annex_send(exchange, consul_prefix_get);
		return;
	}
	/* A state that begins anew would make a part of the rows void. */
	if (sight->revision != 0 && event->revision != sight->revision) {
		fail(search, SYNOD_RETRY, NULL);
		return;
	}
	sight->revision = event->revision;
	for (size_t i = 0; i < event->node_count; i++)
		take_node(sight, &event->nodes[i]);
	sight->is_whole = !event->more;
	if (search->error != SYNOD_OK)
		fail(search, search->error, NULL);
	else if (search->keys.is_whole && search->side.is_whole)
		answer(search);
}

static int
look_at(struct search *search, struct sight *sight, const char *place, size_t size)
{
	bool with_data = sight == &search->side || !exchange_has(search->exchange, "keys");
	char path[PLACE_SIZE];

	sight->search = search;
	snprintf(path, sizeof path, "%s%s%.*s", place, size > 0 || place[0] == '\0' ? "/" : "",
	         (int)size, search->prefix);
	return subtree_open(search->exchange, path, with_data, on_event, sight, &sight->reader);
}

/* Is NAME, of all names that begin so, the only one?  They follow each other, the shortest first.
 */
static bool
is_alone(const struct synod_result *result, const char *name)
{
	if (name[0] == '\0' || result->child_count == 0 ||
	    strcmp(result->children[0].path, name) != 0)
		return false;
	return result->child_count == 1 ||
	       strncmp(result->children[1].path, name, strlen(name)) != 0;
}

/* Those that begin with NAME, and their children. */
static uint64_t
count_meant(const struct synod_result *result, const char *name)
{
	uint64_t count = 0;

	for (size_t i = 0; i < result->child_count; i++)
		if (strncmp(result->children[i].path, name, strlen(name)) == 0)
			count += 1 + result->children[i].stat.children;
	return count;
}

/* Does no name begin so?  They are in order.  Where this user may not see some, it is not said when
 * they changed, and below those there can be others that he may see. */
static bool
is_in_vain(const struct synod_result *result, const char *name)
{
	if (result->node.stat.children_modified == 0 || count_meant(result, name) > 0)
		return false;
	return !result->more || (result->child_count > 0 &&
	                         strcmp(result->children[result->child_count - 1].path, name) > 0);
}

static void on_names(void *context, const struct synod_result *result);

/* The user may not list the parent, so the prefix means just the node of that name. */
static void
narrow_search(struct search *search)
{
	struct synod_read_options options = consul_reading(search->exchange, on_names, search);
	char path[PLACE_SIZE];
	int error;

	search->folder = strlen(search->prefix);
	options.limit = ANNEX_SMALL_MAX + 1;
	options.with_stat = true;
	snprintf(path, sizeof path, "/%s", search->prefix);
	error = synod_list(search->exchange->door->gate.synod, path, &options, NULL);
	if (error != SYNOD_OK)
		fail(search, error, NULL);
}

/* The names that are meant have been seen: one node, or several, or none. */
static void
on_names(void *context, const struct synod_result *result)
{
	struct search *search = context;
	struct exchange *exchange = search->exchange;
	const char *rest = search->prefix + search->folder;
	const char *name = rest + (search->folder > 0 && rest[0] != '\0');
	int error = SYNOD_OK;

	if (result->error == SYNOD_DENIED && name[0] != '\0') {
		narrow_search(search);
		return;
	}
	if (result->error != SYNOD_OK && result->error != SYNOD_NOT_FOUND) {
		fail(search, result->error, result->message);
		return;
	}
	if (annex_is_for(exchange, count_meant(result, name))) {
		free(search);
		annex_send(exchange, consul_prefix_get);
		return;
	}
	search->revision = result->revision;
	if (is_alone(result, name))
		search->folder = strlen(search->prefix);
	exchange->work = search;
	exchange->on_gone = on_gone;
	search->keys.is_whole = rest[0] != '\0' && is_in_vain(result, name);
	if (!search->keys.is_whole)
		error = look_at(search, &search->keys, "", search->folder);
	if (error == SYNOD_OK)
		error = look_at(search, &search->side, KEYS_PLACE, search->folder);
	if (error != SYNOD_OK)
		fail(search, error, NULL);
}

/* Listing begins behind a text that stands right before NAME: "app" is behind "ao~~~~".  False:
 * there is none that is so simple. */
static bool
text_before(const char *name, char *text, size_t room)
{
	size_t size = strlen(name);

	if (size == 0 || size + 5 > room || name[size - 1] <= '!' || name[size - 1] > '~')
		return false;
	memcpy(text, name, size - 1);
	text[size - 1] = (char)(name[size - 1] - 1);
	strcpy(text + size, "~~~~");
	return true;
}

/* Where the last slash of PREFIX is: 0 if there is none. */
static size_t
folder_of(const char *prefix)
{
	const char *slash = strrchr(prefix, '/');

	return slash != NULL ? (size_t)(slash - prefix) : 0;
}

/* The names that may be meant are asked for, as children of a path. */
static int
list_names(struct exchange *exchange, synod_done *done, void *context)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_read_options options = consul_reading(exchange, done, context);
	const char *prefix = consul_rest(exchange);
	size_t folder = folder_of(prefix);
	char path[PLACE_SIZE], before[PATH_COMPONENT_MAX + 8];

	if (strlen(prefix) > PATH_SIZE_MAX)
		return SYNOD_BAD_PATH;
	snprintf(path, sizeof path, "/%.*s", (int)folder, prefix);
	if (text_before(prefix + folder + (folder > 0), before, PATH_COMPONENT_MAX))
		options.after = before;
	options.limit = ANNEX_SMALL_MAX + 1;
	options.with_stat = true;
	return synod != NULL ? synod_list(synod, path, &options, NULL) : SYNOD_NO_MEMORY;
}

void
consul_prefix_get(struct exchange *exchange)
{
	struct search *search = check_calloc(1, sizeof *search);
	int error;

	search->exchange = exchange;
	search->prefix = consul_rest(exchange);
	search->folder = folder_of(search->prefix);
	error = list_names(exchange, on_names, search);
	if (error == SYNOD_OK)
		return;
	free(search);
	exchange_fail(exchange, error, NULL);
}

/* ---- deleting ---- */

/* Children of two nodes that begin with the same text go, so many at a time. */
struct removal {
	struct exchange *exchange;
	bool is_at_side;    /* the keys are gone; now what else was known of them */
	bool is_last_batch; /* of this place */
	uint64_t revision;  /* at which some were deleted there; 0: none */
};

static void list_doomed(struct removal *removal);
static void next_place(struct removal *removal);

static void
on_removed(void *context, const struct synod_result *result)
{
	struct removal *removal = context;

	if (result->error == SYNOD_OK)
		removal->revision = result->revision;
	/* NOT_FOUND: somebody else has deleted some of them. */
	if (result->error == SYNOD_OK || result->error == SYNOD_NOT_FOUND) {
		if (removal->is_last_batch)
			next_place(removal);
		else
			list_doomed(removal);
		return;
	}
	exchange_fail(removal->exchange, result->error, result->message);
	free(removal);
}

static bool
is_doomed(const struct removal *removal, const char *name)
{
	const char *prefix = consul_rest(removal->exchange);
	size_t folder = folder_of(prefix);
	const char *begin = prefix + folder + (folder > 0);

	if (strncmp(name, begin, strlen(begin)) != 0)
		return false;
	if (!removal->is_at_side)
		return folder > 0 || !consul_key_is_hidden(name);
	/* "a/" is not "a", whose marks stand there, too. */
	return name[0] != '!' || strcmp(name, "!folder") == 0;
}

static void
doomed_folder(const struct removal *removal, char path[PLACE_SIZE])
{
	const char *prefix = consul_rest(removal->exchange);
	size_t folder = folder_of(prefix);

	snprintf(path, PLACE_SIZE, "%s%s%.*s", removal->is_at_side ? KEYS_PLACE : "",
	         folder > 0 || !removal->is_at_side ? "/" : "", (int)folder, prefix);
}

static void
next_place(struct removal *removal)
{
	char path[PLACE_SIZE];

	if (removal->revision != 0 && folder_of(consul_rest(removal->exchange)) > 0) {
		doomed_folder(removal, path);
		strcat(path, "/"); /* as one of its children */
		consul_tidy(removal->exchange->door, path, removal->revision);
	}
	if (!removal->is_at_side) {
		removal->is_at_side = true;
		removal->is_last_batch = false;
		removal->revision = 0;
		list_doomed(removal);
		return;
	}
	consul_answer_truth(removal->exchange, true);
	free(removal);
}

static void
remove_children(struct removal *removal, const struct synod_result *result)
{
	struct synod_write_options recursive = {.recursive = true};
	struct synod_write_options options = {.call = {.done = on_removed, .context = removal}};
	struct synod_operation operations[TXN_OPERATIONS_MAX];
	struct synod_transaction transaction = {.then_operations = operations};
	char(*paths)[PLACE_SIZE + PATH_COMPONENT_MAX] =
		check_malloc(sizeof *paths * TXN_OPERATIONS_MAX);
	char folder[PLACE_SIZE];
	size_t count = 0;
	int error = result->error == SYNOD_NOT_FOUND ? SYNOD_OK : result->error;

	doomed_folder(removal, folder);
	for (size_t i = 0; i < result->child_count && count < TXN_OPERATIONS_MAX; i++) {
		if (!is_doomed(removal, result->children[i].path))
			continue;
		snprintf(paths[count], sizeof *paths, "%s/%s", folder[1] != '\0' ? folder : "",
		         result->children[i].path);
		operations[count] = (struct synod_operation){
			.op = SYNOD_OP_DELETE, .path = paths[count], .write = &recursive};
		count++;
	}
	transaction.then_count = count;
	if (error == SYNOD_OK && count > 0)
		error = synod_txn(removal->exchange->door->gate.synod, &transaction, &options,
		                  NULL);
	free(paths);
	if (error != SYNOD_OK) {
		exchange_fail(removal->exchange, error,
		              error == result->error ? result->message : NULL);
		free(removal);
	} else if (count == 0) {
		next_place(removal);
	}
}

/* For a user who may not list the parent, the prefix means just the node of that name. */
static void
on_doomed(void *context, const struct synod_result *result)
{
	struct removal *removal = context;
	const char *prefix = consul_rest(removal->exchange);
	size_t folder = folder_of(prefix);
	struct synod_node only = {.path = prefix + folder + (folder > 0)};

	removal->is_last_batch = result->error == SYNOD_DENIED && only.path[0] != '\0';
	if (removal->is_last_batch)
		remove_children(removal,
		                &(struct synod_result){.children = &only, .child_count = 1});
	else
		remove_children(removal, result);
}

static void
list_doomed(struct removal *removal)
{
	struct synod *synod = gate_synod(&removal->exchange->door->gate);
	struct synod_read_options options = {.call = {.done = on_doomed, .context = removal}};
	const char *prefix = consul_rest(removal->exchange);
	size_t folder = folder_of(prefix);
	const char *begin = prefix + folder + (folder > 0);
	char path[PLACE_SIZE], before[PATH_COMPONENT_MAX + 8];
	int error = SYNOD_NO_MEMORY;

	doomed_folder(removal, path);
	/* Next come those that are meant, but for a few marks. */
	if (text_before(begin, before, PATH_COMPONENT_MAX))
		options.after = before;
	if (options.after != NULL || begin[0] == '\0')
		options.limit = TXN_OPERATIONS_MAX + 10;
	if (synod != NULL)
		error = synod_list(synod, path, &options, NULL);
	if (error == SYNOD_OK)
		return;
	exchange_fail(removal->exchange, error, NULL);
	free(removal);
}

void
consul_prefix_delete(struct exchange *exchange)
{
	const char *prefix = consul_rest(exchange);
	struct removal *removal;

	/* None is so long, and what is kept elsewhere is no key: there is nothing to delete. */
	if (strlen(prefix) > PATH_SIZE_MAX ||
	    (strchr(prefix, '/') != NULL && consul_key_is_hidden(prefix))) {
		consul_answer_truth(exchange, true);
		return;
	}
	removal = check_calloc(1, sizeof *removal);
	removal->exchange = exchange;
	list_doomed(removal);
}
