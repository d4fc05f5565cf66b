/* Keeps a resolver for each service, and the list that it returned last. */
#include "client/cli/follow/resolvers.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "client/discovery/resolver.h"
#include "client/json/instance.h"

static const struct synod_filter available = {.usable_only = 1};

struct service {
	struct resolvers *resolvers;
	const char *name;
	struct synod_resolver *resolver;
	struct synod_instances *instances; /* NULL: not known */
};

struct resolvers {
	struct source_options options;
	pthread_mutex_t mutex; /* guards each service's instances */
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

	if (resolver_is_loaded(resolver) && synod_resolver_problem(resolver, NULL, 0) == SYNOD_OK &&
	    synod_resolver_list(resolver, &available, &instances) != SYNOD_OK)
		must(NULL);
	pthread_mutex_lock(&resolvers->mutex);
	synod_instances_free(service->instances);
	service->instances = instances;
	pthread_mutex_unlock(&resolvers->mutex);
	resolvers->options.on_change(resolvers->options.context);
}

static void
write_service(struct json_writer *json, const struct service *service)
{
	json_open(json, service->name, '[');
	for (size_t i = 0; i < service->instances->count; i++) {
		json_open(json, NULL, '{');
		json_instance_fields(json, service->instances->instances[i]);
		json_close(json, '}');
	}
	json_close(json, ']');
}

bool
resolvers_write(struct resolvers *resolvers, struct json_writer *json, const char *key)
{
	const struct service *each = resolvers->each;
	bool is_known = true;

	json_open(json, key, '{');
	pthread_mutex_lock(&resolvers->mutex);
	for (size_t i = 0; i < resolvers->count && is_known; i++) {
		is_known = each[i].instances != NULL;
		if (is_known && (i == 0 || strcmp(each[i].name, each[i - 1].name) != 0))
			write_service(json, &each[i]);
	}
	pthread_mutex_unlock(&resolvers->mutex);
	json_close(json, '}');
	return is_known;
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
	status->is_loaded = service->instances != NULL;
	pthread_mutex_unlock(&resolvers->mutex);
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
		synod_instances_free(resolvers->each[i].instances);
	}
	pthread_mutex_destroy(&resolvers->mutex);
	free(resolvers);
}
