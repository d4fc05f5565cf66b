/* Keeps a resolver for each service, and the list that it returned last. */
#include "client/cli/follow/resolvers.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/follow/gaps.h"
#include "client/cli/util/memory.h"
#include "client/discovery/resolver.h"
#include "client/json/instance.h"

static const struct synod_filter available = {.usable_only = 1};

struct listing {
	struct synod_instances *instances; /* NULL: none */
	bool has_malformed;
};

struct service {
	struct resolvers *resolvers;
	const char *name;
	struct synod_resolver *resolver;

	/* Guarded by the mutex. */
	bool is_known;
	uint64_t revision;
	struct listing newest; /* until it is read */

	struct listing unchecked;      /* it has a gap, or may have one */
	struct synod_instances *whole; /* the last list without a gap, or NULL */
	int gap_error;                 /* of the last search for a gap */
	char *gap;                     /* the path that it found, or NULL */
};

struct resolvers {
	struct source_options options;
	pthread_mutex_t mutex;
	size_t count;
	struct service each[]; /* by name */
};

/* A denied resolver lists no instances.  Only in a callback do its list and its status agree. */
static void
on_change(void *context, struct synod_resolver *resolver)
{
	struct service *service = context;
	struct resolvers *resolvers = service->resolvers;
	struct synod_instances *instances = NULL;
	struct synod_resolver_status status;
	bool is_same;

	synod_resolver_status(resolver, &status);
	if (resolver_is_loaded(resolver) && synod_resolver_problem(resolver, NULL, 0) == SYNOD_OK &&
	    synod_resolver_list(resolver, &available, &instances) != SYNOD_OK)
		must(NULL);
	pthread_mutex_lock(&resolvers->mutex);
	/* The start of an outage brings nothing new, and a search for gaps would block. */
	is_same = service->is_known && status.is_stale && status.revision == service->revision;
	service->is_known = instances != NULL;
	service->revision = status.revision;
	synod_instances_free(is_same ? instances : service->newest.instances);
	if (!is_same)
		service->newest = (struct listing){instances, status.malformed > 0};
	pthread_mutex_unlock(&resolvers->mutex);
	resolvers->options.on_change(resolvers->options.context);
}

/* Make the newest list the service's whole one, or return false.  A list that has had a gap is
 * never accepted: when the denial ends, the resolver gets a new one. */
static bool
accept_if_whole(struct service *service)
{
	struct resolvers *resolvers = service->resolvers;
	struct listing *unchecked = &service->unchecked;
	bool is_known;

	pthread_mutex_lock(&resolvers->mutex);
	is_known = service->is_known;
	if (service->newest.instances != NULL) {
		synod_instances_free(unchecked->instances);
		*unchecked = service->newest;
		service->newest.instances = NULL;
		service->gap_error = SYNOD_OK;
	}
	pthread_mutex_unlock(&resolvers->mutex);
	if (!is_known || service->gap_error == SYNOD_DENIED)
		return false;
	if (unchecked->instances == NULL)
		return true;
	free(service->gap);
	service->gap_error = gaps_find_instances(resolvers->options.cli->synod, service->name,
	                                         unchecked->instances, service->whole,
	                                         unchecked->has_malformed, &service->gap);
	if (service->gap_error != SYNOD_OK)
		return false;
	synod_instances_free(service->whole);
	service->whole = unchecked->instances;
	unchecked->instances = NULL;
	return true;
}

static void
write_service(struct json_writer *json, const struct service *service)
{
	json_open(json, service->name, '[');
	for (size_t i = 0; i < service->whole->count; i++) {
		json_open(json, NULL, '{');
		json_instance_fields(json, service->whole->instances[i]);
		json_close(json, '}');
	}
	json_close(json, ']');
}

bool
resolvers_write(struct resolvers *resolvers, struct json_writer *json, const char *key)
{
	struct service *each = resolvers->each;
	bool is_whole = true;

	json_open(json, key, '{');
	for (size_t i = 0; i < resolvers->count; i++) {
		is_whole &= accept_if_whole(&each[i]);
		if (is_whole && (i == 0 || strcmp(each[i].name, each[i - 1].name) != 0))
			write_service(json, &each[i]);
	}
	json_close(json, '}');
	return is_whole;
}

void
resolvers_status(struct resolvers *resolvers, size_t index, struct source_status *status)
{
	struct service *service = &resolvers->each[index];
	struct synod_resolver_status resolved;

	synod_resolver_status(service->resolver, &resolved);
	*status = (struct source_status){
		.name = service->name, .is_stale = resolved.is_stale, .stale_ms = resolved.age_ms};
	status->error =
		synod_resolver_problem(service->resolver, status->message, sizeof status->message);
	pthread_mutex_lock(&resolvers->mutex);
	status->is_loaded = service->is_known;
	pthread_mutex_unlock(&resolvers->mutex);
	if (status->error != SYNOD_OK || service->gap_error == SYNOD_OK)
		return;
	status->error = service->gap_error;
	status->has_gap = true;
	if (service->gap != NULL)
		snprintf(status->message, sizeof status->message,
		         "the service is incomplete: a rule or ACL hides %.400s", service->gap);
}

static int
by_name(const void *a, const void *b)
{
	return strcmp(((const struct service *)a)->name, ((const struct service *)b)->name);
}

int
resolvers_open(const struct source_options *options, const char **names, size_t count,
               struct resolvers **result)
{
	struct resolvers *resolvers =
		must_calloc(1, sizeof *resolvers + count * sizeof *resolvers->each);
	struct service *each = resolvers->each;

	*result = resolvers;
	resolvers->options = *options;
	resolvers->count = count;
	pthread_mutex_init(&resolvers->mutex, NULL);
	for (size_t i = 0; i < count; i++)
		each[i] = (struct service){.resolvers = resolvers, .name = names[i]};
	qsort(each, count, sizeof *each, by_name);
	for (struct service *service = each; service < each + count; service++) {
		const struct synod_resolver_options wanted = {
			.filter = available,
			.on_change = on_change,
			.context = service,
			.allow_stale = options->allows_stale,
		};
		int error = synod_resolver_open(options->cli->synod, service->name, &wanted,
		                                &service->resolver);

		if (error != SYNOD_OK)
			return cli_fail(options->cli, service->name, error, NULL);
	}
	return 0;
}

void
resolvers_close(struct resolvers *resolvers)
{
	if (resolvers == NULL)
		return;
	for (size_t i = 0; i < resolvers->count; i++) {
		synod_resolver_close(resolvers->each[i].resolver);
		synod_instances_free(resolvers->each[i].newest.instances);
		synod_instances_free(resolvers->each[i].unchecked.instances);
		synod_instances_free(resolvers->each[i].whole);
		free(resolvers->each[i].gap);
	}
	pthread_mutex_destroy(&resolvers->mutex);
	free(resolvers);
}
