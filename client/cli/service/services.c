/* The commands services and service: all services, one in detail, and taking instances out of it.
 */
#include "client/cli/service/services.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/cli/service/check_table.h"
#include "client/cli/service/discovery_words.h"
#include "client/cli/service/instance_lookup.h"
#include "client/cli/service/instances.h"
#include "client/cli/service/offer.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/denied.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/suggest.h"
#include "client/discovery/services.h"
#include "client/json/instance.h"
#include "client/record/service_tally.h"
#include "shared/protocol/protocol.h"

/* ---- what is not there ---- */

/* The names of CHILDREN, ended by NULL; the array is to be freed. */
static const char **
names_of(const struct synod_result *list)
{
	size_t count = list ? list->child_count : 0;
	const char **names = must_calloc(count + 1, sizeof *names);

	for (size_t i = 0; i < count; i++)
		names[i] = list->children[i].path;
	return names;
}

/* Say that NAME is none of LIST. */
static int
refuse_missing(const char *subject, const char *what, const char *name,
               const struct synod_result *list, const char *hint)
{
	const char **names = names_of(list);
	const char *near = suggest(name, names);
	char *text = near ? must_format("%s; did you mean '%s'?", what, near) : must_copy(what);
	int code = cli_refuse(subject, SYNOD_NOT_FOUND, text, hint);

	free(text);
	free(names);
	return code;
}

int
fail_missing(struct cli *cli, const char *service, const char *id)
{
	char path[SERVICE_PATH_SIZE];
	struct synod_result *list = NULL;
	char *subject, *hint;
	int code;

	record_path(path, service, NULL);
	if (synod_list(cli->synod, path, NULL, &list) != SYNOD_OK) {
		synod_result_free(list);
		list = NULL;
		if (synod_list(cli->synod, SERVICES_PATH, NULL, &list) == SYNOD_NOT_FOUND) {
			synod_result_free(list);
			list = NULL;
		}
		code = refuse_missing(service, "no such service", service, list,
		                      "`synod services` lists the services");
	} else if (id == NULL) {
		code = cli_refuse(service, SYNOD_NOT_FOUND, "the service has no instances",
		                  "start one with `synod run` or `synod register`; --wait waits "
		                  "for one");
	} else {
		subject = must_format("%s/%s", service, id);
		hint = must_format("`synod service show %s` lists its instances", service);
		code = refuse_missing(subject, "no such instance", id, list, hint);
		free(subject);
		free(hint);
	}
	synod_result_free(list);
	return code;
}

/* ---- all services ---- */

static const struct table_column service_columns[] = {
	{"SERVICE", false},  {"INSTANCES", true}, {"PASSING", true},  {"WARNING", true},
	{"STARTING", true},  {"CRITICAL", true},  {"DRAINING", true}, {"SILENT", true},
	{"MALFORMED", true}, {"BRAKE", false},    {"RETURNED", true},
};

#define SERVICE_COLUMN_COUNT (sizeof service_columns / sizeof service_columns[0])
#define HEALTH_COUNT         5
#define BRAKE_TEXT_SIZE      16

static const char *
brake_text(char text[BRAKE_TEXT_SIZE], struct brake_setting brake)
{
	snprintf(text, BRAKE_TEXT_SIZE, "%u%%", brake.percent);
	return brake.is_explicit ? text : "default";
}

/* People look for what runs; a script may look for what does not any more. */
static bool
is_shown(const struct synod_service_summary *service)
{
	return service->instances > 0 || service_summary_is_lost(service) || !isatty(STDOUT_FILENO);
}

static void
warn_lost(const char *service)
{
	cli_warn(service, "the service is lost: its last instance has crashed or expired");
}

static void
print_services(const struct cli *cli, const struct synod_services *services)
{
	char text[BRAKE_TEXT_SIZE];
	size_t left_out = 0;
	struct table table;

	table_init(&table, service_columns, SERVICE_COLUMN_COUNT);
	for (size_t i = 0; i < services->count; i++) {
		const struct synod_service_summary *service = &services->services[i];
		size_t silent = service->suspects;

		if (!is_shown(service)) {
			left_out++;
			continue;
		}
		table_add(&table, "%s", service->name);
		table_add(&table, "%zu", service->instances);
		for (unsigned health = 0; health < HEALTH_COUNT; health++) {
			size_t count = service_summary_silent(service, health);

			table_add(&table, "%zu", service->health[health] - count);
			silent += count;
		}
		table_add(&table, "%zu", silent);
		table_add(&table, "%zu", service->malformed);
		table_add(&table, "%s%s",
		          brake_text(text,
		                     (struct brake_setting){service->brake_percent,
		                                            service_summary_has_brake(service)}),
		          service_summary_keeps(service) ? ",keeping" : "");
		table_add(&table, "%zu",
		          lookup_counts_returned(services_lookup_counts(services, i)));
	}
	if (services->count > left_out)
		table_print(&table, stdout, cli_bold(cli), cli_plain(cli));
	else if (!cli->quiet && left_out == 0)
		puts("no services");
	if (left_out > 0 && !cli->quiet)
		printf("%zu without instances: `synod services | cat` lists all, `synod service "
		       "remove NAME` removes one\n",
		       left_out);
	table_fini(&table);
	fflush(stdout);
	for (size_t i = 0; i < services->count && !cli->quiet; i++)
		if (service_summary_is_lost(&services->services[i]))
			warn_lost(services->services[i].name);
}

static void
print_services_json(const struct synod_services *services)
{
	struct json_writer json = json_begin('[');

	for (size_t i = 0; i < services->count; i++) {
		const struct synod_service_summary *service = &services->services[i];

		json_open(&json, NULL, '{');

		json_string(&json, "service", service->name);
		json_number(&json, "instances", service->instances);
		for (unsigned health = 0; health < HEALTH_COUNT; health++)
			json_number(&json, synod_health_name((enum synod_health)health),
			            service->health[health]);
		json_number(&json, "suspect", service->suspects);
		json_number(&json, "malformed", service->malformed);
		json_number(&json, "brake_percent", service->brake_percent);
		json_bool(&json, "brake_holds", service->brake_holds);
		json_bool(&json, "brake_explicit", service_summary_has_brake(service));
		json_bool(&json, "keeping", service_summary_keeps(service));
		json_bool(&json, "lost", service_summary_is_lost(service));
		json_lookup_counts(&json, services_lookup_counts(services, i));
		json_close(&json, '}');
	}
	json_end(&json, ']');
}

int
command_services(struct cli *cli)
{
	struct synod_services *services = NULL;
	int code = cli_open(cli);
	int error;

	if (code)
		return code;
	error = synod_services(cli->synod, (unsigned)cli->options.number[OPTION_TIMEOUT],
	                       &services);
	if (error)
		code = denied_fail(cli, SERVICES_PATH, error, ACCESS_READ, SERVICES_PATH);
	else if (cli->json)
		print_services_json(services);
	else
		print_services(cli, services);
	synod_services_free(services);
	return code;
}

/* ---- one service ---- */

struct row {
	const struct synod_node *node;
	struct decoded_record decoded;
};

struct view {
	const char *service;
	const struct synod_result *list;
	struct row *rows; /* those of the instances, and then the dormant ones */
	struct service_tally tally;
	struct brake_setting brake;
	bool is_lost;
};

static void
view_init(struct view *view, const char *service, const struct synod_result *list)
{
	const struct synod_stat *stat = list->node.has_stat ? &list->node.stat : NULL;
	struct service_tally tally = {0};
	size_t end = list->child_count;

	*view = (struct view){.service = service, .list = list, .brake = brake_setting_of(stat)};
	view->rows = must_calloc(end + 1, sizeof *view->rows);
	for (size_t i = 0; i < list->child_count; i++) {
		struct row row = {&list->children[i], must_decode(&list->children[i])};

		if (record_is_withheld(row.node))
			snprintf(row.decoded.why, sizeof row.decoded.why,
			         "its ACL does not permit reading");
		if (service_tally_add(&tally, row.node, &row.decoded))
			view->rows[tally.counts.instances - 1] = row;
		else
			view->rows[--end] = row;
	}
	view->tally = tally;
	view->is_lost = service_tally_is_lost(&tally, stat);
}

static void
view_fini(struct view *view)
{
	for (size_t i = 0; i < view->list->child_count; i++)
		decoded_record_fini(&view->rows[i].decoded);
	free(view->rows);
}

static const char *
lookup_of(const struct view *view, const struct row *row)
{
	return lookup_status_name(
		lookup_status_of_node(view->service, row->node, &row->decoded,
	                              service_uses_kept(view->tally.counts, view->brake)));
}

static const struct table_column record_columns[] = {
	{"ID", false},      {"ADDRESS", false}, {"HEALTH", false},   {"LOOKUP", false},
	{"OWNER", true},    {"REVISION", true}, {"WEIGHT", true},    {"ZONE", false},
	{"VERSION", false}, {"TAGS", false},    {"METADATA", false}, {"CONSUL_ID", false},
};

#define RECORD_COLUMN_COUNT (sizeof record_columns / sizeof record_columns[0])

static void
add_lookup_and_owner(struct table *table, const struct view *view, const struct row *row)
{
	const struct synod_instance *instance = &row->decoded.record->instance;

	table_add(table, "%s", lookup_of(view, row));
	if (instance->owner)
		table_add(table, "%" PRIu64, instance->owner);
	else
		table_add(table, "-");
	table_add(table, "%" PRIu64, instance->modified);
}

static void
add_record(struct table *table, const struct view *view, const struct row *row)
{
	const struct decoded_record *decoded = &row->decoded;
	const struct synod_instance *instance = &decoded->record->instance;
	struct table cells;
	char *metadata;

	if (!decoded->is_well_formed) {
		table_add(table, "%s", instance->id);
		table_add(table, "-");
		table_add(table, "%s%s", record_is_withheld(row->node) ? "unknown" : "malformed",
		          instance->is_suspect ? ",silent" : "");
		add_lookup_and_owner(table, view, row);
		table_end_row(table, decoded->why);
		return;
	}
	table_init(&cells, instance_columns, INSTANCE_COLUMN_COUNT);
	instance_row(&cells, instance);
	for (size_t i = 0; i < INSTANCE_COLUMN_COUNT; i++) {
		if (i == 3) /* after the health */
			add_lookup_and_owner(table, view, row);
		table_add(table, "%s", cells.cells[i]);
	}
	table_fini(&cells);
	metadata = metadata_text(instance);
	table_add(table, "%s", metadata);
	free(metadata);
	if (table->column_count == RECORD_COLUMN_COUNT)
		table_add_text(table, decoded->consul.id);
}

static void
print_checks(const struct cli *cli, const struct view *view)
{
	struct table table;

	check_table_init(&table);
	for (size_t i = 0; i < view->tally.counts.instances; i++)
		if (view->rows[i].decoded.is_well_formed)
			check_table_add(&table, &view->rows[i].decoded.record->instance);
	if (table.cell_count > 0) {
		putchar('\n');
		table_print(&table, stdout, cli_bold(cli), cli_plain(cli));
		putchar('\n');
	}
	table_fini(&table);
}

static void
print_notes(const struct view *view)
{
	for (size_t i = 0; i < view->tally.counts.instances; i++) {
		if (!view->rows[i].decoded.is_well_formed || view->rows[i].decoded.is_valid)
			continue;
		printf("native lookups skip ");
		cli_print_name(view->rows[i].decoded.record->instance.id);
		fputs(", because ", stdout);
		cli_print_name(view->rows[i].decoded.why);
		putchar('\n');
	}
	for (size_t i = view->list->child_count; i > view->tally.counts.instances; i--) {
		cli_print_name(view->rows[i - 1].decoded.record->instance.id);
		puts(" is deregistered, and returns if its check passes again");
	}
}

static void
print_view(const struct cli *cli, const struct view *view)
{
	size_t count = view->tally.counts.instances;
	size_t silent = instance_counts_column(&view->tally.states, INSTANCE_SUSPECT);
	char text[BRAKE_TEXT_SIZE];
	struct table table;

	table_init(&table, record_columns, RECORD_COLUMN_COUNT - !view->tally.has_consul_instance);
	for (size_t i = 0; i < count; i++)
		add_record(&table, view, &view->rows[i]);
	if (count > 0)
		table_print(&table, stdout, cli_bold(cli), cli_plain(cli));
	table_fini(&table);
	print_checks(cli, view);
	printf("%zu %s, %zu silent; brake: %s\n", count, count == 1 ? "instance" : "instances",
	       silent, brake_text(text, view->brake));
	if (service_tally_keeps(&view->tally, view->brake))
		printf("%ssilent instances are kept%s for an hour, unless %s\n", cli_red(cli),
		       cli_plain(cli),
		       view->brake.is_explicit ? "they are heard again or removed"
		                               : "any instance becomes healthy, or their address "
		                                 "and port are registered again");
	print_notes(view);
	if (view->is_lost) {
		fflush(stdout);
		warn_lost(view->service);
	}
	for (size_t i = 0; i < count; i++)
		if (view->rows[i].decoded.is_well_formed)
			check_table_warn(&view->rows[i].decoded.record->instance);
}

static void
write_unread_json(struct json_writer *json, const struct decoded_record *decoded)
{
	const struct synod_instance *instance = &decoded->record->instance;

	json_string(json, "id", instance->id);
	json_bool(json, "suspect", instance->is_suspect);
	json_number(json, "owner", instance->owner);
	json_number(json, "created", instance->created);
	json_number(json, "modified", instance->modified);
	json_string(json, "reason", decoded->why);
}

/* Return the key of the array that has ROW in JSON. */
static const char *
array_of(const struct row *row)
{
	if (row->decoded.is_well_formed)
		return "instances";
	return record_is_withheld(row->node) ? "hidden" : "malformed";
}

static void
write_array_json(struct json_writer *json, const struct view *view, const char *key)
{
	json_open(json, key, '[');
	for (size_t i = 0; i < view->tally.counts.instances; i++) {
		const struct row *row = &view->rows[i];

		if (strcmp(array_of(row), key) != 0)
			continue;
		json_open(json, NULL, '{');
		if (row->decoded.is_well_formed) {
			json_instance_fields(json, &row->decoded.record->instance);
			json_instance_details(json, &row->decoded.record->instance);
		} else {
			write_unread_json(json, &row->decoded);
		}
		json_string(json, "lookup", lookup_of(view, row));
		json_close(json, '}');
	}
	json_close(json, ']');
}

static void
print_view_json(const struct view *view)
{
	struct json_writer json = json_begin('{');

	json_string(&json, "service", view->service);
	json_number(&json, "revision", view->list->revision);
	json_number(&json, "brake_percent", view->brake.percent);
	json_bool(&json, "brake_explicit", view->brake.is_explicit);
	json_bool(&json, "brake_holds",
	          brake_holds(view->tally.counts.suspects, view->tally.counts.instances,
	                      view->brake.percent));
	json_bool(&json, "keeping", service_tally_keeps(&view->tally, view->brake));
	json_bool(&json, "lost", view->is_lost);
	write_array_json(&json, view, "instances");
	write_array_json(&json, view, "malformed");
	write_array_json(&json, view, "hidden");
	json_end(&json, '}');
}

int
command_service_show(struct cli *cli)
{
	const char *service = cli->words[0];
	struct synod_read_options options = {.with_stat = true, .with_data = true};
	struct synod_result *list = NULL;
	char path[SERVICE_PATH_SIZE];
	struct view view;
	int code = cli_open(cli), error;

	if (code != 0)
		return code;
	record_path(path, service, NULL);
	error = synod_list(cli->synod, path, &options, &list);
	if (error == SYNOD_NOT_FOUND) {
		code = fail_missing(cli, service, NULL);
	} else if (error) {
		code = cli_fail(cli, service, error, list);
	} else {
		view_init(&view, service, list);
		if (cli->json)
			print_view_json(&view);
		else
			print_view(cli, &view);
		view_fini(&view);
	}
	synod_result_free(list);
	return code;
}

/* ---- changing it ---- */

int
service_confirm(const struct cli *cli, const char *verb, const char *service, const char *id)
{
	struct json_writer json = json_begin('{');

	json_string(&json, "service", service);
	if (id != NULL)
		json_string(&json, "id", id);
	confirm(cli, &json, "%s %s%s%s", verb, service, id != NULL ? "/" : "",
	        id != NULL ? id : "");
	return 0;
}

/* RIGHTS: the permissions that the change needs. */
static int
fail_change(struct cli *cli, const char *service, const char *id, int error, unsigned rights)
{
	char *subject, *path;
	int code;

	if (error == SYNOD_NOT_FOUND)
		return fail_missing(cli, service, id);
	subject = id ? must_format("%s/%s", service, id) : must_copy(service);
	path = must_format("%s/%s", SERVICES_PATH, subject);
	code = denied_fail(cli, subject, error, rights, path);
	free(path);
	free(subject);
	return code;
}

/* The service itself, with the share of its brake: only without instances. */
/* Delete the records below PATH if all are dormant.  No command lists those, so the user cannot. */
static void
remove_dormant(struct cli *cli, const char *path)
{
	const struct synod_read_options read = {.with_stat = true, .with_data = true};
	struct service_tally tally = {0};
	struct synod_result *list = NULL;
	size_t count =
		synod_list(cli->synod, path, &read, &list) == SYNOD_OK ? list->child_count : 0;

	for (size_t i = 0; i < count; i++) {
		struct decoded_record decoded = must_decode(&list->children[i]);

		service_tally_add(&tally, &list->children[i], &decoded);
		decoded_record_fini(&decoded);
	}
	for (size_t i = 0; i < count && tally.counts.instances == 0; i++) {
		const struct synod_condition unchanged = {
			.kind = SYNOD_IF_MODIFIED, .number = list->children[i].stat.modified};
		const struct synod_write_options write = {.conditions = &unchanged,
		                                          .condition_count = 1};
		char *record = must_format("%s/%s", path, list->children[i].path);

		(void)synod_delete(cli->synod, record, &write, NULL);
		free(record);
	}
	synod_result_free(list);
}

static int
remove_service(struct cli *cli, const char *service)
{
	struct synod_result *result = NULL;
	char path[SERVICE_PATH_SIZE];
	int code = 0;
	int error;

	record_path(path, service, NULL);
	remove_dormant(cli, path);
	error = synod_delete(cli->synod, path, NULL, &result);
	if (error == SYNOD_NOT_EMPTY)
		code = cli_refuse(
			service, error, "the service still has instances",
			"`synod service show` lists them; give the ID of the one to remove");
	else if (error)
		code = fail_change(cli, service, NULL, error, ACCESS_DELETE);
	else
		service_confirm(cli, "removed", service, NULL);
	synod_result_free(result);
	return code;
}

int
command_service_remove(struct cli *cli)
{
	const char *service = cli->words[0];
	char id[INSTANCE_ID_SIZE], path[SERVICE_PATH_SIZE];
	int code = cli_open(cli), error;
	bool has_agent;

	if (code != 0)
		return code;
	if (cli->word_count == 1)
		return remove_service(cli, service);
	code = instance_lookup(cli, service, cli->words[1], id);
	if (code != 0)
		return code;
	record_path(path, service, id);
	has_agent = !cli->quiet && instance_has_agent(cli, path);
	error = synod_delete(cli->synod, path, NULL, NULL);
	if (error)
		return fail_change(cli, service, id, error, ACCESS_DELETE);
	service_confirm(cli, "removed", service, id);
	if (has_agent)
		cli_warn(id, "the instance will return if its agent is running: then use `synod "
		             "service drain`, or deregister it at that agent");
	return 0;
}

int
command_service_brake(struct cli *cli)
{
	const char *service = cli->words[0];
	char text[BRAKE_TEXT_SIZE];
	struct brake_setting brake;
	struct json_writer json;
	unsigned percent = 0;
	int code, error;

	if (strcmp(cli->words[1], "default") != 0 && !parse_percent(cli->words[1], &percent))
		return cli_usage(cli, "'%s' is not a percentage between 1 and 100, or 'default'",
		                 cli->words[1]);
	code = cli_open(cli);
	if (code != 0)
		return code;
	error = synod_services_brake(cli->synod, service, percent);
	if (error)
		return fail_change(cli, service, NULL, error,
		                   ACCESS_READ | ACCESS_WRITE | ACCESS_CREATE);
	brake = (struct brake_setting){percent != 0 ? percent : BRAKE_PERCENT, percent != 0};
	json = json_begin('{');
	json_string(&json, "service", service);
	json_number(&json, "brake_percent", brake.percent);
	json_bool(&json, "brake_explicit", brake.is_explicit);
	confirm(cli, &json, "brake of %s: %s", service, brake_text(text, brake));
	return 0;
}

/* Other protocols allow more names, so only a subcommand that creates the service is strict. */
int
service_check_name(struct cli *cli)
{
	bool creates = cli->command->run == command_service_add ||
	               cli->command->run == command_service_brake;

	if (cli->word_count == 0 || (!creates && record_name_can_exist(cli->words[0])))
		return 0;
	return check_discovery_name(cli, "a service", cli->words[0]);
}
