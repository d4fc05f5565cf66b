/* Encodes nodes, changes, transaction results and locks. */
#include "client/json/node.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/json/client.h"
#include "shared/base/check.h"
#include "shared/base/utf8.h"
#include "shared/protocol/op.h"

void
json_base64(struct json_writer *json, const char *key, const void *data, size_t size)
{
	size_t encoded_size = ((size + 2) / 3 * 4) + 1;
	char *text;

	json_raw(json, key, slice_of("\""));
	text = (char *)buffer_reserve(&json->text, encoded_size);
	if (text == NULL)
		return;
	/* libsodium's encoder runs in constant time, which makes it several times slower. */
	EVP_EncodeBlock((unsigned char *)text, data, (int)size);
	text[encoded_size - 1] = '"'; /* replaces the terminating zero */
	json->text.size += encoded_size;
}

void
json_data(struct json_writer *json, const char *key, const void *data, size_t size)
{
	struct slice bytes = {data, size};
	char binary_key[64];

	if (data == NULL) {
		json_string(json, key, NULL);
	} else if (utf8_is_valid(bytes) &&
	           !(json->treats_nul_as_binary && memchr(data, 0, size) != NULL)) {
		json_string_slice(json, key, bytes);
	} else {
		snprintf(binary_key, sizeof binary_key, "%s_base64", key);
		json_base64(json, binary_key, data, size);
	}
}

const char *
node_kind_name(enum synod_node_kind kind)
{
	static const char *const names[] = {
		[SYNOD_PERSISTENT] = "persistent",
		[SYNOD_EPHEMERAL] = "ephemeral",
		[SYNOD_LEASED] = "leased",
		[SYNOD_CONTAINER] = "container",
		[SYNOD_TTL] = "ttl",
		[SYNOD_LOCK] = "lock",
		[SYNOD_CONTENDER] = "contender",
		[SYNOD_SERVICE] = "service",
		[SYNOD_SUSPECT] = "suspect",
	};

	return (size_t)kind < sizeof names / sizeof names[0] ? names[kind] : "?";
}

static void
write_kind(struct json_writer *json, const struct synod_stat *stat)
{
	json_string(json, "kind", node_kind_name(stat->kind));
	if (stat->kind == SYNOD_PERSISTENT && stat->mode != 0)
		json_bool(json, "implicit", true);
	if (stat->kind == SYNOD_TTL || stat->kind == SYNOD_SUSPECT)
		json_number(json, "ttl_ms", stat->ttl_ms);
	if (stat->kind == SYNOD_CONTENDER) {
		json_string(json, "mode", stat->mode == 2 ? "shared" : "exclusive");
		json_number(json, "token", stat->token);
	}
	if (stat->kind == SYNOD_LOCK)
		json_number(json, "holders_max", stat->mode);
	if (stat->kind == SYNOD_SERVICE)
		json_number(json, "brake_percent", stat->mode);
}

void
json_stat(struct json_writer *json, const struct synod_node *node)
{
	const struct synod_stat *stat = &node->stat;

	if (!node->has_stat)
		return;
	json_open(json, "stat", '{');
	json_number(json, "created", stat->created);
	json_number(json, "modified", stat->modified);
	json_number(json, "children_modified", stat->children_modified);
	json_number(json, "version", stat->version);
	json_number(json, "children_version", stat->children_version);
	json_number(json, "access_version", stat->access_version);
	json_number(json, "created_ms", stat->created_ms);
	json_number(json, "modified_ms", stat->modified_ms);
	json_number(json, "owner", stat->owner);
	json_bool(json, "has_data", stat->has_data);
	json_number(json, "data_size", stat->data_size);
	json_number(json, "children", stat->children);
	json_number(json, "sequence", stat->sequence);
	write_kind(json, stat);
	if (stat->acl_summary != 0)
		json_bool(json, "has_acl", true);
	if (node->owner != NULL) {
		json_open(json, "client", '{');
		json_client(json, node->owner);
		json_close(json, '}');
	}
	json_close(json, '}');
}

void
json_change(struct json_writer *json, const struct synod_change *change)
{
	static const char *const kinds[] = {"?", "created", "modified", "deleted", "granted"};
	size_t kind = (size_t)change->kind;

	json_number(json, "revision", change->revision);
	json_number(json, "ordinal", change->ordinal);
	json_string(json, "kind", kinds[kind < sizeof kinds / sizeof kinds[0] ? kind : 0]);
	json_string(json, "path", change->path);
	json_number(json, "version", change->version);
	json_number(json, "owner", change->owner);
	json_string(json, "cause", synod_cause_name(change->cause));
	if (change->previous_owner != 0)
		json_number(json, "previous_owner", change->previous_owner);
	if (change->data != NULL)
		json_data(json, "data", change->data, change->size);
}

void
json_child_names(struct json_writer *json, const char *key, const struct synod_result *result)
{
	json_open(json, key, '[');
	for (size_t i = 0; i < result->child_count; i++)
		json_string(json, NULL, result->children[i].path);
	json_close(json, ']');
}

void
json_operation_result(struct json_writer *json, const struct synod_operation *operation,
                      const struct synod_result *result)
{
	uint8_t form = op_row(operation->op)->result;
	bool has_new_path = result->node.path != NULL && operation->op == SYNOD_OP_CREATE;

	json_open(json, NULL, '{');
	json_string(json, "op", op_row(operation->op)->word);
	json_string(json, "path", has_new_path ? result->node.path : operation->path);
	if (form == RESULT_NODE)
		json_data(json, "data", result->node.data, result->node.size);
	if (form == RESULT_DELETED)
		json_number(json, "deleted", result->deleted);
	if (form == RESULT_CHILDREN)
		json_child_names(json, "children", result);
	json_stat(json, &result->node);
	json_close(json, '}');
}

bool
contender_holds(const struct synod_stat *contender)
{
	return contender->token != 0 || contender->kind == SYNOD_LEASED;
}

uint64_t
contender_granted_ms(const struct synod_stat *contender)
{
	if (contender->kind == SYNOD_LEASED || contender->token == contender->created)
		return contender->created_ms;
	return contender->token == contender->modified ? contender->modified_ms : 0;
}

const char *
contender_mode_name(const struct synod_stat *lock, const struct synod_stat *contender)
{
	if (contender->mode == 2)
		return "shared";
	return lock->mode > 1 && contender->kind != SYNOD_LEASED ? "semaphore" : "exclusive";
}

void
json_lock_begin(struct json_writer *json, const char *path, const struct synod_stat *lock)
{
	json_open(json, NULL, '{');
	json_string(json, "lock", path);
	json_number(json, "holders_max", lock->kind == SYNOD_LOCK ? lock->mode : 1);
	if (lock->kind == SYNOD_LOCK && lock->ttl_ms != 0)
		json_number(json, "delay_ms", lock->ttl_ms);
	json_open(json, "contenders", '[');
}

void
json_contender(struct json_writer *json, const struct synod_stat *lock,
               const struct synod_node *contender)
{
	json_open(json, NULL, '{');
	json_string(json, "contender", contender->path);
	json_bool(json, "holds", contender_holds(&contender->stat));
	json_string(json, "mode", contender_mode_name(lock, &contender->stat));
	json_number(json, "token", contender->stat.token);
	json_number(json, "session", contender->stat.owner);
	json_number(json, "created_ms", contender->stat.created_ms);
	if (contender_granted_ms(&contender->stat) != 0)
		json_number(json, "granted_ms", contender_granted_ms(&contender->stat));
	else
		json_string(json, "granted_ms", NULL);
	json_client(json, contender->owner);
	json_data(json, "value", contender->data, contender->size);
	json_close(json, '}');
}

static int
compare_numbers(const void *left, const void *right)
{
	const char *a = ((const struct synod_node *)left)->path;
	const char *b = ((const struct synod_node *)right)->path;

	return strlen(a) != strlen(b) ? (int)strlen(a) - (int)strlen(b) : strcmp(a, b);
}

struct synod_result
contenders_in_order(const struct synod_result *listing)
{
	struct synod_node *children = check_calloc(listing->child_count + 1, sizeof *children);
	struct synod_result ordered = *listing;

	for (size_t i = 0; i < listing->child_count; i++)
		children[i] = listing->children[i];
	qsort(children, listing->child_count, sizeof *children, compare_numbers);
	ordered.children = children;
	return ordered;
}

void
json_lock_end(struct json_writer *json, const struct synod_stat *lock,
              const struct synod_result *contenders)
{
	for (size_t i = 0; i < contenders->child_count; i++)
		json_contender(json, lock, &contenders->children[i]);
	json_close(json, ']');
	json_close(json, '}');
}
