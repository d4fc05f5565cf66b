/*
 * Calls the public discovery functions of libsynod, and prints all that they return.
 *
 * A request is a sequence of strings that each end with a zero byte: the function, then pairs of a
 * name and a value, then an empty string.  The response is text that ends with a zero byte.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <synod/discovery.h>

#define WORDS_MAX  2048
#define LIST_MAX   128
#define TIMEOUT_MS 120000

/* A name and a value for each argument. */
struct arguments {
	char **words;
	size_t count;
};

static struct synod *synod;
static struct synod_service *own; /* the instance that this process has registered, or NULL */
static char message[1024];
static const struct synod_update_options update = {.message = message,
                                                   .message_size = sizeof message};

/* ---- arguments ---- */

static const char *
text(struct arguments arguments, const char *name)
{
	for (size_t i = 0; i + 1 < arguments.count; i += 2)
		if (strcmp(arguments.words[i], name) == 0)
			return arguments.words[i + 1];
	return NULL;
}

static uint64_t
number(struct arguments arguments, const char *name)
{
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the words stay in a static array */
	const char *value = text(arguments, name);

	return value != NULL ? strtoull(value, NULL, 10) : 0;
}

static size_t
texts(struct arguments arguments, const char *name, const char *values[LIST_MAX])
{
	size_t count = 0;

	for (size_t i = 0; i + 1 < arguments.count && count < LIST_MAX; i += 2)
		if (strcmp(arguments.words[i], name) == 0)
			values[count++] = arguments.words[i + 1];
	return count;
}

/* Each argument NAME begins a pair, whose value is the argument "value" if that comes next. */
static size_t
pairs(struct arguments arguments, const char *name, struct synod_pair values[LIST_MAX])
{
	char **words = arguments.words;
	size_t count = 0;

	for (size_t i = 0; i + 1 < arguments.count && count < LIST_MAX; i += 2) {
		bool has_value = i + 3 < arguments.count && strcmp(words[i + 2], "value") == 0;

		if (strcmp(words[i], name) == 0)
			values[count++] =
				(struct synod_pair){words[i + 1], has_value ? words[i + 3] : NULL};
	}
	return count;
}

/* Return the arguments before the next one that is named "definition", and skip them in REST. */
static struct arguments
next_group(struct arguments *rest)
{
	struct arguments group = {rest->words, 2};

	while (group.count < rest->count && strcmp(group.words[group.count], "definition") != 0)
		group.count += 2;
	rest->words += group.count;
	rest->count -= group.count;
	return group;
}

static struct synod_instance
instance_of(struct arguments arguments)
{
	static const char *tags[LIST_MAX];
	static struct synod_pair metadata[LIST_MAX];

	return (struct synod_instance){
		.id = text(arguments, "id"),
		.address = text(arguments, "address"),
		.port = (unsigned)number(arguments, "port"),
		.health = (enum synod_health)number(arguments, "health"),
		.weight = (unsigned)number(arguments, "weight"),
		.zone = text(arguments, "zone"),
		.version = text(arguments, "version"),
		.tags = tags,
		.tag_count = texts(arguments, "tag", tags),
		.metadata = metadata,
		.metadata_count = pairs(arguments, "meta", metadata),
	};
}

static struct synod_check_definition
definition_of(struct arguments arguments, struct synod_pair headers[LIST_MAX])
{
	return (struct synod_check_definition){
		.kind = (enum synod_check_kind)number(arguments, "definition"),
		.id = text(arguments, "id"),
		.name = text(arguments, "name"),
		.notes = text(arguments, "notes"),
		.target = text(arguments, "target"),
		.interval_ms = number(arguments, "interval_ms"),
		.timeout_ms = number(arguments, "timeout_ms"),
		.ttl_ms = number(arguments, "ttl_ms"),
		.deregister_after_ms = number(arguments, "deregister_after_ms"),
		.successes_before_passing = (unsigned)number(arguments, "successes_before_passing"),
		.failures_before_warning = (unsigned)number(arguments, "failures_before_warning"),
		.failures_before_critical = (unsigned)number(arguments, "failures_before_critical"),
		.method = text(arguments, "method"),
		.headers = headers,
		.header_count = pairs(arguments, "header", headers),
		.body = text(arguments, "body"),
		.disable_redirects = number(arguments, "disable_redirects") != 0,
		.use_tls = number(arguments, "use_tls") != 0,
		.tls_skip_verify = number(arguments, "tls_skip_verify") != 0,
		.tls_server_name = text(arguments, "tls_server_name"),
		.has_status = text(arguments, "status") != NULL,
		.status = (enum synod_health)number(arguments, "status"),
		.output = text(arguments, "output"),
	};
}

/* ---- edits ---- */

static int
register_instance(const char *service, struct arguments rest)
{
	static struct synod_check_definition checks[LIST_MAX];
	static struct synod_pair headers[LIST_MAX][LIST_MAX];
	struct arguments fields = next_group(&rest);
	struct synod_registration registration = {
		.instance = instance_of(fields),
		.checks = checks,
		.keep_other_checks = number(fields, "keep") != 0,
	};

	for (size_t i = 0; rest.count > 0 && i < LIST_MAX; i++) {
		checks[i] = definition_of(next_group(&rest), headers[i]);
		registration.check_count++;
	}
	return synod_instance_register(synod, service, &registration, &update);
}

static enum synod_health
fail_check(void *context)
{
	(void)context;
	return SYNOD_CRITICAL;
}

static int
register_own(const char *service, struct arguments arguments)
{
	const struct synod_check check = {
		.kind = SYNOD_CHECK_FUNCTION, .run = fail_check, .fall = 1};
	const struct synod_service_options options = {
		.instance = instance_of(arguments),
		.checks = &check,
		.check_count = number(arguments, "fails"),
		.message = message,
		.message_size = sizeof message,
	};

	return synod_service_register(synod, service, &options, &own);
}

static int
deregister_own(void)
{
	int error = synod_service_deregister(own, 0);

	own = NULL;
	return error;
}

/* ---- views ---- */

static void
print_check(const struct synod_check_result *check)
{
	printf("  check <%s> <%s> <%s> <%s> %s %s %s protected=%d since=%" PRIu64 " ttl=%" PRIu64
	       " deregister=%" PRIu64 " has_lease=%d\n",
	       check->id, check->name, check->notes, check->output,
	       synod_check_kind_name(check->kind), synod_health_name(check->status),
	       synod_check_source_name(check->source), check->is_protected, check->since_ms,
	       check->ttl_ms, check->deregister_after_ms, check->lease != 0);
}

static void
print_instance(const struct synod_instance *instance)
{
	printf("%s <%s> %u %s weight=%u <%s> <%s> suspect=%d owned=%d has_revisions=%d",
	       instance->id, instance->address, instance->port, synod_health_name(instance->health),
	       instance->weight, instance->zone, instance->version, instance->is_suspect,
	       instance->owner != 0,
	       instance->created > 0 && instance->modified >= instance->created);
	for (size_t i = 0; i < instance->tag_count; i++)
		printf(" tag<%s>", instance->tags[i]);
	for (size_t i = 0; i < instance->metadata_count; i++)
		printf(" <%s>=<%s>", instance->metadata[i].name, instance->metadata[i].value);
	if (instance->maintenance != NULL)
		printf(" maintenance<%s>", instance->maintenance);
	printf("\n");
	for (size_t i = 0; i < instance->check_count; i++)
		print_check(&instance->checks[i]);
}

/* Print the instances that match FILTER, and whether picks return them; with NULL, all in full. */
static int
print_instances(struct synod_resolver *resolver, const struct synod_filter *filter)
{
	struct synod_instances *list;
	int error = synod_resolver_list(resolver, filter, &list);

	for (size_t i = 0; error == SYNOD_OK && i < list->count; i++)
		if (filter == NULL)
			print_instance(list->instances[i]);
		else
			printf("listed %s\n", list->instances[i]->id);
	if (error == SYNOD_OK)
		synod_instances_free(list);
	return error;
}

static int
compare_ids(const void *a, const void *b)
{
	return strcmp(a, b);
}

/* Round robin begins anywhere, so print one whole turn in the order of the ids. */
static void
print_picks(struct synod_resolver *resolver, size_t usable)
{
	char ids[LIST_MAX][64];
	struct synod_pick pick;
	size_t count = 0;

	while (count < usable && count < LIST_MAX &&
	       synod_resolver_pick(resolver, NULL, &pick) == SYNOD_OK) {
		snprintf(ids[count++], sizeof ids[0], "%s", pick.instance->id);
		synod_pick_done(&pick, SYNOD_SUCCEEDED);
	}
	qsort(ids, count, sizeof ids[0], compare_ids);
	for (size_t i = 0; i < count; i++)
		printf("picked %s\n", ids[i]);
}

static int
resolve(const char *service, struct arguments arguments)
{
	const struct synod_instance wanted = instance_of(arguments);
	const struct synod_resolver_options options = {
		.filter = {.health = (unsigned)number(arguments, "states"),
	                   .tags = wanted.tags,
	                   .tag_count = wanted.tag_count,
	                   .metadata = wanted.metadata,
	                   .metadata_count = wanted.metadata_count,
	                   .zone = wanted.zone,
	                   .version = wanted.version,
	                   .usable_only = number(arguments, "usable_only")},
		.balance = SYNOD_ROUND_ROBIN,
	};
	struct synod_resolver_status status;
	struct synod_resolver *resolver = NULL;
	int error = synod_resolver_open(synod, service, &options, &resolver);

	if (error == SYNOD_OK)
		error = synod_resolver_wait(resolver, 0, TIMEOUT_MS);
	if (error == SYNOD_OK) {
		synod_resolver_status(resolver, &status);
		printf("instances=%zu usable=%zu suspects=%zu malformed=%zu brake_holds=%d\n",
		       status.instances, status.usable, status.suspects, status.malformed,
		       status.brake_holds);
		print_picks(resolver, status.usable);
		error = print_instances(resolver,
		                        number(arguments, "all") ? NULL : &options.filter);
	}
	synod_resolver_close(resolver);
	return error;
}

static int
list_services(void)
{
	struct synod_services *list;
	int error = synod_services(synod, TIMEOUT_MS, &list);

	if (error != SYNOD_OK)
		return error;
	for (size_t i = 0; i < list->count; i++) {
		const struct synod_service_summary *service = &list->services[i];

		printf("%s instances=%zu", service->name, service->instances);
		for (enum synod_health health = SYNOD_PASSING; health <= SYNOD_DRAINING; health++)
			printf(" %s=%zu", synod_health_name(health), service->health[health]);
		printf(" suspects=%zu malformed=%zu brake=%u holds=%d\n", service->suspects,
		       service->malformed, service->brake_percent, service->brake_holds);
	}
	synod_services_free(list);
	return SYNOD_OK;
}

/* ---- requests ---- */

static int
call(const char *function, struct arguments arguments)
{
	const char *service = text(arguments, "service"), *id = text(arguments, "id");
	const char *output = text(arguments, "output");

	if (strcmp(function, "register") == 0)
		return register_instance(service, arguments);
	if (strcmp(function, "deregister") == 0)
		return synod_instance_deregister(synod, service, id, &update);
	if (strcmp(function, "report") == 0)
		return synod_instance_report(synod, service, id, text(arguments, "check"),
		                             (enum synod_health)number(arguments, "status"), output,
		                             &update);
	if (strcmp(function, "drain") == 0)
		return synod_instance_drain(synod, service, id, output, &update);
	if (strcmp(function, "undrain") == 0)
		return synod_instance_undrain(synod, service, id, &update);
	if (strcmp(function, "services_drain") == 0)
		return synod_services_drain(synod, service, id);
	if (strcmp(function, "services_remove") == 0)
		return synod_services_remove(synod, service, id);
	if (strcmp(function, "brake") == 0)
		return synod_services_brake(synod, service, (unsigned)number(arguments, "percent"));
	if (strcmp(function, "register_own") == 0)
		return register_own(service, arguments);
	if (strcmp(function, "deregister_own") == 0)
		return deregister_own();
	if (strcmp(function, "resolve") == 0)
		return resolve(service, arguments);
	if (strcmp(function, "services") == 0)
		return list_services();
	fprintf(stderr, "unknown function %s\n", function);
	exit(2);
}

/* Return the number of words, or 0 at the end of the input. */
static size_t
read_request(char *words[WORDS_MAX], size_t sizes[WORDS_MAX])
{
	for (size_t count = 0; count < WORDS_MAX; count++) {
		if (getdelim(&words[count], &sizes[count], '\0', stdin) < 0)
			return 0;
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the caller keeps the words */
		if (count % 2 == 1 && words[count][0] == '\0')
			return count;
	}
	return 0;
}

int
main(void)
{
	static char *words[WORDS_MAX];
	static size_t sizes[WORDS_MAX];
	const struct synod_options options = {.session_timeout_ms = TIMEOUT_MS,
	                                      .call_timeout_ms = TIMEOUT_MS};
	size_t count;

	if (synod_open(&options, &synod) != SYNOD_OK)
		return 1;
	while ((count = read_request(words, sizes)) > 0) {
		int error;

		message[0] = '\0';
		error = call(words[0], (struct arguments){words + 1, count - 1});
		printf("error=%d %s%c", error, message, '\0');
		fflush(stdout);
	}
	synod_close(synod);
	return 0;
}
