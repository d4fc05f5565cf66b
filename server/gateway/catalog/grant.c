/* A grant is the user's permissions at /services, and a sorted list of the exceptions below it. */
#include "server/gateway/catalog/grant.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/gateway/catalog/restrictions.h"
#include "server/gateway/catalog/rules.h"
#include "server/gateway/catalog/tables.h"
#include "server/namespace/rule_set.h"
#include "shared/base/array.h"
#include "shared/base/check.h"
#include "shared/base/hash_map.h"
#include "shared/protocol/path.h"

#define READING (ACCESS_READ | ACCESS_WATCH)

/* A service or an instance whose permissions differ from those of its parent. */
struct exception {
	char *service;
	const char *name; /* in the block of `service`; "" for the service itself */
	unsigned rights;
};

struct catalog_grant {
	struct hash_entry by_user;
	struct catalog_rules *rules;
	unsigned rights;
	struct exception *exceptions;
	size_t count, capacity;
	uint64_t hash;
	bool bypasses_acls;
	char user[];
};

struct catalog_rules {
	atomic_uint references;
	pthread_mutex_t mutex; /* for `grants`, and for explaining a denial */
	struct rule_set *set;
	struct treap *restrictions;
	uint64_t acl_revision;
	struct hash_map grants;
};

/* ---- rules ---- */

struct catalog_rules *
catalog_rules_new(struct rule_set *set, struct treap *restrictions, uint64_t acl_revision)
{
	struct catalog_rules *rules = check_calloc(1, sizeof *rules);

	atomic_init(&rules->references, 1);
	pthread_mutex_init(&rules->mutex, NULL);
	rules->set = set;
	rules->restrictions = treap_retain(restrictions);
	rules->acl_revision = acl_revision;
	return rules;
}

struct catalog_rules *
catalog_rules_retain(struct catalog_rules *rules)
{
	atomic_fetch_add(&rules->references, 1);
	return rules;
}

static void
grant_free(struct catalog_grant *grant)
{
	for (size_t i = 0; i < grant->count; i++)
		free(grant->exceptions[i].service);
	free(grant->exceptions);
	free(grant);
}

void
catalog_rules_release(struct catalog_rules *rules)
{
	if (rules == NULL || atomic_fetch_sub(&rules->references, 1) > 1)
		return;
	HASH_MAP_EACH (entry, &rules->grants)
		grant_free(HASH_ITEM(entry, struct catalog_grant, by_user));
	hash_map_fini(&rules->grants);
	rule_set_free(rules->set);
	restrictions_release(rules->restrictions);
	pthread_mutex_destroy(&rules->mutex);
	free(rules);
}

uint64_t
catalog_rules_revision(const struct catalog_view *view)
{
	return view->rules_revision;
}

/* ---- making grants ---- */

static void
add_difference(void *context, struct slice path, unsigned rights)
{
	struct catalog_grant *grant = context;
	unsigned depth = path_depth(path);
	char *service, *slash;
	size_t size;

	if (depth > 3)
		return;
	grant->hash += hash_integer(hash_bytes(path) + rights);
	if (depth == 1) {
		grant->rights = rights;
		return;
	}
	size = path.size - sizeof SERVICES_PATH;
	service = memcpy(check_calloc(1, size + 1), path.bytes + sizeof SERVICES_PATH, size);
	slash = strchr(service, '/');
	if (slash != NULL)
		*slash = '\0';
	ARRAY_RESERVE(grant->exceptions, grant->capacity, grant->count + 1);
	grant->exceptions[grant->count++] =
		(struct exception){service, slash != NULL ? slash + 1 : "", rights};
}

static int
compare_with(const char *service, const char *name, const struct exception *exception)
{
	int order = strcmp(service, exception->service);

	return order != 0 ? order : strcmp(name, exception->name);
}

static int
compare_exceptions(const void *left, const void *right)
{
	const struct exception *exception = left;

	return compare_with(exception->service, exception->name, right);
}

static struct catalog_grant *
grant_new(struct catalog_rules *rules, const char *user)
{
	size_t size = strlen(user) + 1;
	struct catalog_grant *grant = check_calloc(1, sizeof *grant + size);

	grant->rules = rules;
	memcpy(grant->user, user, size);
	rule_set_each_difference(rules->set, slice_of(user), slice_of(SERVICES_PATH),
	                         add_difference, grant);
	grant->bypasses_acls = rule_set_bypasses_acls(rules->set, slice_of(user));
	if (!grant->bypasses_acls)
		grant->hash += hash_integer(rules->acl_revision + 1);
	if (grant->count > 1)
		qsort(grant->exceptions, grant->count, sizeof *grant->exceptions,
		      compare_exceptions);
	return grant;
}

static struct catalog_grant *
find_or_add_grant(struct catalog_rules *rules, const char *user)
{
	uint64_t hash = hash_bytes(slice_of(user));
	struct catalog_grant *grant;

	HASH_MAP_EACH_MATCH (entry, &rules->grants, hash) {
		grant = HASH_ITEM(entry, struct catalog_grant, by_user);
		if (strcmp(grant->user, user) == 0)
			return grant;
	}
	grant = grant_new(rules, user);
	hash_map_insert(&rules->grants, &grant->by_user, hash);
	return grant;
}

const struct catalog_grant *
catalog_grant_of(const struct catalog_view *view, const char *user)
{
	const struct catalog_grant *grant;

	pthread_mutex_lock(&view->rules->mutex);
	grant = find_or_add_grant(view->rules, user);
	pthread_mutex_unlock(&view->rules->mutex);
	return grant;
}

/* ---- decisions ---- */

/* Return the position of the first exception that is not before SERVICE and NAME. */
static size_t
lower_bound(const struct catalog_grant *grant, const char *service, const char *name)
{
	size_t low = 0, high = grant->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (compare_with(service, name, &grant->exceptions[middle]) > 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static unsigned
rights_at(const struct catalog_grant *grant, const char *service, const char *name, unsigned above)
{
	size_t at = lower_bound(grant, service, name);

	return at < grant->count && compare_with(service, name, &grant->exceptions[at]) == 0
	               ? grant->exceptions[at].rights
	               : above;
}

static bool
includes(unsigned given, unsigned rights)
{
	return (rights & ~given) == 0;
}

/* Return true if the ACL of /services or of SERVICE, which may be NULL, refuses RIGHTS. */
static bool
acl_refuses(const struct catalog_grant *grant, unsigned rights, const char *service)
{
	return (rights & READING) != 0 && !grant->bypasses_acls &&
	       restrictions_cover(grant->rules->restrictions, service);
}

bool
catalog_acl_hides_all(const struct catalog_grant *grant)
{
	return acl_refuses(grant, READING, NULL);
}

bool
catalog_acl_hides(const struct catalog_grant *grant, const struct catalog_instance *instance)
{
	return (instance->is_restricted && !grant->bypasses_acls) ||
	       acl_refuses(grant, READING, instance->service);
}

bool
catalog_permits(const struct catalog_grant *grant, unsigned rights, const char *service,
                const char *name)
{
	unsigned given = grant->rights;

	if (service != NULL)
		given = rights_at(grant, service, "", given);
	if (service != NULL && name != NULL)
		given = rights_at(grant, service, name, given);
	return includes(given, rights) && !acl_refuses(grant, rights, service);
}

bool
catalog_permits_record(const struct catalog_grant *grant, unsigned rights,
                       const struct catalog_instance *instance)
{
	return catalog_permits(grant, rights, instance->service, instance->instance.id) &&
	       ((rights & READING) == 0 || !catalog_acl_hides(grant, instance));
}

bool
catalog_permits_instance(const struct catalog_grant *grant, unsigned rights,
                         const struct catalog_instance *instance)
{
	unsigned given = rights_at(grant, instance->service, "", grant->rights);

	return includes(given, rights) &&
	       includes(rights_at(grant, instance->service, instance->instance.id, given),
	                rights) &&
	       ((rights & READING) == 0 || !catalog_acl_hides(grant, instance));
}

static bool
grants_service(const struct exception *exception, unsigned rights)
{
	return exception->name[0] == '\0' && includes(exception->rights, rights);
}

bool
catalog_permits_some(const struct catalog_grant *grant, unsigned rights)
{
	bool permits = includes(grant->rights, rights);

	for (size_t i = 0; i < grant->count && !permits; i++)
		permits = grants_service(&grant->exceptions[i], rights);
	return permits && !acl_refuses(grant, rights, NULL);
}

bool
catalog_permits_all(const struct catalog_grant *grant, unsigned rights, const char *service)
{
	bool permits = catalog_permits(grant, rights, service, NULL);

	for (size_t i = lower_bound(grant, service, "");
	     permits && i < grant->count && strcmp(grant->exceptions[i].service, service) == 0; i++)
		permits = includes(grant->exceptions[i].rights, rights);
	return permits;
}

struct permitted_visit {
	const struct catalog_grant *grant;
	unsigned rights;
	catalog_service_visitor *visit;
	void *context;
};

static bool
visit_if_permitted(void *context, const struct catalog_service *service)
{
	const struct permitted_visit *visit = context;

	return !catalog_permits(visit->grant, visit->rights, service->name, NULL) ||
	       visit->visit(visit->context, service);
}

void
catalog_each_permitted_service(const struct catalog_view *view, const struct catalog_grant *grant,
                               unsigned rights, catalog_service_visitor *visit, void *context)
{
	if (includes(grant->rights, rights)) {
		catalog_each_service(view, NULL, visit_if_permitted,
		                     &(struct permitted_visit){grant, rights, visit, context});
		return;
	}
	for (size_t i = 0; i < grant->count; i++) {
		const struct catalog_service *service =
			grants_service(&grant->exceptions[i], rights)
				? catalog_get_service(view, grant->exceptions[i].service)
				: NULL;

		if (service != NULL && !acl_refuses(grant, rights, service->name) &&
		    !visit(context, service))
			return;
	}
}

void
catalog_each_permission(const struct catalog_grant *grant,
                        void (*visit)(void *context, struct slice path, unsigned rights),
                        void *context)
{
	rule_set_each_difference(grant->rules->set, slice_of(grant->user), slice_of("/"), visit,
	                         context);
}

uint64_t
catalog_grant_hash(const struct catalog_grant *grant)
{
	return grant->hash;
}

void
catalog_explain_denial(const struct catalog_grant *grant, unsigned rights, const char *service,
                       char *text, size_t size)
{
	char path[sizeof SERVICES_PATH + PATH_COMPONENT_MAX + 1];
	struct buffer why = BUFFER_EMPTY;

	if (acl_refuses(grant, rights, NULL))
		service = NULL;
	snprintf(path, sizeof path, SERVICES_PATH "%s%s", service != NULL ? "/" : "",
	         service != NULL ? service : "");
	if (acl_refuses(grant, rights, service)) {
		snprintf(text, size, "the ACL of %s does not give world:anyone the read permission",
		         path);
		return;
	}
	pthread_mutex_lock(&grant->rules->mutex);
	rule_set_explain_denial(grant->rules->set, slice_of(grant->user), rights, slice_of(path),
	                        &why);
	pthread_mutex_unlock(&grant->rules->mutex);
	CHECK(!why.failed);
	snprintf(text, size, "%.*s", (int)why.size, (const char *)why.bytes);
	buffer_fini(&why);
}
