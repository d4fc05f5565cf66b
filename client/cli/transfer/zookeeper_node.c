/* A node's children, ACL and stat, in a form in which ZooKeeper's and Synod's can be compared. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/transfer/zookeeper_import.h"
#include "client/cli/util/memory.h"
#include "shared/base/array.h"

/* The ephemeralOwner of a TTL node has this prefix, and the TTL in its lower 40 bits. */
#define TTL_OWNER_PREFIX UINT64_C(0xff0000)
#define TTL_BITS         40

/* ---- names ---- */

void
zk_names_add(struct zk_names *names, struct slice name)
{
	char *copy = must_calloc(1, name.size + 1);

	if (name.size > 0)
		memcpy(copy, name.bytes, name.size);
	ARRAY_RESERVE(names->items, names->capacity, names->count + 1);
	names->items[names->count++] = copy;
}

static int
compare_names(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

void
zk_names_sort(struct zk_names *names)
{
	if (names->count > 0)
		qsort(names->items, names->count, sizeof *names->items, compare_names);
}

bool
zk_names_have(const struct zk_names *sorted, const char *name)
{
	return sorted->count > 0 && bsearch(&name, sorted->items, sorted->count,
	                                    sizeof *sorted->items, compare_names) != NULL;
}

void
zk_names_fini(struct zk_names *names)
{
	for (size_t i = 0; i < names->count; i++)
		free(names->items[i]);
	free(names->items);
	*names = (struct zk_names){0};
}

/* ---- ACLs ---- */

static bool
next_entry(struct jute_reader *reader, struct zk_acl *entry)
{
	if (reader->at == reader->end)
		return false;
	jute_read_acl(reader, entry);
	return !reader->failed;
}

static bool
has_scheme(const struct zk_acl *entry, const char *scheme)
{
	return slice_equal(entry->scheme, slice_of(scheme));
}

/* The part of a digest id, or of a secret, before the colon. */
static struct slice
user_of(struct slice id)
{
	const uint8_t *colon = id.size > 0 ? memchr(id.bytes, ':', id.size) : NULL;

	return (struct slice){id.bytes, colon != NULL ? (size_t)(colon - id.bytes) : id.size};
}

static bool
is_masked(const struct zk_acl *entry)
{
	return has_scheme(entry, "digest") && entry->id.size == user_of(entry->id).size + 2 &&
	       entry->id.bytes[entry->id.size - 1] == 'x';
}

static bool
entries_equal(const struct zk_acl *a, const struct zk_acl *b, bool ignores_hash)
{
	return a->permissions == b->permissions && slice_equal(a->scheme, b->scheme) &&
	       (ignores_hash ? slice_equal(user_of(a->id), user_of(b->id))
	                     : slice_equal(a->id, b->id));
}

const char *
zk_acl_problem(const struct zk_acl *entry)
{
	if (!has_scheme(entry, "world") && !has_scheme(entry, "digest") &&
	    !has_scheme(entry, "ip") && !has_scheme(entry, "x509") && !has_scheme(entry, "sasl"))
		return "its ACL has a scheme other than world, digest, ip, x509 and sasl";
	if (is_masked(entry))
		return "ZooKeeper masks the digests in its ACL: give credentials with the admin "
		       "permission, or the super user's, with --source-auth";
	if (entry->id.size == 0 || memchr(entry->id.bytes, '\0', entry->id.size) != NULL)
		return "its ACL has an invalid id";
	return NULL;
}

bool
zk_acl_is_open(const struct buffer *acl)
{
	const struct zk_acl open = {ZK_PERMIT_ALL, slice_of("world"), slice_of("anyone")};
	struct jute_reader reader = jute_reader_of(buffer_slice(acl));
	struct zk_acl entry;

	return next_entry(&reader, &entry) && entries_equal(&entry, &open, false) &&
	       !next_entry(&reader, &entry);
}

bool
zk_acl_is_masked(const struct buffer *acl)
{
	struct jute_reader reader = jute_reader_of(buffer_slice(acl));
	struct zk_acl entry;

	while (next_entry(&reader, &entry))
		if (is_masked(&entry))
			return true;
	return false;
}

bool
zk_acl_may_equal(const struct buffer *a, const struct buffer *b)
{
	struct jute_reader left = jute_reader_of(buffer_slice(a));
	struct jute_reader right = jute_reader_of(buffer_slice(b));
	struct zk_acl one, other;

	while (next_entry(&left, &one))
		if (!next_entry(&right, &other) ||
		    !entries_equal(&one, &other, is_masked(&one) || is_masked(&other)))
			return false;
	return !next_entry(&right, &other);
}

bool
zk_acl_lets_read(const struct buffer *acl, const struct zk_names *secrets)
{
	struct jute_reader reader = jute_reader_of(buffer_slice(acl));
	struct zk_acl entry;

	while (next_entry(&reader, &entry)) {
		if ((entry.permissions & ZK_PERMIT_READ) == 0)
			continue;
		if (has_scheme(&entry, "world"))
			return true;
		for (size_t i = 0; i < secrets->count && has_scheme(&entry, "digest"); i++)
			if (slice_equal(user_of(entry.id), user_of(slice_of(secrets->items[i]))))
				return true;
	}
	return false;
}

/* ---- nodes ---- */

void
zk_node_add_acl(struct zk_node *node, const struct zk_acl *entry)
{
	struct jute_reader reader = jute_reader_of(buffer_slice(&node->acl));
	struct zk_acl earlier;

	while (!is_masked(entry) && next_entry(&reader, &earlier))
		if (entries_equal(entry, &earlier, false))
			return;
	jute_write_acl(&node->acl, entry);
	must(node->acl.failed ? NULL : node);
}

void
zk_node_set_data(struct zk_node *node, const char *path, struct slice data)
{
	/* The root of a new ensemble has empty data in ZooKeeper, and none in Synod. */
	if (data.size == 0 && strcmp(path, "/") == 0)
		data.bytes = NULL;
	node->data = fingerprint_of(data, (struct slice){0});
}

void
zk_node_finish(struct zk_node *node)
{
	node->content = fingerprint_of((struct slice){node->data.bytes, sizeof node->data.bytes},
	                               buffer_slice(&node->acl));
}

void
zk_node_fini(struct zk_node *node)
{
	buffer_fini(&node->acl);
	zk_names_fini(&node->children);
	*node = (struct zk_node){0};
}

/* ---- stats ---- */

/* cversion counts creations and deletions, modulo 2^32, and their difference is numChildren. */
uint64_t
zk_stat_counter(const struct zk_stat *stat)
{
	return ((uint32_t)stat->cversion + (uint32_t)stat->num_children) / 2;
}

enum synod_node_kind
zk_stat_kind(const struct zk_stat *stat, uint64_t *ttl_ms)
{
	uint64_t owner = (uint64_t)stat->ephemeral_owner;

	*ttl_ms = 0;
	if (owner == 0)
		return SYNOD_PERSISTENT;
	if (stat->ephemeral_owner == INT64_MIN)
		return SYNOD_CONTAINER;
	if (owner >> TTL_BITS != TTL_OWNER_PREFIX)
		return SYNOD_EPHEMERAL;
	*ttl_ms = owner & ((UINT64_C(1) << TTL_BITS) - 1);
	return SYNOD_TTL;
}
