/* Repeats the rules of the catalog below the grants on Consul's keys: see hidden_keys.h. */
#include "server/namespace/access/hidden_keys.h"

#include <stdlib.h>

#include "server/namespace/access/rules.h"
#include "server/namespace/state.h"
#include "server/namespace/write.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/protocol/check_nodes.h"
#include "shared/protocol/kv_key.h"
#include "shared/protocol/path.h"

/* A key whose name is a path of the catalog with rules. */
struct key {
	const struct access_place *catalog;
	struct slice node;
};

static bool
has_rules(const struct access_place *place)
{
	if (place->count > 0)
		return true;
	for (auto child = LIST_FIRST(&place->children); child; child = LIST_NEXT(child, link))
		if (has_rules(child))
			return true;
	return false;
}

bool
hidden_keys_are_at_risk(const struct namespace *namespace)
{
	const struct access_place *keys;

	if (level_has(namespace->level, RULE_KV_APART_FROM_CATALOG))
		return false;
	keys = rules_find(&namespace->access, slice_of(KV_SERVICES_PATH));
	return keys != nullptr && has_rules(keys);
}

static struct slice
subject_of(const struct rule *rule)
{
	return (struct slice){rule->subject, rule->size};
}

/* Add what the rule for SUBJECT at PLACE grants to *RIGHTS; false if there is none. */
static bool
add_own(const struct access_place *place, struct slice subject, unsigned *rights)
{
	const struct rule *rule = rule_find(place->rules, place->count, subject);

	*rights |= rule != nullptr ? rule->rights : 0;
	return rule != nullptr;
}

/* The same for the roles of MEMBER, which may be null. */
static bool
add_roles(const struct access_place *place, const struct access_member *member, unsigned *rights)
{
	bool applies = false;

	for (uint32_t i = 0; member != nullptr && i < member->count; i++)
		applies |= add_own(place, subject_of(&member->roles[i]), rights);
	return applies;
}

/* The same for all rules that apply to SUBJECT.  Below level 8, they simply add up. */
static bool
add_all(const struct access *access, const struct access_place *place, struct slice subject,
        unsigned *rights)
{
	bool applies = add_roles(place, rules_member(access, subject), rights);

	applies |= add_own(place, subject, rights);
	applies |= add_own(place, slice_of(ACCESS_EVERYONE), rights);
	return applies;
}

/* Return the nearest place above NODE whose rules count for keys, or null. */
static const struct access_place *
place_above(const struct access *access, struct slice node)
{
	const struct access_place *place = nullptr;

	while (place == nullptr && node.size > sizeof KV_SERVICES_PATH - 1) {
		node = path_parent(node);
		place = rules_find(access, node);
	}
	return place;
}

/* Return what the rules above NODE grant to SUBJECT or, if it is a role, to its users' roles. */
static unsigned
granted_above(const struct access *access, struct slice node, struct slice subject)
{
	unsigned rights = 0;

	for (auto place = place_above(access, node); place != nullptr;
	     place = place_above(access, rules_path(place))) {
		add_all(access, place, subject, &rights);
		HASH_MAP_EACH (entry, &access->members) {
			auto member = HASH_ITEM(entry, struct access_member, by_user);

			if (rule_find(member->roles, member->count, subject) != nullptr)
				add_roles(place, member, &rights);
		}
	}
	return rights;
}

/* Create PATH unless it exists, and free the buffer.  An operator's rule there is deliberate. */
static int
create_missing(struct namespace *namespace, struct buffer *path, struct slice data)
{
	struct node *node = nullptr;
	int error;

	CHECK(!path->failed);
	error = node_find(namespace, buffer_slice(path), &node);
	if (error == SYNOD_OK && node == nullptr)
		error = create_with_parents(namespace, buffer_slice(path), stored_verbatim(data),
		                            nullptr, &node);
	buffer_fini(path);
	return error;
}

/* If both a rule of the catalog and a grant above the key apply to SUBJECT, give it a rule with the
 * permissions that they have in common. */
static int
limit_subject(struct namespace *namespace, const struct key *key, struct slice subject)
{
	struct buffer path = BUFFER_EMPTY;
	char text[ACCESS_TEXT_SIZE];
	unsigned allowed = 0, granted;
	int error;

	if (!add_all(&namespace->access, key->catalog, subject, &allowed))
		return SYNOD_OK;
	granted = granted_above(&namespace->access, key->node, subject) & ~(unsigned)ACCESS_ADMIN;
	if (granted == 0)
		return SYNOD_OK;
	if ((allowed & ACCESS_ADMIN) == 0)
		granted &= allowed;
	access_rules_path(&path, key->node);
	error = create_missing(namespace, &path, key->node);
	if (error != SYNOD_OK)
		return error;
	access_rule_path(&path, key->node, subject);
	return create_missing(namespace, &path, slice_of(access_format(granted, text)));
}

static int
limit_subjects_of(struct namespace *namespace, const struct key *key,
                  const struct access_place *place)
{
	int error = SYNOD_OK;

	for (uint32_t i = 0; i < place->count && error == SYNOD_OK; i++)
		error = limit_subject(namespace, key, subject_of(&place->rules[i]));
	return error;
}

/* Limit the subjects of the rules at CATALOG, and those of the grants above its key. */
static int
protect_key(struct namespace *namespace, const struct access_place *catalog)
{
	const struct access *access = &namespace->access;
	struct buffer node = BUFFER_EMPTY;
	struct key key = {.catalog = catalog};
	int error;

	buffer_append(&node, KV_RELOCATED_PATH, sizeof KV_RELOCATED_PATH - 1);
	buffer_append(&node, catalog->path, catalog->path_size);
	CHECK(!node.failed);
	key.node = buffer_slice(&node);
	error = limit_subjects_of(namespace, &key, catalog);
	for (auto place = place_above(access, key.node); place != nullptr && error == SYNOD_OK;
	     place = place_above(access, rules_path(place)))
		error = limit_subjects_of(namespace, &key, place);
	buffer_fini(&node);
	return error;
}

static int
compare_paths(const void *left, const void *right)
{
	return slice_compare(buffer_slice(left), buffer_slice(right));
}

int
hidden_keys_protect(struct namespace *namespace)
{
	const struct access *access = &namespace->access;
	const struct access_place *catalog = rules_find(access, slice_of(SERVICES_PATH));
	struct buffer *paths;
	size_t count = 0;
	int error = SYNOD_OK;

	if (catalog == nullptr || !hidden_keys_are_at_risk(namespace))
		return SYNOD_OK;
	paths = check_calloc(catalog->descendants + 1, sizeof *paths);
	HASH_MAP_EACH (entry, &access->places) {
		struct slice path = rules_path(HASH_ITEM(entry, struct access_place, by_path));

		if (path_is_within(path, rules_path(catalog)))
			buffer_append(&paths[count++], path.bytes, path.size);
	}
	/* Every member takes the same order, with ancestors first.  A rule that is added for one
	 * key is a grant above the next, so the tables are refreshed in between. */
	qsort(paths, count, sizeof *paths, compare_paths);
	for (size_t i = 0; i < count; i++) {
		CHECK(!paths[i].failed);
		if (error == SYNOD_OK)
			error = protect_key(namespace, rules_find(access, buffer_slice(&paths[i])));
		if (error == SYNOD_OK)
			error = access_refresh(namespace);
		buffer_fini(&paths[i]);
	}
	free(paths);
	return error;
}
