/* synodd: reads the configuration, runs one member, and stops it cleanly. */
#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "server/auth/sasl/store.h"
#include "server/auth/trail.h"
#include "server/base/budget_review.h"
#include "server/base/failed_sync.h"
#include "server/base/interfaces.h"
#include "server/base/log.h"
#include "server/base/log_priority.h"
#include "server/base/member_hosts.h"
#include "server/base/memory_limit.h"
#include "server/config/config.h"
#include "server/config/shared_settings.h"
#include "server/daemon/changed_settings.h"
#include "server/daemon/encryption.h"
#include "server/daemon/first_start.h"
#include "server/daemon/gateways.h"
#include "server/daemon/hint.h"
#include "server/daemon/key.h"
#include "server/daemon/local_credentials.h"
#include "server/daemon/notify.h"
#include "server/daemon/process.h"
#include "server/daemon/recover.h"
#include "server/daemon/rejoin.h"
#include "server/daemon/validation.h"
#include "server/member/member.h"
#include "server/member/startup/joining.h"
#include "server/network/peer/link_transport.h"
#include "server/storage/sqlite_setup.h"
#include "shared/base/check.h"
#include "shared/base/error.h"
#include "shared/net/file_reserve.h"
#include "shared/net/poller.h"
#include "shared/net/transport_local.h"

/* Of the memory that the process may use.  Below 1 GiB the page cache keeps its default size. */
#define PAGE_CACHE_SHARE 32

#ifndef SYNOD_RELEASE
#define SYNOD_RELEASE "unknown"
#endif

#define SOFTWARE "synod " SYNOD_RELEASE

/* After a failed write, an operator must check the disk before the member restarts.  A supervisor
 * that retries failed starts (status 1) sets this variable to get a distinct exit status. */
#define FATAL_STATUS  "SYNODD_FATAL_STATUS"

#define FATAL_LIMIT_S 2
#define FLUSH_MS      1000

/* A link changes to direct receiving after so many receives, which is beyond its handshake. */
#define DIRECT_AFTER 8

static bool is_log_in_file;
static struct trail *trail;           /* NULL: there is none */
static struct sasl_store *sasl_store; /* NULL: SASL is off */
static struct tallies tallies;        /* the member's metrics */
static atomic_bool has_access_control;
static atomic_uint feature_level;
static struct readiness readiness = {.state = READINESS_NO_LEADER};
static atomic_bool awaits_access_control;
static uint8_t rejoin_key[REJOIN_KEY_SIZE];

/* Return the prefix for a line that goes to stderr without passing through the log. */
static const char *
priority(enum log_level level)
{
	return log_is_journal(STDERR_FILENO) ? log_priority(level) : "";
}

/* Write TEXT to the log, even if the log thread is blocked, and to stderr if the log is a file. */
static void
say_last_words(const char *text)
{
	char line[1024];

	alarm(FATAL_LIMIT_S); /* exit even if writing blocks */
	notify_failure(text);
	log_last_words(text);
	if (is_log_in_file) {
		snprintf(line, sizeof line, "%ssynodd: %s\n", priority(LOG_LEVEL_ERROR), text);
		process_say(line);
	}
}

static int
fatal_status(int error)
{
	const char *wanted = getenv(FATAL_STATUS);
	int status = wanted != NULL ? atoi(wanted) : 0;

	/* A lack of space or descriptors needs no inspection, so the supervisor may retry. */
	if (error == SYNOD_NO_SPACE ||
	    (error == SYNOD_IO && (failed_sync_lacked_space() || disk_real_lacked_descriptors() ||
	                           file_reserve_is_reached(FILE_USE_PEER))))
		return 1;
	return status > 0 && status < 126 ? status : 1;
}

/* A member that cannot be sure of its disk or its state stops at once: Paxos handles a member that
 * stops.  No clean-up, because nothing that is in memory may be written any more. */
static void
on_fatal(void *context, int error, const char *why)
{
	char text[1024];

	(void)context;
	snprintf(text, sizeof text, "stopping: %s", why);
	say_last_words(text);
	trail_flush(trail);
	_exit(fatal_status(error));
}

static atomic_bool wants_restart;

/* SIGHUP only wakes the main thread here. */
static void
on_restart(void *context)
{
	(void)context;
	wants_restart = true;
	kill(getpid(), SIGHUP);
}

static struct member_zookeeper_options
zookeeper_options_of(const struct config *config)
{
	return (struct member_zookeeper_options){
		.address = config->zookeeper[0] ? config->zookeeper : NULL,
		.user = config->zookeeper_user[0] ? config->zookeeper_user : NULL,
		.verifies_certificates =
			config->zookeeper_tls != CONFIG_TLS_OFF && config->tls_clients[0],
		.timeout_min_ms = (unsigned)config->zookeeper_timeout_min_ms,
		.timeout_max_ms = (unsigned)config->zookeeper_timeout_max_ms,
		.sasl = sasl_store,
		.requires_sasl = config->zookeeper_sasl_required,
		.relies_on_sasl = encryption_relies_on_sasl(config),
	};
}

/* Returns false if SASL is off. */
static bool
sasl_options_of(const struct config *config, struct sasl_store_options *options)
{
	*options = (struct sasl_store_options){
		.files[SASL_FILE_KEYTAB] = config->zookeeper_sasl_keytab,
		.files[SASL_FILE_SECRETS] = config->zookeeper_sasl_secrets,
		.files[SASL_FILE_USERS] = config->zookeeper_sasl_users,
		.files[SASL_FILE_RULES] = config->zookeeper_sasl_auth_to_local.file,
		.directory = config->data,
		.shortening.removes_host = config->zookeeper_sasl_remove_host,
		.shortening.removes_realm = config->zookeeper_sasl_remove_realm,
		.uses_host_rules = config->zookeeper_sasl_auth_to_local.is_on,
	};
	return config->zookeeper[0] &&
	       (config->zookeeper_sasl_keytab[0] || config->zookeeper_sasl_secrets[0]);
}

static void
fill_options(const struct config *config, struct member_options *options)
{
	*options = (struct member_options){
		.disk = disk_real(),
		.clock = clock_real(),
		.fatal = on_fatal,
		.restart = on_restart,
		.name = config->name,
		.data = config->data,
		.restore = config->restore,
		/* With TLS, a member without `peers` is joining or has been started before. */
		.peer_count = config->tls != CONFIG_TLS_OFF && !config->peers[0]
	                              ? 0
	                              : config->member_count,
		.peers_are_default = !config->peers[0],
		.is_local = interfaces_have_endpoint,
		.listen = config->listen[0] ? config->listen : NULL,
		.restricts_network = config->tls == CONFIG_TLS_ON,
		.is_loopback_only = config->is_loopback_only && !config->listen[0],
		.clients = config->clients,
		.advertise = config->advertise[0] ? config->advertise : NULL,
		.site = config->site,
		.http = config->http[0] && strcmp(config->http, "off") != 0 ? config->http : NULL,
		.software = SOFTWARE,
		.program_id = process_program_id(),
		.skip_slots = config->skip_slots,
		.skip_count = config->skip_count,
		.zookeeper = zookeeper_options_of(config),
		.super_digest =
			config->zookeeper_super_digest[0] ? config->zookeeper_super_digest : NULL,
		.heartbeat_ms = (unsigned)config->heartbeat_ms,
		.election_timeout_min_ms = (unsigned)config->election_timeout_min_ms,
		.election_timeout_max_ms = (unsigned)config->election_timeout_max_ms,
		.link_silence_ms = (unsigned)config->link_silence_ms,
		.connections_max = (unsigned)config->connections_max,
		.connection_idle_ms = (unsigned)config->connection_idle_ms,
		.slow_request_ms = (unsigned)config->slow_request_ms,
		.limits =
			{
				[LIMIT_REQUESTS] = config->limit_requests,
				[LIMIT_CONNECTIONS] = config->limit_connections,
				[LIMIT_SESSIONS] = config->limit_sessions,
				[LIMIT_WATCHES] = config->limit_watches,
			},
		.page_cache_bytes = memory_limit_bytes("") / PAGE_CACHE_SHARE,
		.segment_bytes = config->segment_bytes,
		.journal_keep = config->journal_keep,
		.space_reserve = config->space_reserve_bytes,
		.namespace =
			{
				.cache_nodes = (unsigned)config->cache_nodes,
				.cache_bytes = config->cache_bytes,
				.write_buffer_bytes = config->write_buffer_bytes,
				.change_count_max = config->history_changes,
				.change_bytes_max = config->history_bytes,
				.change_age_ms_max = config->history_age_ms,
			},
	};
	memcpy(options->peers, config->members, sizeof options->peers);
}

static void
reload(struct encryption *encryption)
{
	notify_reloading();
	log_reopen();
	trail_reopen(trail);
	encryption_tick(encryption, true);
	sasl_store_reload(sasl_store);
	changed_settings_report();
	notify_ready();
}

/* Wait for SIGTERM or SIGINT.  SIGHUP reopens the log and the audit log, and reloads certificates
 * and SASL's files.  All signals are blocked in every thread and taken here, so that no handler
 * ever runs.  Return true if the member wants to be restarted instead. */
static bool
wait_for_the_end(const sigset_t *signals, struct encryption *encryption)
{
	const struct timespec tick = {.tv_nsec = 0, .tv_sec = ENCRYPTION_TICK_MS / 1000};

	for (;;) {
		int received = encryption->members != NULL || sasl_store != NULL
		                       ? sigtimedwait(signals, NULL, &tick)
		                       : sigwaitinfo(signals, NULL);

		if (received == SIGHUP && atomic_exchange(&wants_restart, false)) {
			notify_starting("Finishing the restore");
			return true;
		}
		if (received == SIGHUP) {
			reload(encryption);
		} else if (received < 0) {
			encryption_tick(encryption, false);
			sasl_store_tick(sasl_store);
		} else {
			notify_stopping();
			log_info("stopping: %s", strsignal(received));
			return false;
		}
	}
}

/* Report a failed start in the log and on stderr, and return the exit status. */
static int
fail_to_start(int error, const char *why, const char *hint)
{
	char text[1024];

	if (why[0] == '\0')
		why = error_text(error);
	log_error("cannot start: %s (%s)", why, error_name(error));
	notify_failure(why);
	log_flush(FLUSH_MS);
	snprintf(text, sizeof text, "%ssynodd: %s\n%s  %s\n", priority(LOG_LEVEL_ERROR), why,
	         priority(LOG_LEVEL_ERROR), hint);
	process_say(text);
	return 1;
}

static unsigned
room_for_clients(const struct config *config)
{
	unsigned wanted = (unsigned)config->connections_max;
	unsigned long files;
	unsigned room = process_room_for_clients(wanted, &files);

	if (room < wanted)
		log_warning("accepting at most %u clients instead of connections_max (%u): the "
		            "open file limit is %lu; raise it with ulimit -n or LimitNOFILE=",
		            room, wanted, files);
	return room;
}

/* ---- joining ---- */

struct invitation {
	const struct config *config;
	struct transport *transport;
	struct validation validation; /* of the assigned peer address */
	/* For rejoining. */
	const struct member_options *options;
	struct network *network;
	const sigset_t *signals;
	bool is_stopping;
};

/* After a refusal the place stays reserved for this disk, so the corrected command can take it. */
static int
check_place(struct invitation *invitation, struct configuration *configuration, char *why)
{
	const struct configured *self =
		configuration->version != 0
			? configuration_named(configuration, slice_of(invitation->config->name))
			: NULL;

	invitation->validation.config = invitation->config;
	if (self == NULL || validate_assigned_address(&invitation->validation, self->address))
		return SYNOD_OK;
	memcpy(why, invitation->validation.why, MEMBER_WHY_SIZE);
	return invitation->validation.error;
}

static int
join(void *context, const uint8_t *disk_id, struct configuration *configuration, char *why)
{
	struct invitation *invitation = context;
	const struct joining joining = {
		.transport = invitation->transport,
		.clock = clock_real(),
		.members = invitation->config->join,
		.name = invitation->config->name,
		.token = invitation->config->token,
		.software = SOFTWARE,
		.is_given_up = process_is_asked_to_stop,
	};
	int error;

	if (joining.token == NULL) {
		snprintf(why, MEMBER_WHY_SIZE,
		         "data directory %.600s is new, so --join needs the --token that `synod "
		         "member add` "
		         "printed",
		         invitation->config->data);
		return SYNOD_WRONG_TOKEN;
	}
	error = joining_ask(&joining, disk_id, configuration, why);
	return error == SYNOD_OK ? check_place(invitation, configuration, why) : error;
}

/* ---- gateways ---- */

/* Links between members go over nng, applications over epoll; both may be encrypted. */
struct network {
	struct transport *links, *ports;
	struct encryption encryption;
	struct transport *clients; /* the encrypted `ports`, and the gateways in process */
};

static void
add_zookeeper_metrics(const void *member, struct buffer *text)
{
	member_zookeeper_metrics(member, text);
}

/* MEMBER is NULL while the process waits to rejoin. */
static int
open_gateways(const struct config *config, const struct member *member, unsigned connections_max,
              const struct network *network, struct gateways *gateways, char *why)
{
	struct gateway_options options = {
		.member = member != NULL ? member_clients_address(member) : config->clients,
		.name = config->name,
		.advertise = config->advertise,
		.peers = member != NULL ? member_peers_address(member) : config->listen,
		.transport = network->clients,
		.tls = network->encryption.clients,
		.connections_max = connections_max,
		.has_audit_log = trail != NULL,
		.data = config->data,
		.space_reserve_bytes = config->space_reserve_bytes,
		.tallies = &tallies,
		.add_metrics = member != NULL ? add_zookeeper_metrics : NULL,
		.metrics_context = member,
		.has_access_control = &has_access_control,
		.restricts_network = config->tls == CONFIG_TLS_ON,
		.feature_level = &feature_level,
		.awaits_access_control = &awaits_access_control,
		.readiness = &readiness,
		.slow_request_ms = (unsigned)config->slow_request_ms,
	};

	if (config->tls != CONFIG_TLS_OFF) {
		options.authority = config->tls_members;
		options.certificate = config->tls_certificate;
		options.key = config->tls_key[0] ? config->tls_key : NULL;
	}
	return gateways_open(gateways, config, &options, why, MEMBER_WHY_SIZE);
}

/* ---- rejoining ---- */

static bool
pause_for_signals(void *context, unsigned ms)
{
	struct invitation *invitation = context;
	const struct timespec pause = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000L};
	int received = sigtimedwait(invitation->signals, NULL, &pause);

	if (received == SIGHUP) {
		reload(&invitation->network->encryption);
	} else if (received < 0) {
		encryption_tick(&invitation->network->encryption, false);
	} else {
		notify_stopping();
		log_info("stopping: %s", strsignal(received));
		invitation->is_stopping = true;
	}
	return !invitation->is_stopping;
}

static int
rejoin(void *context, const uint8_t *disk_id, struct configuration *configuration, char *why)
{
	struct invitation *invitation = context;
	const struct member_options *options = invitation->options;
	const struct rejoin waiting = {
		.config = invitation->config,
		.options = options,
		.transport = invitation->transport,
		.key = options->rejoin_key,
		.has_history = first_start_has_history(options),
		.pause = pause_for_signals,
		.context = invitation,
	};
	struct gateways gateways;
	int error;

	readiness.state = READINESS_EMPTY;
	local_credentials_write(invitation->config, invitation->config->clients);
	error = open_gateways(invitation->config, NULL, options->connections_max,
	                      invitation->network, &gateways, why);
	if (error == SYNOD_OK)
		error = rejoin_wait(&waiting, disk_id, configuration, why);
	gateways_close(&gateways);
	readiness.state = READINESS_NO_LEADER;
	return error == SYNOD_OK ? check_place(invitation, configuration, why) : error;
}

/* --prepare is the operator's way to found an ensemble whatever the others say. */
static void
choose_joining(const struct config *config, struct invitation *invitation,
               struct member_options *options)
{
	options->accepts_rejoins = config->rejoin;
	options->rejoin_key = rejoin_has_secret(config) ? rejoin_key : NULL;
	options->join_context = invitation;
	if (config->recovers)
		return;
	if (config->join != NULL)
		options->join = join;
	else if (config->rejoin && !config->prepares)
		options->rejoin = rejoin;
}

/* ---- running ---- */

/* Let the threads of the client port also receive from links, sync the journal and apply commands,
 * so that a write wakes fewer threads.  Without that, a member is only slower. */
static void
shorten_write_path(const struct network *network)
{
	struct poller *poller = transport_poller(network->ports);
	const char *failure = transport_nng_receive_in(network->links, poller, DIRECT_AFTER);

	if (failure != NULL)
		log_info("direct receiving from other members is off, which adds latency: %s",
		         failure);
	if (!poller_add_standby(poller, "synod"))
		log_warning("cannot start a second network thread, which adds latency: check the "
		            "limits on threads and open files");
}

static int
open_network(struct network *network, const struct config *config, struct member_options *options,
             char *why)
{
	int error = SYNOD_NO_MEMORY;

	*network =
		(struct network){.links = transport_nng_new(), .ports = transport_epoll_new(true)};
	if (network->links && network->ports)
		error = encryption_open(&network->encryption, config, network->links,
		                        network->ports, why);
	if (error == SYNOD_OK) {
		budget_review_start(network->ports, config->connection_memory_bytes);
		shorten_write_path(network);
		network->clients = transport_local_new(&(struct transport_local_options){
			.inner = network->encryption.ports,
			.poller = transport_poller(network->ports),
		});
		error = network->clients != NULL ? SYNOD_OK : SYNOD_NO_MEMORY;
	}
	options->transport = network->encryption.links;
	options->clients_transport = network->clients;
	options->zookeeper.transport = config->zookeeper_tls != CONFIG_TLS_OFF
	                                       ? network->encryption.zookeeper
	                                       : network->ports;
	if (network->encryption.members != NULL) {
		options->revoke = encryption_revoke;
		options->certificate = encryption_certificate;
		options->expiring_clients = encryption_expiring_clients;
		options->certificates = &network->encryption;
	}
	return error;
}

static void
close_network(struct network *network)
{
	if (network->clients)
		network->clients->ops->free(network->clients);
	encryption_close(&network->encryption);
	budget_review_stop();
	if (network->ports)
		network->ports->ops->free(network->ports);
	if (network->links)
		network->links->ops->free(network->links);
}

static void
log_start(const struct config *config, const struct member *member)
{
	const char *zookeeper = member_zookeeper_address(member);

	log_info("%s started: name=%s clients=%s peers=%s%s%s data=%s", SOFTWARE, config->name,
	         member_clients_address(member), member_peers_address(member),
	         zookeeper != NULL ? " zookeeper=" : "", zookeeper != NULL ? zookeeper : "",
	         config->data);
	hint_at_loopback(member_peers_address(member), "listen");
	hint_at_loopback(member_clients_address(member), "clients");
	if (zookeeper != NULL)
		hint_at_loopback(zookeeper, "zookeeper");
}

/* Open the data directory and start the member.  Return 0, or the exit status after a report.
 * *MEMBER stays NULL if a signal has ended the wait to rejoin. */
static int
open_member(const struct invitation *invitation, struct member **member)
{
	const struct config *config = invitation->config;
	const struct member_options *options = invitation->options;
	char why[MEMBER_WHY_SIZE] = "";
	int error = member_new(options, member, why);

	if (invitation->is_stopping)
		return 0;
	if (invitation->validation.error) {
		fail_to_start(error, why, invitation->validation.hint);
		return invitation->validation.status;
	}
	if (error)
		return fail_to_start(error, why, hint_for_start(error, why, config));
	if (first_start_finish(options, why))
		return 0;
	member_stop(*member);
	member_free(*member);
	return fail_to_start(SYNOD_IO, why, "create its directory, writable by this user");
}

/* Serve clients until a signal arrives.  Return 0, or the exit status after a report. */
static int
serve(const struct config *config, const struct member_options *options,
      const struct member *member, struct network *network, const sigset_t *signals,
      bool *is_restarting)
{
	struct gateways gateways;
	char why[MEMBER_WHY_SIZE] = "";
	int error;

	log_start(config, member);
	if (key_keep(config->data, options->key, why, sizeof why))
		log_warning("%s: without the access key, administrators who are locked out cannot "
		            "regain access",
		            why);
	local_credentials_write(config, member_clients_address(member));
	error = open_gateways(config, member, options->connections_max, network, &gateways, why);
	if (error == SYNOD_OK) {
		notify_ready();
		*is_restarting = wait_for_the_end(signals, &network->encryption);
	} else {
		fail_to_start(error, why, hint_for_start(error, why, config));
	}
	gateways_close(&gateways);
	return error == SYNOD_OK ? 0 : 1;
}

static int
run(const struct config *config, const sigset_t *signals, bool *is_restarting)
{
	static struct buffer shared_settings;
	struct member_options options;
	struct network network;
	struct invitation invitation = {
		.config = config, .options = &options, .network = &network, .signals = signals};
	struct member *member = NULL;
	char why[MEMBER_WHY_SIZE] = "";
	char key[KEY_TEXT_SIZE];
	int error, status;

	key_draw(key);
	fill_options(config, &options);
	if (*is_restarting)
		options.restore = NULL;
	*is_restarting = false;
	options.key = key;
	options.connections_max = room_for_clients(config);
	options.audit = trail != NULL ? trail_put : NULL;
	options.audit_context = trail;
	options.audits_writes = config->audit_writes;
	buffer_clear(&shared_settings);
	shared_settings_format(config, &shared_settings);
	options.shared_settings = (const char *)shared_settings.bytes;
	options.tallies = &tallies;
	options.is_closed = &has_access_control;
	options.feature_level = &feature_level;
	options.readiness = &readiness;
	choose_joining(config, &invitation, &options);
	if (!config->recovers)
		first_start_begin(&options);
	awaits_access_control = config->owner[0] != '\0';
	options.awaits_access_control = &awaits_access_control;
	error = open_network(&network, config, &options, why);
	if (error) {
		close_network(&network);
		return fail_to_start(error, why, hint_for_start(error, why, config));
	}
	if (config->recovers) {
		error = recover(config, &options);
		close_network(&network);
		return error;
	}
	invitation.transport = network.encryption.joining;
	status = open_member(&invitation, &member);
	if (status == 0 && member != NULL) {
		if (!config->prepares)
			status = serve(config, &options, member, &network, signals, is_restarting);
		member_stop(member);
		member_free(member);
		member_hosts_update(NULL, 0, 0, NULL); /* ends the threads that resolve names */
	}
	close_network(&network);
	if (status == 0 && config->prepares)
		log_info("the data directory %s is prepared: start the member without --prepare, "
		         "--restore or --join",
		         config->data);
	else if (status == 0 && !*is_restarting)
		log_info("stopped");
	return status;
}

static int
open_trail(const struct config *config)
{
	bool is_syslog = strcmp(config->audit, "syslog") == 0;
	char why[TRAIL_WHY_SIZE];
	int error;

	if (strcmp(config->audit, "off") == 0)
		return SYNOD_OK;
	error = trail_open(is_syslog ? NULL : config->audit, TRAIL_SYSLOG, config->name, &trail,
	                   why);
	if (error != SYNOD_OK)
		fail_to_start(error, why,
		              is_syslog ? "start the syslog daemon, or set audit to a file"
		                        : "create its directory and make it writable by this user, "
		                          "or set audit to off");
	return error;
}

/* Print a message that may contain untrusted text. */
__attribute__((format(printf, 2, 3))) static void
complain(enum log_level level, const char *format, ...)
{
	char text[CONFIG_WHY_SIZE + FOUNDING_TEXT_SIZE + MEMBER_WHY_SIZE];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(text, sizeof text, format, arguments);
	va_end(arguments);
	log_defuse(text);
	fprintf(stderr, "%ssynodd: %s%s\n", priority(level),
	        level == LOG_LEVEL_WARNING ? "warning: " : "", text);
}

/* Run the one validation of a start and of -n. */
static bool
is_valid(const struct config *config, struct validation *validation)
{
	struct member_options options;
	bool has_passed;

	fill_options(config, &options);
	choose_joining(config, NULL, &options);
	validation->config = config;
	validation->options = &options;
	has_passed = validate(validation);
	validation->options = NULL;
	return has_passed;
}

static int
start(const struct config *config)
{
	long cpus = sysconf(_SC_NPROCESSORS_ONLN);
	struct validation validation = {0};
	struct sasl_store_options sasl;
	bool is_restarting = false;
	unsigned wanted, found;
	char why[MEMBER_WHY_SIZE];
	sigset_t signals;
	int status;

	process_prepare(&signals);
	sqlite_setup();
	if (sodium_init() < 0) {
		complain(LOG_LEVEL_ERROR, "cannot initialize libsodium");
		return 1;
	}
	if (rejoin_has_secret(config) && rejoin_read_key(config, rejoin_key, why) != SYNOD_OK) {
		complain(LOG_LEVEL_ERROR, "%s", why);
		return STATUS_BAD_CONFIG;
	}
	if ((config->recovers || config->restore || config->prepares) &&
	    !process_become_owner(config->data)) {
		complain(LOG_LEVEL_ERROR, "cannot switch to the user that owns %s: %s",
		         config->data, strerror(errno));
		return 1;
	}
	process_place_temporary_files(config->data);
	is_log_in_file = config->log_file[0] != 0;
	if (log_open(is_log_in_file ? config->log_file : NULL, config->name, config->log_level)) {
		complain(LOG_LEVEL_ERROR,
		         "cannot write the log to %s: %s; create its directory and make it "
		         "writable by this user, or unset log_file",
		         config->log_file, strerror(errno));
		return 1;
	}
	if (!notify_open(&readiness, why, sizeof why))
		return fail_to_start(SYNOD_BAD_CONFIG, why,
		                     "unset NOTIFY_SOCKET to run without it");
	notify_starting("Opening the data directory");
	if (!process_has_room_for_threads(transport_nng_threads(cpus < 1 ? 1 : (unsigned)cpus),
	                                  &wanted, &found)) {
		snprintf(
			why, sizeof why,
			"this process can create only %u more thread%s, but a member needs %u on a "
			"host with %ld CPU%s",
			found, found == 1 ? "" : "s", wanted, cpus, cpus == 1 ? "" : "s");
		return fail_to_start(SYNOD_LIMIT, why,
		                     "raise the limit of the container (pids.max), of the service "
		                     "(TasksMax=) or of the user (ulimit -u)");
	}
	if (log_start_thread()) {
		complain(LOG_LEVEL_ERROR, "cannot start the log thread: %s",
		         error_text(SYNOD_NO_MEMORY));
		return 1;
	}
	check_on_failure = say_last_words;
	for (unsigned i = 0; i < config->warning_count; i++)
		log_warning("%s", config->warnings[i]);
	/* A recovery serves no clients, and its host may have lost the member's addresses. */
	if (!config->recovers && !is_valid(config, &validation)) {
		fail_to_start(validation.error, validation.why, validation.hint);
		log_close();
		return validation.status;
	}
	if (sasl_options_of(config, &sasl))
		sasl_store = sasl_store_open(&sasl);
	status = open_trail(config) == SYNOD_OK ? run(config, &signals, &is_restarting) : 1;
	while (status == 0 && is_restarting)
		status = run(config, &signals, &is_restarting);
	sasl_store_close(sasl_store);
	trail_close(trail);
	log_close();
	return status;
}

static void
warn(const char *text)
{
	complain(LOG_LEVEL_WARNING, "%s", text);
}

static void
complain_about_rule(void *context, bool is_error, const char *text)
{
	(void)context;
	complain(is_error ? LOG_LEVEL_ERROR : LOG_LEVEL_WARNING, "%s", text);
}

/* A member starts without usable name rules and serves its other clients, but -n stops an upgrade.
 */
static bool
check_name_rules(const struct config *config)
{
	struct sasl_store_options sasl;

	return !sasl_options_of(config, &sasl) ||
	       sasl_store_check_rules(&sasl, complain_about_rule);
}

/* -n.  It also fails for the files of SASL, without which a member starts and serves all other
 * clients. */
static int
check(const struct config *config)
{
	struct validation validation = {.warn = warn};
	struct sasl_store_options sasl;
	char why[MEMBER_WHY_SIZE];

	for (unsigned i = 0; i < config->warning_count; i++)
		warn(config->warnings[i]);
	if (!is_valid(config, &validation)) {
		complain(LOG_LEVEL_ERROR, "%s", validation.why);
		fprintf(stderr, "%s  %s\n", priority(LOG_LEVEL_ERROR), validation.hint);
		return validation.status;
	}
	if (sasl_options_of(config, &sasl) && !sasl_store_check(&sasl, why, sizeof why)) {
		complain(LOG_LEVEL_ERROR, "%s", why);
		return 1;
	}
	if (!check_name_rules(config))
		return 1;
	if (validation.founding == FOUNDING_SETTLED)
		puts("configuration is valid, but the data directory was created with a different "
		     "configuration");
	else
		puts("configuration is valid");
	return 0;
}

int
main(int argc, char **argv)
{
	static struct config config;
	char why[CONFIG_WHY_SIZE];
	int error = config_parse_arguments(&config, argc, argv, why);

	if (error) {
		complain(LOG_LEVEL_ERROR, "%s", why);
		fputs("  see `synodd --help` and synod.conf(5)\n", stderr);
		return STATUS_BAD_CONFIG;
	}
	if (config.recovers)
		recover_prepare(&config);
	switch (config.action) {
	case CONFIG_HELP: config_print_help(stdout); return 0;
	case CONFIG_VERSION: puts(SOFTWARE); return 0;
	case CONFIG_CHECK: return check(&config);
	case CONFIG_RUN: break;
	}
	changed_settings_init(&config, argc, argv);
	int status = start(&config);
	notify_close();
	return status;
}
