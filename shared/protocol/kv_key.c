/* Maps the keys of Consul's KV store to node paths and back; kv_key.h has the layout. */
#include "shared/protocol/kv_key.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "shared/base/error.h"
#include "shared/base/utf8.h"

#define ENCODED_MARK '='

static const char hex_digits[] = "0123456789ABCDEF";

/* ---- texts ---- */

static void
append(struct kv_text *text, const void *bytes, size_t size)
{
	size_t room = sizeof text->bytes - 1 - text->size;

	size = size < room ? size : room;
	if (size > 0)
		memmove(text->bytes + text->size, bytes, size);
	text->size += size;
	text->bytes[text->size] = '\0';
}

void
kv_text_set(struct kv_text *text, struct slice bytes)
{
	text->size = 0;
	append(text, bytes.bytes, bytes.size);
}

void
kv_text_join(struct kv_text *path, struct slice name)
{
	if (!path_is_root(kv_slice(path)))
		append(path, "/", 1);
	append(path, name.bytes, name.size);
}

static struct slice
skip(struct slice text, size_t size)
{
	return (struct slice){text.bytes + size, text.size - size};
}

/* Return TEXT up to its first slash. */
static struct slice
first_segment(struct slice text)
{
	const uint8_t *slash = text.size > 0 ? memchr(text.bytes, '/', text.size) : NULL;

	return (struct slice){text.bytes, slash != NULL ? (size_t)(slash - text.bytes) : text.size};
}

/* ---- from keys to nodes ---- */

bool
kv_layout_allows(enum kv_layout layout, struct slice path)
{
	return (layout == KV_LAYOUT_LONG ? path_check : path_check_short)(path, NULL) == SYNOD_OK;
}

static size_t
size_max(enum kv_layout layout)
{
	return layout == KV_LAYOUT_LONG ? PATH_SIZE_MAX : SHORT_PATH_SIZE_MAX;
}

static bool
is_plain(enum kv_layout layout, struct slice segment, bool is_first)
{
	static const char *const names[] = {KV_FLAGS, KV_LOCK_NODE, KV_DELAY, KV_FOLDER};

	if ((layout == KV_LAYOUT_SHORT && segment.size > SHORT_PATH_COMPONENT_MAX) ||
	    path_check_component(segment, NULL) != SYNOD_OK)
		return false;
	for (size_t i = 0; !is_first && segment.bytes[0] == '!' && i < 4; i++)
		if (slice_equal(segment, slice_of(names[i])))
			return false;
	return true;
}

static bool
is_relocated(struct slice segment)
{
	return slice_equal(segment, slice_of("services")) ||
	       slice_equal(segment, slice_of("consul")) || slice_equal(segment, slice_of("synod"));
}

/* Compute the node of the plain segments of KEY that a slash follows, and return the rest. */
static struct slice
take_parents(enum kv_layout layout, struct slice key, struct kv_text *node)
{
	kv_text_set(node, slice_of("/"));
	for (bool is_first = true;; is_first = false) {
		struct slice segment = first_segment(key);

		if (segment.size == key.size || !is_plain(layout, segment, is_first))
			return key;
		if (is_first && is_relocated(segment))
			kv_text_set(node, slice_of(KV_RELOCATED_PATH));
		kv_text_join(node, segment);
		key = skip(key, segment.size + 1);
	}
}

/* Encode the first character of *REST into UNIT, advance *REST, and return the size of UNIT. */
static size_t
encode_character(struct slice *rest, char unit[4])
{
	uint32_t code = 0;
	size_t size = utf8_character(*rest, &code);
	uint8_t byte = rest->bytes[0];

	if (size == 0 || utf8_is_control(code) || byte == '|' || byte == '%') {
		unit[0] = '%';
		unit[1] = hex_digits[byte >> 4];
		unit[2] = hex_digits[byte & 15];
		*rest = skip(*rest, 1);
		return 3;
	}
	memcpy(unit, byte == '/' ? (const uint8_t *)"|" : rest->bytes, size);
	*rest = skip(*rest, size);
	return size;
}

static void
append_encoded(struct kv_text *node, struct slice rest)
{
	static const char start[] = {'/', ENCODED_MARK};
	size_t used = SHORT_PATH_COMPONENT_MAX;

	kv_text_join(node, slice_of(KV_FOLDER));
	while (rest.size > 0) {
		char unit[4];
		size_t size = encode_character(&rest, unit);

		if (used + size > SHORT_PATH_COMPONENT_MAX) {
			append(node, start, sizeof start);
			used = 1;
		}
		append(node, unit, size);
		used += size;
	}
}

bool
kv_key_to_node_in(enum kv_layout layout, struct slice key, struct kv_text *node)
{
	unsigned depth_max = layout == KV_LAYOUT_LONG ? PATH_DEPTH_MAX : SHORT_PATH_DEPTH_MAX;
	struct slice rest;
	bool is_first, is_last_plain;

	if (key.size == 0 || key.size > size_max(layout))
		return false;
	rest = take_parents(layout, key, node);
	is_first = rest.size == key.size;
	is_last_plain = is_plain(layout, rest, is_first);
	if (is_first && (!is_last_plain || is_relocated(rest)))
		kv_text_set(node, slice_of(KV_RELOCATED_PATH));
	if (is_last_plain)
		kv_text_join(node, rest);
	else
		append_encoded(node, rest);
	return node->size <= size_max(layout) && path_depth(kv_slice(node)) <= depth_max;
}

bool
kv_key_to_node(struct slice key, struct kv_text *node)
{
	return kv_key_to_node_in(KV_LAYOUT_SHORT, key, node);
}

bool
kv_key_to_old_folder(struct slice key, struct kv_text *node)
{
	struct kv_text parent;

	if (key.size == 0 || key.bytes[key.size - 1] != '/' ||
	    take_parents(KV_LAYOUT_SHORT, key, &parent).size > 0 ||
	    kv_path_is_internal(kv_slice(&parent)))
		return false;
	kv_metadata_of(kv_slice(&parent), node);
	kv_text_join(node, slice_of(KV_FOLDER));
	return path_check_short(kv_slice(node), NULL) == SYNOD_OK;
}

void
kv_metadata_of(struct slice node, struct kv_text *metadata)
{
	kv_text_set(metadata, slice_of(KV_METADATA_PATH));
	if (!path_is_root(node))
		append(metadata, node.bytes, node.size);
}

void
kv_session_node(uint64_t lease, struct kv_text *node)
{
	node->size = (size_t)snprintf(node->bytes, sizeof node->bytes,
	                              KV_SESSIONS_PATH "/73796e6f-6400-8000-%04x-%012" PRIx64,
	                              (unsigned)(lease >> 48), lease & UINT64_C(0xffffffffffff));
}

/* ---- from nodes to keys ---- */

static unsigned
hex_value(uint8_t digit)
{
	return digit <= '9' ? digit - (unsigned)'0' : digit - (unsigned)'A' + 10;
}

/* Decode the components after KV_FOLDER.  The caller verifies the result by encoding it again. */
static void
append_decoded(struct kv_text *key, struct slice encoded)
{
	for (size_t at = 0; at < encoded.size; at++) {
		uint8_t byte = encoded.bytes[at];

		if (byte == '/') {
			at++; /* ENCODED_MARK */
			continue;
		}
		if (byte == '|') {
			byte = '/';
		} else if (byte == '%' && at + 2 < encoded.size) {
			byte = (uint8_t)(hex_value(encoded.bytes[at + 1]) << 4 |
			                 hex_value(encoded.bytes[at + 2]));
			at += 2;
		}
		append(key, &byte, 1);
	}
}

static struct slice
strip(struct slice path, const char *ancestor)
{
	struct slice prefix = slice_of(ancestor);

	if (!path_is_within(path, prefix))
		return path;
	return path.size > prefix.size ? skip(path, prefix.size) : slice_of("/");
}

static bool
is_stored_at(enum kv_layout layout, const struct kv_text *key, struct slice node)
{
	struct kv_text path;

	return kv_key_to_node_in(layout, kv_slice(key), &path) &&
	       slice_equal(kv_slice(&path), node);
}

bool
kv_node_to_key_in(enum kv_layout layout, struct slice node, struct kv_text *key)
{
	struct slice path = strip(node, KV_RELOCATED_PATH), rest = skip(path, 1);
	bool may_be_encoded = path.size != node.size;

	kv_text_set(key, slice_of(""));
	for (;; may_be_encoded = true) {
		struct slice segment = first_segment(rest);

		if (may_be_encoded && slice_equal(segment, slice_of(KV_FOLDER))) {
			append_decoded(key, skip(rest, segment.size));
			break;
		}
		append(key, rest.bytes, segment.size + (segment.size < rest.size));
		if (segment.size == rest.size)
			break;
		rest = skip(rest, segment.size + 1);
	}
	return is_stored_at(layout, key, node) || is_stored_at(KV_LAYOUT_SHORT, key, node);
}

bool
kv_old_folder_to_key(struct slice node, struct kv_text *key)
{
	struct slice path = strip(node, KV_METADATA_PATH);
	struct kv_text again;

	if (path.size == node.size || !slice_equal(path_name(node), slice_of(KV_FOLDER)))
		return false;
	kv_text_set(key, (struct slice){path.bytes + 1, path.size - sizeof KV_FOLDER});
	return kv_key_to_old_folder(kv_slice(key), &again);
}

bool
kv_path_is_internal(struct slice path)
{
	return path.size > 1 && path.bytes[1] == 'c' &&
	       (path_is_within(path, slice_of(KV_METADATA_PATH)) ||
	        path_is_within(path, slice_of(KV_RELOCATED_PATH)));
}

struct slice
kv_governing_path(struct slice path)
{
	return strip(strip(path, KV_METADATA_PATH), KV_RELOCATED_PATH);
}

struct slice
kv_services_node(struct slice path)
{
	struct slice node = strip(path, KV_METADATA_PATH);

	return path_is_within(node, slice_of(KV_SERVICES_PATH)) ? node : (struct slice){NULL, 0};
}

/* ---- prefixes ---- */

static bool
range_of(enum kv_layout layout, struct slice prefix, struct kv_range *range)
{
	if (prefix.size > size_max(layout))
		return false;
	range->layout = layout;
	range->name = prefix.size > 0 ? prefix : slice_of("");
	range->name = take_parents(layout, range->name, &range->parent);
	if (first_segment(range->name).size < range->name.size) {
		range->name = slice_of(KV_FOLDER);
		if (path_is_root(kv_slice(&range->parent)))
			kv_text_set(&range->parent, slice_of(KV_RELOCATED_PATH));
	}
	return kv_layout_allows(layout, kv_slice(&range->parent));
}

/* Hundreds of segments after a long one fit only in the short layout, which encodes them. */
bool
kv_prefix_to_range_in(enum kv_layout layout, struct slice prefix, struct kv_range *range)
{
	return range_of(layout, prefix, range) || range_of(KV_LAYOUT_SHORT, prefix, range);
}

bool
kv_prefix_to_short_parent(struct slice prefix, const struct kv_range *range, struct kv_text *parent)
{
	struct kv_range other;

	if (!range_of(KV_LAYOUT_SHORT, prefix, &other))
		return false;
	kv_text_set(parent, kv_slice(&other.parent));
	return !slice_equal(kv_slice(parent), kv_slice(&range->parent));
}

bool
kv_range_exact_child(const struct kv_range *range, struct kv_text *child)
{
	kv_text_set(child, kv_slice(&range->parent));
	if (path_is_root(kv_slice(child)) && is_relocated(range->name))
		kv_text_set(child, slice_of(KV_RELOCATED_PATH));
	kv_text_join(child, range->name);
	return range->name.size > 0 && kv_layout_allows(range->layout, kv_slice(child));
}
