/* The commands about what owns nodes: lease, session and who. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/node/holders.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/outlet.h"
#include "client/cli/util/show.h"
#include "client/cli/util/show_client.h"
#include "client/cli/util/signals.h"
#include "client/cli/util/units.h"
#include "client/json/ensemble.h"
#include "shared/base/duration.h"
#include "shared/base/error.h"
#include "shared/base/number.h"

#define LOOK_MS 1000

/* What `lease` and `session` have in common. */
struct owner_kind {
	const char *name; /* "lease" */
	bool is_lease;
};

static const struct owner_kind leases = {"lease", true};
static const struct owner_kind sessions = {"session", false};

static int
parse_id(const struct cli *cli, const struct owner_kind *kind, uint64_t *id)
{
	if (!number_parse(cli->words[0], id) || *id == 0)
		return cli_usage(cli, "'%s' is not a valid %s id", cli->words[0], kind->name);
	return 0;
}

/* What is wrong with an id that belongs to nobody, or to an owner of the other kind. */
static int
fail_owner(const struct cli *cli, const struct owner_kind *kind, const struct synod_owner *owner)
{
	struct synod_result more = {0};

	if (owner)
		more.message = kind->is_lease ? "this is the id of a session, not of a lease"
		                              : "this is the id of a lease, not of a session";
	return cli_fail(cli, cli->words[0], SYNOD_NO_LEASE, &more);
}

static int
ask_owners(struct cli *cli, struct synod_owners **owners)
{
	int error = synod_owners(cli->synod, (unsigned)cli->options.number[OPTION_TIMEOUT], owners);

	return error ? cli_fail(cli, "sessions and leases", error, NULL) : 0;
}

static const struct synod_owner *
find_owner(const struct synod_owners *owners, uint64_t id)
{
	for (size_t i = 0; i < owners->owner_count; i++) {
		if (owners->owners[i].id == id)
			return &owners->owners[i];
	}
	return NULL;
}

/* ---- showing ---- */

static void
add_owner_row(struct table *table, const struct synod_owner *owner)
{
	table_add(table, "%" PRIu64, owner->id);
	table_add(table, "%.3f", (double)owner->timeout_ms / 1000);
	if (owner->has_remaining)
		table_add(table, "%.3f", (double)owner->remaining_ms / 1000);
	else
		table_add(table, "-");
	client_cells(table, owner);
}

static void
print_owners(const struct cli *cli, const struct owner_kind *kind,
             const struct synod_owners *owners)
{
	static const struct table_column columns[] = {
		{"ID", true}, {"TIMEOUT-S", true}, {"REMAINING-S", true}, CLIENT_COLUMNS};
	struct json_writer json = json_begin('[');
	struct table table;

	table_init(&table, columns, sizeof columns / sizeof columns[0]);
	for (size_t i = 0; i < owners->owner_count; i++) {
		const struct synod_owner *owner = &owners->owners[i];

		if (owner->is_lease != kind->is_lease)
			continue;
		add_owner_row(&table, owner);
		json_open(&json, NULL, '{');
		json_owner(&json, owner);
		json_close(&json, '}');
	}
	show_rows(cli, 0, &json, &table);
}

static int
list_owners(struct cli *cli, const struct owner_kind *kind)
{
	struct synod_owners *owners = NULL;
	int code = cli_open(cli);

	if (code == 0)
		code = ask_owners(cli, &owners);
	if (code == 0)
		print_owners(cli, kind, owners);
	synod_owners_free(owners);
	return code;
}

static void
print_owner(const struct synod_owner *owner, const struct synod_result *owned)
{
	printf("%s: %" PRIu64 "\n", owner->is_lease ? "lease" : "session", owner->id);
	printf("timeout_ms: %" PRIu64 "\n", owner->timeout_ms);
	if (owner->has_remaining)
		printf("remaining_ms: %" PRIu64 "\n", owner->remaining_ms);
	show_client("", owner);
	if (owned == NULL)
		return;
	printf("nodes: %zu\n", owned->child_count);
	for (size_t i = 0; i < owned->child_count; i++) {
		fputs("  ", stdout);
		cli_print_name(owned->children[i].path);
		putchar('\n');
	}
}

static void
print_owner_json(const struct synod_owner *owner, const struct synod_result *owned)
{
	struct json_writer json = json_begin('{');

	json_owner(&json, owner);
	if (owned != NULL)
		json_child_names(&json, "nodes", owned);
	json_end(&json, '}');
}

static int
show_owned(struct cli *cli, const char *subject, const struct synod_owner *owner)
{
	struct synod_result *owned = NULL;
	int error = synod_owned(cli->synod, owner->id, NULL, &owned);
	int code = 0;

	if (error)
		code = cli_fail(cli, subject, error, owned);
	else if (cli->json)
		print_owner_json(owner, owned);
	else
		print_owner(owner, owned);
	synod_result_free(owned);
	return code;
}

/* Show what owns NODE at PATH, with all that it owns unless it belongs to another user. */
static int
show_owner_of(struct cli *cli, const char *path, const struct synod_node *node)
{
	struct synod_owners *owners = NULL;
	const struct synod_owner *owner;
	int code = ask_owners(cli, &owners);

	if (code)
		return code;
	owner = find_owner(owners, node->stat.owner);
	if (owner)
		code = show_owned(cli, path, owner);
	else if (node->owner)
		(cli->json ? print_owner_json : print_owner)(node->owner, NULL);
	else
		code = cli_fail(cli, path, SYNOD_NO_LEASE, NULL);
	synod_owners_free(owners);
	return code;
}

static int
show_kind(struct cli *cli, const struct owner_kind *kind)
{
	struct synod_owners *owners = NULL;
	const struct synod_owner *owner;
	uint64_t id;
	int code = parse_id(cli, kind, &id);

	if (code == 0)
		code = cli_open(cli);
	if (code == 0)
		code = ask_owners(cli, &owners);
	if (code)
		return code;
	owner = find_owner(owners, id);
	code = owner && owner->is_lease == kind->is_lease ? show_owned(cli, cli->words[0], owner)
	                                                  : fail_owner(cli, kind, owner);
	synod_owners_free(owners);
	return code;
}

/* ---- ending ---- */

static int
end_owner(struct cli *cli, const struct owner_kind *kind)
{
	struct synod_result *result = NULL;
	uint64_t id;
	int code = parse_id(cli, kind, &id);
	int error;

	if (code == 0)
		code = cli_open(cli);
	if (code)
		return code;
	error = (kind->is_lease ? synod_lease_revoke : synod_session_end)(cli->synod, id, NULL,
	                                                                  &result);
	if (error) {
		code = cli_fail(cli, cli->words[0], error, result);
	} else {
		struct json_writer json = json_begin('{');

		json_number(&json, "revision", result->revision);
		json_number(&json, "deleted", result->deleted);
		confirm(cli, &json, "revision %" PRIu64 " deleted %" PRIu64, result->revision,
		        result->deleted);
	}
	synod_result_free(result);
	return code;
}

/* ---- leases ---- */

int
command_lease_grant(struct cli *cli)
{
	struct synod_result *result = NULL;
	uint64_t ttl_ms;
	int code, error;

	if (!duration_parse(cli->words[0], DURATION_SECOND, &ttl_ms))
		return cli_usage(cli, "'%s' is not " SECONDS_SYNTAX, cli->words[0]);
	code = cli_open(cli);
	if (code)
		return code;
	error = synod_lease_grant(cli->synod, ttl_ms, NULL, &result);
	if (error) {
		code = cli_fail(cli, cli->words[0], error, result);
	} else {
		struct json_writer json = json_begin('{');

		json_number(&json, "id", result->id);
		json_number(&json, "ttl_ms", result->ttl_ms);
		confirm_result(cli, &json, "%" PRIu64, result->id);
	}
	synod_result_free(result);
	return code;
}

static void
on_end(void *context, uint64_t lease)
{
	bool *has_ended = context;

	(void)lease;
	*has_ended = true;
	signals_wake();
}

/* Until a signal comes, or the lease has ended. */
static int
keep_until_signal(struct cli *cli, const struct synod_owner *lease)
{
	static bool has_ended;
	int error = synod_lease_keep(cli->synod, lease->id, lease->timeout_ms, on_end, &has_ended);
	struct json_writer json;

	if (error)
		return cli_fail(cli, cli->words[0], error, NULL);
	json = json_begin('{');
	json_number(&json, "id", lease->id);
	json_number(&json, "ttl_ms", lease->timeout_ms);
	confirm(cli, &json, "renewing lease %" PRIu64 " until interrupted", lease->id);
	fflush(stdout);
	while (!has_ended) {
		int signal = signals_wait(LOOK_MS);

		if (signal)
			return 128 + signal;
	}
	return cli_fail(cli, cli->words[0], SYNOD_NO_LEASE, NULL);
}

int
command_lease_keep(struct cli *cli)
{
	struct synod_owners *owners = NULL;
	const struct synod_owner *owner;
	uint64_t id;
	int code = parse_id(cli, &leases, &id);

	if (code)
		return code;
	signals_prepare();
	outlet_begin();
	code = cli_open(cli);
	if (code == 0)
		code = ask_owners(cli, &owners);
	if (code)
		return code;
	owner = find_owner(owners, id);
	code = owner && owner->is_lease ? keep_until_signal(cli, owner)
	                                : fail_owner(cli, &leases, owner);
	synod_owners_free(owners);
	return code;
}

int
command_lease_list(struct cli *cli)
{
	return list_owners(cli, &leases);
}

int
command_lease_show(struct cli *cli)
{
	return show_kind(cli, &leases);
}

int
command_lease_revoke(struct cli *cli)
{
	return end_owner(cli, &leases);
}

int
command_session_list(struct cli *cli)
{
	return list_owners(cli, &sessions);
}

int
command_session_show(struct cli *cli)
{
	return show_kind(cli, &sessions);
}

int
command_session_end(struct cli *cli)
{
	return end_owner(cli, &sessions);
}

/* ---- who ---- */

/* A node without an owner may be a lock, or a key that a Consul session holds. */
static int
show_holders_of(struct cli *cli, const char *path, const struct synod_stat *stat)
{
	struct holders holders = {0};
	bool is_lock = stat->kind == SYNOD_LOCK;
	int error = (is_lock ? holders_read : holders_read_consul)(cli->synod, path, 0, &holders);
	int code = 0;

	if (error != SYNOD_OK && error != SYNOD_NOT_FOUND)
		code = cli_fail(cli, path, error, holders.failure);
	else if (holders.count > 0)
		holders_print(cli, path, stat, &holders);
	else if (cli->json)
		puts("null");
	else if (is_lock)
		printf("no owner: the lock is %s\n", lock_is_delayed(stat) ? "delayed" : "free");
	else
		printf("no owner: the node is %s\n", node_kind_name(stat->kind));
	holders_fini(&holders);
	return code;
}

int
command_who(struct cli *cli)
{
	struct synod_result *result = NULL;
	const char *path = cli->words[0];
	int code = cli_open(cli);
	int error;

	if (code)
		return code;
	error = synod_stat(cli->synod, path, &(struct synod_read_options){.with_owner = true},
	                   &result);
	if (error)
		code = cli_fail(cli, path, error, result);
	else if (result->node.stat.owner)
		code = show_owner_of(cli, path, &result->node);
	else
		code = show_holders_of(cli, path, &result->node.stat);
	synod_result_free(result);
	return code;
}
