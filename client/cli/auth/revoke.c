/* `synod cert revoke`: checks that a revocation is safe, and records it
 * (shared/protocol/revocation.h). */
#include "client/cli/auth/revoke.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "client/base/credentials.h"
#include "client/cli/auth/authority.h"
#include "client/cli/auth/issued.h"
#include "client/cli/auth/rights.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/denied.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/units.h"
#include "client/internal/local.h"
#include "shared/base/error.h"
#include "shared/tls/tls_member.h"

#define ATTEMPT_MS      1000
#define DAY_S           86400
#define TTL_MAX_S       (INT64_C(3650) * DAY_S) /* the longest life that --days gives */

#define LINKS_CLOSED_MS 3000 /* members close their links to a revoked member within 2 s */

/* A removed user's certificates are not at hand, so the revocation of its name refers to a
 * placeholder fingerprint: these bytes, followed by random ones. */
static const uint8_t placeholder_prefix[REVOCATION_SIZE / 2] = {0};

/* ---- the list ---- */

static void
add_node(struct revoke_list *list, const struct synod_node *node)
{
	struct revocation *revocation = &list->revocations[list->count];
	struct revoked_name *entry = &list->names[list->name_count];

	if (!revocation_parse(slice_of(node->path), (struct slice){node->data, node->size},
	                      revocation))
		return;
	list->count++;
	if (revocation->name[0] != '\0' ||
	    memcmp(revocation->id.fingerprint, placeholder_prefix, sizeof placeholder_prefix) == 0)
		return;
	list->name_count++;
	memcpy(entry->fingerprint, revocation->id.fingerprint, sizeof entry->fingerprint);
	if (node->size > 0 && node->size < sizeof entry->name)
		memcpy(entry->name, node->data, node->size);
}

int
revoke_list_read(struct synod *synod, struct revoke_list *list)
{
	const struct synod_read_options options = {.with_data = true};
	struct synod_result *result = NULL;
	int error = synod_list(synod, REVOCATIONS_PATH, &options, &result);

	*list = (struct revoke_list){.is_known = error == SYNOD_OK};
	if (error == SYNOD_OK) {
		list->revocations = must_calloc(result->child_count + 1, sizeof *list->revocations);
		list->names = must_calloc(result->child_count + 1, sizeof *list->names);
		for (size_t i = 0; i < result->child_count; i++)
			add_node(list, &result->children[i]);
		list->count = revocations_prepare(list->revocations, list->count);
	}
	synod_result_free(result);
	return error == SYNOD_NOT_FOUND ? SYNOD_OK : error;
}

static struct certificate_id
id_of(const struct tls_facts *facts)
{
	struct certificate_id id = {.issued_ms = facts->issued_ms};

	memcpy(id.fingerprint, facts->fingerprint, sizeof id.fingerprint);
	return id;
}

bool
revoke_list_covers(const struct revoke_list *list, const struct tls_facts *facts)
{
	const struct certificate_id id = id_of(facts);

	return revocations_cover(list->revocations, list->count, &id, facts->name,
	                         facts->use == TLS_USE_MEMBER);
}

void
revoke_list_fini(struct revoke_list *list)
{
	free(list->revocations);
	free(list->names);
	*list = (struct revoke_list){0};
}

/* ---- checks ---- */

static int
fail(const struct cli *cli, int error)
{
	return denied_fail(cli, REVOCATIONS_PATH, error, ACCESS_ADMIN, "/");
}

/* Would the revocation cover the certificate that this command shows? */
static bool
is_own(const struct cli *cli, const struct tls_facts *facts, bool is_by_name)
{
	struct credentials *credentials = must_calloc(1, sizeof *credentials);
	char why[TLS_WHY_SIZE + CREDENTIALS_WHY_SIZE];
	struct tls_facts own;
	bool has_own = credentials_find(cli->options.text[OPTION_CREDENTIALS], credentials, why) ==
	                       SYNOD_OK &&
	               credentials->certificate[0] != '\0' &&
	               tls_look(credentials->certificate, &own, why) == SYNOD_OK;

	free(credentials);
	if (!has_own)
		return false;
	return memcmp(own.fingerprint, facts->fingerprint, sizeof own.fingerprint) == 0 ||
	       (is_by_name && own.use == facts->use && strcmp(own.name, facts->name) == 0);
}

/* A member that was revoked a moment ago may still be linked to the others. */
static bool
is_member_revoked(const struct revoke_list *list, const char *directory, const char *name)
{
	char *path = authority_certificate(directory, name);
	char why[TLS_WHY_SIZE];
	struct tls_facts facts;
	bool is_revoked =
		tls_look(path, &facts, why) == SYNOD_OK && revoke_list_covers(list, &facts);

	free(path);
	return is_revoked;
}

/* Return true if MEMBER could be using the certificate in FILE.  Other members that it matches are
 * ignored: they may have come after the member's links were opened, or have left since. */
static bool
is_used_by(const char *file, const struct synod_member *member)
{
	const struct tls_claim claim = {
		.member = {member->name, member->peer_address != NULL ? member->peer_address : ""}};

	return tls_member_check_file(file, &claim);
}

static int
check_voters(const struct synod_members *members, const struct revoke_list *list,
             const char *directory, const char *file)
{
	unsigned voters = 0, remaining = 0;
	const char *target = NULL;
	char what[200];

	for (size_t i = 0; i < members->member_count; i++) {
		const struct synod_member *member = &members->members[i];

		if (member->standing != SYNOD_VOTER)
			continue;
		voters++;
		if (is_used_by(file, member))
			target = member->name;
		else if (member->reachable && !is_member_revoked(list, directory, member->name))
			remaining++;
	}
	if (target == NULL || remaining > voters / 2)
		return 0;
	snprintf(what, sizeof what,
	         "the quorum needs this voter: without it %u of %u voter%s would be up, and the "
	         "revocation could not be undone",
	         remaining, voters, plural(voters));
	return cli_refuse(target, SYNOD_NOT_READY, what,
	                  "start the other voters or replace this member first, or use --force");
}

static int
check_quorum_now(struct cli *cli, const char *directory, const char *file, bool *has_revocations)
{
	struct synod_members *members = NULL;
	struct revoke_list list;
	int error = revoke_list_read(cli->synod, &list), code;

	if (error == SYNOD_OK)
		error = handle_current_members(cli->synod, cli_timeout_ms(cli), &members);
	code = error == SYNOD_OK ? check_voters(members, &list, directory, file) : fail(cli, error);
	*has_revocations = list.count > 0;
	synod_members_free(members);
	revoke_list_fini(&list);
	return code;
}

/* A voter whose certificate is not in DIRECTORY shows that it was revoked only by losing its links,
 * so the check is repeated once those of every earlier revocation are closed. */
static int
check_quorum(struct cli *cli, const char *directory, const char *file)
{
	bool has_revocations;
	int code = check_quorum_now(cli, directory, file, &has_revocations);

	if (code != 0 || !has_revocations)
		return code;
	monotonic_sleep_ms(LINKS_CLOSED_MS);
	return check_quorum_now(cli, directory, file, &has_revocations);
}

/* ---- writing ---- */

/* Records a revocation whose first node is at PATH.  TIMEOUT_MS 0 is the handle's default. */
typedef int revoker(struct synod *synod, const struct tls_facts *facts, const char *path,
                    unsigned timeout_ms);

/* The node outlasts the certificate, so that a later renewal does not sign its key. */
static int
revoke_certificate(struct synod *synod, const struct tls_facts *facts, const char *path,
                   unsigned timeout_ms)
{
	const struct synod_write_options options = {
		.call.timeout_ms = timeout_ms,
		.kind = SYNOD_TTL,
		.ttl_ms = TTL_MAX_S * 1000,
	};

	return synod_put(synod, path, facts->name, strlen(facts->name), &options, NULL);
}

/* Append to OPERATIONS what makes a new node, also in place of an existing one: that may expire too
 * early, and members look only for nodes that come and go. */
static int
plan_node(struct synod *synod, const char *path, const char *data,
          struct synod_operation *operations, size_t *count)
{
	static const struct synod_write_options options = {.kind = SYNOD_TTL,
	                                                   .ttl_ms = TTL_MAX_S * 1000};
	int error = synod_get(synod, path, NULL, NULL);

	if (error == SYNOD_OK)
		operations[(*count)++] =
			(struct synod_operation){.op = SYNOD_OP_DELETE, .path = path};
	operations[(*count)++] = (struct synod_operation){
		.op = SYNOD_OP_CREATE,
		.path = path,
		.data = data,
		.size = strlen(data),
		.write = &options,
	};
	return error == SYNOD_NOT_FOUND ? SYNOD_OK : error;
}

/* Return the time up to which the node at NAME_PATH must revoke: now, or later if it already does,
 * as after a revocation from a machine whose clock is ahead. */
static uint64_t
cutoff_ms(struct synod *synod, const char *name_path, unsigned timeout_ms)
{
	const struct synod_read_options options = {.call.timeout_ms = timeout_ms};
	struct synod_result *result = NULL;
	struct certificate_id previous;
	struct timespec now;
	uint64_t time_ms;

	clock_gettime(CLOCK_REALTIME, &now);
	time_ms = (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
	if (synod_get(synod, name_path, &options, &result) == SYNOD_OK &&
	    certificate_id_parse((struct slice){result->node.data, result->node.size}, &previous) &&
	    previous.issued_ms > time_ms)
		time_ms = previous.issued_ms;
	synod_result_free(result);
	return time_ms;
}

/* Earlier certificates of the name may be valid for longer than the present one. */
static int
revoke_name(struct synod *synod, const struct tls_facts *facts, const char *path,
            unsigned timeout_ms)
{
	const struct synod_write_options options = {.call.timeout_ms = timeout_ms};
	char name_path[REVOCATION_PATH_SIZE], data[CERTIFICATE_ID_SIZE];
	struct synod_operation operations[4];
	struct synod_transaction transaction = {.then_operations = operations};
	struct certificate_id id = id_of(facts);
	uint64_t time_ms;
	int error;

	revocation_name_path(slice_of(facts->name), facts->use == TLS_USE_MEMBER, name_path);
	time_ms = cutoff_ms(synod, name_path, timeout_ms);
	if (id.issued_ms < time_ms)
		id.issued_ms = time_ms;
	certificate_id_format(&id, data);
	error = plan_node(synod, path, facts->name, operations, &transaction.then_count);
	if (error == SYNOD_OK)
		error = plan_node(synod, name_path, data, operations, &transaction.then_count);
	return error == SYNOD_OK ? synod_txn(synod, &transaction, &options, NULL) : error;
}

int
revoke_plan_user(struct cli *cli, struct rights *rights, const char *name)
{
	char path[REVOCATION_PATH_SIZE], data[CERTIFICATE_ID_SIZE];
	struct tls_facts facts = {.use = TLS_USE_CLIENT};
	struct certificate_id id;

	snprintf(facts.name, sizeof facts.name, "%s", name);
	rights->revokes_own_certificate = is_own(cli, &facts, true);
	if (getrandom(id.fingerprint, sizeof id.fingerprint, 0) != sizeof id.fingerprint)
		return cli_fail_system("getrandom", errno);
	memcpy(id.fingerprint, placeholder_prefix, sizeof placeholder_prefix);
	revocation_path(id.fingerprint, path);
	rights_put(rights, must_copy(path), name, TTL_MAX_S * 1000);
	revocation_name_path(slice_of(name), false, path);
	id.issued_ms = cutoff_ms(cli->synod, path, 0);
	certificate_id_format(&id, data);
	rights_put(rights, must_copy(path), data, TTL_MAX_S * 1000);
	return 0;
}

/* The answer to revoking the own certificate never comes, and the library waits for it until the
 * call times out.  So this makes short attempts, each of which is safe to repeat. */
static int
revoke_own(struct cli *cli, const struct tls_facts *facts, const char *path, revoker *write_nodes)
{
	uint64_t deadline_ns = cli_deadline_ns(cli);
	int error;

	do {
		error = write_nodes(cli->synod, facts, path, ATTEMPT_MS);
		if (error != SYNOD_OK && rights_is_refused_as_revoked(cli->synod))
			return SYNOD_OK;
	} while ((error == SYNOD_UNKNOWN || error_exit_code(error) == EXIT_NO_QUORUM) &&
	         monotonic_ns() < deadline_ns);
	return error;
}

static int
record(struct cli *cli, const struct tls_facts *facts, bool is_by_name)
{
	revoker *write_nodes = is_by_name ? revoke_name : revoke_certificate;
	char path[REVOCATION_PATH_SIZE];
	struct json_writer json;
	int error = synod_create(cli->synod, REVOCATIONS_PATH, NULL, 0, NULL, NULL);

	if (error != SYNOD_OK && error != SYNOD_EXISTS)
		return fail(cli, error);
	revocation_path(facts->fingerprint, path);
	error = is_own(cli, facts, is_by_name) ? revoke_own(cli, facts, path, write_nodes)
	                                       : write_nodes(cli->synod, facts, path, 0);
	if (error != SYNOD_OK)
		return fail(cli, error);
	json = json_begin('{');
	json_string(&json, "path", path);
	confirm_result(cli, &json, "%s", path);
	if (cli->quiet)
		return 0;
	if (is_by_name)
		cli_warn(facts->name, "all certificates issued to this name so far are revoked; to "
		                      "undo this, delete the node whose path this command prints");
	else
		cli_warn(facts->name, "this certificate is revoked; other certificates with this "
		                      "name stay valid");
	return 0;
}

/* Return the file of the certificate that NAME stands for, or NULL.  The caller frees it. */
static char *
find_certificate(const char *directory, const char *name, bool *is_by_name)
{
	char *path = authority_certificate(directory, name);
	struct stat status;

	*is_by_name = access(path, F_OK) == 0;
	if (*is_by_name)
		return path;
	free(path);
	if (stat(name, &status) == 0 && S_ISREG(status.st_mode))
		return must_copy(name);
	path = issued_find_name(directory, name);
	*is_by_name = path != NULL;
	return path != NULL ? path : issued_find_fingerprint(directory, name);
}

static int
check_and_record(struct cli *cli, const char *directory, const char *name, const char *file,
                 bool is_by_name)
{
	char why[TLS_WHY_SIZE] =
		"no certificate has this name in this directory; give the directory that "
		"`synod init` created with --dir";
	bool is_forced = cli->options.given[OPTION_FORCE];
	struct tls_facts facts;
	int error = file != NULL ? tls_look(file, &facts, why) : SYNOD_NOT_FOUND, code;

	if (error != SYNOD_OK)
		return cli_refuse(name, error, why,
		                  "`synod cert ls` lists the names; you can also give a "
		                  "certificate file in PEM format");
	if (facts.use == TLS_USE_AUTHORITY)
		return cli_refuse(name, SYNOD_BAD_ARGUMENT, "this is a CA certificate",
		                  "remove it from tls_members or tls_clients on every member");
	is_by_name = is_by_name && facts.name[0] != '\0' && strchr(facts.name, '/') == NULL;
	if (!is_forced && is_own(cli, &facts, is_by_name))
		return cli_refuse(name, SYNOD_CONFLICT,
		                  "this is your own certificate: revoking it would lock you out",
		                  "ask another administrator to revoke it, or use --force");
	code = cli_open(cli);
	if (code == 0 && !is_forced && facts.use == TLS_USE_MEMBER)
		code = check_quorum(cli, directory, file);
	return code == 0 ? record(cli, &facts, is_by_name) : code;
}

int
revoke_run(struct cli *cli, const char *directory, const char *name)
{
	bool is_by_name;
	char *file = find_certificate(directory, name, &is_by_name);
	int code = check_and_record(cli, directory, name, file, is_by_name);

	free(file);
	return code;
}
