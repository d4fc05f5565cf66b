/* The command resolve: the instances of a service, one of them, or how they change. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "client/cli/service/discovery_words.h"
#include "client/cli/service/instance_view.h"
#include "client/cli/service/instances.h"
#include "client/cli/service/offer.h"
#include "client/cli/service/services.h"
#include "client/cli/service/withheld.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/outage.h"
#include "client/cli/util/outlet.h"
#include "client/cli/util/signals.h"
#include "client/cli/util/units.h"
#include "client/json/instance.h"
#include "client/record/instance_status.h"
#include "client/record/record.h"
#include "client/record/usable.h"

#define HEAR_MS      30000
#define LOOK_MS      1000
#define PROBLEM_SIZE 512

struct lookup {
	struct cli *cli;
	const char *service;
	struct synod_resolver_options options;
	const char *tags[RECORD_LIST_MAX];
	struct synod_pair metadata[RECORD_LIST_MAX];
	const char *key;  /* of a pick */
	unsigned healths; /* a listing has the instances whose stored or shown health is among them
	                   */
	struct synod_resolver *resolver;
};

/* ---- the command line ---- */

static int
check_options(const struct cli *cli)
{
	const bool *given = cli->options.given;

	if (given[OPTION_ALL] && given[OPTION_HEALTH])
		return cli_usage(cli, "--all and --health cannot be used together");
	if (given[OPTION_ALL] && given[OPTION_PICK])
		return cli_usage(cli, "--all and --pick cannot be used together: use --health to "
		                      "choose which instances may be picked");
	if (given[OPTION_FOLLOW_CHANGES] && given[OPTION_PICK])
		return cli_usage(cli, "--watch and --pick cannot be used together");
	if (given[OPTION_FOLLOW_CHANGES] && given[OPTION_WAIT])
		return cli_usage(cli, "--watch and --wait cannot be used together");
	if (given[OPTION_PREFER_ZONE] && !given[OPTION_PICK])
		return cli_usage(cli,
		                 "--prefer-zone requires --pick; use --zone to filter the list");
	if (given[OPTION_PREFER_ZONE] && given[OPTION_ZONE])
		return cli_usage(cli, "--zone and --prefer-zone cannot be used together");
	return 0;
}

static int
read_words(struct lookup *lookup)
{
	const struct options *options = &lookup->cli->options;
	struct synod_resolver_options *wanted = &lookup->options;
	char why[WORDS_WHY_SIZE];

	if (options->given[OPTION_ALL])
		wanted->filter.health = ANY_HEALTH;
	if (options->given[OPTION_HEALTH] &&
	    !parse_health(options->text[OPTION_HEALTH], &wanted->filter.health, why))
		return cli_usage(lookup->cli, "--health: %s", why);
	if (options->given[OPTION_PICK] &&
	    !parse_rule(options->text[OPTION_PICK], &wanted->balance, &lookup->key, why))
		return cli_usage(lookup->cli, "--pick: %s", why);
	lookup->healths = ANY_HEALTH;
	if (options->given[OPTION_HEALTH] && !options->given[OPTION_PICK]) {
		lookup->healths = wanted->filter.health;
		wanted->filter.health = ANY_HEALTH; /* the library knows only the stored one */
	}
	wanted->filter.usable_only = !options->given[OPTION_ALL];
	wanted->filter.zone = options->text[OPTION_ZONE];
	wanted->filter.version = options->text[OPTION_SERVICE_VERSION];
	wanted->filter.tags = lookup->tags;
	wanted->filter.tag_count = options_list(options, OPTION_TAG, lookup->tags);
	wanted->zone = options->text[OPTION_PREFER_ZONE];
	wanted->filter.metadata = lookup->metadata;
	return read_meta_options(lookup->cli, true, lookup->metadata,
	                         &wanted->filter.metadata_count);
}

static int
read_lookup(struct lookup *lookup)
{
	struct cli *cli = lookup->cli;
	struct synod_read_options read = {0};
	int code;

	if (cli->word_count == 0)
		return cli_usage(cli, "the service NAME is missing");
	lookup->service = cli->words[0];
	code = check_discovery_name(cli, "a service", lookup->service);
	if (code == 0)
		code = check_options(cli);
	if (code == 0)
		code = cli_read_options(cli, &read);
	lookup->options.allow_stale = read.consistency == SYNOD_LOCAL;
	return code ? code : read_words(lookup);
}

/* ---- what there is ---- */

struct listing {
	struct synod_instances *all; /* owns the instances */
	struct synod_instances matches;
};

static struct listing
list_instances(const struct lookup *lookup)
{
	const struct synod_instance **matches;
	struct synod_instances *all;
	size_t count = 0;

	synod_resolver_list(lookup->resolver, &lookup->options.filter, &all);
	must(all);
	matches = (const struct synod_instance **)must_calloc(all->count + 1, sizeof *matches);
	for (size_t i = 0; i < all->count; i++)
		if (status_matches(instance_status_of(all->instances[i]), lookup->healths))
			matches[count++] = all->instances[i];
	return (struct listing){all, {matches, count}};
}

static void
listing_fini(struct listing *listing)
{
	free((void *)listing->matches.instances);
	synod_instances_free(listing->all);
}

/* ---- nothing can be used ---- */

/* Return how many of the MALFORMED records are only hidden by their ACLs. */
static size_t
count_withheld(const struct lookup *lookup, size_t malformed)
{
	char *first = NULL;
	size_t count = 0;

	if (malformed > 0 &&
	    withheld_find(lookup->cli->synod, lookup->service, &count, &first) != SYNOD_OK)
		count = 0;
	free(first);
	return MIN(count, malformed);
}

/* How those are that there are: "2 critical, 1 starting". */
static char *
census(const struct lookup *lookup, const struct synod_resolver_status *status)
{
	struct synod_instances *all = NULL;
	enum {
		SILENT = SYNOD_DRAINING + 1
	};
	size_t health[SILENT + 1] = {0};
	size_t withheld = count_withheld(lookup, status->malformed);
	char *text = NULL;
	const char *comma = "";
	size_t size;
	FILE *out;

	if (synod_resolver_list(lookup->resolver, NULL, &all) != SYNOD_OK)
		must(NULL);
	for (size_t i = 0; i < all->count; i++) {
		struct instance_status shown = instance_status_of(all->instances[i]);

		health[status_is_silent(shown) ? SILENT : status_health(shown)]++;
	}
	synod_instances_free(all);
	out = must(open_memstream(&text, &size));
	for (size_t i = 0; i <= SILENT; i++) {
		if (health[i] == 0)
			continue;
		fprintf(out, "%s%zu %s", comma, health[i],
		        i == SILENT ? "silent" : synod_health_name((enum synod_health)i));
		comma = ", ";
	}
	if (withheld > 0) {
		fprintf(out, "%s%zu hidden by an ACL", comma, withheld);
		comma = ", ";
	}
	if (status->malformed > withheld)
		fprintf(out, "%s%zu malformed", comma, status->malformed - withheld);
	else if (comma[0] == '\0')
		fputs("only instances that native lookups skip", out);
	fclose(out);
	return must(text);
}

static bool
asks_for_some(const struct options *options)
{
	return options->given[OPTION_TAG] || options->given[OPTION_META] ||
	       options->given[OPTION_ZONE] || options->given[OPTION_SERVICE_VERSION] ||
	       options->given[OPTION_HEALTH];
}

static const char *
unmet_condition(const struct options *options)
{
	if (options->given[OPTION_PICK] && options->given[OPTION_HEALTH])
		return "matches the filters (--pick compares --health with the stored state)";
	return asks_for_some(options) ? "matches the filters" : "is available";
}

static int
fail_none(const struct lookup *lookup)
{
	struct synod_resolver_status status;
	char *how, *what, *hint;
	int code;

	synod_resolver_status(lookup->resolver, &status);
	if (status.instances == 0)
		return fail_missing(lookup->cli, lookup->service, NULL);
	how = census(lookup, &status);
	what = must_format("no instance %s; there %s %s", unmet_condition(&lookup->cli->options),
	                   is_or_are(status.instances), how);
	hint = must_format("`synod service show %s` lists them; --wait waits for one",
	                   lookup->service);
	code = cli_refuse(lookup->service, SYNOD_NOT_FOUND, what, hint);
	free(how);
	free(what);
	free(hint);
	return code;
}

/* ---- once ---- */

/* The resolver may have an instance that --health excludes. */
static void
await_match(const struct lookup *lookup, uint64_t deadline_ns)
{
	for (;;) {
		struct listing listing = list_instances(lookup);
		uint64_t now_ns = monotonic_ns();
		bool is_over = listing.matches.count > 0 || now_ns >= deadline_ns;

		listing_fini(&listing);
		if (is_over)
			return;
		signals_wait(
			(unsigned)MIN((deadline_ns - now_ns) / NANOSECONDS_PER_MS + 1, LOOK_MS));
	}
}

/* Until the state has been heard, and with --wait an instance can be used. */
static int
await(const struct lookup *lookup)
{
	const struct options *options = &lookup->cli->options;
	bool waits = options->given[OPTION_WAIT];
	struct synod_resolver_status status;
	char why[PROBLEM_SIZE];
	uint64_t wait_ms = waits                            ? options->number[OPTION_WAIT]
	                   : options->given[OPTION_TIMEOUT] ? options->number[OPTION_TIMEOUT]
	                                                    : HEAR_MS;
	uint64_t deadline_ns = monotonic_ns() + wait_ms * NANOSECONDS_PER_MS;

	if (synod_resolver_wait(lookup->resolver, waits ? 1 : 0, (unsigned)wait_ms) == SYNOD_OK &&
	    waits && lookup->healths != ANY_HEALTH)
		await_match(lookup, deadline_ns);
	synod_resolver_status(lookup->resolver, &status);
	if (status.revision != 0 && status.error != SYNOD_DENIED) {
		if (lookup->options.allow_stale)
			outage_warn_if_local(lookup->cli, lookup->service);
		return 0;
	}
	synod_resolver_problem(lookup->resolver, why, sizeof why);
	if (status.error == SYNOD_OK)
		status.error = synod_problem(lookup->cli->synod, why, sizeof why);
	return cli_fail(
		lookup->cli, lookup->service, status.error ? status.error : SYNOD_TIMEOUT,
		&(struct synod_result){.failed_index = -1, .message = why[0] != '\0' ? why : NULL});
}

/* Without --all, a silent instance is in the result only because it is kept. */
static void
warn_if_kept(const struct lookup *lookup, const struct synod_instances *result)
{
	if (lookup->cli->quiet || lookup->cli->options.given[OPTION_ALL])
		return;
	for (size_t i = 0; i < result->count; i++) {
		if (instance_liveness(result->instances[i]) == LIVENESS_KEPT) {
			cli_warn(lookup->service, "silent instances are kept in case the network "
			                          "has failed; they may be dead");
			return;
		}
	}
}

static int
print_pick(const struct lookup *lookup)
{
	struct synod_pick_options options = {
		.key = lookup->key,
		.key_size = lookup->key ? strlen(lookup->key) : 0,
	};
	char address[ADDRESS_TEXT_SIZE];
	struct synod_pick pick;
	int error = synod_resolver_pick(lookup->resolver, &options, &pick);

	if (error == SYNOD_NOT_FOUND)
		return fail_none(lookup);
	if (error)
		return cli_fail(lookup->cli, lookup->service, error, NULL);
	if (lookup->cli->json) {
		struct json_writer json = json_output();

		json_instance(&json, NULL, pick.instance);
		json_print(&json);
	} else {
		cli_print_name(address_text(address, pick.instance->address, pick.instance->port));
		putchar('\n');
	}
	warn_if_kept(lookup, &(struct synod_instances){&pick.instance, 1});
	synod_pick_done(&pick, SYNOD_ABANDONED);
	return 0;
}

static void
print_table(const struct cli *cli, const struct synod_instances *list)
{
	struct table table;

	table_init(&table, instance_columns, INSTANCE_COLUMN_COUNT);
	for (size_t i = 0; i < list->count; i++)
		instance_row(&table, list->instances[i]);
	table_print(&table, stdout, cli_bold(cli), cli_plain(cli));
	table_fini(&table);
}

static int
print_list(const struct lookup *lookup)
{
	struct listing listing = list_instances(lookup);
	const struct synod_instances *view = &listing.matches;
	int code = 0;

	if (lookup->cli->json) {
		struct json_writer json = json_begin('[');

		for (size_t i = 0; i < view->count; i++)
			json_instance(&json, NULL, view->instances[i]);
		json_end(&json, ']');
	} else if (view->count > 0) {
		print_table(lookup->cli, view);
	}
	warn_if_kept(lookup, view);
	if (view->count == 0)
		code = fail_none(lookup);
	listing_fini(&listing);
	return code;
}

/* ---- all the time ---- */

struct follow {
	const struct lookup *lookup;
	struct instance_view view;
	struct synod_resolver_status status;
	struct outage outage;
};

static void
print_change(void *context, const char *kind, const struct synod_instance *instance)
{
	const struct follow *follow = context;

	if (follow->lookup->cli->json) {
		struct json_writer json = json_begin('{');

		json_string(&json, "kind", kind);
		if (instance)
			json_instance(&json, "instance", instance);
		json_end(&json, '}');
	} else {
		printf("%-8s ", kind);
		if (instance)
			instance_print(instance);
		else
			fputs(follow->lookup->service, stdout);
		putchar('\n');
	}
}

static void
print_error(struct follow *follow, int error)
{
	char why[PROBLEM_SIZE];

	synod_resolver_problem(follow->lookup->resolver, why, sizeof why);
	if (error && error != follow->status.error)
		cli_warn(follow->lookup->service,
		         "the watch failed and is being restarted: %s (%s)",
		         why[0] != '\0' ? why : synod_error_text(error), synod_error_name(error));
	follow->status.error = error;
}

static void
print_status(struct follow *follow, const struct synod_resolver_status *now)
{
	if (now->is_stale ? outage_note_stale(&follow->outage, now->age_ms, now->error)
	                  : outage_note_current(&follow->outage))
		print_change(follow, now->is_stale ? "stale" : "fresh", NULL);
	if (now->brake_holds != follow->status.brake_holds)
		print_change(follow, now->brake_holds ? "held" : "released", NULL);
	print_error(follow, now->error);
	follow->status = *now;
}

static void
look(struct follow *follow)
{
	struct synod_resolver_status now;

	synod_resolver_status(follow->lookup->resolver, &now);
	if (now.revision == 0) {
		if (now.error != SYNOD_OK)
			print_error(follow, now.error);
		else
			outage_note_waiting(&follow->outage);
		return;
	}
	print_status(follow, &now);
	instance_view_update(&follow->view, print_change, follow);
	fflush(stdout);
}

static void
on_change(void *context, struct synod_resolver *resolver)
{
	(void)context;
	(void)resolver;
	signals_wake();
}

static int
follow_changes(const struct lookup *lookup)
{
	struct follow follow = {.lookup = lookup,
	                        .view = {.resolver = lookup->resolver,
	                                 .filter = &lookup->options.filter,
	                                 .healths = lookup->healths}};

	outage_init(&follow.outage, lookup->cli, lookup->service);
	/* A signal ends us by itself, also while nobody reads what we print. */
	while (!ferror(stdout) && !outlet_is_broken()) {
		look(&follow);
		signals_wait(LOOK_MS);
	}
	instance_view_fini(&follow.view);
	return 0;
}

static int
resolve(struct lookup *lookup)
{
	const bool *given = lookup->cli->options.given;
	int code, error;

	if (given[OPTION_FOLLOW_CHANGES] || given[OPTION_WAIT]) {
		signals_prepare_wake();
		lookup->options.on_change = on_change;
	}
	code = cli_open(lookup->cli);
	if (code)
		return code;
	error = synod_resolver_open(lookup->cli->synod, lookup->service, &lookup->options,
	                            &lookup->resolver);
	if (error)
		return cli_fail(lookup->cli, lookup->service, error, NULL);
	if (given[OPTION_FOLLOW_CHANGES])
		code = follow_changes(lookup);
	else if ((code = await(lookup)) == 0)
		code = given[OPTION_PICK] ? print_pick(lookup) : print_list(lookup);
	synod_resolver_close(lookup->resolver);
	return code;
}

int
command_resolve(struct cli *cli)
{
	struct lookup lookup = {.cli = cli};
	int code = read_lookup(&lookup);

	if (code == 0)
		code = resolve(&lookup);
	for (size_t i = 0; i < lookup.options.filter.metadata_count; i++)
		free((char *)lookup.metadata[i].name);
	return code;
}
