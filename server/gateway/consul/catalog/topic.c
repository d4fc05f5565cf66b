/* Computes the indexes of listings, and parks blocking queries on subscriptions. */
#include "server/gateway/consul/catalog/topic.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/member_hosts.h"
#include "server/gateway/catalog/members.h"
#include "server/gateway/consul/blocking_query.h"
#include "server/gateway/consul_format/record_format.h"
#include "shared/base/check.h"

#define WATCH_RIGHTS (ACCESS_READ | ACCESS_WATCH)

enum topic_kind {
	TOPIC_SERVICE,
	TOPIC_NODE,
	TOPIC_DEFINITIONS, /* all services, without their health */
	TOPIC_NODES,       /* all nodes, without their checks */
	TOPIC_CHECKS,
	TOPIC_ALL,
};

struct topic {
	enum topic_kind kind;
	const char *node;
	char directory[CONSUL_NAME_SIZE];
	unsigned statuses; /* of the checks: a bit for each */
};

/* A parked query, and the state that it has read. */
struct parking {
	struct topic topic;
	char user[ACCESS_NAME_MAX + 1];
	uint64_t changed, grant_hash, revocation;
	struct query_group *group;
	struct catalog_subscription *subscription;
};

static uint64_t
later(uint64_t a, uint64_t b)
{
	return a > b ? a : b;
}

static unsigned
statuses_of(const char *state)
{
	unsigned statuses = 0;

	for (unsigned status = 0; status <= SYNOD_CRITICAL; status++)
		if (strcmp(state, "any") == 0 || strcmp(state, synod_health_name(status)) == 0)
			statuses |= 1u << status;
	return statuses;
}

static struct topic
topic_of(const struct consul_listing *listing)
{
	struct topic topic = {.kind = TOPIC_ALL};

	switch (listing->kind) {
	case LISTING_SERVICE:
	case LISTING_HEALTH:
	case LISTING_SERVICE_CHECKS:
		topic.kind = TOPIC_SERVICE;
		consul_service_directory(listing->name, topic.directory);
		break;
	case LISTING_NODE:
	case LISTING_NODE_SERVICES:
	case LISTING_NODE_CHECKS:
		topic = (struct topic){.kind = TOPIC_NODE, .node = listing->name};
		break;
	case LISTING_NODES: topic.kind = TOPIC_NODES; break;
	case LISTING_SERVICES:
		if (listing->filter == NULL && listing->node_meta_count == 0)
			topic.kind = TOPIC_DEFINITIONS;
		break;
	case LISTING_STATE:
		if (listing->node_meta_count == 0)
			topic = (struct topic){.kind = TOPIC_CHECKS,
			                       .statuses = statuses_of(listing->name)};
		break;
	default: break;
	}
	return topic;
}

/* ---- indexes ---- */

struct newest {
	const struct catalog_grant *grant;
	unsigned rights;
	uint64_t revision;
};

static bool
note_revision(void *context, const struct catalog_service *service)
{
	struct newest *newest = context;

	if (catalog_permits(newest->grant, newest->rights, service->name, NULL))
		newest->revision = later(newest->revision, service->revision);
	return true;
}

/* Return the revision of the permitted services of that name in any letter case; 0: none. */
static uint64_t
service_revision(const struct topic *topic, const struct catalog_view *view,
                 const struct catalog_grant *grant, unsigned rights)
{
	struct newest newest = {grant, rights, 0};

	catalog_each_service(view, topic->directory, note_revision, &newest);
	return newest.revision;
}

static uint64_t
index_of(const struct topic *topic, const struct catalog_view *view,
         const struct catalog_grant *grant)
{
	uint64_t revision;

	if (topic->kind != TOPIC_SERVICE)
		return catalog_view_revision(view);
	revision = service_revision(topic, view, grant, ACCESS_READ);
	/* The members' instances depend on the records of their nodes. */
	if (strcasecmp(topic->directory, MEMBERS_SERVICE) == 0)
		return later(later(catalog_view_nodes_revision(view),
		                   catalog_view_changes(view)->members),
		             later(revision, catalog_view_names_revision(view)));
	return revision != 0 ? revision : catalog_view_names_revision(view);
}

/* A member that was removed counts too. */
static bool
is_node_of_member(const struct catalog_view *view, const char *name)
{
	struct host_node node;

	return catalog_get_member(view, name) != NULL ||
	       member_hosts_find_member(name, false, &node);
}

/* Return a revision after which the result has not changed, except through the rules. */
static uint64_t
changed_of(const struct topic *topic, const struct catalog_view *view,
           const struct catalog_grant *grant)
{
	const struct catalog_changes *changes = catalog_view_changes(view);
	/* A user who may not read its record sees a node through its instances. */
	uint64_t changed = catalog_permits_all(grant, ACCESS_READ, CONSUL_NODES_DIRECTORY)
	                           ? 0
	                           : changes->definitions;

	switch (topic->kind) {
	case TOPIC_NODE:
		return later(catalog_node_changed(view, topic->node),
		             is_node_of_member(view, topic->node) ? changes->members : 0);
	case TOPIC_DEFINITIONS: return changes->definitions;
	case TOPIC_NODES: return later(changed, later(changes->nodes, changes->members));
	case TOPIC_CHECKS:
		for (unsigned status = 0; status <= SYNOD_CRITICAL; status++)
			if ((topic->statuses & 1u << status) != 0)
				changed = later(changed, changes->checks[status]);
		return changed;
	default: return index_of(topic, view, grant);
	}
}

/* ---- blocking queries ---- */

/* Changes of what the user may not watch wake nothing.  Those of nodes always do. */
static bool
has_visible_change(const struct catalog_update *update, const struct catalog_grant *grant)
{
	for (size_t i = 0; i < update->transition_count; i++) {
		const struct catalog_transition *change = &update->transitions[i];
		const struct catalog_instance *instance =
			change->after != NULL ? change->after : change->before;

		if (instance->is_node || catalog_permits_instance(grant, WATCH_RIGHTS, instance))
			return true;
	}
	return update->is_reset || update->has_indirect_change;
}

/* The handler runs again, and has the member verify the credentials. */
static void
on_update(void *context, const struct catalog_update *update)
{
	struct parking *parking = context;
	const struct catalog_view *view = update->view;
	const struct catalog_grant *grant =
		view != NULL ? catalog_grant_of(view, parking->user) : NULL;

	if (view == NULL || catalog_grant_hash(grant) != parking->grant_hash ||
	    catalog_view_changes(view)->revocation != parking->revocation ||
	    (changed_of(&parking->topic, view, grant) > parking->changed &&
	     has_visible_change(update, grant)))
		blocking_query_wake(parking->group);
}

/* Called inside blocking_query_wait(), while `work` of the exchange is the state that was read. */
static int
subscribe(const struct watch_spec *spec, struct exchange *exchange, struct query_group *group,
          uint64_t revision, void **subscription)
{
	struct parking *parking = check_malloc(sizeof *parking);
	struct member_client *client = &exchange->user->client;
	struct catalog_subscription_options options = {.loop = client->loop,
	                                               .with_nodes = true,
	                                               .on_update = on_update,
	                                               .context = parking};

	(void)spec;
	(void)revision;
	*parking = *(const struct parking *)exchange->work;
	parking->group = group;
	if (parking->topic.kind == TOPIC_NODE)
		options.node = parking->topic.node = check_strdup(parking->topic.node);
	if (parking->topic.kind == TOPIC_SERVICE &&
	    strcasecmp(parking->topic.directory, MEMBERS_SERVICE) != 0)
		options.service = parking->topic.directory;
	parking->subscription = catalog_subscribe(client->options.catalog, &options);
	*subscription = parking;
	return SYNOD_OK;
}

static void
unsubscribe(void *subscription)
{
	struct parking *parking = subscription;

	catalog_unsubscribe(parking->subscription);
	free((char *)parking->topic.node);
	free(parking);
}

bool
watch_catalog(struct exchange *exchange, struct watch_spec *spec)
{
	(void)exchange;
	spec->subscribe = subscribe;
	spec->unsubscribe = unsubscribe;
	return true;
}

static bool
park(struct exchange *exchange, const struct topic *topic, const struct catalog_access *access)
{
	struct parking parking = {
		.topic = *topic,
		.changed = changed_of(topic, access->view, access->grant),
		.grant_hash = catalog_grant_hash(access->grant),
		.revocation = catalog_view_changes(access->view)->revocation,
	};

	snprintf(parking.user, sizeof parking.user, "%s", access->user);
	if (parking.revocation > access->revision) /* after the credentials were verified */
		parking.revocation = 0;
	exchange->work = &parking;
	if (blocking_query_wait(exchange,
	                        later(parking.changed, catalog_rules_revision(access->view)),
	                        later(access->revision, catalog_view_revision(access->view))))
		return true;
	exchange->work = NULL;
	return false;
}

/* ---- requests ---- */

static bool
is_permitted(const struct topic *topic, const struct catalog_access *access, unsigned rights)
{
	if (topic->kind != TOPIC_SERVICE)
		return catalog_permits_some(access->grant, rights);
	return catalog_permits(access->grant, rights, topic->directory, NULL) ||
	       service_revision(topic, access->view, access->grant, rights) != 0;
}

bool
consul_respond_to_anonymous(struct exchange *exchange, const struct catalog_access *access,
                            const char *empty)
{
	if (access->user[0] != '\0' || exchange->blocking.index != 0 ||
	    catalog_permits_some(access->grant, ACCESS_READ))
		return false;
	consul_set_index(exchange, catalog_rules_revision(access->view));
	exchange_field(exchange, "X-Consul-Results-Filtered-By-ACLs", "true");
	exchange_answer(exchange, 200, "application/json", slice_of(empty));
	return true;
}

/* Return the JSON text of LISTING without entries, or NULL if it is about one service or node. */
static const char *
empty_text_of(const struct consul_listing *listing)
{
	switch (listing->kind) {
	case LISTING_SERVICES: return "{}";
	case LISTING_NODES:
	case LISTING_STATE: return "[]";
	default: return NULL;
	}
}

bool
consul_topic_admit(struct exchange *exchange, const struct consul_listing *listing,
                   const struct catalog_access *access)
{
	const struct topic topic = topic_of(listing);
	unsigned rights = exchange->blocking.index != 0 ? WATCH_RIGHTS : ACCESS_READ;
	const char *empty = empty_text_of(listing);
	char why[FAILURE_SIZE];

	if (empty != NULL && consul_respond_to_anonymous(exchange, access, empty))
		return false;
	if (!is_permitted(&topic, access, rights)) {
		catalog_explain_denial(access->grant, rights,
		                       topic.kind == TOPIC_SERVICE ? topic.directory : NULL, why,
		                       sizeof why);
		exchange_fail(exchange, SYNOD_DENIED, why);
		return false;
	}
	if (park(exchange, &topic, access))
		return false;
	/* A change of the rules can change the result too. */
	consul_set_index(exchange, later(index_of(&topic, access->view, access->grant),
	                                 catalog_rules_revision(access->view)));
	return true;
}
