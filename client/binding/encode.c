/* Results, nodes and changes in the flat encoding. */
#include "client/binding/encode.h"

#include <string.h>

#define ABSENT UINT32_MAX

void
binding_put_bool(struct buffer *out, bool value)
{
	uint8_t byte = value;

	buffer_append(out, &byte, sizeof byte);
}

void
binding_put_u32(struct buffer *out, uint32_t value)
{
	buffer_append(out, &value, sizeof value);
}

void
binding_put_u64(struct buffer *out, uint64_t value)
{
	buffer_append(out, &value, sizeof value);
}

void
binding_put_bytes(struct buffer *out, const void *bytes, size_t size)
{
	binding_put_u32(out, bytes != NULL ? (uint32_t)size : ABSENT);
	if (bytes != NULL)
		buffer_append(out, bytes, size);
}

void
binding_put_text(struct buffer *out, const char *text)
{
	binding_put_bytes(out, text, text != NULL ? strlen(text) : 0);
}

static void
put_stat(struct buffer *out, const struct synod_stat *stat)
{
	const uint64_t first[] = {stat->created,    stat->modified,         stat->children_modified,
	                          stat->version,    stat->children_version, stat->access_version,
	                          stat->created_ms, stat->modified_ms,      stat->owner,
	                          stat->data_size,  stat->children,         stat->sequence};
	const uint64_t second[] = {stat->kind, stat->ttl_ms, stat->token, stat->mode,
	                           stat->acl_summary};

	buffer_append(out, first, sizeof first);
	binding_put_bool(out, stat->has_data);
	buffer_append(out, second, sizeof second);
}

void
binding_put_owner(struct buffer *out, const struct synod_owner *owner)
{
	binding_put_u64(out, owner->id);
	binding_put_u64(out, owner->timeout_ms);
	binding_put_u64(out, owner->remaining_ms);
	binding_put_bool(out, owner->is_lease);
	binding_put_bool(out, owner->has_remaining);
	binding_put_u64(out, owner->opened_ms);
	binding_put_text(out, owner->user);
	binding_put_text(out, owner->address);
	binding_put_text(out, owner->client_name);
}

void
binding_put_node(struct buffer *out, const struct synod_node *node)
{
	size_t path_size = node->path != NULL ? strlen(node->path) : 0;
	uint8_t parts = !node->has_stat ? 0 : node->owner == NULL ? 1 : 2;

	binding_put_u32(out, node->path != NULL ? (uint32_t)path_size : ABSENT);
	binding_put_u32(out, node->data != NULL ? (uint32_t)node->size : ABSENT);
	buffer_append(out, &parts, sizeof parts);
	if (node->has_stat)
		put_stat(out, &node->stat);
	if (node->path != NULL)
		buffer_append(out, node->path, path_size);
	if (node->data != NULL)
		buffer_append(out, node->data, node->size);
	if (parts == 2)
		binding_put_owner(out, node->owner);
}

void
binding_put_change(struct buffer *out, const struct synod_change *change)
{
	const uint64_t numbers[] = {change->revision,       change->ordinal,    change->kind,
	                            change->version,        change->owner,      change->cause,
	                            change->previous_owner, change->acl_summary};

	buffer_append(out, numbers, sizeof numbers);
	binding_put_text(out, change->path);
	binding_put_bytes(out, change->data, change->size);
}

static void
put_quota(struct buffer *out, const struct synod_quota *quota)
{
	const uint64_t numbers[] = {quota->nodes, quota->nodes_max, quota->bytes, quota->bytes_max,
	                            quota->soft_percent};

	binding_put_text(out, quota->path);
	buffer_append(out, numbers, sizeof numbers);
	binding_put_bool(out, quota->is_counting);
}

static void
put_acl(struct buffer *out, const struct synod_acl *acl)
{
	size_t count = acl != NULL ? acl->count : 0;

	binding_put_u32(out, (uint32_t)count);
	for (size_t i = 0; i < count; i++) {
		binding_put_u32(out, acl->entries[i].permissions);
		binding_put_text(out, acl->entries[i].scheme);
		binding_put_text(out, acl->entries[i].id);
	}
}

static void
put_lists(struct buffer *out, const struct synod_result *result)
{
	binding_put_u32(out, (uint32_t)result->child_count);
	for (size_t i = 0; i < result->child_count; i++)
		binding_put_node(out, &result->children[i]);
	binding_put_u32(out, (uint32_t)result->change_count);
	for (size_t i = 0; i < result->change_count; i++)
		binding_put_change(out, &result->changes[i]);
	binding_put_u32(out, (uint32_t)result->quota_count);
	for (size_t i = 0; i < result->quota_count; i++)
		put_quota(out, &result->quotas[i]);
	put_acl(out, result->acl);
}

void
binding_put_result(struct buffer *out, const struct synod_result *result)
{
	const uint64_t numbers[] = {result->revision,   result->stale_ms, result->oldest_revision,
	                            result->deleted,    result->id,       result->ttl_ms,
	                            result->token,      result->ahead,    result->permissions,
	                            result->descendants};

	buffer_append(out, numbers, sizeof numbers);
	binding_put_u32(out, (uint32_t)result->failed_index);
	binding_put_bool(out, result->more);
	binding_put_bool(out, result->then_taken);
	binding_put_bool(out, result->has_previous);
	binding_put_node(out, &result->node);
	if (result->has_previous)
		binding_put_node(out, &result->previous);
	put_lists(out, result);
	binding_put_u32(out, (uint32_t)result->result_count);
	for (size_t i = 0; i < result->result_count; i++) {
		binding_put_u32(out, (uint32_t)result->results[i].error);
		binding_put_text(out, result->results[i].message);
		binding_put_result(out, &result->results[i]);
	}
}

static void
put_version(struct buffer *out, const struct synod_stored_version *version)
{
	const uint64_t numbers[] = {version->revision, version->kind,    version->version,
	                            version->previous, version->time_ms, version->is_gone};

	buffer_append(out, numbers, sizeof numbers);
	binding_put_text(out, version->path);
	binding_put_text(out, version->user);
	binding_put_text(out, version->client_name);
	binding_put_text(out, version->address);
	binding_put_bytes(out, version->data, version->size);
}

static void
put_old_node(struct buffer *out, const struct synod_old_node *node)
{
	const uint64_t numbers[] = {node->state, node->created, node->modified, node->version,
	                            node->modified_ms};

	buffer_append(out, numbers, sizeof numbers);
	binding_put_text(out, node->path);
	binding_put_bytes(out, node->data, node->size);
}

void
binding_put_past(struct buffer *out, const struct synod_result *result)
{
	const struct synod_past *past = result->past;

	if (past == NULL)
		return;
	binding_put_u64(out, result->revision);
	binding_put_u64(out, result->oldest_revision);
	binding_put_u64(out, past->revision);
	binding_put_u64(out, past->is_partial);
	binding_put_text(out, past->next);
	binding_put_u32(out, (uint32_t)past->version_count);
	for (size_t i = 0; i < past->version_count; i++)
		put_version(out, &past->versions[i]);
	binding_put_u32(out, (uint32_t)past->node_count);
	for (size_t i = 0; i < past->node_count; i++)
		put_old_node(out, &past->nodes[i]);
}
