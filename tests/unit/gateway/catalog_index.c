/*
 * The catalog index without a member.  A model of /services goes through seeded random writes.  The
 * index that follows them must equal one that is built from listings, and both a plain search.
 */
/* test: omit=tsan */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/gateway/catalog/grant.h"
#include "server/gateway/catalog/subscription.h"
#include "server/gateway/event_loop.h"

#define SERVICES  4
#define NAMES     5
#define STEPS     150
#define DATA_SIZE 400

static const char *const services[SERVICES] = {"web", "Web", "db", "@nodes"};
static const char *const names[NAMES] = {"n0", "n1", "n2", "n3", "n4"};

struct model_node {
	bool exists;
	struct synod_stat stat;
	char data[DATA_SIZE];
};

struct model {
	struct synod_stat root;
	struct model_node services[SERVICES], instances[SERVICES][NAMES];
};

struct logged {
	struct synod_change change;
	char path[40], data[DATA_SIZE];
};

struct history {
	unsigned seed;
	uint64_t revision;
	struct model now, at[STEPS + 2]; /* by revision */
	struct logged log[STEPS * (NAMES + 1)];
	size_t count;
};

/* ---- the model ---- */

static unsigned
pick(struct history *history, unsigned count)
{
	return (unsigned)rand_r(&history->seed) % count;
}

static void
make_record(struct history *history, size_t service, size_t name, char *data)
{
	static const char *const states[] = {"passing", "warning", "critical", "draining"};
	unsigned kind = service == SERVICES - 1 ? 1 : pick(history, 8);
	unsigned node = service == SERVICES - 1 ? (unsigned)name : pick(history, NAMES);
	unsigned address = pick(history, 3), tag = pick(history, 4), state = pick(history, 4);
	unsigned id = pick(history, 3);

	if (kind == 0)
		snprintf(data, DATA_SIZE, "{\"port\": []}");
	else if (kind == 2)
		snprintf(data, DATA_SIZE,
		         "{\"address\":\"10.0.0.1\",\"tags\":[\"gone\"],\"state\":\"critical\","
		         "\"checks\":"
		         "[{\"id\":\"c1\",\"kind\":\"tcp\",\"source\":\"probe\",\"status\":"
		         "\"critical\","
		         "\"since_ms\":1,\"silent_since_ms\":1,\"deregister_after_ms\":60000,"
		         "\"dormant\":true}],\"consul\":{\"node\":\"n%u\",\"format\":2}}",
		         node);
	else if (kind >= 5)
		snprintf(data, DATA_SIZE,
		         "{\"address\":\"10.0.0.%u\",\"port\":80,\"tags\":[\"t%u\",\"t0\"],"
		         "\"state\":\"%s\"}",
		         address, tag, states[state]);
	else
		snprintf(data, DATA_SIZE,
		         "{\"address\":\"10.0.0.%u\",%s\"tags\":[\"t%u\"],\"state\":\"%s\","
		         "\"checks\":[{\"id\":"
		         "\"c%u\",\"kind\":\"ttl\",\"source\":\"report\",\"status\":\"%s\"}],"
		         "\"consul\":{\"node\":"
		         "\"%c%u\",\"id\":\"i%u\",\"host\":\"h%u\",\"format\":2}}",
		         address, kind == 1 ? "" : "\"port\":80,", tag, states[state], id,
		         states[state % 3], tag == 0 ? 'N' : 'n', node, id, address);
}

static void
log_change(struct history *history, enum synod_change_kind kind, size_t service, size_t name,
           unsigned cause)
{
	struct logged *logged = &history->log[history->count++];
	struct model *now = &history->now;
	struct model_node *node =
		name < NAMES ? &now->instances[service][name] : &now->services[service];

	if (kind != SYNOD_MODIFIED) {
		(name < NAMES ? &now->services[service].stat : &now->root)->children_modified =
			history->revision;
		node->stat = (struct synod_stat){.created = history->revision};
	}
	node->exists = kind != SYNOD_DELETED;
	node->stat.modified = history->revision;
	node->stat.kind = cause == SYNOD_CAUSE_EXPIRED ? SYNOD_SUSPECT : SYNOD_LEASED;
	node->stat.owner = cause == SYNOD_CAUSE_EXPIRED ? 0 : 7;
	snprintf(logged->path, sizeof logged->path, "/services/%s%s%s", services[service],
	         name < NAMES ? "/" : "", name < NAMES ? names[name] : "");
	memcpy(logged->data, node->data, DATA_SIZE);
	logged->change = (struct synod_change){.revision = history->revision,
	                                       .path = logged->path,
	                                       .kind = kind,
	                                       .owner = node->stat.owner,
	                                       .cause = cause,
	                                       .data = logged->data,
	                                       .size = strlen(logged->data)};
}

static void
delete_service(struct history *history, size_t service)
{
	bool is_parent_first = pick(history, 2) == 0;

	if (is_parent_first)
		log_change(history, SYNOD_DELETED, service, NAMES, 0);
	for (size_t name = 0; name < NAMES; name++)
		if (history->now.instances[service][name].exists)
			log_change(history, SYNOD_DELETED, service, name, 0);
	if (!is_parent_first)
		log_change(history, SYNOD_DELETED, service, NAMES, 0);
}

static void
write_something(struct history *history)
{
	size_t service = pick(history, SERVICES), name = pick(history, NAMES);
	struct model_node *node = &history->now.instances[service][name];
	unsigned action = node->exists ? pick(history, 20) : 19;

	history->revision++;
	if (!history->now.services[service].exists)
		log_change(history, SYNOD_CREATED, service, NAMES, 0);
	if (action == 0) {
		delete_service(history, service);
	} else if (action < 5) {
		log_change(history, SYNOD_DELETED, service, name, 0);
	} else if (action < 10) {
		log_change(history, SYNOD_MODIFIED, service, name, SYNOD_CAUSE_EXPIRED);
	} else {
		make_record(history, service, name, node->data);
		log_change(history, node->exists ? SYNOD_MODIFIED : SYNOD_CREATED, service, name,
		           0);
	}
	history->at[history->revision] = history->now;
}

static struct history *
history_new(unsigned seed)
{
	struct history *history = calloc(1, sizeof *history);

	history->seed = seed;
	for (size_t i = 0; i < STEPS; i++)
		write_something(history);
	return history;
}

/* ---- building ---- */

static void
replay(struct catalog_builder *builder, const struct history *history, uint64_t after,
       uint64_t until)
{
	for (size_t i = 0; i < history->count; i++)
		if (history->log[i].change.revision > after &&
		    history->log[i].change.revision <= until)
			catalog_builder_apply(builder, &history->log[i].change);
}

static const struct catalog_view *
publish(struct catalog_builder *builder)
{
	struct catalog_batch *batch;
	const struct catalog_view *view = catalog_builder_publish(builder, &batch);

	assert_non_null(view);
	catalog_item_release(&batch->item);
	return view;
}

static void
list_service(struct catalog_builder *builder, const struct model *model, size_t service)
{
	char path[40];

	snprintf(path, sizeof path, "/services/%s", services[service]);
	if (model->services[service].exists)
		catalog_builder_add_stat(builder, path, &model->services[service].stat);
	for (size_t name = 0; name < NAMES; name++) {
		const struct model_node *node = &model->instances[service][name];

		snprintf(path, sizeof path, "/services/%s/%s", services[service], names[name]);
		if (node->exists)
			catalog_builder_add(builder, path,
			                    &(struct synod_node){.data = node->data,
			                                         .size = strlen(node->data),
			                                         .stat = node->stat});
	}
}

/* Load as the feed does: each listing has some revision from FIRST to LAST. */
static const struct catalog_view *
load(struct history *history, uint64_t first, uint64_t last)
{
	struct catalog_builder *builder = catalog_builder_new();
	const struct catalog_view *view;

	catalog_builder_add_stat(builder, "/services", &history->at[first].root);
	for (size_t service = 0; service < SERVICES; service++) {
		if (!history->at[first].services[service].exists)
			continue;
		list_service(builder,
		             &history->at[first + pick(history, (unsigned)(last - first + 1))],
		             service);
	}
	replay(builder, history, first, last);
	view = publish(builder);
	catalog_builder_free(builder);
	return view;
}

/* ---- describing a view ---- */

struct description {
	FILE *out;
	const struct catalog_view *view;
};

static bool
describe_instance(void *context, const struct catalog_instance *entry)
{
	const struct synod_instance *instance = &entry->instance;

	fprintf(((struct description *)context)->out, " %s/%s %" PRIu64 " %" PRIu64 " %d %s\n",
	        entry->service, instance->id, instance->created, instance->modified,
	        instance->is_suspect, entry->text);
	return true;
}

static bool
describe_check(void *context, const struct catalog_check *check)
{
	const struct description *description = context;

	fprintf(description->out, " %s/%s %s %d\n", check->owner->service,
	        check->owner->instance.id, check->id, catalog_check_status(check));
	return true;
}

static bool
describe_tag(void *context, const char *tag)
{
	fprintf(((struct description *)context)->out, " %s", tag);
	return true;
}

static bool
describe_service(void *context, const struct catalog_service *service)
{
	FILE *out = ((struct description *)context)->out;

	fprintf(out, "%s %zu %zu %zu %zu", service->name, service->counts.instances,
	        service->listed, service->counts.suspects, service->malformed);
	fprintf(out, " %zu %zu %zu %zu %d", service->counts.healthy, service->counts.kept,
	        service->counts.protected, service->on_worse_node, service->uses_kept);
	catalog_each_tag(service, describe_tag, context);
	return true;
}

static bool
describe_node(void *context, const struct catalog_node *node)
{
	const struct description *description = context;

	fprintf(description->out, "node %s %zu\n", node->name + 1, node->instances);
	if (node->record != NULL)
		describe_instance(context, node->record);
	catalog_each_on_node(description->view, node->name, NULL, describe_instance, context);
	catalog_each_check(description->view, node->name, NULL, describe_check, context);
	return true;
}

static char *
describe(const struct catalog_view *view)
{
	char *text = NULL;
	size_t size;
	struct description description = {open_memstream(&text, &size), view};
	struct catalog_address address;

	fprintf(description.out, "%" PRIu64 " %" PRIu64 "\n", catalog_view_revision(view),
	        catalog_view_names_revision(view));
	catalog_each_service(view, NULL, describe_service, &description);
	catalog_each_instance(view, NULL, describe_instance, &description);
	catalog_each_node(view, describe_node, &description);
	catalog_each_with_id(view, "i1", describe_instance, &description);
	catalog_each_from_host(view, "h1", describe_instance, &description);
	catalog_each_check(view, NULL, "c1", describe_check, &description);
	catalog_each_check_in_state(view, SYNOD_CRITICAL, describe_check, &description);
	assert_true(catalog_address_parse("10.0.0.1", &address));
	catalog_each_at_address(view, &address, describe_instance, &description);
	fclose(description.out);
	return text;
}

static void
assert_equal_views(const struct catalog_view *view, const struct catalog_view *loaded)
{
	char *a = describe(view), *b = describe(loaded);

	assert_string_equal(a, b);
	free(a);
	free(b);
	catalog_view_release(loaded);
}

/* ---- a plain search ---- */

struct counts {
	size_t on_node, at_address, critical;
};

static bool
count_instance(void *count, const struct catalog_instance *instance)
{
	(void)instance;
	++*(size_t *)count;
	return true;
}

static bool
count_check(void *count, const struct catalog_check *check)
{
	return count_instance(count, check->owner);
}

static void
assert_matches_model(const struct catalog_view *view, const struct model *model)
{
	struct counts expected = {0}, found = {0};
	struct catalog_address address;

	for (size_t i = 0; i < (size_t)SERVICES * NAMES; i++) {
		const struct model_node *node = &model->instances[i / NAMES][i % NAMES];
		const struct catalog_instance *entry =
			catalog_get_instance(view, services[i / NAMES], names[i % NAMES]);

		assert_int_equal(entry != NULL, node->exists);
		if (entry == NULL)
			continue;
		assert_string_equal(entry->text, node->data);
		if (strstr(node->data, "dormant") != NULL)
			continue;
		expected.on_node +=
			!entry->is_node && strcasestr(node->data, "\"node\":\"n1\"") != NULL;
		expected.at_address += strstr(node->data, "10.0.0.1") != NULL;
		for (size_t k = 0; k < entry->check_count; k++)
			expected.critical +=
				catalog_check_status(&entry->checks[k]) == SYNOD_CRITICAL;
	}
	assert_true(catalog_address_parse("::ffff:10.0.0.1", &address));
	catalog_each_on_node(view, "N1", NULL, count_instance, &found.on_node);
	catalog_each_at_address(view, &address, count_instance, &found.at_address);
	catalog_each_check_in_state(view, SYNOD_CRITICAL, count_check, &found.critical);
	assert_memory_equal(&found, &expected, sizeof found);
}

/* ---- tests ---- */

/* All views are compared only at the end, so none may have changed since it was published. */
static void
incremental_index_equals_a_loaded_one(void **state)
{
	(void)state;
	for (unsigned seed = 1; seed <= 10; seed++) {
		struct history *history = history_new(seed);
		struct catalog_builder *builder = catalog_builder_new();
		const struct catalog_view *views[STEPS + 1];

		for (uint64_t revision = 1; revision <= STEPS; revision++) {
			replay(builder, history, revision - 1, revision);
			views[revision] = publish(builder);
		}
		catalog_builder_free(builder);
		for (uint64_t revision = 1; revision <= STEPS; revision++) {
			assert_matches_model(views[revision], &history->at[revision]);
			assert_equal_views(views[revision], load(history, revision, revision));
			assert_equal_views(
				views[revision],
				load(history, revision > 30 ? revision - 30 : 1, revision));
			catalog_view_release(views[revision]);
		}
		free(history);
	}
}

static bool
note_revision(void *newest, const struct catalog_service *service)
{
	if (service->revision > *(uint64_t *)newest)
		*(uint64_t *)newest = service->revision;
	return true;
}

static void
revision_of_a_service_follows_its_changes_and_never_falls(void **state)
{
	(void)state;
	for (unsigned seed = 1; seed <= 10; seed++) {
		struct history *history = history_new(seed);
		struct catalog_builder *builder = catalog_builder_new();
		uint64_t previous = 0;

		for (size_t i = 0; i < history->count; i++) {
			const struct synod_change *change = &history->log[i].change;
			const struct catalog_view *view;
			uint64_t revision = 0;

			catalog_builder_apply(builder, change);
			view = publish(builder);
			catalog_each_service(view, "WEB", note_revision, &revision);
			if (revision != 0 && strncmp(change->path, "/services/db", 12) == 0)
				assert_int_equal(revision, previous);
			if (revision == 0)
				revision = catalog_view_names_revision(view);
			if (strncasecmp(change->path, "/services/web", 13) == 0)
				assert_int_equal(revision, change->revision);
			assert_true(revision >= previous);
			previous = revision;
			catalog_view_release(view);
		}
		catalog_builder_free(builder);
		free(history);
	}
}

struct follower {
	const struct catalog_instance *last; /* of /services/db/n0 */
	size_t resets, transitions, errors;
};

static void
follow(void *context, const struct catalog_update *update)
{
	struct follower *follower = context;

	follower->errors += update->view == NULL;
	follower->resets += update->view != NULL && update->is_reset;
	follower->transitions += update->transition_count;
	for (size_t i = 0; i < update->transition_count; i++) {
		const struct catalog_transition *change = &update->transitions[i];
		const struct catalog_instance *either =
			change->after != NULL ? change->after : change->before;

		assert_string_equal(either->service, "db");
		if (strcmp(either->instance.id, "n0") != 0)
			continue;
		assert_ptr_equal(change->before, follower->last);
		follower->last = change->after;
	}
}

static void
distribute(struct catalog_subscribers *subscribers, struct catalog_builder *builder)
{
	struct catalog_batch *batch;
	const struct catalog_view *view = catalog_builder_publish(builder, &batch);

	catalog_subscribers_publish(subscribers, view, batch);
	catalog_item_release(&batch->item);
}

static void
slow_subscriber_misses_no_transition(void **state)
{
	struct history *history = history_new(1);
	struct catalog_builder *builder = catalog_builder_new();
	struct catalog_subscription *subscription;
	struct catalog_subscribers subscribers;
	struct follower follower = {0};
	struct event_loop loop;
	size_t expected = 0;

	(void)state;
	assert_int_equal(event_loop_init(&loop, false), SYNOD_OK);
	catalog_subscribers_init(&subscribers);
	subscription = catalog_subscribers_add(
		&subscribers,
		&(struct catalog_subscription_options){
			.loop = &loop, .service = "DB", .on_update = follow, .context = &follower});
	distribute(&subscribers, builder);
	for (uint64_t revision = 1; revision <= STEPS; revision++) {
		if (revision % 40 == 1)
			event_loop_turn(&loop, 0);
		replay(builder, history, revision - 1, revision);
		distribute(&subscribers, builder);
	}
	event_loop_turn(&loop, 0);
	catalog_subscribers_invalidate(&subscribers, SYNOD_COMPACTED);
	event_loop_turn(&loop, 0);
	for (size_t i = 0; i < history->count; i++)
		expected += strncmp(history->log[i].path, "/services/db/", 13) == 0;
	assert_int_equal(follower.transitions, expected);
	assert_int_equal(follower.resets, 1);
	assert_int_equal(follower.errors, 1);
	catalog_unsubscribe(subscription);
	catalog_subscribers_fini(&subscribers);
	event_loop_fini(&loop);
	catalog_builder_free(builder);
	free(history);
}

/* Create the node at PATH, and empty PATH. */
static void
create(struct catalog_builder *builder, struct buffer *path, const char *data)
{
	buffer_append(path, "", 1);
	catalog_builder_apply(builder, &(struct synod_change){.revision = 1,
	                                                      .path = (const char *)path->bytes,
	                                                      .kind = SYNOD_CREATED,
	                                                      .data = data,
	                                                      .size = strlen(data)});
	buffer_fini(path);
}

static void
add_rule(struct catalog_builder *builder, const char *subject, const char *rights, const char *path)
{
	struct buffer node = BUFFER_EMPTY;

	access_rules_path(&node, slice_of(path));
	create(builder, &node, path);
	access_rule_path(&node, slice_of(path), slice_of(subject));
	create(builder, &node, rights);
}

static void
add_node(struct catalog_builder *builder, const char *path)
{
	struct buffer node = BUFFER_EMPTY;

	buffer_append(&node, path, strlen(path));
	create(builder, &node, "");
}

static void
grants_follow_the_rules_of_their_view(void **state)
{
	struct catalog_builder *builder = catalog_builder_new();
	const struct catalog_view *before, *view;
	const struct catalog_grant *ann, *bob;
	char text[200];

	(void)state;
	add_rule(builder, "team", "read", "/");
	add_rule(builder, "ann", "none", "/services/secret");
	add_rule(builder, "ann", "none", "/services/web/hidden");
	add_rule(builder, "bob", "read,watch", "/services/web");
	add_node(builder, ACCESS_ROLES_PATH "/team/ann");
	before = publish(builder);
	add_node(builder, ACCESS_CLOSED_PATH);
	view = publish(builder);
	ann = catalog_grant_of(view, "ann");
	bob = catalog_grant_of(view, "bob");
	assert_true(catalog_permits(catalog_grant_of(before, "ann"), ACCESS_ALL, "secret", NULL));
	assert_true(catalog_permits(ann, ACCESS_READ, "web", "one"));
	assert_false(catalog_permits(ann, ACCESS_READ | ACCESS_WATCH, "web", "one"));
	assert_false(catalog_permits(ann, ACCESS_READ, "web", "hidden"));
	assert_false(catalog_permits(ann, ACCESS_READ, "secret", "one"));
	assert_false(catalog_permits_all(ann, ACCESS_READ, "web"));
	assert_true(catalog_permits_all(bob, ACCESS_READ, "web"));
	assert_false(catalog_permits(bob, ACCESS_READ, "Web", NULL));
	assert_true(catalog_permits_some(bob, ACCESS_READ));
	assert_false(catalog_permits_some(catalog_grant_of(view, ""), ACCESS_READ));
	assert_true(catalog_permits(catalog_grant_of(view, ACCESS_ENSEMBLE), ACCESS_ALL, "secret",
	                            NULL));
	catalog_explain_denial(bob, ACCESS_READ, "db", text, sizeof text);
	assert_string_equal(text, "user 'bob' lacks the read permission on /services/db");
	catalog_view_release(before);
	catalog_view_release(view);
	catalog_builder_free(builder);
}

int
main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(incremental_index_equals_a_loaded_one),
		cmocka_unit_test(revision_of_a_service_follows_its_changes_and_never_falls),
		cmocka_unit_test(slow_subscriber_misses_no_transition),
		cmocka_unit_test(grants_follow_the_rules_of_their_view),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
