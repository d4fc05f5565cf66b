/*
 * Rules and roles, kept at hand.
 *
 * The nodes are the truth.  Whatever changes one of them notes its path (access_note()),
 * and before the next decision that path is read again; where that is not enough, all of
 * them are.  So what is in memory follows from the state alone, on every member.
 */
#include "server/namespace/access/rules.h"

#include <stdlib.h>
#include <string.h>

#include "server/namespace/access/access.h"
#include "server/namespace/state.h"
#include "server/namespace/tree/cache.h"
#include "server/namespace/tree/node.h"
#include "server/namespace/write.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/path.h"
#include "shared/protocol/revocation.h"
#include "shared/protocol/upgrade_hold.h"

#define CHANGED_MAX 1000 /* more than so many are not read one by one */

#define DECISIONS   256 /* a power of two */

/* ---- the tables ---- */

struct slice
rules_path(const struct access_place *place)
{
	return (struct slice){place->path, place->path_size};
}

struct access_place *
rules_find(const struct access *access, struct slice path)
{
	HASH_MAP_EACH_MATCH (entry, &access->places, hash_bytes(path)) {
		struct access_place *place = HASH_ITEM(entry, struct access_place, by_path);

		if (slice_equal(rules_path(place), path))
			return place;
	}
	return NULL;
}

static struct access_place *
find_key(const struct access *access, struct slice key)
{
	HASH_MAP_EACH_MATCH (entry, &access->keys, hash_bytes(key)) {
		struct access_place *place = HASH_ITEM(entry, struct access_place, by_key);

		if (slice_equal(buffer_slice(&place->key), key))
			return place;
	}
	return NULL;
}

struct access_member *
rules_member(const struct access *access, struct slice user)
{
	HASH_MAP_EACH_MATCH (entry, &access->members, hash_bytes(user)) {
		struct access_member *member = HASH_ITEM(entry, struct access_member, by_user);

		if (slice_equal((struct slice){member->user, member->size}, user))
			return member;
	}
	return NULL;
}

struct access_decision *
rules_decision(const struct access *access, struct slice user, struct slice path)
{
	uint64_t hash = hash_bytes(path) + (user.size > 0 ? hash_bytes(user) : 0);

	return access->decisions != NULL ? &access->decisions[hash & (DECISIONS - 1)] : NULL;
}

static void
forget_decisions(struct access *access)
{
	for (size_t i = 0; i < DECISIONS && access->decisions != NULL; i++)
		access->decisions[i].is_made = false;
}

static void
make_decisions(struct access *access)
{
	if (access->decisions == NULL)
		access->decisions = check_calloc(DECISIONS, sizeof *access->decisions);
}

static void
count_in_ancestors(const struct access_place *place, int step)
{
	for (struct access_place *above = place->parent; above != NULL; above = above->parent)
		above->descendants += (uint64_t)step;
}

/* The one of PATH, and all above it. */
static struct access_place *
make_place(struct access *access, struct slice path)
{
	struct access_place *place = rules_find(access, path);

	if (place != NULL)
		return place;
	place = check_calloc(1, sizeof *place + path.size);
	memcpy(place->path, path.bytes, path.size);
	place->path_size = (uint16_t)path.size;
	hash_map_insert(&access->places, &place->by_path, hash_bytes(path));
	if (!path_is_root(path)) {
		place->parent = make_place(access, path_parent(path));
		LIST_INSERT_HEAD(&place->parent->children, place, link);
		count_in_ancestors(place, 1);
	}
	return place;
}

static void
add_place(struct access *access, struct slice path, struct slice key)
{
	struct access_place *place = make_place(access, path);

	buffer_append(&place->key, key.bytes, key.size);
	CHECK(!place->key.failed);
	hash_map_insert(&access->keys, &place->by_key, hash_bytes(key));
}

static void
free_place(struct access_place *place)
{
	buffer_fini(&place->key);
	free(place->rules);
	free(place);
}

/* PLACE has no rules any more; those above it may have been there for it alone. */
static void
remove_place(struct access *access, struct access_place *place)
{
	hash_map_remove(&access->keys, &place->by_key);
	buffer_fini(&place->key);
	place->count = 0;
	while (place != NULL && place->key.size == 0 && LIST_EMPTY(&place->children)) {
		struct access_place *parent = place->parent;

		hash_map_remove(&access->places, &place->by_path);
		if (parent != NULL)
			LIST_REMOVE(place, link);
		count_in_ancestors(place, -1);
		free_place(place);
		place = parent;
	}
}

/* Where SUBJECT is among RULES, or belongs. */
static uint32_t
rule_index(const struct rule *rules, uint32_t count, struct slice subject)
{
	uint32_t first = 0;

	while (count > 0) {
		uint32_t half = count / 2;
		const struct rule *rule = &rules[first + half];

		if (slice_compare((struct slice){rule->subject, rule->size}, subject) < 0) {
			first += half + 1;
			count -= half + 1;
		} else {
			count = half;
		}
	}
	return first;
}

struct rule *
rule_find(struct rule *rules, uint32_t count, struct slice subject)
{
	uint32_t index = rule_index(rules, count, subject);

	return index < count && slice_equal((struct slice){rules[index].subject, rules[index].size},
	                                    subject)
	               ? &rules[index]
	               : NULL;
}

/* Names that nobody can have are left out. */
static void
set_rule(struct rule **rules, uint32_t *count, uint32_t *capacity, struct slice subject,
         unsigned rights)
{
	struct rule *rule = rule_find(*rules, *count, subject);
	uint32_t index;

	if (subject.size == 0 || subject.size > ACCESS_NAME_MAX)
		return;
	if (rule == NULL) {
		ARRAY_RESERVE(*rules, *capacity, *count + 1);
		index = rule_index(*rules, *count, subject);
		rule = &(*rules)[index];
		memmove(rule + 1, rule, (*count - index) * sizeof *rule);
		++*count;
		rule->size = (uint8_t)subject.size;
		memcpy(rule->subject, subject.bytes, subject.size);
	}
	rule->rights = (uint8_t)rights;
}

static void
unset_rule(struct rule *rules, uint32_t *count, struct slice subject)
{
	struct rule *rule = rule_find(rules, *count, subject);

	if (rule == NULL)
		return;
	--*count;
	memmove(rule, rule + 1, (size_t)(rules + *count - rule) * sizeof *rule);
}

static void
clear(struct access *access)
{
	HASH_MAP_EACH (entry, &access->places)
		free_place(HASH_ITEM(entry, struct access_place, by_path));
	HASH_MAP_EACH (entry, &access->members) {
		struct access_member *member = HASH_ITEM(entry, struct access_member, by_user);

		free(member->roles);
		free(member);
	}
	for (size_t i = 0; i < DECISIONS && access->decisions != NULL; i++) {
		buffer_fini(&access->decisions[i].user);
		buffer_fini(&access->decisions[i].path);
	}
	free(access->decisions);
	access->decisions = NULL;
	hash_map_fini(&access->places);
	hash_map_fini(&access->keys);
	hash_map_fini(&access->members);
	access->is_closed = false;
}

void
access_fini(struct access *access)
{
	clear(access);
	rule_changes_forget(access);
	buffer_fini(&access->changed);
	buffer_fini(&access->denial);
}

/* ---- from the nodes ---- */

struct found {
	struct slice path;
	bool exists;
	struct slice data;
	uint64_t version;
};

struct slice
rules_part(struct slice path, unsigned index)
{
	size_t at = 1, end;

	for (; index > 0 && at < path.size; at++)
		index -= path.bytes[at] == '/';
	for (end = at; end < path.size && path.bytes[end] != '/'; end++)
		;
	return (struct slice){path.bytes + (at < path.size ? at : path.size), end - at};
}

static unsigned
rights_of(const struct access *access, struct slice text)
{
	unsigned rights;

	if (!access_parse(text, &rights, NULL))
		return 0;
	if ((rights & ACCESS_HISTORY) != 0 && !level_has(access->level, RULE_HISTORY_PERMISSION))
		return 0;
	return rights;
}

static void
take_place(struct access *access, const struct found *found)
{
	struct access_place *place = find_key(access, found->path);
	bool is_good = found->exists && access_is_rules_path(found->path, found->data);

	if (place != NULL && !is_good)
		remove_place(access, place);
	if (place == NULL && is_good)
		add_place(access, found->data, found->path);
	/* Its rules may have been there before it made sense. */
	if (place == NULL && is_good && found->version > 0)
		access->is_whole = false;
}

static void
take_rule(struct access *access, const struct found *found)
{
	struct access_place *place = find_key(access, path_parent(found->path));
	struct slice subject = path_name(found->path);

	if (place != NULL && found->exists)
		set_rule(&place->rules, &place->count, &place->capacity, subject,
		         rights_of(access, found->data));
	else if (place != NULL)
		unset_rule(place->rules, &place->count, subject);
}

static void
take_role(struct access *access, const struct found *found)
{
	struct slice role = rules_part(found->path, RULES_DEPTH + 1),
		     user = rules_part(found->path, RULES_DEPTH + 2);
	struct access_member *member = rules_member(access, user);

	if (user.size > ACCESS_NAME_MAX)
		return;
	if (member == NULL && found->exists) {
		member = check_calloc(1, sizeof *member);
		member->size = (uint8_t)user.size;
		memcpy(member->user, user.bytes, user.size);
		hash_map_insert(&access->members, &member->by_user, hash_bytes(user));
	}
	if (found->exists)
		set_rule(&member->roles, &member->count, &member->capacity, role, 0);
	else if (member != NULL)
		unset_rule(member->roles, &member->count, role);
}

/* A node that is there, or not any more.  False: it says nothing about rights. */
static bool
take(struct access *access, const struct found *found)
{
	unsigned depth = path_depth(found->path);
	struct slice kind = rules_part(found->path, RULES_DEPTH);

	if (slice_equal(found->path, slice_of(ACCESS_CLOSED_PATH)))
		access->is_closed = found->exists;
	else if (slice_equal(kind, slice_of("rules")) && depth == RULES_DEPTH + 2)
		take_place(access, found);
	else if (slice_equal(kind, slice_of("rules")) && depth == RULES_DEPTH + 3)
		take_rule(access, found);
	else if (slice_equal(kind, slice_of("roles")) && depth == RULES_DEPTH + 3)
		take_role(access, found);
	else
		return false;
	return true;
}

void
rules_add_node(struct access *access, struct slice path, struct slice data)
{
	make_decisions(access);
	take(access, &(struct found){.path = path, .exists = true, .data = data});
}

/* What the nodes say about the time of the last change of permissions. */
struct loading {
	struct access *access;
	uint64_t changed;
	uint64_t deleted; /* no child of ACCESS_PATH was deleted later */
	bool has_roles;
};

static void
raise_to(uint64_t *highest, uint64_t revision)
{
	if (revision > *highest)
		*highest = revision;
}

/* The upgrade hold is a child of ACCESS_PATH, but no permission.  The other children show their
 * own creation. */
static void
note_revisions(struct loading *loading, struct slice path, const struct node_stat *stat)
{
	if (slice_equal(path, slice_of(UPGRADE_HOLD_PATH)))
		return;
	raise_to(&loading->changed, stat->modified);
	if (path_depth(path) > RULES_DEPTH)
		raise_to(&loading->changed, stat->children_modified);
	else if (stat->children_version != stat->children)
		loading->deleted = stat->children_modified;
	loading->has_roles |= slice_equal(path, slice_of(ACCESS_ROLES_PATH));
}

/* Return what the rules at PLACE grant and a `none` beside them can take away. */
static unsigned
rights_beside(const struct access_place *place)
{
	unsigned rights = 0;

	for (uint32_t i = 0; i < place->count; i++)
		if ((place->rules[i].rights & ACCESS_ADMIN) == 0)
			rights |= place->rules[i].rights;
	return rights;
}

/* Return what the rules above PLACE grant and a rule at PLACE can take away. */
static unsigned
rights_above(const struct access_place *place)
{
	unsigned rights = 0;

	while ((place = place->parent) != NULL)
		rights |= rights_beside(place);
	return rights;
}

/* Return true if a user could see more after losing a role. */
static bool
has_hiding_rule(const struct access *access)
{
	HASH_MAP_EACH (entry, &access->places) {
		const struct access_place *place = HASH_ITEM(entry, struct access_place, by_path);
		unsigned sees = rights_above(place) & (ACCESS_READ | ACCESS_WATCH);
		bool shows = (rights_beside(place) & (ACCESS_READ | ACCESS_WATCH)) != 0;

		for (uint32_t i = 0; i < place->count; i++)
			if ((place->rules[i].rights & sees) != sees ||
			    (place->rules[i].rights == 0 && shows))
				return true;
	}
	return false;
}

static bool
take_item(void *context, const struct state_item *item)
{
	const struct found found = {.path = item->path, .exists = true, .data = item->data};
	struct loading *loading = context;
	struct access *access = loading->access;
	const struct node_stat *stat = &item->stat;
	/* Only the node of a role records that a user has lost it. */
	bool counts = take(access, &found) || path_depth(item->path) <= RULES_DEPTH + 1 ||
	              path_is_within(item->path, slice_of(ACCESS_ROLES_PATH));

	if (!counts)
		return true;
	raise_to(&access->since, stat->modified);
	raise_to(&access->since, stat->children_modified);
	note_revisions(loading, item->path, stat);
	return true;
}

static int
read_all(struct namespace *namespace)
{
	struct access *access = &namespace->access;
	struct loading loading = {.access = access};
	int error;

	clear(access);
	make_decisions(access);
	access->is_whole = true;
	buffer_clear(&access->changed);
	access->changed_count = 0;
	error = namespace_each_node(namespace, slice_of(ACCESS_PATH), WATCH_SUBTREE, take_item,
	                            &loading);
	access->is_whole = error == SYNOD_OK;
	rule_changes_forget(access);
	/* The deleted child may have been that of all roles. */
	if (loading.deleted > loading.changed && !loading.has_roles && has_hiding_rule(access))
		loading.changed = loading.deleted;
	if (error == SYNOD_OK)
		access->unknown_until = loading.changed;
	return error;
}

/* Record which subject and path the change of FOUND affects; call it before take(). */
static void
record_change(struct access *access, const struct found *found, uint64_t revision)
{
	const struct slice everyone = slice_of(ACCESS_EVERYONE), root = slice_of("/");
	const struct access_place *place = find_key(access, found->path);
	const struct access_place *parent = find_key(access, path_parent(found->path));

	if (slice_equal(found->path, slice_of(ACCESS_CLOSED_PATH)))
		rule_changes_add(access, revision, everyone, root);
	else if (path_is_within(found->path, slice_of(ACCESS_ROLES_PATH)) &&
	         path_depth(found->path) == RULES_DEPTH + 3)
		rule_changes_add(access, revision, path_name(found->path), root);
	else if (parent != NULL)
		rule_changes_add(access, revision, path_name(found->path), rules_path(parent));
	else if (place != NULL && place->count > 0 &&
	         !(found->exists && access_is_rules_path(found->path, found->data)))
		rule_changes_add(access, revision, everyone, rules_path(place));
}

static int
read_changed(struct namespace *namespace)
{
	struct access *access = &namespace->access;
	struct cursor cursor;
	int error = SYNOD_OK;

	make_decisions(access);
	forget_decisions(access);
	cursor_init(&cursor, buffer_slice(&access->changed));
	for (unsigned i = 0; i < access->changed_count && error == SYNOD_OK; i++) {
		struct found found = {.path = cursor_string(&cursor)};
		struct node *node;

		error = node_find(namespace, found.path, &node);
		if (error == SYNOD_OK && node != NULL) {
			found.exists = true;
			found.data = node_data(node);
			found.version = node->stat.version;
		}
		if (error == SYNOD_OK)
			record_change(access, &found, revision_of_command(namespace));
		if (error == SYNOD_OK && take(access, &found))
			access->since = revision_of_command(namespace);
	}
	CHECK(!cursor.failed);
	buffer_clear(&access->changed);
	access->changed_count = 0;
	return error;
}

int
access_refresh(struct namespace *namespace)
{
	struct access *access = &namespace->access;
	int error = SYNOD_OK;

	if (access->level != namespace->level) {
		if (level_has(namespace->level, RULE_HISTORY_PERMISSION))
			access->is_whole = false; /* a rule may have a word that is now valid */
		access->level = namespace->level;
		forget_decisions(access);
	}
	if (access->is_whole && access->changed_count > 0)
		error = read_changed(namespace);
	if (!access->is_whole && error == SYNOD_OK)
		error = read_all(namespace);
	return error;
}

/* Watches, caches and the catalog index learn of other permissions only from changed nodes, also
 * across a restart.  So a raise that changes a permission writes the node that enables them all. */
int
access_before_raise(struct namespace *namespace, unsigned level)
{
	struct node *node = nullptr;
	int error = SYNOD_OK;

	if (rules_change_at_level(&namespace->access, level))
		error = node_find(namespace, slice_of(ACCESS_CLOSED_PATH), &node);
	return node != nullptr ? node_write(namespace, node, NO_DATA) : error;
}

void
access_note(struct namespace *namespace, struct slice path)
{
	struct access *access = &namespace->access;

	if (path_is_within(path, slice_of(REVOCATIONS_PATH)))
		access->logins_changed = namespace->slot;
	if (!path_is_within(path, slice_of(ACCESS_PATH)))
		return;
	access->notes++;
	if (path_is_within(path, slice_of(ACCESS_USERS_PATH)) ||
	    path_is_within(path, slice_of(ACCESS_TOKENS_PATH)))
		access->logins_changed = namespace->slot;
	if (access->changed_count == CHANGED_MAX) {
		access->is_whole = false;
		return;
	}
	pack_string(&access->changed, path);
	CHECK(!access->changed.failed);
	access->changed_count++;
}

void
access_note_below(struct namespace *namespace, struct slice path)
{
	if (!path_is_within(path, slice_of(ACCESS_PATH)))
		return;
	namespace->access.notes++;
	namespace->access.logins_changed = namespace->slot;
	namespace->access.is_whole = false;
}
