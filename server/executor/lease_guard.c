/* The owners of leases and sessions, and the rules about leases, in two search trees under one
 * mutex. */
#include "server/executor/lease_guard.h"

#include <pthread.h>
#include <search.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/namespace/session/client_record.h"
#include "server/namespace/session/session.h"
#include "shared/base/check.h"
#include "shared/protocol/access.h"
#include "shared/protocol/access_sum.h"

#define RULE_PATH_SIZE (sizeof LEASES_PATH + 1 + ACCESS_NAME_MAX)

struct owned_lease {
	uint64_t id;
	bool is_lease, is_sasl;
	char owner[]; /* empty: anonymous */
};

/* The rules at PATH for SUBJECT and for its roles. */
struct lease_rule {
	char path[RULE_PATH_SIZE];
	char subject[ACCESS_NAME_MAX + 1];
	struct access_sum sum;
};

struct lease_guard {
	pthread_mutex_t mutex; /* held to change the trees, and by other threads to read them */
	void *leases;          /* empty while access control is disabled */
	void *rules;
	atomic_uint level; /* the feature level */
	/* Used by the executor only. */
	bool is_valid, is_enabled;
	uint64_t ruled;
};

static int
compare_leases(const void *left, const void *right)
{
	const struct owned_lease *a = left, *b = right;

	return (a->id > b->id) - (a->id < b->id);
}

static int
compare_rules(const void *left, const void *right)
{
	const struct lease_rule *a = left, *b = right;
	int order = strcmp(a->path, b->path);

	return order != 0 ? order : strcmp(a->subject, b->subject);
}

struct lease_guard *
lease_guard_new(void)
{
	struct lease_guard *guard = check_calloc(1, sizeof *guard);

	CHECK(pthread_mutex_init(&guard->mutex, NULL) == 0);
	return guard;
}

void
lease_guard_free(struct lease_guard *guard)
{
	if (guard == NULL)
		return;
	tdestroy(guard->leases, free);
	tdestroy(guard->rules, free);
	pthread_mutex_destroy(&guard->mutex);
	free(guard);
}

/* ---- following the namespace ---- */

/* False if TEXT does not fit. */
static bool
copy_text(char *to, size_t size, struct slice text)
{
	if (text.size >= size)
		return false;
	if (text.size > 0)
		memcpy(to, text.bytes, text.size);
	to[text.size] = '\0';
	return true;
}

struct loading {
	struct namespace *namespace;
	void *tree;
};

static void
add_lease(void **tree, struct namespace *namespace, uint64_t id)
{
	struct slice owner = namespace_owner(namespace, id);
	const struct session *session = session_find(namespace, id);
	struct owned_lease *lease, **found;

	if (session == NULL)
		return;
	lease = check_malloc(sizeof *lease + owner.size + 1);
	lease->id = id;
	lease->is_lease = session->is_lease;
	lease->is_sasl =
		slice_equal(client_record_of(session).info.name, slice_of(SASL_CLIENT_NAME));
	copy_text(lease->owner, owner.size + 1, owner);
	found = (struct owned_lease **)tsearch(lease, tree, compare_leases);
	CHECK(found != NULL);
	if (*found != lease)
		free(lease);
}

static void
remove_lease(void **tree, uint64_t id)
{
	const struct owned_lease key = {.id = id};
	struct owned_lease **found = (struct owned_lease **)tfind(&key, tree, compare_leases);
	struct owned_lease *lease;

	if (found == NULL)
		return;
	lease = *found;
	tdelete(&key, tree, compare_leases);
	free(lease);
}

static void
load_lease(void *context, uint64_t id, uint64_t generation, uint64_t timeout_ms)
{
	struct loading *loading = context;

	(void)generation;
	(void)timeout_ms;
	add_lease(&loading->tree, loading->namespace, id);
}

static void
load_rule(void *context, struct slice path, struct slice subject, unsigned rights, bool is_by_role)
{
	struct lease_rule *rule = check_calloc(1, sizeof *rule), **found;

	if (!copy_text(rule->path, sizeof rule->path, path) ||
	    !copy_text(rule->subject, sizeof rule->subject, subject)) {
		free(rule); /* no user has such a name */
		return;
	}
	found = (struct lease_rule **)tsearch(rule, (void **)context, compare_rules);
	CHECK(found != NULL);
	access_sum_add(&(*found)->sum, is_by_role ? ACCESS_RANK_ROLE : ACCESS_RANK_USER, rights);
	if (*found != rule)
		free(rule);
}

/* Trees are built and freed outside the mutex, so that keepalives do not wait for that. */
static void
replace_tree(struct lease_guard *guard, void **tree, void *replacement)
{
	void *old = *tree;

	pthread_mutex_lock(&guard->mutex);
	*tree = replacement;
	pthread_mutex_unlock(&guard->mutex);
	tdestroy(old, free);
}

void
lease_guard_invalidate(struct lease_guard *guard)
{
	guard->is_valid = false;
}

void
lease_guard_update(struct lease_guard *guard, struct namespace *namespace, uint64_t opened,
                   uint64_t ended)
{
	bool is_enabled = namespace_is_closed(namespace);
	bool must_load = !guard->is_valid || is_enabled != guard->is_enabled;

	if (is_enabled && (must_load || namespace_ruled(namespace) != guard->ruled)) {
		void *rules = NULL;

		namespace_each_lease_rule(namespace, load_rule, (void *)&rules);
		replace_tree(guard, &guard->rules, rules);
		guard->ruled = namespace_ruled(namespace);
		atomic_store(&guard->level, namespace_level(namespace));
	}
	if (must_load) {
		struct loading loading = {.namespace = namespace};

		if (is_enabled)
			namespace_each_session(namespace, load_lease, &loading);
		replace_tree(guard, &guard->leases, loading.tree);
		guard->is_valid = true;
		guard->is_enabled = is_enabled;
	} else if (is_enabled && (opened != 0 || ended != 0)) {
		pthread_mutex_lock(&guard->mutex);
		remove_lease(&guard->leases,
		             opened); /* a session may be resumed under another name */
		add_lease(&guard->leases, namespace, opened);
		remove_lease(&guard->leases, ended);
		pthread_mutex_unlock(&guard->mutex);
	}
}

/* ---- deciding ---- */

static struct access_sum
find_sum(const struct lease_guard *guard, const char *path, const char *subject)
{
	struct lease_rule key = {0}, **found;

	snprintf(key.path, sizeof key.path, "%s", path);
	snprintf(key.subject, sizeof key.subject, "%s", subject);
	found = (struct lease_rule **)tfind(&key, &guard->rules, compare_rules);
	return found != NULL ? (*found)->sum : (struct access_sum){};
}

/* Return the permissions of USER at PATH, if it has ABOVE at the parent. */
static unsigned
rights_at(const struct lease_guard *guard, const char *user, const char *path, unsigned above)
{
	struct access_sum sum = find_sum(guard, path, user);
	struct access_sum everyone = find_sum(guard, path, ACCESS_EVERYONE);

	if (everyone.has_rule) /* load_rule() has stored it like a user's */
		access_sum_add(&sum, ACCESS_RANK_EVERYONE, everyone.rights[ACCESS_RANK_USER]);
	return access_sum_rights(&sum, above, atomic_load(&guard->level));
}

static bool
is_granted(const struct lease_guard *guard, const char *user, const char *owner)
{
	unsigned rights = rights_at(guard, user, "/", 0) & ACCESS_ADMIN;
	char path[RULE_PATH_SIZE];

	snprintf(path, sizeof path, LEASES_PATH "/%s", owner);
	rights = rights_at(guard, user, LEASES_PATH, rights);
	rights = rights_at(guard, user, path, rights);
	return (rights & (ACCESS_WRITE | ACCESS_ADMIN)) != 0;
}

static const struct owned_lease *
find_owned(const struct lease_guard *guard, uint64_t id)
{
	struct owned_lease **found = (struct owned_lease **)tfind(&(struct owned_lease){.id = id},
	                                                          &guard->leases, compare_leases);

	return found != NULL ? *found : NULL;
}

bool
lease_guard_permits(struct lease_guard *guard, struct slice user, uint64_t lease,
                    char owner[ACCESS_NAME_MAX + 1])
{
	char name[ACCESS_NAME_MAX + 1];
	const struct owned_lease *found;
	bool is_permitted = true;

	if (slice_equal(user, slice_of(ACCESS_ENSEMBLE)))
		return true;
	pthread_mutex_lock(&guard->mutex);
	found = find_owned(guard, lease);
	if (found != NULL && found->is_lease && !slice_equal(user, slice_of(found->owner))) {
		snprintf(owner, ACCESS_NAME_MAX + 1, "%s",
		         found->owner[0] != '\0' ? found->owner : ACCESS_ANONYMOUS);
		is_permitted = copy_text(name, sizeof name,
		                         user.size > 0 ? user : slice_of(ACCESS_ANONYMOUS)) &&
		               is_granted(guard, name, owner);
	}
	pthread_mutex_unlock(&guard->mutex);
	return is_permitted;
}

bool
lease_guard_protects(struct lease_guard *guard, uint64_t requester, uint64_t target)
{
	const struct owned_lease *asking, *session;
	bool is_protected;

	pthread_mutex_lock(&guard->mutex);
	asking = find_owned(guard, requester);
	session = find_owned(guard, target);
	is_protected = asking != NULL && session != NULL && session->is_sasl &&
	               strcmp(asking->owner, session->owner) == 0 &&
	               strcmp(asking->owner, ACCESS_ENSEMBLE) != 0 &&
	               (rights_at(guard, asking->owner, "/", 0) & ACCESS_ADMIN) == 0;
	pthread_mutex_unlock(&guard->mutex);
	return is_protected;
}
