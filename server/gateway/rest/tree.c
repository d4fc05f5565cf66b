/* /v1/tree and /v1/log: nodes, their data and their changes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/http/annex.h"
#include "server/gateway/http/internal.h"
#include "server/gateway/rest/etags.h"
#include "server/gateway/rest/once.h"
#include "server/gateway/rest/subtree.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/base/utf8.h"
#include "shared/protocol/path.h"

#define LIST_LIMIT 10000

const char *
tree_path(const struct exchange *exchange)
{
	return exchange->path[0] != '\0' ? exchange->path : "/";
}

void
answer_document(struct exchange *exchange, unsigned status, struct json_writer *document)
{
	buffer_append(&document->text, "\n", 1);
	exchange_answer_text(exchange, status, "application/json", &document->text);
}

/* A call was not taken, or has failed. */
static void
fail(struct exchange *exchange, int error, const char *message)
{
	const char *why = message;

	if (error == SYNOD_BAD_PATH && why == NULL)
		path_check(slice_of(tree_path(exchange)), &why);
	exchange_fail(exchange, error, why);
}

static bool
has_failed(struct exchange *exchange, const struct synod_result *result)
{
	if (result->error == SYNOD_OK)
		return false;
	fail(exchange, result->error, result->message);
	return true;
}

/* ---- reading ---- */

bool
tree_read_options(struct exchange *exchange, struct synod_read_options *options)
{
	const char *consistency = exchange_parameter(exchange, "consistency");

	if (!exchange_number(exchange, "min_revision", 0, &options->at_least))
		return false;
	if (consistency != NULL && strcmp(consistency, "local") == 0)
		options->consistency = SYNOD_LOCAL;
	else if (consistency != NULL && strcmp(consistency, "linearizable") != 0) {
		exchange_refuse(exchange, 400, "consistency is neither linearizable nor local",
		                "leave it out to see every write that was answered");
		return false;
	}
	if (!exchange_has(exchange, "min_revision"))
		return true;
	if (consistency != NULL) {
		exchange_refuse(exchange, 400, "min_revision and consistency exclude each other",
		                "min_revision alone is answered by any member that has it");
		return false;
	}
	options->consistency = SYNOD_AT_LEAST;
	return true;
}

/* The tag changes with the data, and no later node at the path has it again. */
static void
add_facts(struct exchange *exchange, const struct synod_result *result)
{
	const struct synod_stat *stat = &result->node.stat;
	char tag[40];

	snprintf(tag, sizeof tag, "\"%llu\"", (unsigned long long)stat->modified);
	exchange_field(exchange, "ETag", tag);
	exchange_field_number(exchange, "Synod-Revision", result->revision);
	exchange_field_number(exchange, "Synod-Version", stat->version);
	exchange_field_number(exchange, "Synod-Modified", stat->modified);
	exchange_field_number(exchange, "Synod-Children", stat->children);
	exchange_field(exchange, "Cache-Control", "no-cache");
}

/* Evaluate If-Match and If-None-Match for a read of something that exists and was MODIFIED then (0:
 * it has no entity tag), in the order of RFC 9110, 13.2.2.  False: the exchange was answered. */
static bool
check_preconditions(struct exchange *exchange, uint64_t modified)
{
	struct etags match, none;

	etags_read_if_match(&exchange->head, &match);
	etags_read_if_none_match(&exchange->head, &none);
	if (match.is_present && !etags_match(&match, modified))
		exchange_fail(exchange, SYNOD_CONFLICT, NULL);
	else if (etags_match(&none, modified))
		exchange_answer(exchange, 304, NULL, (struct slice){NULL, 0});
	else
		return true;
	return false;
}

static void
on_node(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	const struct synod_node *node = &result->node;
	struct slice data = {node->data, node->size};

	if (has_failed(exchange, result))
		return;
	add_facts(exchange, result);
	if (!check_preconditions(exchange, node->stat.modified))
		return;
	if (node->data == NULL)
		exchange_answer(exchange, 204, NULL, data);
	else
		exchange_answer(exchange, 200,
		                utf8_is_valid(data) ? "text/plain; charset=utf-8"
		                                    : "application/octet-stream",
		                data);
}

static void
on_stat(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer document = {0};

	if (has_failed(exchange, result) || !check_preconditions(exchange, 0))
		return;
	json_open(&document, NULL, '{');
	json_string(&document, "path", tree_path(exchange));
	json_number(&document, "revision", result->revision);
	json_stat(&document, &result->node);
	json_close(&document, '}');
	answer_document(exchange, 200, &document);
}

static void list(struct exchange *exchange);

static void
on_children(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	bool has_data = exchange_has(exchange, "data");
	struct json_writer document = {0};

	if (has_failed(exchange, result) || !check_preconditions(exchange, 0))
		return;
	if (annex_is_for(exchange, result->child_count)) {
		annex_send(exchange, list);
		return;
	}
	json_open(&document, NULL, '{');
	json_string(&document, "path", tree_path(exchange));
	json_number(&document, "revision", result->revision);
	json_open(&document, "children", '[');
	for (size_t i = 0; i < result->child_count; i++) {
		const struct synod_node *child = &result->children[i];

		json_open(&document, NULL, '{');
		json_string(&document, "name", child->path);
		if (has_data)
			json_data(&document, "data", child->data, child->size);
		json_stat(&document, child);
		json_close(&document, '}');
	}
	json_close(&document, ']');
	json_bool(&document, "more", result->more);
	json_close(&document, '}');
	answer_document(exchange, 200, &document);
}

/* Its parameters have been looked at. */
static void
list(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_read_options options = {
		.call = {.done = on_children, .context = exchange},
		.with_stat = exchange_has(exchange, "stat"),
		.with_data = exchange_has(exchange, "data"),
		.after = exchange_parameter(exchange, "after"),
	};
	int error = SYNOD_NO_MEMORY;

	if (!tree_read_options(exchange, &options) ||
	    !exchange_number(exchange, "limit", LIST_LIMIT, &options.limit))
		return;
	options.limit = annex_limit(exchange, options.limit);
	if (synod != NULL)
		error = synod_list(synod, tree_path(exchange), &options, NULL);
	if (error != SYNOD_OK)
		fail(exchange, error, NULL);
}

/* ---- a subtree, at one revision ---- */

struct subtree {
	struct exchange *exchange; /* NULL: nobody waits any more */
	struct subtree_reader *reader;
	struct json_writer document;
	uint64_t revision;
	bool has_data;
};

static void
end_subtree(struct subtree *subtree)
{
	subtree_close(subtree->reader);
	json_fini(&subtree->document);
	free(subtree);
}

static void
on_subtree_gone(struct exchange *exchange)
{
	end_subtree(exchange->work);
	exchange_free(exchange);
}

/* A state that begins anew makes what came before void. */
static void
on_state(void *context, struct synod_watch *watch, const struct synod_event *event)
{
	struct subtree *subtree = context;
	struct json_writer *document = &subtree->document;
	struct exchange *exchange = subtree->exchange;

	(void)watch;
	if (event->kind == SYNOD_EVENT_END) {
		end_subtree(subtree);
		fail(exchange, event->error, event->message);
		return;
	}
	if (event->kind != SYNOD_EVENT_STATE)
		return;
	if (annex_is_for(exchange, event->more ? UINT64_MAX : event->node_count)) {
		end_subtree(subtree);
		annex_send(exchange, tree_get);
		return;
	}
	if (event->revision != subtree->revision) {
		buffer_clear(&document->text);
		document->needs_comma = false;
		json_open(document, NULL, '{');
		json_number(document, "revision", event->revision);
		json_open(document, "nodes", '[');
		subtree->revision = event->revision;
	}
	for (size_t i = 0; i < event->node_count; i++) {
		const struct synod_node *node = &event->nodes[i];

		json_open(document, NULL, '{');
		json_string(document, "path", node->path);
		if (subtree->has_data)
			json_data(document, "data", node->data, node->size);
		json_stat(document, node);
		json_close(document, '}');
	}
	if (event->more)
		return;
	json_close(document, ']');
	json_close(document, '}');
	answer_document(exchange, 200, document);
	end_subtree(subtree);
}

/* The path exists, and the handle has seen every write that was answered: so will the watch.  Most
 * large subtrees are seen to be large before the state of one comes. */
static void
on_top(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct subtree *subtree;
	int error;

	if (has_failed(exchange, result) || !check_preconditions(exchange, 0))
		return;
	if (annex_is_for(exchange, annex_count(result))) {
		annex_send(exchange, tree_get);
		return;
	}
	subtree = check_calloc(1, sizeof *subtree);
	*subtree =
		(struct subtree){.exchange = exchange, .has_data = exchange_has(exchange, "data")};
	error = subtree_open(exchange, tree_path(exchange), subtree->has_data, on_state, subtree,
	                     &subtree->reader);
	if (error != SYNOD_OK) {
		free(subtree);
		fail(exchange, error, NULL);
		return;
	}
	exchange->work = subtree;
	exchange->on_gone = on_subtree_gone;
}

void
tree_get(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_read_options options = {.call = {.done = on_node, .context = exchange}};
	size_t size = strlen(exchange->path);
	bool is_folder = size > 0 && exchange->path[size - 1] == '/';
	int error;

	if (!tree_read_options(exchange, &options) ||
	    !exchange_number(exchange, "limit", LIST_LIMIT, &options.limit))
		return;
	if (is_folder)
		exchange->path[size - 1] = '\0';
	if (synod == NULL) {
		error = SYNOD_NO_MEMORY;
	} else if (exchange_has(exchange, "recurse")) {
		options.call.done = on_top;
		options.with_stat = true;
		options.limit = ANNEX_SMALL_MAX + 1;
		error = synod_list(synod, tree_path(exchange), &options, NULL);
	} else if (exchange_has(exchange, "list") || is_folder) {
		list(exchange);
		return;
	} else if (exchange_has(exchange, "stat")) {
		options.call.done = on_stat;
		error = synod_stat(synod, tree_path(exchange), &options, NULL);
	} else {
		error = synod_get(synod, tree_path(exchange), &options, NULL);
	}
	if (error != SYNOD_OK)
		fail(exchange, error, NULL);
}

static void
on_log(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer document = {0};

	if (has_failed(exchange, result))
		return;
	if (annex_is_for(exchange, result->change_count)) {
		annex_send(exchange, changes_get);
		return;
	}
	json_open(&document, NULL, '{');
	json_string(&document, "path", tree_path(exchange));
	json_number(&document, "revision", result->revision);
	json_number(&document, "oldest_revision", result->oldest_revision);
	if (result->message != NULL && result->message[0] != '\0')
		json_string(&document, "withheld", result->message);
	json_open(&document, "changes", '[');
	for (size_t i = 0; i < result->change_count; i++) {
		json_open(&document, NULL, '{');
		json_change(&document, &result->changes[i]);
		json_close(&document, '}');
	}
	json_close(&document, ']');
	json_bool(&document, "more", result->more);
	json_close(&document, '}');
	answer_document(exchange, 200, &document);
}

void
changes_get(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct synod_read_options options = {
		.call = {.done = on_log, .context = exchange},
		.recursive = exchange_has(exchange, "recurse"),
		.with_data = exchange_has(exchange, "data"),
	};
	int error = SYNOD_NO_MEMORY;

	if (!tree_read_options(exchange, &options) ||
	    !exchange_number(exchange, "from", 0, &options.from) ||
	    !exchange_number(exchange, "limit", LIST_LIMIT, &options.limit))
		return;
	options.limit = annex_limit(exchange, options.limit);
	if (synod != NULL)
		error = synod_log(synod, tree_path(exchange), &options, NULL);
	if (error != SYNOD_OK)
		fail(exchange, error, NULL);
}

/* ---- writing ---- */

#define CONDITIONS_ROOM (ETAGS_MAX + 3)
#define NO_REVISION     INT64_MAX /* at which no node was modified */

struct wish {
	struct synod_write_options options;
	struct synod_condition conditions[CONDITIONS_ROOM];
};

static void
add_condition(struct wish *wish, enum synod_condition_kind kind, uint64_t number)
{
	wish->conditions[wish->options.condition_count++] =
		(struct synod_condition){.kind = kind, .number = number};
}

static void
on_looked_up(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;

	if (result->error != SYNOD_NOT_FOUND && has_failed(exchange, result))
		return;
	exchange->is_looked_up = true;
	exchange->modified = result->error == SYNOD_OK ? result->node.stat.modified : 0;
	synod_trace_use(exchange->trace.text);
	if (exchange->head.method == METHOD_PUT)
		tree_put(exchange);
	else if (exchange->head.method == METHOD_POST)
		tree_post(exchange);
	else
		tree_delete(exchange);
	synod_trace_use(NULL);
}

/* The conditions of a write cannot say "or".  So find out which alternative holds, and start the
 * route again: the write then depends on that one. */
static void
look_up(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	const struct synod_read_options options = {
		.call = {.done = on_looked_up, .context = exchange}};
	int error = synod != NULL ? synod_stat(synod, tree_path(exchange), &options, NULL)
	                          : SYNOD_NO_MEMORY;

	if (error != SYNOD_OK)
		fail(exchange, error, NULL);
}

static void
add_if_match(const struct exchange *exchange, struct wish *wish, const struct etags *match)
{
	if (match->is_any)
		add_condition(wish, SYNOD_IF_EXISTS, 1);
	else if (match->count == 1)
		add_condition(wish, SYNOD_IF_MODIFIED, match->revisions[0]);
	else if (match->is_present)
		add_condition(wish, SYNOD_IF_MODIFIED,
		              etags_match(match, exchange->modified) ? exchange->modified
		                                                     : NO_REVISION);
}

static void
add_if_none_match(const struct exchange *exchange, struct wish *wish, const struct etags *none)
{
	if (none->is_any || (none->count > 0 && exchange->modified == 0)) {
		add_condition(wish, SYNOD_IF_EXISTS, 0);
		return;
	}
	for (unsigned i = 0; i < none->count; i++) {
		add_condition(wish, SYNOD_IF_MODIFIED, none->revisions[i]);
		wish->conditions[wish->options.condition_count - 1].relation = SYNOD_NOT_EQUAL;
	}
}

static bool
is_well_formed(struct exchange *exchange, const char *name, const char *fault)
{
	char why[120];

	if (fault == NULL)
		return true;
	snprintf(why, sizeof why, "%s %s", name, fault);
	exchange_refuse(exchange, 400, why,
	                "send the ETag of an earlier answer with its quotes, or *");
	return false;
}

/* False: the exchange was answered, or its route will be called again. */
static bool
read_preconditions(struct exchange *exchange, struct wish *wish)
{
	struct etags match, none;

	if (!is_well_formed(exchange, "If-Match", etags_read_if_match(&exchange->head, &match)) ||
	    !is_well_formed(exchange, "If-None-Match",
	                    etags_read_if_none_match(&exchange->head, &none)))
		return false;
	if (match.is_present && none.is_any) {
		exchange_refuse(exchange, 400, "If-Match and If-None-Match exclude each other",
		                "the node cannot be there and be missing");
		return false;
	}
	if ((match.count > 1 || none.count > 0) && !exchange->is_looked_up) {
		look_up(exchange);
		return false;
	}
	add_if_match(exchange, wish, &match);
	add_if_none_match(exchange, wish, &none);
	return true;
}

/* What all writes may depend on.  False: the caller has nothing more to do. */
static bool
read_conditions(struct exchange *exchange, struct wish *wish)
{
	uint64_t version;

	wish->options.conditions = wish->conditions;
	if (!read_preconditions(exchange, wish))
		return false;
	if (!exchange_number(exchange, "if_version", 0, &version) ||
	    !exchange_number(exchange, "token", 0, &wish->options.guard.token))
		return false;
	if (exchange_has(exchange, "if_version"))
		add_condition(wish, SYNOD_IF_VERSION, version);
	wish->options.guard.lock = exchange_parameter(exchange, "lock");
	if (exchange_has(exchange, "lock") == exchange_has(exchange, "token"))
		return true;
	exchange_refuse(exchange, 400, "lock and token belong together",
	                "name the lock that is held, and the token that it was granted with");
	return false;
}

/* How long a node that is made lives. */
static bool
read_life(struct exchange *exchange, struct wish *wish)
{
	wish->options.make_parents = exchange_has(exchange, "parents");
	if (exchange_has(exchange, "container"))
		wish->options.kind = SYNOD_CONTAINER;
	if (!exchange_number(exchange, "lease", 0, &wish->options.lease))
		return false;
	if (exchange_has(exchange, "lease"))
		wish->options.kind = SYNOD_LEASED;
	if (exchange_has(exchange, "ttl"))
		wish->options.kind = SYNOD_TTL;
	if (exchange_has(exchange, "container") + exchange_has(exchange, "lease") +
	            exchange_has(exchange, "ttl") >
	    1) {
		exchange_refuse(exchange, 400, "container, lease and ttl exclude each other",
		                "each says when the node goes by itself");
		return false;
	}
	if (!exchange_has(exchange, "ttl") ||
	    exchange_seconds(exchange, "ttl", &wish->options.ttl_ms))
		return true;
	exchange_refuse(exchange, 400, "ttl is no number of seconds",
	                "as in ?ttl=30: the node goes when it is not written for so long");
	return false;
}

static void
answer_path(struct exchange *exchange, unsigned status, const char *path,
            const struct synod_result *result, bool has_version)
{
	struct json_writer document = {0};

	exchange_field_number(exchange, "Synod-Revision", result->revision);
	json_open(&document, NULL, '{');
	json_string(&document, "path", path);
	json_number(&document, "revision", result->revision);
	if (has_version)
		json_number(&document, "version", result->node.stat.version);
	json_close(&document, '}');
	answer_document(exchange, status, &document);
}

static void
on_put(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	char tag[40];

	if (has_failed(exchange, result))
		return;
	snprintf(tag, sizeof tag, "\"%llu\"", (unsigned long long)result->revision);
	exchange_field(exchange, "ETag", tag);
	answer_path(exchange, result->node.stat.version == 0 ? 201 : 200, tree_path(exchange),
	            result, true);
}

void
tree_put(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct wish wish = {.options.call = {.done = on_put, .context = exchange}};
	int error = SYNOD_NO_MEMORY;

	if (!read_conditions(exchange, &wish) || !read_life(exchange, &wish))
		return;
	if (synod != NULL)
		error = synod_put(synod, tree_path(exchange),
		                  exchange->body.size > 0 ? (const void *)exchange->body.bytes : "",
		                  exchange->body.size, &wish.options, NULL);
	if (error != SYNOD_OK)
		fail(exchange, error, NULL);
}

/* The address of the new node, with what a path may hold and an address may not. */
static void
add_location(struct exchange *exchange, const char *path)
{
	struct buffer text = BUFFER_EMPTY;

	buffer_append(&text, "/v1/tree", 8);
	for (const char *c = path; *c != '\0'; c++) {
		char escape[4];

		if (strchr("/-._~", *c) != NULL || (*c >= '0' && *c <= '9') ||
		    ((*c | 0x20) >= 'a' && (*c | 0x20) <= 'z' && (*c & 0x80) == 0)) {
			buffer_append(&text, c, 1);
			continue;
		}
		snprintf(escape, sizeof escape, "%%%02X", (uint8_t)*c);
		buffer_append(&text, escape, 3);
	}
	buffer_append(&text, "", 1);
	CHECK(!text.failed);
	exchange_field(exchange, "Location", (const char *)text.bytes);
	buffer_fini(&text);
}

static void
answer_created(struct exchange *exchange, const char *path, uint64_t revision)
{
	struct synod_result result = {.revision = revision};

	add_location(exchange, path);
	answer_path(exchange, 201, path, &result, false);
}

static void
on_created(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;

	if (!has_failed(exchange, result))
		answer_created(exchange, result->node.path, result->revision);
}

void
tree_post(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct wish wish = {
		.options = {.call = {.done = on_created, .context = exchange}, .sequential = true}};
	struct slice key = exchange_header(exchange, "Idempotency-Key");
	int error = SYNOD_NO_MEMORY;

	if (!read_conditions(exchange, &wish) || !read_life(exchange, &wish))
		return;
	if (key.size > 0) {
		once_create(exchange, key, &wish.options, answer_created);
		return;
	}
	if (synod != NULL)
		error = synod_create(synod, tree_path(exchange),
		                     exchange->body.size > 0 ? (const void *)exchange->body.bytes
		                                             : "",
		                     exchange->body.size, &wish.options, NULL);
	if (error != SYNOD_OK)
		fail(exchange, error, NULL);
}

static void
on_deleted(void *context, const struct synod_result *result)
{
	struct exchange *exchange = context;
	struct json_writer document = {0};

	if (has_failed(exchange, result))
		return;
	json_open(&document, NULL, '{');
	json_string(&document, "path", tree_path(exchange));
	json_number(&document, "revision", result->revision);
	json_number(&document, "deleted", result->deleted);
	json_close(&document, '}');
	answer_document(exchange, 200, &document);
}

void
tree_delete(struct exchange *exchange)
{
	struct synod *synod = gate_synod(&exchange->door->gate);
	struct wish wish = {.options = {.call = {.done = on_deleted, .context = exchange},
	                                .recursive = exchange_has(exchange, "recurse")}};
	int error = SYNOD_NO_MEMORY;

	if (!read_conditions(exchange, &wish))
		return;
	if (synod != NULL)
		error = synod_delete(synod, tree_path(exchange), &wish.options, NULL);
	if (error != SYNOD_OK)
		fail(exchange, error, NULL);
}
