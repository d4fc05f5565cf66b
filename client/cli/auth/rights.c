/* Reads users, roles, tokens and rules, and changes them. */
#include "client/cli/auth/rights.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/base/credentials.h"
#include "client/cli/transfer/snapshot_listing.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "shared/base/error.h"
#include "shared/protocol/access_sum.h"
#include "shared/protocol/level.h"
#include "shared/protocol/path.h"
#include "shared/protocol/protocol.h"
#include "shared/tls/tls_issue.h"

#define FIRST_ATTEMPT_MS 2000
#define PAUSE_MS         50 /* while no member answers */

/* One place is for /synod/access itself. */
#define CHANGES_MAX (TXN_OPERATIONS_LEGACY_MAX - 1)

/* ---- reading ---- */

struct reading {
	struct cli *cli;
	struct rights *rights;
	int code;
};

static char *
copy_data(const struct snapshot_node *node)
{
	return must_format("%.*s", (int)node->size, node->data ? (const char *)node->data : "");
}

/* Room for one more, filled with zeroes. */
static void *
grow(void *rows, size_t *count, size_t size)
{
	char *grown = must_resize(rows, *count + 1, size);

	memset(grown + *count * size, 0, size);
	(*count)++;
	return grown;
}

static void
add_rules(struct rights *rights, const struct snapshot_node *place, size_t count)
{
	bool is_in_effect = access_is_rules_path(slice_of(place->path),
	                                         (struct slice){place->data, place->size});

	rights->folders = grow(rights->folders, &rights->folder_count, sizeof *rights->folders);
	rights->folders[rights->folder_count - 1] =
		(struct rule_folder){must_copy(place->path), rights->rule_count, count};
	for (const struct snapshot_node *node = place + 1; node <= place + count; node++) {
		struct rule *rule;

		rights->rules = grow(rights->rules, &rights->rule_count, sizeof *rule);
		rule = &rights->rules[rights->rule_count - 1];
		rule->path = copy_data(place);
		rule->subject = must_copy(snapshot_name(node));
		if (!is_in_effect ||
		    !access_parse((struct slice){node->data, node->size}, &rule->rights, NULL))
			rule->rights = 0;
	}
}

struct person *
rights_find_person(const struct rights *rights, const char *name)
{
	for (size_t i = 0; i < rights->person_count; i++)
		if (rights->people[i].name && strcmp(rights->people[i].name, name) == 0)
			return &rights->people[i];
	return NULL;
}

struct rule *
rights_find_rule(const struct rights *rights, const char *path, const char *subject)
{
	for (size_t i = 0; i < rights->rule_count; i++)
		if (rights->rules[i].path && strcmp(rights->rules[i].path, path) == 0 &&
		    strcmp(rights->rules[i].subject, subject) == 0)
			return &rights->rules[i];
	return NULL;
}

static struct person *
add_person(struct rights *rights, const char *name)
{
	rights->people = grow(rights->people, &rights->person_count, sizeof *rights->people);
	rights->people[rights->person_count - 1].name = must_copy(name);
	return &rights->people[rights->person_count - 1];
}

static void
add_user(struct rights *rights, const struct snapshot_node *node, size_t count)
{
	(void)count;
	add_person(rights, snapshot_name(node))->has_password = node->stat.children > 0;
	rights->user_count++;
}

static int
compare_name(const void *name, const void *person)
{
	return strcmp(name, ((const struct person *)person)->name);
}

/* Owners of tokens who have no node follow the sorted users. */
static struct person *
find_or_add_person(struct rights *rights, const char *name)
{
	struct person *person = rights->user_count > 0
	                                ? bsearch(name, rights->people, rights->user_count,
	                                          sizeof *rights->people, compare_name)
	                                : NULL;

	if (person == NULL)
		person = rights_find_person(rights, name);
	return person != NULL ? person : add_person(rights, name);
}

static void
add_token(struct rights *rights, const struct snapshot_node *node, size_t count)
{
	char *text = copy_data(node), *note = strchr(text, '\n');
	struct token *token;

	(void)count;
	if (note)
		*note++ = '\0';
	rights->tokens = grow(rights->tokens, &rights->token_count, sizeof *token);
	token = &rights->tokens[rights->token_count - 1];
	*token = (struct token){
		.id = must_copy(snapshot_name(node)),
		.user = text,
		.note = note && note[0] ? must_copy(note) : NULL,
		.created_ms = node->stat.created_ms,
		.modified_ms = node->stat.modified_ms,
		.ttl_ms = node->stat.ttl_ms,
	};
	if (text[0])
		find_or_add_person(rights, text)->token_count++;
}

static void
add_membership(struct rights *rights, const char *role, const char *user)
{
	struct membership *membership;

	rights->memberships =
		grow(rights->memberships, &rights->membership_count, sizeof *membership);
	membership = &rights->memberships[rights->membership_count - 1];
	membership->role = must_copy(role);
	membership->user = user ? must_copy(user) : NULL;
}

static void
add_role(struct rights *rights, const struct snapshot_node *role, size_t count)
{
	for (size_t i = 1; i <= count; i++)
		add_membership(rights, snapshot_name(role), snapshot_name(&role[i]));
	if (count == 0)
		add_membership(rights, snapshot_name(role), NULL);
}

static bool
on_listing_error(void *context, const struct snapshot_node *parent, uint64_t depth,
                 const struct synod_result *result)
{
	struct reading *reading = context;

	(void)depth;
	if (result->error != SYNOD_NOT_FOUND)
		reading->code = cli_fail(reading->cli, parent->path, result->error, result);
	return reading->code == 0;
}

/* Read DEPTH levels below PATH, and pass each child to ADD.  The COUNT nodes below it follow it. */
static void
read_each(struct reading *reading, const char *path, unsigned depth,
          void (*add)(struct rights *rights, const struct snapshot_node *child, size_t count))
{
	const struct snapshot_listing listing = {.read.with_data = true,
	                                         .depth_max = depth,
	                                         .on_error = on_listing_error,
	                                         .context = reading};
	struct snapshot tree = {0};

	snapshot_add(&tree, must_copy(path), &(struct synod_node){0});
	if (reading->code == 0)
		snapshot_list(reading->cli, &listing, &tree);
	snapshot_sort(&tree);
	for (size_t i = 1, end; reading->code == 0 && i < tree.count; i = end) {
		end = snapshot_end(&tree, i);
		add(reading->rights, &tree.nodes[i], end - i - 1);
	}
	snapshot_fini(&tree);
}

/* Of a node that may be missing. */
static int
read_stat(struct cli *cli, const char *path, bool *exists, uint64_t *version)
{
	struct synod_result *result = NULL;
	int error = synod_stat(cli->synod, path, NULL, &result);
	int code = error && error != SYNOD_NOT_FOUND ? cli_fail(cli, path, error, result) : 0;

	*exists = error == SYNOD_OK;
	*version = error == SYNOD_OK ? result->node.stat.version : 0;
	synod_result_free(result);
	return code;
}

int
rights_read(struct cli *cli, struct rights *rights)
{
	struct reading reading = {.cli = cli, .rights = rights};
	uint64_t unused;
	bool exists;

	*rights = (struct rights){0};
	reading.code = read_stat(cli, ACCESS_PATH, &exists, &rights->version);
	rights->is_new = !exists;
	if (reading.code == 0)
		reading.code = read_stat(cli, ACCESS_CLOSED_PATH, &rights->is_closed, &unused);
	read_each(&reading, ACCESS_USERS_PATH, 1, add_user);
	read_each(&reading, ACCESS_TOKENS_PATH, 1, add_token);
	read_each(&reading, ACCESS_ROLES_PATH, 2, add_role);
	read_each(&reading, ACCESS_RULES_PATH, 2, add_rules);
	return reading.code;
}

void
rights_free(struct rights *rights)
{
	for (size_t i = 0; i < rights->rule_count; i++) {
		free(rights->rules[i].path);
		free(rights->rules[i].subject);
	}
	for (size_t i = 0; i < rights->person_count; i++)
		free(rights->people[i].name);
	for (size_t i = 0; i < rights->membership_count; i++) {
		free(rights->memberships[i].role);
		free(rights->memberships[i].user);
	}
	for (size_t i = 0; i < rights->token_count; i++) {
		free(rights->tokens[i].id);
		free(rights->tokens[i].user);
		free(rights->tokens[i].note);
	}
	for (size_t i = 0; i < rights->operation_count; i++) {
		free((char *)rights->operations[i].path);
		free((char *)rights->operations[i].data);
		free((struct synod_write_options *)rights->operations[i].write);
	}
	for (size_t i = 0; i < rights->folder_count; i++)
		free(rights->folders[i].node);
	free(rights->folders);
	free(rights->rules);
	free(rights->people);
	free(rights->memberships);
	free(rights->tokens);
	free(rights->operations);
	*rights = (struct rights){0};
}

/* ---- who is who ---- */

bool
rights_is_role(const struct rights *rights, const char *name)
{
	for (size_t i = 0; i < rights->membership_count; i++)
		if (rights->memberships[i].role && strcmp(rights->memberships[i].role, name) == 0)
			return true;
	return false;
}

static bool
can_log_in(const struct rights *rights, const char *name, bool is_encrypted)
{
	const struct person *person = rights_find_person(rights, name);

	return is_encrypted || (person && (person->has_password || person->token_count > 0));
}

/* SUBJECT himself, or one who has this role. */
static const char *
who_can_log_in(const struct rights *rights, const char *subject, bool is_encrypted)
{
	if (strcmp(subject, ACCESS_EVERYONE) == 0 || strcmp(subject, ACCESS_ANONYMOUS) == 0)
		return subject;
	if (!rights_is_role(rights, subject))
		return can_log_in(rights, subject, is_encrypted) ? subject : NULL;
	for (size_t i = 0; i < rights->membership_count; i++) {
		const struct membership *membership = &rights->memberships[i];

		if (membership->role && membership->user &&
		    strcmp(membership->role, subject) == 0 &&
		    can_log_in(rights, membership->user, is_encrypted))
			return membership->user;
	}
	return NULL;
}

char *
rights_self(const struct cli *cli, const struct rights *rights)
{
	struct credentials *credentials = must_calloc(1, sizeof *credentials);
	const char *user = cli->options.text[OPTION_USER];
	char why[TLS_WHY_SIZE + CREDENTIALS_WHY_SIZE], *self = NULL;
	struct buffer path = BUFFER_EMPTY;
	struct tls_facts facts;

	if (credentials_find(cli->options.text[OPTION_CREDENTIALS], credentials, why) != SYNOD_OK)
		*credentials = (struct credentials){0};
	access_token_path(&path, slice_of(credentials->token));
	buffer_append(&path, "", 1);
	for (size_t i = 0; i < rights->token_count && credentials->token[0] && !user; i++)
		if (strcmp((char *)must(path.bytes) + sizeof ACCESS_TOKENS_PATH,
		           rights->tokens[i].id) == 0)
			self = must_copy(rights->tokens[i].user);
	if (user || credentials->user[0])
		self = must_copy(user ? user : credentials->user);
	else if (!self && credentials->certificate[0] &&
	         tls_look(credentials->certificate, &facts, why) == SYNOD_OK)
		self = must_copy(facts.name);
	buffer_fini(&path);
	free(credentials);
	return self;
}

bool
rights_may_have_certificates(const struct cli *cli)
{
	struct credentials *credentials = must_calloc(1, sizeof *credentials);
	char why[CREDENTIALS_WHY_SIZE];
	bool is_so = credentials_find(cli->options.text[OPTION_CREDENTIALS], credentials, why) ==
	                     SYNOD_OK &&
	             credentials_encrypt(credentials);

	free(credentials);
	return is_so;
}

bool
rights_has_role(const struct rights *rights, const char *user, const char *role)
{
	for (size_t i = 0; i < rights->membership_count; i++) {
		const struct membership *membership = &rights->memberships[i];

		if (membership->role && membership->user && strcmp(membership->role, role) == 0 &&
		    strcmp(membership->user, user) == 0)
			return true;
	}
	return false;
}

static unsigned
given_at(const struct rights *rights, const char *user, struct slice path, uint64_t level)
{
	struct access_sum sum = {};

	for (size_t i = 0; i < rights->rule_count; i++) {
		const struct rule *rule = &rights->rules[i];

		if (rule->path == nullptr || !slice_equal(slice_of(rule->path), path))
			continue;
		if (strcmp(rule->subject, ACCESS_EVERYONE) == 0)
			access_sum_add(&sum, ACCESS_RANK_EVERYONE, rule->rights);
		else if (strcmp(rule->subject, user) == 0)
			access_sum_add(&sum, ACCESS_RANK_USER, rule->rights);
		else if (rights_has_role(rights, user, rule->subject))
			access_sum_add(&sum, ACCESS_RANK_ROLE, rule->rights);
	}
	return access_sum_rights(
		&sum, path_is_root(path) ? 0 : given_at(rights, user, path_parent(path), level),
		level);
}

unsigned
rights_given(const struct rights *rights, const char *user, const char *path, uint64_t level)
{
	/* A rule that was written by hand may have an invalid path, and then has no effect. */
	return path_check_short(slice_of(path), nullptr) == SYNOD_OK
	               ? given_at(rights, user, slice_of(path), level)
	               : 0;
}

bool
rights_administers(const struct rights *rights, const char *user)
{
	return (rights_given(rights, user, "/", LEVEL_NEWEST) & ACCESS_ADMIN) != 0;
}

struct administration
rights_before(const struct cli *cli, const struct rights *rights)
{
	struct administration before = {.had_one = rights_administrator(cli, rights) != NULL,
	                                .self = rights_self(cli, rights)};

	if (before.self && !rights_administers(rights, before.self)) {
		free(before.self);
		before.self = NULL;
	}
	return before;
}

int
rights_check(const struct cli *cli, const struct rights *rights, struct administration before)
{
	bool is_free = !rights->is_closed || cli->options.given[OPTION_FORCE];
	int code = 0;

	if (!is_free && before.had_one && !rights_administrator(cli, rights))
		code = cli_refuse("users and permissions", SYNOD_CONFLICT,
		                  "the ensemble would have no administrator",
		                  "first grant admin on / to another user, or use --force");
	else if (!is_free && before.self && !rights_administers(rights, before.self))
		code = cli_refuse(before.self, SYNOD_CONFLICT,
		                  "you would lose your own admin permission on /",
		                  "ask another administrator to do this, or use --force");
	else if (rights->revokes_own_certificate && !cli->options.given[OPTION_FORCE])
		code = cli_refuse("users and permissions", SYNOD_CONFLICT,
		                  "this would revoke your own certificate",
		                  "ask another administrator to do this, or use --force");
	free(before.self);
	return code;
}

const char *
rights_administrator(const struct cli *cli, const struct rights *rights)
{
	bool is_encrypted = rights_may_have_certificates(cli);

	for (size_t i = 0; i < rights->rule_count; i++) {
		const struct rule *rule = &rights->rules[i];
		const char *found = NULL;

		if (rule->path && strcmp(rule->path, "/") == 0 && (rule->rights & ACCESS_ADMIN))
			found = who_can_log_in(rights, rule->subject, is_encrypted);
		if (found)
			return found;
	}
	return NULL;
}

int
rights_ask(struct cli *cli, const char *path, const char *user, struct synod_access **access)
{
	uint64_t deadline_ns = cli_deadline_ns(cli);
	unsigned timeout_ms = (unsigned)cli->options.number[OPTION_TIMEOUT];

	if (timeout_ms == 0)
		timeout_ms = FIRST_ATTEMPT_MS;
	for (;;) {
		uint64_t slow_ns = monotonic_ns() + timeout_ms * NANOSECONDS_PER_MS / 2;
		int error = synod_access(cli->synod, path, user, timeout_ms, access);

		if ((error != SYNOD_TIMEOUT && error != SYNOD_RETRY) ||
		    monotonic_ns() >= deadline_ns)
			return error;
		/* Each attempt logs in again, so a slow password check needs a longer one. */
		if (monotonic_ns() >= slow_ns)
			timeout_ms = cli_timeout_ms(cli) / 2 + 1;
		monotonic_sleep_ms(PAUSE_MS);
	}
}

/* ---- changing ---- */

static struct synod_operation *
add_operation(struct rights *rights)
{
	rights->operations =
		grow(rights->operations, &rights->operation_count, sizeof *rights->operations);
	return &rights->operations[rights->operation_count - 1];
}

void
rights_put(struct rights *rights, char *path, const char *data, uint64_t ttl_ms)
{
	struct synod_operation *operation = add_operation(rights);
	struct synod_write_options *write = must_calloc(1, sizeof *write);

	write->make_parents = true;
	write->kind = ttl_ms ? SYNOD_TTL : SYNOD_PERSISTENT;
	write->ttl_ms = ttl_ms;
	operation->op = SYNOD_OP_PUT;
	operation->path = path;
	operation->data = data ? must_copy(data) : NULL;
	operation->size = data ? strlen(data) : 0;
	operation->write = write;
}

static void
add_deletion(struct rights *rights, char *path, bool is_recursive)
{
	struct synod_operation *operation = add_operation(rights);
	struct synod_write_options *write = must_calloc(1, sizeof *write);

	write->recursive = is_recursive;
	operation->op = SYNOD_OP_DELETE;
	operation->path = path;
	operation->write = write;
}

void
rights_delete(struct rights *rights, char *path)
{
	add_deletion(rights, path, true);
}

static bool
is_empty_folder(const struct rights *rights, const struct rule_folder *folder)
{
	for (size_t i = folder->first; i < folder->first + folder->count; i++)
		if (rights->rules[i].path != nullptr)
			return false;
	return true;
}

/* A role that a rule names is kept, so that no new user can take its name and get the rule. */
static bool
is_unused_role(const struct rights *rights, const char *role)
{
	for (size_t i = 0; i < rights->membership_count; i++)
		if (rights->memberships[i].user != nullptr &&
		    strcmp(rights->memberships[i].role, role) == 0)
			return false;
	for (size_t i = 0; i < rights->rule_count; i++)
		if (rights->rules[i].path != nullptr && strcmp(rights->rules[i].subject, role) == 0)
			return false;
	return true;
}

/* A change that takes admin from the caller makes any later operation of its transaction fail. */
static bool
is_still_permitted(const struct cli *cli, const struct rights *rights)
{
	char *self = rights_self(cli, rights);
	bool is_permitted = !rights->is_closed ||
	                    rights_administers(rights, self != nullptr ? self : ACCESS_ANONYMOUS);

	free(self);
	return is_permitted;
}

/* The deletions are not recursive: the REST API adds rules without a new version of ACCESS_PATH. */
void
rights_delete_unused(const struct cli *cli, struct rights *rights, const char *deleted_role)
{
	if (!is_still_permitted(cli, rights))
		return;
	for (size_t i = 0; i < rights->membership_count && rights->operation_count < CHANGES_MAX;
	     i++) {
		const char *role = rights->memberships[i].role;
		bool is_done = (i > 0 && strcmp(rights->memberships[i - 1].role, role) == 0) ||
		               (deleted_role != nullptr && strcmp(deleted_role, role) == 0);

		if (!is_done && rights->memberships[i].user == nullptr &&
		    is_unused_role(rights, role))
			add_deletion(rights, must_format("%s/%s", ACCESS_ROLES_PATH, role), false);
	}
	for (size_t i = 0; i < rights->folder_count && rights->operation_count < CHANGES_MAX; i++)
		if (is_empty_folder(rights, &rights->folders[i]))
			add_deletion(rights, must_copy(rights->folders[i].node), false);
}

/* The folder is always written, because another client may have deleted it with its last rule. */
void
rights_put_rule(struct rights *rights, const char *path, const char *subject, unsigned given)
{
	char text[ACCESS_TEXT_SIZE];

	rights_put(rights, rights_rule_path(path, nullptr), path, 0);
	rights_put(rights, rights_rule_path(path, subject), access_format(given, text), 0);
}

char *
rights_rule_path(const char *path, const char *subject)
{
	struct buffer out = BUFFER_EMPTY;

	if (subject)
		access_rule_path(&out, slice_of(path), slice_of(subject));
	else
		access_rules_path(&out, slice_of(path));
	buffer_append(&out, "", 1);
	return must(out.failed ? NULL : (char *)out.bytes);
}

bool
rights_is_refused_as_revoked(struct synod *synod)
{
	char problem[512] = "";

	synod_problem(synod, problem, sizeof problem);
	return strstr(problem, TLS_OWN_IS_REVOKED) != NULL;
}

/* A member closes the connections of a revoked certificate instead of responding, so this makes
 * short attempts until that happens.  Returns SYNOD_CONFLICT if the condition fails. */
static int
write_until_revoked(struct cli *cli, const struct synod_transaction *transaction)
{
	static const struct synod_write_options options = {.call.timeout_ms = 1000};
	uint64_t deadline_ns = cli_deadline_ns(cli);
	int error;

	do {
		struct synod_result *result = NULL;

		error = synod_txn(cli->synod, transaction, &options, &result);
		if (error == SYNOD_OK && !result->then_taken)
			error = SYNOD_CONFLICT;
		synod_result_free(result);
		if (rights_is_refused_as_revoked(cli->synod))
			return SYNOD_OK;
	} while ((error == SYNOD_UNKNOWN || error_exit_code(error) == EXIT_NO_QUORUM) &&
	         monotonic_ns() < deadline_ns);
	return error;
}

/* Return true if a node of rights_delete_unused() has gained a child, or is already deleted. */
static bool
has_failed_at_unused(const struct synod_operation *operations, const struct synod_result *result)
{
	if (result == NULL || result->failed_index < 0 ||
	    (result->error != SYNOD_NOT_EMPTY && result->error != SYNOD_NOT_FOUND))
		return false;
	return operations[result->failed_index].op == SYNOD_OP_DELETE &&
	       !operations[result->failed_index].write->recursive;
}

/* 0 and *IS_LATE: somebody else was first. */
static int
write_changes(struct cli *cli, struct rights *rights, bool *is_late)
{
	size_t count =
		rights->operation_count < CHANGES_MAX ? rights->operation_count : CHANGES_MAX;
	const struct synod_condition condition = {
		.kind = rights->is_new ? SYNOD_IF_EXISTS : SYNOD_IF_VERSION,
		.path = ACCESS_PATH,
		.number = rights->is_new ? 0 : rights->version,
	};
	static const struct synod_write_options parents = {.make_parents = true};
	struct synod_operation operations[TXN_OPERATIONS_LEGACY_MAX] = {
		{.op = SYNOD_OP_PUT, .path = ACCESS_PATH, .write = &parents}};
	const struct synod_transaction transaction = {
		.conditions = &condition,
		.condition_count = 1,
		.then_operations = operations,
		.then_count = count + 1,
	};
	struct synod_result *result = NULL;
	int error, code = 0;

	memcpy(operations + 1, rights->operations, count * sizeof *operations);
	error = rights->revokes_own_certificate
	                ? write_until_revoked(cli, &transaction)
	                : synod_txn(cli->synod, &transaction, NULL, &result);
	*is_late = error == SYNOD_CONFLICT || has_failed_at_unused(operations, result) ||
	           (error == SYNOD_OK && result != NULL && !result->then_taken);
	if (error && !*is_late)
		code = cli_fail(cli, ACCESS_PATH, error, result);
	synod_result_free(result);
	return code;
}

int
rights_change(struct cli *cli, rights_plan *plan, void *context)
{
	uint64_t deadline_ns = cli_deadline_ns(cli);

	for (;;) {
		struct rights rights;
		bool is_late = false;
		int code = rights_read(cli, &rights);
		size_t count;

		if (code == 0)
			code = plan(cli, &rights, context);
		count = rights.operation_count;
		if (code == 0 && count > 0)
			code = write_changes(cli, &rights, &is_late);
		rights_free(&rights);
		if (code != 0 || (!is_late && count <= CHANGES_MAX))
			return code;
		if (is_late && monotonic_ns() >= deadline_ns)
			return cli_refuse("users and permissions", SYNOD_CONFLICT,
			                  "too many concurrent changes", "try again");
	}
}
