/* Writes JSON. */
#include "server/gateway/http/document.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include <sodium.h>

#include "shared/base/check.h"
#include "shared/base/utf8.h"

void
document_fini(struct document *document)
{
	buffer_fini(&document->text);
}

struct slice
document_slice(const struct document *document)
{
	CHECK(!document->text.failed);
	return buffer_slice(&document->text);
}

static void
append(struct document *document, const char *text)
{
	buffer_append(&document->text, text, strlen(text));
}

/* What stands between two quotes (RFC 8259, 7). */
static void
append_escaped(struct document *document, struct slice text)
{
	size_t begin = 0;

	for (size_t i = 0; i < text.size; i++) {
		uint8_t c = text.bytes[i];
		char escape[8];

		if (c >= ' ' && c != '"' && c != '\\' && c != 0x7f)
			continue;
		buffer_append(&document->text, text.bytes + begin, i - begin);
		begin = i + 1;
		if (c == '"' || c == '\\')
			snprintf(escape, sizeof escape, "\\%c", c);
		else if (c == '\n')
			snprintf(escape, sizeof escape, "\\n");
		else
			snprintf(escape, sizeof escape, "\\u%04x", c);
		append(document, escape);
	}
	buffer_append(&document->text, text.bytes + begin, text.size - begin);
}

static void
append_quoted(struct document *document, struct slice text)
{
	append(document, "\"");
	append_escaped(document, text);
	append(document, "\"");
}

/* A comma if need be, and the key. */
static void
begin_element(struct document *document, const char *key)
{
	if (document->has_before)
		append(document, ",");
	document->has_before = true;
	if (key == NULL)
		return;
	append_quoted(document, slice_of(key));
	append(document, ":");
}

void
document_open(struct document *document, const char *key, char bracket)
{
	begin_element(document, key);
	buffer_append(&document->text, &bracket, 1);
	document->has_before = false;
}

void
document_close(struct document *document, char bracket)
{
	buffer_append(&document->text, &bracket, 1);
	document->has_before = true;
}

void
document_number(struct document *document, const char *key, uint64_t number)
{
	char text[24];

	begin_element(document, key);
	snprintf(text, sizeof text, "%" PRIu64, number);
	append(document, text);
}

void
document_truth(struct document *document, const char *key, bool truth)
{
	begin_element(document, key);
	append(document, truth ? "true" : "false");
}

void
document_text(struct document *document, const char *key, const char *text)
{
	begin_element(document, key);
	if (text != NULL && utf8_is_valid(slice_of(text)))
		append_quoted(document, slice_of(text));
	else
		append(document, text != NULL ? "\"\\ufffd\"" : "null");
}

static void
append_base64(struct document *document, const void *data, size_t size)
{
	size_t room = sodium_base64_encoded_len(size, sodium_base64_VARIANT_ORIGINAL);
	char *text = (char *)buffer_reserve(&document->text, room);

	CHECK(text != NULL);
	sodium_bin2base64(text, room, data, size, sodium_base64_VARIANT_ORIGINAL);
	document->text.size += room - 1; /* without the terminating zero */
}

void
document_data(struct document *document, const char *key, const void *data, size_t size)
{
	struct slice bytes = {data, size};
	char other[64];

	if (data != NULL && !utf8_is_valid(bytes)) {
		snprintf(other, sizeof other, "%s_base64", key);
		begin_element(document, other);
		append(document, "\"");
		append_base64(document, data, size);
		append(document, "\"");
		return;
	}
	begin_element(document, key);
	if (data != NULL)
		append_quoted(document, bytes);
	else
		append(document, "null");
}

/* ---- what Synod knows ---- */

static const char *
name_of_kind(enum synod_node_kind kind)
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
add_life(struct document *document, const struct synod_stat *stat)
{
	document_text(document, "kind", name_of_kind(stat->kind));
	if (stat->kind == SYNOD_TTL || stat->kind == SYNOD_SUSPECT)
		document_number(document, "ttl_ms", stat->ttl_ms);
	if (stat->kind == SYNOD_CONTENDER) {
		document_text(document, "mode", stat->mode == 2 ? "shared" : "exclusive");
		document_number(document, "token", stat->token);
	}
	if (stat->kind == SYNOD_LOCK)
		document_number(document, "holders_max", stat->mode);
	if (stat->kind == SYNOD_SERVICE)
		document_number(document, "brake_percent", stat->mode);
}

void
document_stat(struct document *document, const struct synod_node *node)
{
	const struct synod_stat *stat = &node->stat;

	if (!node->has_stat)
		return;
	document_open(document, "stat", '{');
	document_number(document, "created", stat->created);
	document_number(document, "modified", stat->modified);
	document_number(document, "children_modified", stat->children_modified);
	document_number(document, "version", stat->version);
	document_number(document, "children_version", stat->children_version);
	document_number(document, "access_version", stat->access_version);
	document_number(document, "created_ms", stat->created_ms);
	document_number(document, "modified_ms", stat->modified_ms);
	document_number(document, "owner", stat->owner);
	document_truth(document, "has_data", stat->has_data);
	document_number(document, "data_size", stat->data_size);
	document_number(document, "children", stat->children);
	document_number(document, "sequence", stat->sequence);
	add_life(document, stat);
	document_close(document, '}');
}

void
document_change(struct document *document, const struct synod_change *change)
{
	static const char *const kinds[] = {"?", "created", "modified", "deleted", "granted"};
	size_t kind = (size_t)change->kind;

	document_number(document, "revision", change->revision);
	document_number(document, "ordinal", change->ordinal);
	document_text(document, "kind", kinds[kind < sizeof kinds / sizeof kinds[0] ? kind : 0]);
	document_text(document, "path", change->path);
	document_number(document, "version", change->version);
	document_number(document, "owner", change->owner);
	document_text(document, "cause", synod_cause_name(change->cause));
	if (change->previous_owner != 0)
		document_number(document, "previous_owner", change->previous_owner);
	if (change->data != NULL)
		document_data(document, "data", change->data, change->size);
}
