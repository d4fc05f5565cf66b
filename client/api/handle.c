/* The handle: opening, closing, and what can be asked of it at any time. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/api/handle.h"
#include "shared/base/error.h"
#include "shared/net/transport_local.h"

#define ENDPOINTS_DEFAULT       "127.0.0.1:7400"
#define CALL_TIMEOUT_DEFAULT_MS 30000

const char *
synod_error_name(int error)
{
	return error_name(error);
}

const char *
synod_error_text(int error)
{
	return error_text(error);
}

const char *
synod_error_hint(int error)
{
	return error_hint(error);
}

const char *
synod_version(void)
{
	return SYNOD_VERSION;
}

unsigned
synod_version_number(void)
{
	return SYNOD_VERSION_NUMBER;
}

const char *
synod_cause_name(unsigned cause)
{
	static const char *const names[] = {
		[SYNOD_CAUSE_REQUEST] = "request",       [SYNOD_CAUSE_CLOSED] = "closed",
		[SYNOD_CAUSE_EXPIRED] = "expired",       [SYNOD_CAUSE_REVOKED] = "revoked",
		[SYNOD_CAUSE_SUPERSEDED] = "superseded",
	};

	return cause < sizeof names / sizeof *names ? names[cause] : "unknown";
}

void
synod_result_free(struct synod_result *result)
{
	outcome_free((struct outcome *)result);
}

/* ---- opening ---- */

static const char *
endpoints_of(const struct synod_options *options, const struct credentials *credentials)
{
	const char *text = credentials_endpoints_variable(credentials);

	if (options->endpoints != NULL)
		return options->endpoints;
	if (text != NULL)
		return text;
	return credentials->endpoints[0] != '\0' ? credentials->endpoints : ENDPOINTS_DEFAULT;
}

static void
end_hooks_and_stop(void *context)
{
	struct synod *synod = context;

	hooks_end(&synod->hooks);
	waiter_finish(&synod->stopped, SYNOD_OK, NULL);
}

/* In an application's loop, the thread that runs the last turn ends the hooks.  The thread that has
 * closed the handle cannot: it may be blocked in a call that waits for a hook's on_gone. */
static void
on_stopped(void *context)
{
	struct synod *synod = context;

	if (synod->loop == NULL) {
		waiter_finish(&synod->stopped, SYNOD_OK, NULL);
		return;
	}
	synod->loop->after_turn = end_hooks_and_stop;
	synod->loop->after_turn_context = synod;
}

static void
wake(void *context)
{
	struct synod *synod = context;

	session_wake(synod->session);
}

static int
reload(void *context, struct buffer *login, struct buffer *digest, char *why)
{
	return handle_identity_reload(context, login, digest, why);
}

static int
open_session(struct synod *synod, const struct synod_options *options,
             const struct credentials *credentials)
{
	const struct synod_session_key *key = options->resume;
	const struct preferences *preferences = &synod->preferences;
	const struct session_options session_options = {
		.transport = synod->transport,
		.clock = synod->clock,
		.mode = synod->mode,
		.endpoints = &synod->endpoints,
		.login = buffer_slice(&synod->identity.login),
		.reload = synod->identity.has_files ? reload : NULL,
		.reload_context = synod,
		.login_has_key = synod->identity.has_key,
		/* A gateway's retries would count as failed logins of a caller that sent nothing.
	         */
		.is_rejection_final =
			synod->network != NULL && options->login != NULL &&
			(options->login->password != NULL || options->login->token != NULL),
		/* A key is valid at one member.  The gateways' own loops, which show a member's
	         * certificate too, must still be connected to it when it has no quorum. */
		.stays = synod->identity.has_key && (synod->trust == NULL || options->own_loop),
		/* A gateway stays with its own member, and so does a member's key. */
		.may_move = preferences->moves != SYNOD_MOVES_OFF && synod->network == NULL &&
	                    !synod->identity.has_key,
		.is_shared = synod->network != NULL,
		.may_move_anywhere = preferences->moves == SYNOD_MOVES_ANY,
		.site = preferences->site,
		.client_name = preferences->client_name,
		.wants_acl_changes = synod->wants_acl_changes,
		.digest = slice_of(credentials->digest),
		.resume = key,
		.pool = &synod->pool,
		.session_timeout_ms = options->session_timeout_ms != 0 ? options->session_timeout_ms
	                                                               : SESSION_TIMEOUT_DEFAULT_MS,
		.call_timeout_ms = options->call_timeout_ms != 0 ? options->call_timeout_ms
	                                                         : CALL_TIMEOUT_DEFAULT_MS,
		.on_state = options->on_state,
		.on_loss = options->on_loss,
		.on_state_info = options->on_state_info,
		.on_log = options->on_log,
		.log_level = options->log_level != 0 ? (enum synod_log_level)options->log_level
	                                             : SYNOD_LOG_INFO,
		.state_context = options->context,
		.loop = synod->loop,
		.hooks = &synod->hooks,
		.on_stopped = on_stopped,
		.stopped_context = synod,
	};

	if (session_options.session_timeout_ms < SESSION_TIMEOUT_MIN_MS ||
	    session_options.session_timeout_ms > SESSION_TIMEOUT_MAX_MS)
		return SYNOD_BAD_ARGUMENT;
	if (key != NULL && (key->id == 0 || key->secret_size < SESSION_SECRET_MIN ||
	                    key->secret_size > SESSION_SECRET_MAX))
		return SYNOD_BAD_ARGUMENT;
	synod->hooks.wake = wake;
	synod->hooks.on_work_ended = handle_on_work_ended;
	synod->hooks.wake_context = synod;
	return session_new(&session_options, &synod->session);
}

static void
free_parts(struct synod *synod)
{
	hooks_fini(&synod->hooks);
	cancel_free(synod->ending);
	call_pool_fini(&synod->pool);
	endpoints_fini(&synod->endpoints);
}

/* Each step undoes itself when a later one fails. */
static int
open_parts(struct synod *synod, const struct synod_options *options,
           const struct credentials *credentials)
{
	int error = endpoints_init(&synod->endpoints, endpoints_of(options, credentials));

	if (error != SYNOD_OK)
		return error;
	error = call_pool_init(&synod->pool);
	if (error != SYNOD_OK) {
		endpoints_fini(&synod->endpoints);
		return error;
	}
	synod->ending = cancel_new();
	if (synod->ending == NULL) {
		call_pool_fini(&synod->pool);
		endpoints_fini(&synod->endpoints);
		return SYNOD_NO_MEMORY;
	}
	waiter_init(&synod->stopped, false);
	waiter_init(&synod->work_ended, false);
	waiter_init(&synod->empty, false);
	hooks_init(&synod->hooks, synod->clock);
	error = open_session(synod, options, credentials);
	if (error != SYNOD_OK)
		free_parts(synod);
	return error;
}

/* A handle that the simulator runs has no loop besides. */
static int
open_loop(struct synod *synod, const struct synod_options *options,
          const struct local_options *local)
{
	int error;

	if (!options->own_loop || synod->mode == ACTOR_MANUAL)
		return SYNOD_OK;
	synod->loop = calloc(1, sizeof *synod->loop);
	if (synod->loop == NULL)
		return SYNOD_NO_MEMORY;
	error = local != NULL ? loop_init(synod->loop, local->wake, local->context)
	                      : loop_init(synod->loop, NULL, NULL);
	if (error == SYNOD_OK) {
		synod->mode = ACTOR_MANUAL;
		if (local == NULL)
			synod->transport = synod->loop->transport;
		return SYNOD_OK;
	}
	free(synod->loop);
	synod->loop = NULL;
	return error;
}

static void
close_loop(struct synod *synod)
{
	if (synod->loop == NULL)
		return;
	loop_fini(synod->loop);
	free(synod->loop);
}

static void
tell_why(const struct synod_options *options, const char *why)
{
	if (options->on_log != NULL && why[0] != '\0')
		options->on_log(options->context, SYNOD_LOG_WARNING, why);
}

/* Put the in-process filter on top.  POLLER is that of the transport at the bottom. */
static int
add_local_filter(struct synod *synod, const struct local_options *local, struct poller *poller)
{
	const struct transport_local_options options = {
		.inner = synod->transport,
		/* The member's threads may post to a loop's actor, but must not run a session. */
		.poller = synod->loop != NULL ? NULL : poller,
		.server = local->server,
		.alias = local->alias,
		.caller = local->caller,
	};
	struct transport *filter = transport_local_new(&options);

	if (filter == NULL)
		return SYNOD_NO_MEMORY;
	synod->wants_acl_changes = local->wants_acl_changes;
	synod->identity.has_files = false; /* a gateway's login comes from its caller */
	synod->network = synod->transport;
	synod->transport = filter;
	return SYNOD_OK;
}

static void
free_filters(struct synod *synod)
{
	if (synod->network != NULL) {
		synod->transport->ops->free(synod->transport);
		synod->transport = synod->network;
	}
	trust_leave(synod->trust, synod->transport);
}

/* Read the credentials, set up the filters, and then open the rest. */
static int
open_with_trust(struct synod *synod, const struct environment *environment,
                const struct synod_options *options)
{
	const struct local_options *local = environment->local;
	struct credentials *credentials = malloc(sizeof *credentials);
	char why[TLS_WHY_SIZE] = "";
	int error = SYNOD_NO_MEMORY;

	if (credentials != NULL)
		error = handle_identity_find(&synod->identity, options, credentials, why);
	if (error == SYNOD_OK && local == NULL)
		error = preferences_find(options->extra, credentials, &synod->preferences, why);
	if (error == SYNOD_OK)
		error = preferences_find_name(options->extra, environment->client_name,
		                              synod->preferences.client_name, why);
	if (error == SYNOD_OK)
		error = handle_identity_use(&synod->identity, credentials,
		                            local != NULL && local->vouches, why);
	if (error == SYNOD_OK && handle_identity_encrypts(&synod->identity, credentials))
		error = trust_use(credentials, &synod->transport, &synod->trust, why);
	if (error == SYNOD_OK && local != NULL)
		error = add_local_filter(synod, local, transport_poller(environment->transport));
	if (error == SYNOD_OK) {
		error = open_parts(synod, options, credentials);
		if (error == SYNOD_BAD_ARGUMENT)
			endpoints_explain(endpoints_of(options, credentials), why, sizeof why);
	}
	if (error != SYNOD_OK) {
		tell_why(options, why);
		free_filters(synod);
	}
	if (credentials != NULL)
		explicit_bzero(credentials, sizeof *credentials); /* secrets */
	free(credentials);
	return error;
}

int
handle_open(const struct environment *environment, const struct synod_options *options,
            struct synod **result)
{
	static const struct synod_options defaults;
	struct synod *synod;
	int error;

	*result = NULL;
	synod = calloc(1, sizeof *synod);
	if (synod == NULL)
		return SYNOD_NO_MEMORY;
	handle_identity_init(&synod->identity);
	synod->generation = process_generation();
	synod->transport = environment->transport;
	synod->clock = environment->clock;
	synod->mode = environment->mode;
	if (options == NULL)
		options = &defaults;
	error = open_loop(synod, options, environment->local);
	if (error == SYNOD_OK)
		error = open_with_trust(synod, environment, options);
	if (error == SYNOD_OK) {
		*result = synod;
	} else {
		close_loop(synod);
		handle_identity_fini(&synod->identity);
		free(synod);
	}
	return error;
}

/*
 * The handles of a process share one transport: its thread serves all of them, and
 * a thousand handles need no more than one.  The lock is held while the process
 * forks, so that a child finds it free, and begins without a transport.
 */
static struct {
	pthread_mutex_t lock;
	pthread_once_t once;
	struct transport *transport;
	unsigned users;
} shared = {.lock = PTHREAD_MUTEX_INITIALIZER, .once = PTHREAD_ONCE_INIT};

static void
before_fork(void)
{
	pthread_mutex_lock(&shared.lock);
}

static void
in_parent(void)
{
	pthread_mutex_unlock(&shared.lock);
}

static void
in_child(void)
{
	shared.transport = NULL;
	shared.users = 0;
	pthread_mutex_unlock(&shared.lock);
}

/* After the transport has seen to its own handler: the locks are taken in this order elsewhere. */
static void
watch_forks(void)
{
	(void)process_generation();
	pthread_atfork(before_fork, in_parent, in_child);
}

static struct transport *
transport_use(void)
{
	struct transport *transport;

	pthread_once(&shared.once, watch_forks);
	pthread_mutex_lock(&shared.lock);
	if (shared.users == 0)
		shared.transport = transport_epoll_new(true);
	transport = shared.transport;
	if (transport != NULL)
		shared.users++;
	pthread_mutex_unlock(&shared.lock);
	return transport;
}

static void
transport_leave(void)
{
	struct transport *unused = NULL;

	pthread_mutex_lock(&shared.lock);
	if (--shared.users == 0) {
		unused = shared.transport;
		shared.transport = NULL;
	}
	pthread_mutex_unlock(&shared.lock);
	if (unused != NULL) /* without the lock: a callback may be forking */
		unused->ops->free(unused);
}

int
handle_open_local(const struct synod_options *options, const struct local_options *local,
                  struct synod **synod)
{
	char name[CLIENT_NAME_MAX + 1];
	struct environment environment = {
		.clock = clock_real(), .mode = ACTOR_STRAND, .local = local, .client_name = name};
	bool has_own_loop = options != NULL && options->own_loop;
	int error;

	if (synod == NULL)
		return SYNOD_BAD_ARGUMENT;
	*synod = NULL;
	preferences_default_name(program_invocation_short_name, name);
	if (has_own_loop && local == NULL)
		return handle_open(&environment, options, synod);
	environment.transport = transport_use();
	if (environment.transport == NULL)
		return SYNOD_NO_MEMORY;
	error = handle_open(&environment, options, synod);
	if (error == SYNOD_OK)
		(*synod)->uses_shared_transport = true;
	else
		transport_leave();
	return error;
}

int
synod_open(const struct synod_options *options, struct synod **synod)
{
	return handle_open_local(options, NULL, synod);
}

void
handle_free(struct synod *synod)
{
	hooks_end(&synod->hooks);
	if (synod->loop != NULL)
		loop_detach(synod->loop);
	session_free(synod->session);
	free_filters(synod);
	close_loop(synod);
	free_parts(synod);
	if (synod->uses_shared_transport)
		transport_leave();
	handle_identity_fini(&synod->identity);
	free(synod);
}

int
handle_check(const struct synod *synod)
{
	return synod->generation == process_generation() ? SYNOD_OK : SYNOD_FORKED;
}

/* ---- in the application's own loop ---- */

int
synod_fd(struct synod *synod)
{
	return synod != NULL && synod->loop != NULL ? loop_fd(synod->loop) : -1;
}

int
synod_dispatch(struct synod *synod)
{
	int error;

	if (synod == NULL || synod->loop == NULL || session_is_in_callback())
		return SYNOD_BAD_ARGUMENT;
	error = synod_enter(synod);
	if (error != SYNOD_OK)
		return error;
	loop_run(synod->loop);
	synod_leave(synod);
	return SYNOD_OK;
}

/* ---- questions that need no member ---- */

int
synod_problem(struct synod *synod, char *text, size_t size)
{
	if (synod == NULL || (text == NULL && size > 0))
		return SYNOD_BAD_ARGUMENT;
	if (handle_check(synod) != SYNOD_OK) {
		snprintf(text, size, "%s", error_text(SYNOD_FORKED));
		return SYNOD_FORKED;
	}
	return session_trouble(synod->session, text, size);
}

unsigned
synod_session_remaining_ms(struct synod *synod)
{
	if (synod == NULL || handle_check(synod) != SYNOD_OK)
		return 0;
	return session_remaining_ms(synod->session);
}

uint64_t
handle_token_expiry(struct synod *synod)
{
	return synod->session->uplink.token_expires_ms;
}

void
handle_renew_often(struct synod *synod)
{
	atomic_store(&synod->session->renews_often, true);
}

uint64_t
synod_session_id(struct synod *synod)
{
	return synod != NULL && handle_check(synod) == SYNOD_OK ? session_id(synod->session) : 0;
}

int
synod_session_export(struct synod *synod, struct synod_session_key *key)
{
	if (synod == NULL || key == NULL)
		return SYNOD_BAD_ARGUMENT;
	return handle_check(synod) == SYNOD_OK ? session_export(synod->session, key) : SYNOD_FORKED;
}

/* ---- hooks ---- */

bool
synod_in_callback(void)
{
	return session_is_in_callback();
}

int
synod_hook_add(struct synod *synod, const struct synod_hook_options *options,
               struct synod_hook **result)
{
	if (result == NULL)
		return SYNOD_BAD_ARGUMENT;
	*result = NULL;
	if (synod == NULL || options == NULL)
		return SYNOD_BAD_ARGUMENT;
	if (handle_check(synod) != SYNOD_OK)
		return SYNOD_FORKED;
	return hooks_add(&synod->hooks, options, result);
}
