/* Registers an instance, keeps it up, and tells people what becomes of it. */
#include "client/cli/service/upkeep.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/service/discovery_words.h"
#include "client/cli/util/confirm.h"
#include "client/cli/util/memory.h"
#include "client/cli/util/monotonic.h"
#include "client/cli/util/signals.h"
#include "client/discovery/register/address_check.h"
#include "client/discovery/register/registration_async.h"
#include "client/record/record.h"
#include "shared/base/error.h"
#include "shared/net/wildcard.h"

/* How long leaving may take while the ensemble is away, unless --timeout says otherwise. */
#define HINT_SIZE     200
#define LEAVE_MS      3000
#define AWAY_AFTER_MS 1600
/* A displaced copy usually exits, and until the handover ends, an ended command stays in service.
 */
#define HANDOVER_MS 200

/* ---- what the library tells ---- */

static void
on_status(void *context, struct synod_service *service, enum synod_service_status status, int error)
{
	struct upkeep *upkeep = context;

	(void)service;
	pthread_mutex_lock(&upkeep->mutex);
	upkeep->status = status;
	upkeep->error = error;
	memcpy(upkeep->message, upkeep->heard, sizeof upkeep->message);
	upkeep->is_news = true;
	pthread_mutex_unlock(&upkeep->mutex);
	signals_wake();
}

static void
on_check(void *context, struct synod_service *service, size_t check, enum synod_health health,
         const char *why)
{
	struct upkeep *upkeep = context;
	struct said *said = &upkeep->said[check];

	(void)service;
	pthread_mutex_lock(&upkeep->mutex);
	upkeep->has_passed[check] |= health == SYNOD_PASSING;
	said->is_news = true;
	said->health = health;
	snprintf(said->why, sizeof said->why, "%s", why ? why : "");
	pthread_mutex_unlock(&upkeep->mutex);
	signals_wake();
}

/* ---- beginning and leaving ---- */

static int
open_handle(struct cli *cli)
{
	struct synod_options options = cli_synod_options(cli);

	if (!cli->options.given[OPTION_TIMEOUT])
		options.call_timeout_ms = LEAVE_MS;
	options.session_timeout_ms = (unsigned)cli->options.number[OPTION_SESSION_TIMEOUT];
	return cli_open_with(cli, &options);
}

static int
fail_register(const struct upkeep *upkeep, int error)
{
	if (error == SYNOD_BAD_PATH)
		return cli_usage(
			upkeep->cli,
			"cannot derive a valid instance id from '%s' and the port: use --id ID",
			upkeep->offer->options.instance.address);
	return cli_fail(upkeep->cli, upkeep->offer->service, error, NULL);
}

int
upkeep_init(struct upkeep *upkeep, struct cli *cli, struct offer *offer, bool has_command)
{
	struct synod_service_options options = offer->options;
	bool is_derived = offer->is_local || address_is_wildcard(options.instance.address);
	int code, error;

	*upkeep = (struct upkeep){
		.cli = cli,
		.offer = offer,
		.has_command = has_command,
		.since_ns = monotonic_ns(),
	};
	pthread_mutex_init(&upkeep->mutex, NULL);
	code = open_handle(cli);
	if (code == 0)
		code = offer_replace_wildcard(cli, offer);
	if (code)
		return code;
	options.instance.address = offer->options.instance.address;
	/* Nobody shall call what is not known to be well; of what has no checks nobody ever knows.
	 */
	upkeep->is_ready = offer->options.check_count == 0;
	options.instance.health = upkeep->is_ready ? SYNOD_PASSING : SYNOD_STARTING;
	options.handover_ms = HANDOVER_MS;
	options.on_status = on_status;
	options.on_check = on_check;
	options.context = upkeep;
	options.message = upkeep->heard;
	options.message_size = sizeof upkeep->heard;
	error = synod_service_register(cli->synod, offer->service, &options, &upkeep->service);
	if (error)
		return fail_register(upkeep, error);
	upkeep->subject = must_format("%s/%s", offer->service, synod_service_id(upkeep->service));
	error = is_derived ? registration_check_address(upkeep->service) : SYNOD_OK;
	return error ? fail_register(upkeep, error) : 0;
}

void
upkeep_leave(struct upkeep *upkeep)
{
	int error = synod_service_deregister(upkeep->service, 0);

	host_notice_stop(&upkeep->host_notice);
	upkeep->service = NULL;
	if (error)
		cli_warn(upkeep->subject,
		         "could not be deregistered: %s (%s); it will be removed when its session "
		         "expires",
		         synod_error_text(error), synod_error_name(error));
}

void
upkeep_leave_failed(struct upkeep *upkeep)
{
	if (synod_service_keep_drain(upkeep->service))
		cli_warn(upkeep->subject,
		         "stays drained, also if it is started again within an hour\n"
		         "  end the drain with `synod service undrain`");
	upkeep_leave(upkeep);
}

void
upkeep_fini(struct upkeep *upkeep)
{
	upkeep_leave(upkeep);
	/* Callbacks of a registration that was not taken off in time may still come. */
	synod_close(upkeep->cli->synod);
	upkeep->cli->synod = NULL;
	pthread_mutex_destroy(&upkeep->mutex);
	free(upkeep->subject);
}

/* ---- saying ---- */

static void
print_registered(const struct upkeep *upkeep)
{
	const struct synod_instance *instance = &upkeep->offer->options.instance;
	const char *id = synod_service_id(upkeep->service);
	char address[ADDRESS_TEXT_SIZE];
	struct json_writer json = json_begin('{');

	json_string(&json, "service", upkeep->offer->service);
	json_string(&json, "id", id);
	json_string(&json, "address", instance->address);
	json_number(&json, "port", instance->port);
	confirm_result(upkeep->cli, &json, "registered %s %s", upkeep->subject,
	               address_text(address, instance->address, instance->port));
	fflush(stdout);
}

static void
tell_registered(struct upkeep *upkeep)
{
	const struct offer *offer = upkeep->offer;
	bool is_quiet = upkeep->cli->quiet;
	char address[ADDRESS_TEXT_SIZE];

	host_notice_watch(&upkeep->host_notice, upkeep->cli->synod, offer->service,
	                  synod_service_id(upkeep->service));
	if (upkeep->was_registered) {
		if (!is_quiet)
			cli_warn(upkeep->subject, "registered again");
		return;
	}
	upkeep->was_registered = true;
	if (!upkeep->has_command)
		print_registered(upkeep);
	if (is_quiet || !(upkeep->has_command || offer->is_local))
		return;
	address_text(address, offer->options.instance.address, offer->options.instance.port);
	if (offer->is_local)
		cli_warn(upkeep->subject,
		         "registered as %s, the local address used to reach %s (override with "
		         "--address)",
		         address, offer->via);
	else
		cli_warn(upkeep->subject, "registered as %s", address);
}

static void
tell_pending(struct upkeep *upkeep, int error)
{
	upkeep->since_ns = monotonic_ns();
	if (!upkeep->was_registered)
		return;
	upkeep->was_warned = true;
	cli_warn(upkeep->subject,
	         "%s registered: %s (%s); will register again when the ensemble is available",
	         error == SYNOD_TIMEOUT ? "may no longer be" : "no longer", synod_error_text(error),
	         synod_error_name(error));
}

/* Return what to do about ERROR: HINT, or a static text. */
static const char *
advise(const struct upkeep *upkeep, int error, char hint[HINT_SIZE])
{
	if (error != SYNOD_DENIED || strstr(upkeep->why, "permission") == NULL ||
	    strstr(upkeep->why, "the ACL ") != NULL)
		return synod_error_hint(error);
	snprintf(hint, HINT_SIZE,
	         "an administrator can allow this with `synod role preset service %s USER`",
	         upkeep->offer->service);
	return hint;
}

/* The ensemble answers, and will not have it: then waiting alone may not help. */
static void
tell_refusal(const struct upkeep *upkeep, int error)
{
	char hint[HINT_SIZE];

	cli_warn(upkeep->subject,
	         "not registered yet: %s%s%s (%s); retrying\n"
	         "  %s",
	         synod_error_text(error), upkeep->why[0] ? ": " : "", upkeep->why,
	         synod_error_name(error), advise(upkeep, error, hint));
}

/* Once, when it takes so long that people begin to wonder. */
static void
tell_away(struct upkeep *upkeep, int error)
{
	uint64_t waited_ns = monotonic_ns() - upkeep->since_ns;
	char problem[512] = "";

	if (upkeep->seen != SYNOD_SERVICE_PENDING || upkeep->was_warned ||
	    waited_ns < AWAY_AFTER_MS * NANOSECONDS_PER_MS)
		return;
	upkeep->was_warned = true;
	int cause = synod_problem(upkeep->cli->synod, problem, sizeof problem);

	if (error == SYNOD_OK)
		error = cause != SYNOD_OK ? cause : SYNOD_TIMEOUT;
	if (!problem[0] && error_exit_code(error) == EXIT_ERROR) {
		tell_refusal(upkeep, error);
		return;
	}
	cli_warn(upkeep->subject,
	         "not registered yet: %s (%s); will register when the ensemble is available; "
	         "endpoints: %s",
	         problem[0] ? problem : synod_error_text(error), synod_error_name(error),
	         cli_endpoints(upkeep->cli));
}

/* What happened that cannot be mended here, and what to do about it. */
static void
tell_end(const struct upkeep *upkeep, enum synod_service_status status, int error)
{
	bool stops = !upkeep->has_command || upkeep->cli->options.given[OPTION_STOP_WHEN_LOST];
	const char *follows = stops ? "exits" : "keeps running unregistered";
	char hint[HINT_SIZE];

	if (status == SYNOD_SERVICE_TAKEN_OVER)
		cli_warn(upkeep->subject,
		         "taken over: another process registered the same id; this one %s\n"
		         "  stop one of them, or give each a unique --id%s",
		         follows,
		         stops ? ""
		               : "; if the other has the same address and port, this one "
		                 "registers again when it ends");
	else if (status == SYNOD_SERVICE_REMOVED)
		cli_warn(upkeep->subject,
		         "removed: another client deleted the registration; this process %s\n"
		         "  restart it to register again",
		         follows);
	else if (status == SYNOD_SERVICE_REFUSED)
		cli_warn(upkeep->subject,
		         "refused: %s%s%s (%s); this process %s\n"
		         "  %s",
		         synod_error_text(error), upkeep->why[0] ? ": " : "", upkeep->why,
		         synod_error_name(error), follows, advise(upkeep, error, hint));
	else
		cli_warn(upkeep->subject,
		         "draining: another client took this instance out of service; it receives "
		         "no new requests\n"
		         "  let it finish its current requests, then stop it (SIGTERM)%s",
		         upkeep->has_command && stops ? ": stopping it now"
		                                      : " or run `synod service undrain`");
}

static void
tell_news(struct upkeep *upkeep, enum synod_service_status status, int error)
{
	if (error != SYNOD_OK && status == upkeep->seen && upkeep_is_there(upkeep)) {
		cli_warn(upkeep->subject,
		         "still registered, but cannot watch or update its record: %s (%s)",
		         upkeep->why[0] ? upkeep->why : synod_error_text(error),
		         synod_error_name(error));
		return;
	}
	upkeep->seen = status;
	if (status == SYNOD_SERVICE_TAKEN_OVER && upkeep->is_draining)
		return; /* a standby keeps the instance in service, as intended */
	if (status == SYNOD_SERVICE_DRAINED &&
	    !upkeep->was_registered) /* it has inherited the drain */
		tell_registered(upkeep);
	switch (status) {
	case SYNOD_SERVICE_REGISTERED: tell_registered(upkeep); break;
	case SYNOD_SERVICE_PENDING: tell_pending(upkeep, error); break;
	default: tell_end(upkeep, status, error); break;
	}
}

/* Not in the callback: who cannot write would keep the session from being kept alive. */
static void
tell_verdicts(struct upkeep *upkeep)
{
	struct said said;

	for (size_t i = 0; i < upkeep->offer->options.check_count; i++) {
		pthread_mutex_lock(&upkeep->mutex);
		said = upkeep->said[i];
		upkeep->said[i].is_news = false;
		pthread_mutex_unlock(&upkeep->mutex);
		if (said.is_news && !upkeep->cli->quiet)
			cli_warn(upkeep->offer->checks[i].target, "%s%s%s",
			         synod_health_name(said.health), said.why[0] ? ": " : "", said.why);
	}
}

static void
report_address(struct upkeep *upkeep)
{
	const char *address = upkeep->offer->options.instance.address;

	if (upkeep->has_lost_address == registration_has_lost_address(upkeep->service))
		return;
	upkeep->has_lost_address = !upkeep->has_lost_address;
	if (upkeep->has_lost_address)
		cli_warn(upkeep->subject,
		         "critical: this host no longer has the address %s\n"
		         "  restart this process to register the new address",
		         address);
	else
		cli_warn(upkeep->subject, "this host has the address %s again", address);
}

/* ---- looking ---- */

void
upkeep_begin(struct upkeep *upkeep)
{
	upkeep->has_begun = true;
}

/* Under the mutex. */
static bool
checks_have_passed(const struct upkeep *upkeep)
{
	for (size_t i = 0; i < upkeep->offer->options.check_count; i++) {
		if (!upkeep->has_passed[i])
			return false;
	}
	return true;
}

static void
become_ready(struct upkeep *upkeep)
{
	int error = synod_service_set_health(upkeep->service, SYNOD_PASSING);

	upkeep->is_ready = true;
	if (error)
		cli_warn(upkeep->subject, "cannot be set to passing: %s (%s)",
		         synod_error_text(error), synod_error_name(error));
}

void
upkeep_look(struct upkeep *upkeep)
{
	enum synod_service_status status;
	bool is_news, has_passed;
	int error;

	if (upkeep->service == NULL)
		return;
	pthread_mutex_lock(&upkeep->mutex);
	status = upkeep->status;
	error = upkeep->error;
	memcpy(upkeep->why, upkeep->message, sizeof upkeep->why);
	is_news = upkeep->is_news;
	has_passed = checks_have_passed(upkeep);
	upkeep->is_news = false;
	pthread_mutex_unlock(&upkeep->mutex);
	if (upkeep->has_begun && has_passed && !upkeep->is_ready)
		become_ready(upkeep);
	tell_verdicts(upkeep);
	report_address(upkeep);
	if (is_news)
		tell_news(upkeep, status, error);
	tell_away(upkeep, error);
	host_notice_report(&upkeep->host_notice, upkeep->subject);
}

bool
upkeep_is_awaited(const struct upkeep *upkeep)
{
	return upkeep->seen == SYNOD_SERVICE_PENDING &&
	       monotonic_ns() - upkeep->since_ns < AWAY_AFTER_MS * NANOSECONDS_PER_MS;
}

bool
upkeep_is_lost(const struct upkeep *upkeep)
{
	return upkeep->seen == SYNOD_SERVICE_TAKEN_OVER || upkeep->seen == SYNOD_SERVICE_REMOVED ||
	       upkeep->seen == SYNOD_SERVICE_REFUSED;
}

bool
upkeep_is_drained(const struct upkeep *upkeep)
{
	return upkeep->seen == SYNOD_SERVICE_DRAINED;
}

bool
upkeep_is_there(const struct upkeep *upkeep)
{
	return upkeep->seen == SYNOD_SERVICE_REGISTERED || upkeep->seen == SYNOD_SERVICE_DRAINED;
}

void
upkeep_drain(struct upkeep *upkeep)
{
	upkeep->is_ready = true; /* and stays what it is now, whatever the checks say */
	upkeep->is_draining = true;
	synod_service_set_health(upkeep->service, SYNOD_DRAINING);
}
