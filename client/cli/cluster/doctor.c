/* `synod doctor`: what is wrong with the ensemble, with this machine, and what to do about it. */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "client/base/credentials.h"
#include "client/cli/cli.h"
#include "client/cli/cluster/diagnosis.h"
#include "client/cli/cluster/role_check.h"
#include "client/cli/cluster/roll_call.h"
#include "client/cli/cluster/service_check.h"
#include "client/cli/cluster/setting_check.h"
#include "client/cli/cluster/status.h"
#include "client/cli/cluster/upgrade.h"
#include "client/cli/util/json.h"
#include "client/cli/util/memory.h"
#include "client/cli/versions/scopes.h"
#include "shared/base/clock.h"
#include "shared/base/error.h"
#include "shared/net/lookup.h"
#include "shared/tls/tls_issue.h"

/* The CAs that this command trusts, and those in the file of its certificate. */
static void
look_at_cas(const struct credentials *credentials, struct diagnosis *diagnosis, int64_t now_s)
{
	const struct tls_options files = {
		.certificate = credentials->certificate[0] ? credentials->certificate : NULL,
		.key = credentials->key[0] ? credentials->key : NULL,
		.authority = credentials->authority[0] ? credentials->authority : NULL,
	};
	struct tls_expiry expiry;
	char why[TLS_WHY_SIZE];
	struct tls *tls;

	if (!credentials_encrypt(credentials) || tls_new(&files, &tls, why) != SYNOD_OK)
		return;
	tls_ca_expiry(tls, &expiry);
	tls_release(tls);
	if (expiry.end_s != 0)
		diagnose_ca(diagnosis,
		            expiry.source == TLS_SOURCE_CHAIN ? files.certificate : files.authority,
		            expiry.name, expiry.end_s, now_s);
}

/* Those that this command shows itself. */
static void
look_at_credentials(const struct cli *cli, struct diagnosis *diagnosis, int64_t now_s)
{
	struct credentials *credentials = must_calloc(1, sizeof *credentials);
	char why[TLS_WHY_SIZE + CREDENTIALS_WHY_SIZE];
	struct tls_facts facts;

	if (credentials_find(cli->options.text[OPTION_CREDENTIALS], credentials, why) == SYNOD_OK &&
	    credentials->certificate[0] &&
	    tls_look(credentials->certificate, &facts, why) == SYNOD_OK)
		diagnose_certificate(diagnosis, credentials->certificate, facts.end_s, now_s);
	look_at_cas(credentials, diagnosis, now_s);
	free(credentials);
}

/* Report the endpoints whose names this command resolved slowly or not at all. */
static void
look_at_lookups(const struct synod_status *status, struct diagnosis *diagnosis)
{
	static const char next[] = "test the name with `getent ahosts`, and check the name servers "
				   "in /etc/resolv.conf";

	for (size_t i = 0; i < status->member_count; i++) {
		const char *endpoint = status->members[i].endpoint;
		struct lookup_state lookup;
		char found[64];

		if (roll_call_responds_elsewhere(status, &status->members[i]))
			continue;
		lookup_inspect(endpoint, NULL, &lookup);
		snprintf(found, sizeof found, "resolving the host name took %u ms", lookup.took_ms);
		if (lookup.failure != NULL)
			diagnosis_add(diagnosis, endpoint, "lookup", next, lookup.failure);
		else if (lookup.took_ms >= LOOKUP_SLOW_MS)
			diagnosis_advise(diagnosis, endpoint, "lookup", next, found);
	}
}

/* Ask until all members are known, and then once more, to compare the clocks. */
static int
ask(struct cli *cli, struct synod_status **status, struct verdict *verdict, struct moment *asked)
{
	int code = status_ask(cli, status, verdict), error;

	if (code)
		return code;
	synod_status_free(*status);
	*status = NULL;
	asked->begin_ms = (int64_t)clock_wall_ms(clock_real());
	error = synod_status(cli->synod, (unsigned)cli->options.number[OPTION_TIMEOUT], status);
	asked->end_ms = (int64_t)clock_wall_ms(clock_real());
	if (error)
		return cli_fail(cli, "doctor", error, NULL);
	verdict_of(*status, verdict);
	return 0;
}

static void
print_json(const struct diagnosis *diagnosis)
{
	struct json_writer json = json_begin('{');

	json_open(&json, "findings", '[');
	for (size_t i = 0; i < diagnosis->count; i++) {
		const struct finding *finding = &diagnosis->findings[i];

		json_open(&json, NULL, '{');

		json_string(&json, "subject", finding->subject);
		json_string(&json, "check", finding->check);
		json_bool(&json, "fine", !finding->next);
		json_string(&json, "found", finding->found);
		json_string(&json, "next", finding->next);
		if (finding->advice)
			json_string(&json, "advice", finding->advice);
		json_close(&json, '}');
	}
	json_close(&json, ']');
	json_number(&json, "wrong", diagnosis->wrong_count);
	json_end(&json, '}');
}

static void
print_finding(const struct cli *cli, const struct finding *finding)
{
	const char *action = finding->next ? finding->next : finding->advice;

	if (finding->next)
		printf("%sFAIL%s  ", cli_red(cli), cli_plain(cli));
	else
		fputs(finding->advice ? "note  " : "ok    ", stdout);
	cli_print_name(finding->subject);
	printf(": %s: ", finding->check);
	cli_print_name(finding->found);
	putchar('\n');
	if (action) {
		fputs("      ", stdout);
		cli_print_name(action);
		putchar('\n');
	}
}

static void
print_diagnosis(const struct cli *cli, const struct diagnosis *diagnosis)
{
	for (size_t i = 0; i < diagnosis->count; i++) {
		if (diagnosis->findings[i].next || !cli->quiet)
			print_finding(cli, &diagnosis->findings[i]);
	}
}

int
command_doctor(struct cli *cli)
{
	struct synod_options options = cli_synod_options(cli);
	struct diagnosis diagnosis = {0};
	struct synod_status *status = NULL;
	struct here *here = must_calloc(1, sizeof *here);
	struct roll_call roll_call = {0};
	struct verdict verdict;
	struct moment asked;
	int code = cli_open_with(cli, &options);

	if (code == 0)
		code = ask(cli, &status, &verdict, &asked);
	if (code == 0) {
		here_look(here);
		diagnose_ensemble(&diagnosis, status, &verdict);
		setting_check_run(&diagnosis, status, &verdict);
		roll_call_take(cli, status, &verdict, &roll_call);
		look_at_lookups(&roll_call.status, &diagnosis);
		upgrade_diagnose(&diagnosis, status);
		diagnose_members(&diagnosis, &roll_call.status, &verdict, &asked,
		                 roll_call.have_all_responded);
		if (verdict.has_quorum && verdict.leader && verdict.foreign == 0) {
			upgrade_diagnose_access(cli, &diagnosis, status);
			role_check_run(cli, &diagnosis);
			service_check_run(cli, &diagnosis);
			scopes_diagnose(cli, &diagnosis);
		}
		look_at_credentials(cli, &diagnosis, asked.end_ms / 1000);
		diagnose_here(&diagnosis, here);
		if (cli->json)
			print_json(&diagnosis);
		else
			print_diagnosis(cli, &diagnosis);
		code = (!verdict.has_quorum || !verdict.leader) && !verdict.is_undecided
		               ? EXIT_NO_QUORUM
		       : diagnosis.wrong_count > 0 ? EXIT_ERROR
		                                   : EXIT_DONE;
	}
	roll_call_fini(&roll_call);
	synod_status_free(status);
	diagnosis_fini(&diagnosis);
	free(here);
	return code;
}
