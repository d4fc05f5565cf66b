/* synod service add, report, drain and undrain. */
#include <stdlib.h>
#include <string.h>

#include "client/cli/service/check_options.h"
#include "client/cli/service/host_notice.h"
#include "client/cli/service/instance_lookup.h"
#include "client/cli/service/offer.h"
#include "client/cli/service/services.h"
#include "client/cli/util/memory.h"
#include "client/record/instance_record.h"

/* One call of the library, and its outcome. */
struct instance_call {
	const char *service, *id;
	struct synod_update_options options;
	char message[INSTANCE_WHY_SIZE];
	char found_id[INSTANCE_ID_SIZE];
};

static int
begin_call(struct cli *cli, struct instance_call *call, const char *service, const char *id)
{
	*call = (struct instance_call){.service = service, .id = id};
	call->options.call.timeout_ms = cli_timeout_ms(cli);
	call->options.message = call->message;
	call->options.message_size = sizeof call->message;
	return cli_open(cli);
}

/* Begin a call for the instance that the command line names. */
static int
begin_change(struct cli *cli, struct instance_call *call, const char *service)
{
	int code = begin_call(cli, call, service, call->found_id);

	return code != 0 ? code : instance_lookup(cli, service, cli->words[1], call->found_id);
}

static bool
is_registered(struct cli *cli, const struct instance_call *call)
{
	char path[SERVICE_PATH_SIZE];

	record_path(path, call->service, call->id);
	return synod_stat(cli->synod, path, NULL, NULL) != SYNOD_NOT_FOUND;
}

static int
fail_call(struct cli *cli, const struct instance_call *call, int error)
{
	const struct synod_result result = {.error = error, .message = call->message};
	char *subject, *hint;
	int code;

	if (error == SYNOD_NOT_FOUND && !is_registered(cli, call))
		return fail_missing(cli, call->service, call->id);
	subject = must_format("%s/%s", call->service, call->id);
	hint = must_format("`synod service show %s` lists the checks", call->service);
	code = error == SYNOD_NOT_FOUND ? cli_refuse(subject, error, call->message, hint)
	                                : cli_fail(cli, subject, error, &result);
	free(hint);
	free(subject);
	return code;
}

/* Report ERROR, or confirm the call with VERB. */
static int
end_call(struct cli *cli, const struct instance_call *call, int error, const char *verb)
{
	return error != SYNOD_OK ? fail_call(cli, call, error)
	                         : service_confirm(cli, verb, call->service, call->id);
}

static int
register_instance(struct cli *cli, struct offer *offer, const struct check_options *checks)
{
	struct synod_registration registration = {
		.instance = offer->options.instance,
		.checks = checks->checks,
		.check_count = checks->count,
		.lease = cli->options.number[OPTION_LEASE],
		.brake_percent = offer->options.brake_percent,
		.keep_other_checks = cli->options.given[OPTION_KEEP_CHECKS],
	};
	struct synod_instance *instance = &registration.instance;
	struct instance_call call;
	char id[INSTANCE_ID_SIZE];
	int code, error;

	if (cli->options.given[OPTION_LEASE] && registration.lease == 0)
		return cli_usage(cli, "--lease must be the id that `synod lease grant` printed");
	code = begin_call(cli, &call, offer->service, instance->id);
	if (code == 0)
		code = offer_replace_wildcard(cli, offer);
	if (code != 0)
		return code;
	instance->address = offer->options.instance.address;
	if (instance->id == NULL) {
		instance_default_id(instance->address, instance->port, id);
		call.id = instance->id = id;
	}
	error = synod_instance_register(cli->synod, offer->service, &registration, &call.options);
	return end_call(cli, &call, error, "registered");
}

int
command_service_add(struct cli *cli)
{
	const char *service = cli->words[0];
	struct check_options checks;
	struct offer offer;
	int code = check_options_read(cli, &checks);

	if (code == 0) {
		code = offer_read_instance(cli, service, &offer);
		if (code == 0)
			code = register_instance(cli, &offer, &checks);
		offer_fini(&offer);
	}
	check_options_fini(&checks);
	return code;
}

int
command_service_report(struct cli *cli)
{
	const char *service = cli->words[0];
	const char *check = cli->words[3];
	enum synod_health status = SYNOD_CRITICAL;
	struct instance_call call;
	int code, error;

	code = parse_check_status(cli, cli->words[2], &status);
	if (code == 0)
		code = begin_change(cli, &call, service);
	if (code != 0)
		return code;
	error = synod_instance_report(cli->synod, service, call.id, check, status,
	                              cli->options.text[OPTION_REASON], &call.options);
	return end_call(cli, &call, error, "reported");
}

int
command_service_drain(struct cli *cli)
{
	const char *service = cli->words[0];
	struct instance_call call;
	int code = begin_change(cli, &call, service), error;

	if (code != 0)
		return code;
	error = synod_instance_drain(cli->synod, service, call.id, cli->options.text[OPTION_REASON],
	                             &call.options);
	if (error == SYNOD_OK && instance_reason_is_cut(cli->options.text[OPTION_REASON]))
		cli_warn(call.id, "only the first 4 KiB of the reason are stored");
	return end_call(cli, &call, error, "draining");
}

int
command_service_undrain(struct cli *cli)
{
	const char *service = cli->words[0];
	struct instance_call call;
	int code = begin_change(cli, &call, service), error;

	if (code != 0)
		return code;
	error = synod_instance_undrain(cli->synod, service, call.id, &call.options);
	code = end_call(cli, &call, error, "undrained");
	fflush(stdout);
	if (code == 0 && !is_registered(cli, &call))
		cli_warn(call.id, "its session had expired, so its record is now deleted");
	else if (code == 0)
		host_notice_once(cli, service, call.id);
	return code;
}
