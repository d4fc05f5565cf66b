/* Finds and prints how far each member has got in a CA rotation. */
#include "client/cli/auth/rotation_progress.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/table.h"
#include "client/internal/local.h"
#include "shared/base/error.h"
#include "shared/tls/tls_probe.h"

#define PROBE_MS 5000

/* Members are verified with the directory's CAs, which are up to date even if CREDENTIALS are not.
 */
static int
open_tls(const struct rotation *rotation, const struct credentials *credentials, struct tls **tls)
{
	char *authority = must_format("%s/authority/members.crt", rotation->directory);
	const struct tls_options options = {
		.certificate =
			credentials->certificate[0] != '\0' ? credentials->certificate : NULL,
		.key = credentials->key[0] != '\0' ? credentials->key : NULL,
		.authority = authority,
	};
	char why[TLS_WHY_SIZE];
	int error = tls_new(&options, tls, why);

	free(authority);
	return error == SYNOD_OK ? 0 : cli_refuse("certificates", error, why, "fix this file");
}

static void
check_member(struct tls *tls, const struct rotation *rotation, struct member_progress *row)
{
	const char *address = row->member->client_address;
	struct tls_probe *probe = must_calloc(1, sizeof *probe);

	if (tls_probe(tls, address != NULL ? address : "", PROBE_MS, probe, row->problem) ==
	    SYNOD_OK) {
		row->problem[0] = '\0';
		row->trusts_new = true;
		for (size_t i = 0; i < AUTHORITY_CA_COUNT; i++) {
			row->trusts_old |= tls_probe_trusts(probe, rotation->old_cas[i].name);
			row->trusts_new &= tls_probe_trusts(probe, rotation->new_cas[i].name);
		}
		row->has_new_certificate =
			strcmp(probe->issuer, rotation->new_cas[AUTHORITY_MEMBERS_CA].name) == 0;
	}
	free(probe);
}

int
rotation_progress_read(struct cli *cli, const struct rotation *rotation,
                       const struct credentials *credentials, struct rotation_progress *progress)
{
	struct tls *tls = NULL;
	int error, code;

	*progress = (struct rotation_progress){0};
	error = handle_current_members(cli->synod, PROBE_MS, &progress->members);
	if (error != SYNOD_OK) { /* the rotation itself may be why there is no quorum */
		error = synod_members(cli->synod, cli_timeout_ms(cli), &progress->members);
		if (error == SYNOD_OK)
			cli_warn("members",
			         "no quorum has confirmed this list, so it may be out of date");
	}
	if (error != SYNOD_OK)
		return cli_fail(cli, "members", error, NULL);
	code = open_tls(rotation, credentials, &tls);
	progress->rows = must_calloc(progress->members->member_count + 1, sizeof *progress->rows);
	for (size_t i = 0; code == 0 && i < progress->members->member_count; i++) {
		const struct synod_member *member = &progress->members->members[i];

		if (member->standing == SYNOD_GONE || member->standing == SYNOD_INVITED)
			continue;
		progress->rows[progress->count].member = member;
		check_member(tls, rotation, &progress->rows[progress->count++]);
	}
	tls_release(tls);
	return code;
}

void
rotation_progress_fini(struct rotation_progress *progress)
{
	synod_members_free(progress->members);
	free(progress->rows);
	*progress = (struct rotation_progress){0};
}

const char *
rotation_progress_lack(const struct member_progress *row, enum rotation_step step)
{
	if (row->problem[0] != '\0')
		return row->problem;
	if (!row->trusts_new)
		return "does not trust both new CAs: install its members.crt and clients.crt";
	if (step >= ROTATION_SWITCHED && !row->has_new_certificate)
		return "still uses a certificate from the old CA: install its new certificate";
	if (step == ROTATION_FINISHED && row->trusts_old)
		return "still trusts an old CA: install its members.crt and clients.crt";
	return NULL;
}

/* ---- printing ---- */

static void
print_json(const struct rotation *rotation, const struct rotation_progress *progress)
{
	struct json_writer json = json_begin('{');

	json_string(&json, "step", rotation_step_name(rotation->step));
	json_open(&json, "members", '[');
	for (size_t i = 0; i < progress->count; i++) {
		const struct member_progress *row = &progress->rows[i];

		json_open(&json, NULL, '{');
		json_string(&json, "name", row->member->name);
		json_bool(&json, "ready", rotation_progress_lack(row, rotation->step) == NULL);
		if (row->problem[0] != '\0') {
			json_string(&json, "error", row->problem);
		} else {
			json_bool(&json, "trusts_old", row->trusts_old);
			json_bool(&json, "trusts_new", row->trusts_new);
			json_bool(&json, "has_new_certificate", row->has_new_certificate);
		}
		json_close(&json, '}');
	}
	json_close(&json, ']');
	json_end(&json, '}');
}

static const char *
describe_trust(const struct member_progress *row)
{
	if (row->trusts_old)
		return row->trusts_new ? "both" : "old";
	return row->trusts_new ? "new" : "-";
}

static const char *
describe_certificate(const struct member_progress *row)
{
	if (row->problem[0] != '\0')
		return "-";
	return row->has_new_certificate ? "new" : "old";
}

void
rotation_progress_print(const struct cli *cli, const struct rotation *rotation,
                        const struct rotation_progress *progress)
{
	static const struct table_column columns[] = {
		{"MEMBER", false}, {"TRUSTS", false}, {"CERTIFICATE", false}, {"STATE", false}};
	struct table table;

	if (cli->json) {
		print_json(rotation, progress);
		return;
	}
	printf("step: %s\n", rotation_step_name(rotation->step));
	if (progress->count == 0)
		return;
	table_init(&table, columns, sizeof columns / sizeof *columns);
	for (size_t i = 0; i < progress->count; i++) {
		const struct member_progress *row = &progress->rows[i];
		const char *lack = rotation_progress_lack(row, rotation->step);

		table_add(&table, "%s", row->member->name);
		table_add(&table, "%s", describe_trust(row));
		table_add(&table, "%s", describe_certificate(row));
		table_add(&table, "%s", lack != NULL ? lack : "ready");
	}
	table_print(&table, stdout, cli_bold(cli), cli_plain(cli));
	table_fini(&table);
}
