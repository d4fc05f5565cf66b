/* Writes single rules for the administrator of a subtree. */
#include "client/cli/auth/delegated.h"

#include <stdlib.h>
#include <string.h>

#include "client/cli/auth/rights.h"
#include "client/cli/util/denied.h"

int
delegated_ask(struct cli *cli, bool *is_delegated)
{
	struct synod_access *access = NULL;
	int error = rights_ask(cli, "/", NULL, &access);

	*is_delegated =
		error == SYNOD_OK && access->closed && (access->rights & SYNOD_MAY_ADMINISTER) == 0;
	synod_access_free(access);
	return error == SYNOD_OK ? 0 : cli_fail(cli, ACCESS_PATH, error, NULL);
}

/* A member's refusal names the node of the rule, which would not help the user. */
static int
finish(const struct cli *cli, const char *path, int error, struct synod_result *result)
{
	int code = 0;

	if (error == SYNOD_DENIED)
		code = denied_fail(cli, path, error, ACCESS_ADMIN, path);
	else if (error != SYNOD_OK)
		code = cli_fail(cli, path, error, result);
	synod_result_free(result);
	return code;
}

/* Set the rule to TEXT, or delete it if that is NULL.  The folder is written first, because its
 * data tells the member whose rule it is. */
static int
change_rule(struct cli *cli, const char *subject, const char *path, const char *text,
            struct synod_result **result)
{
	char *place = rights_rule_path(path, NULL), *rule = rights_rule_path(path, subject);
	const struct synod_operation operations[] = {
		{.op = SYNOD_OP_PUT, .path = place, .data = path, .size = strlen(path)},
		{.op = text != NULL ? SYNOD_OP_PUT : SYNOD_OP_DELETE,
	         .path = rule,
	         .data = text,
	         .size = text != NULL ? strlen(text) : 0},
	};
	const struct synod_transaction transaction = {.then_operations = operations,
	                                              .then_count = 2};
	int error = synod_txn(cli->synod, &transaction, NULL, result);

	if (error == SYNOD_OK && text == NULL) /* this fails while the path has another rule */
		(void)synod_delete(cli->synod, place, NULL, NULL);
	free(place);
	free(rule);
	return error;
}

int
delegated_grant(struct cli *cli, const char *subject, unsigned rights, const char *path)
{
	char text[ACCESS_TEXT_SIZE];
	struct synod_result *result = NULL;
	int error = change_rule(cli, subject, path, access_format(rights, text), &result);

	return finish(cli, path, error, result);
}

int
delegated_revoke(struct cli *cli, const char *subject, const char *path)
{
	struct synod_result *result = NULL;
	int error = change_rule(cli, subject, path, NULL, &result);

	if (error != SYNOD_NOT_FOUND)
		return finish(cli, path, error, result);
	synod_result_free(result);
	return cli_refuse(subject, error, "there is no rule for this user or role at that path",
	                  "`synod access check USER PATH` shows the rules for a user");
}
