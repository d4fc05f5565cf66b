/* Drives Cyrus SASL, supplies it with secrets, and throttles failures. */
#include "server/auth/sasl/exchange.h"

#include <sasl/sasl.h>
#include <sasl/saslplug.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "shared/base/check.h"
#include "shared/zookeeper/wire.h"

#define PLUGIN_NAME  "synod"
#define ADDRESS_SIZE 128
#define GSSAPI_TAG   0x60 /* starts an initial token: RFC 2743, 3.1 */

/* Cyrus SASL keeps every callback as one type of function. */
#define CALLBACK(function) ((int (*)(void))(void (*)(void))(function))

struct sasl_exchange {
	struct sasl_files *files;
	struct guesses *const *guesses;
	char source[ADDRESS_SIZE];
	enum sasl_mechanism mechanism;
	sasl_conn_t *connection; /* NULL before the first step */
	sasl_callback_t callbacks[3];
	uint64_t now_ms;
	char failure[SASL_WHY_SIZE / 2]; /* that the library has logged */
	/* The library reports the name before it has checked anything. */
	char claimed_name[SASL_NAME_MAX + 1];
};

static const struct mechanism_row {
	const char *name, *package, *setting;
	enum sasl_file file;
} mechanisms[] = {
	[SASL_KERBEROS] = {"GSSAPI", "libsasl2-modules-gssapi-mit", "zookeeper_sasl_keytab",
                           SASL_FILE_KEYTAB},
	[SASL_DIGEST] = {"DIGEST-MD5", "libsasl2-modules", "zookeeper_sasl_secrets",
                         SASL_FILE_SECRETS},
};

/* The exchange whose step this thread takes: the library gives a plugin no context of its own. */
static _Thread_local struct sasl_exchange *stepping;

const char *
sasl_mechanism_name(enum sasl_mechanism mechanism)
{
	return mechanisms[mechanism].name;
}

static uint64_t
wait_ms(const struct sasl_exchange *exchange)
{
	return guesses_wait_ms(exchange->guesses[exchange->mechanism], exchange->source,
	                       slice_of(exchange->claimed_name), exchange->now_ms);
}

/* ---- callbacks of the library ---- */

/* The auxprop plugin.  A throttled client gets no secret to guess against. */
static int
supply_secret(void *context, sasl_server_params_t *parameters, unsigned flags, const char *name,
              unsigned size)
{
	const sasl_utils_t *utils = parameters->utils;
	struct slice secret;

	(void)context, (void)name, (void)size;
	if ((flags & SASL_AUXPROP_AUTHZID) != 0 || stepping->mechanism != SASL_DIGEST)
		return SASL_OK;
	secret = sasl_table_find(&stepping->files->secrets, slice_of(stepping->claimed_name));
	if (secret.size == 0 || wait_ms(stepping) > 0)
		return SASL_NOUSER;
	utils->prop_erase(parameters->propctx, SASL_AUX_PASSWORD);
	return utils->prop_set(parameters->propctx, SASL_AUX_PASSWORD, (const char *)secret.bytes,
	                       (int)secret.size);
}

static int
init_plugin(const sasl_utils_t *utils, int version_max, int *version, sasl_auxprop_plug_t **plugin,
            const char *name)
{
	static char own_name[] = PLUGIN_NAME;
	static sasl_auxprop_plug_t own = {.auxprop_lookup = supply_secret, .name = own_name};

	(void)utils, (void)name;
	if (version_max < SASL_AUXPROP_PLUG_VERSION)
		return SASL_BADVERS;
	*version = SASL_AUXPROP_PLUG_VERSION;
	*plugin = &own;
	return SASL_OK;
}

/* Record the name as the mechanism has it, before the library trims it. */
static int
take_name(sasl_conn_t *connection, void *context, const char *name, unsigned size, unsigned flags,
          const char *realm, char *out, unsigned out_max, unsigned *out_size)
{
	struct sasl_exchange *exchange = context;

	(void)realm;
	if (size >= out_max || !sasl_name_is_valid((struct slice){(const uint8_t *)name, size})) {
		sasl_seterror(connection, SASL_NOLOG, "the name is too long or not printable");
		return SASL_BADPROT;
	}
	if ((flags & SASL_CU_AUTHID) != 0)
		snprintf(exchange->claimed_name, sizeof exchange->claimed_name, "%.*s", (int)size,
		         name);
	memmove(out, name, size);
	out[size] = '\0';
	*out_size = size;
	return SASL_OK;
}

/* Clients spell their own name in several ways as the authorization id, which is never used. */
static int
ignore_authorization_id(void)
{
	return SASL_OK;
}

/* Only the library's log says why Kerberos has refused a ticket. */
static int
keep_failure(void *context, int level, const char *message)
{
	(void)context;
	if (stepping != NULL && level <= SASL_LOG_FAIL && message != NULL)
		snprintf(stepping->failure, sizeof stepping->failure, "%s", message);
	return SASL_OK;
}

static int
get_option(void *context, const char *plugin, const char *option, const char **value,
           unsigned *size)
{
	(void)context, (void)plugin;
	if (strcmp(option, "auxprop_plugin") != 0)
		return SASL_FAIL;
	*value = PLUGIN_NAME;
	if (size != NULL)
		*size = (unsigned)strlen(*value);
	return SASL_OK;
}

/* The library would load and initialize every plugin that is installed. */
static int
select_file(void *context, const char *file, sasl_verify_type_t type)
{
	(void)context, (void)type;
	return strstr(file, "/libgssapiv2.") != NULL || strstr(file, "/libdigestmd5.") != NULL
	               ? SASL_OK
	               : SASL_CONTINUE;
}

/* ---- the library ---- */

static bool is_library_open;

/* Without the name of an application, the library reads no configuration file. */
void
sasl_library_open(void)
{
	static const sasl_callback_t callbacks[] = {
		{SASL_CB_GETOPT, CALLBACK(get_option), NULL},
		{SASL_CB_VERIFYFILE, CALLBACK(select_file), NULL},
		{SASL_CB_LOG, CALLBACK(keep_failure), NULL},
		{SASL_CB_LIST_END, NULL, NULL},
	};

	is_library_open = sasl_server_init(callbacks, NULL) == SASL_OK &&
	                  sasl_auxprop_add_plugin(PLUGIN_NAME, init_plugin) == SASL_OK;
}

void
sasl_library_close(void)
{
	sasl_server_done();
	is_library_open = false;
}

bool
sasl_library_offers(enum sasl_mechanism mechanism, char why[SASL_WHY_SIZE])
{
	const char **names = is_library_open ? sasl_global_listmech() : NULL;

	for (size_t i = 0; names != NULL && names[i] != NULL; i++)
		if (strcmp(names[i], mechanisms[mechanism].name) == 0)
			return true;
	snprintf(why, SASL_WHY_SIZE,
	         "Cyrus SASL has no plugin for %s: install it (%s on Debian), and restart",
	         mechanisms[mechanism].name, mechanisms[mechanism].package);
	return false;
}

/* ---- logins ---- */

static struct slice
user_of(const struct sasl_login *login, const struct sasl_files *files)
{
	struct slice user = sasl_table_find(&files->users, slice_of(login->name));
	char pattern[SASL_NAME_MAX + 1];

	if (user.size == 0 && login->mechanism == SASL_KERBEROS &&
	    principal_with_any_host(login->name, pattern))
		user = sasl_table_find(&files->users, slice_of(pattern));
	return user.size > 0 ? user : slice_of("");
}

static void
hash_secret(const struct sasl_login *login, const struct sasl_files *files, uint8_t *hash)
{
	struct slice secret = sasl_table_find(&files->secrets, slice_of(login->name));

	crypto_generichash(hash, SASL_SECRET_HASH_SIZE, secret.bytes, secret.size, NULL, 0);
}

const char *
sasl_login_revocation(const struct sasl_login *login, const struct sasl_files *files)
{
	uint8_t hash[SASL_SECRET_HASH_SIZE];

	if (files->states[SASL_FILE_USERS] == SASL_FILE_LOADED &&
	    !slice_equal(user_of(login, files), slice_of(login->user)))
		return "zookeeper_sasl_users now maps its name differently";
	if (login->mechanism != SASL_DIGEST || files->states[SASL_FILE_SECRETS] != SASL_FILE_LOADED)
		return NULL;
	hash_secret(login, files, hash);
	return sodium_memcmp(hash, login->secret_hash, sizeof hash) != 0
	               ? "its secret in zookeeper_sasl_secrets was changed or removed"
	               : NULL;
}

/* The plugin omits the realm if that is the default one. */
static bool
name_principal(const struct sasl_exchange *exchange, struct sasl_login *login)
{
	const char *name = exchange->claimed_name;
	bool has_realm = strchr(name, '@') != NULL;
	char realm[SASL_NAME_MAX + 1];

	if (!keytab_default_realm(exchange->files->keytab, realm) ||
	    snprintf(login->name, sizeof login->name, "%s%s%s", name, has_realm ? "" : "@",
	             has_realm ? "" : realm) > SASL_NAME_MAX ||
	    !principal_is_acceptable(login->name))
		return false;
	principal_shorten(login->name, realm, exchange->files->shortening, login->id);
	return true;
}

/* Call this only after SASL_OK. */
static bool
describe_login(const struct sasl_exchange *exchange, struct sasl_login *login)
{
	struct slice user;

	if (exchange->claimed_name[0] == '\0')
		return false;
	login->mechanism = exchange->mechanism;
	if (exchange->mechanism == SASL_DIGEST) {
		memcpy(login->name, exchange->claimed_name, sizeof login->name);
		memcpy(login->id, exchange->claimed_name, sizeof login->id);
		hash_secret(login, exchange->files, login->secret_hash);
	} else if (!name_principal(exchange, login)) {
		return false;
	}
	user = user_of(login, exchange->files);
	snprintf(login->user, sizeof login->user, "%.*s", (int)user.size, user.bytes);
	return true;
}

/* ---- steps ---- */

/* A ticket cannot be guessed, so for Kerberos this throttles only failures. */
static void
refuse(struct sasl_exchange *exchange, struct sasl_result *result, const char *why)
{
	uint64_t delay_ms = wait_ms(exchange);

	result->login = (struct sasl_login){0};
	if (delay_ms > 0) {
		result->outcome = SASL_THROTTLED;
		snprintf(result->why, sizeof result->why,
		         "too many failed SASL logins: try again in %u s",
		         (unsigned)((delay_ms + 999) / 1000));
		return;
	}
	guesses_note(exchange->guesses[exchange->mechanism], exchange->source,
	             slice_of(exchange->claimed_name), false, exchange->now_ms);
	result->outcome = SASL_REFUSED;
	memcpy(result->claimed_name, exchange->claimed_name, sizeof result->claimed_name);
	snprintf(result->why, sizeof result->why, "%s: %s", mechanisms[exchange->mechanism].name,
	         why);
	for (char *at = result->why; *at != '\0'; at++) /* it may quote the token */
		if ((uint8_t)*at < ' ' || (uint8_t)*at > '~')
			*at = '?';
}

static bool
open_connection(struct sasl_exchange *exchange)
{
	const sasl_security_properties_t no_layer = {0};

	return sasl_server_new(ZK_SASL_SERVICE, ZK_SASL_DIGEST_HOST, NULL, NULL, NULL,
	                       exchange->callbacks, SASL_SUCCESS_DATA,
	                       &exchange->connection) == SASL_OK &&
	       sasl_setprop(exchange->connection, SASL_SEC_PROPS, &no_layer) == SASL_OK &&
	       (exchange->mechanism != SASL_KERBEROS ||
	        sasl_setprop(exchange->connection, SASL_GSS_CREDS,
	                     keytab_credential(exchange->files->keytab)) == SASL_OK);
}

/* Returns false, with the outcome in RESULT, if the mechanism cannot be used. */
static bool
begin(struct sasl_exchange *exchange, struct slice token, struct sasl_result *result)
{
	const enum sasl_file_state *states = exchange->files->states;
	const struct mechanism_row *row;

	exchange->mechanism =
		token.size > 0 && token.bytes[0] == GSSAPI_TAG ? SASL_KERBEROS : SASL_DIGEST;
	row = &mechanisms[exchange->mechanism];
	if (states[row->file] == SASL_FILE_UNSET) {
		char why[80];

		snprintf(why, sizeof why, "this mechanism is off: set %s", row->setting);
		refuse(exchange, result, why);
		return false;
	}
	if (states[row->file] == SASL_FILE_LOADED &&
	    states[SASL_FILE_USERS] != SASL_FILE_UNUSABLE && open_connection(exchange))
		return true;
	result->outcome = SASL_UNAVAILABLE;
	snprintf(result->why, sizeof result->why, "%s is unavailable: run `synod doctor`",
	         row->name);
	return false;
}

static void
conclude(struct sasl_exchange *exchange, int status, struct sasl_result *result)
{
	if (status == SASL_CONTINUE) {
		result->outcome = SASL_CONTINUES;
	} else if (exchange->mechanism == SASL_DIGEST && exchange->claimed_name[0] != '\0' &&
	           (status == SASL_BADAUTH || status == SASL_NOUSER)) {
		refuse(exchange, result, "wrong name or secret");
	} else if (status != SASL_OK) {
		refuse(exchange, result,
		       exchange->failure[0] != '\0' ? exchange->failure
		                                    : sasl_errdetail(exchange->connection));
	} else if (!describe_login(exchange, &result->login)) {
		refuse(exchange, result, "the principal must be NAME@REALM or NAME/HOST@REALM");
	} else {
		result->outcome = SASL_AUTHENTICATED;
		guesses_note(exchange->guesses[exchange->mechanism], exchange->source,
		             slice_of(exchange->claimed_name), true, exchange->now_ms);
	}
}

void
sasl_exchange_step(struct sasl_exchange *exchange, struct slice token, uint64_t now_ms,
                   struct sasl_result *result)
{
	const char *in = token.size > 0 ? (const char *)token.bytes : "", *out = NULL;
	bool is_first = exchange->connection == NULL;
	unsigned out_size = 0;
	int status;

	*result = (struct sasl_result){.outcome = SASL_REFUSED};
	exchange->now_ms = now_ms;
	if (is_first && !begin(exchange, token, result))
		return;
	if (token.size > SASL_TOKEN_SIZE_MAX) {
		refuse(exchange, result, "a token has more than 65536 bytes");
		return;
	}
	stepping = exchange;
	if (is_first && exchange->mechanism == SASL_DIGEST)
		status = sasl_server_start(exchange->connection, mechanisms[SASL_DIGEST].name, NULL,
		                           0, &out, &out_size);
	else if (is_first)
		status = sasl_server_start(exchange->connection, mechanisms[SASL_KERBEROS].name, in,
		                           (unsigned)token.size, &out, &out_size);
	else
		status = sasl_server_step(exchange->connection, in, (unsigned)token.size, &out,
		                          &out_size);
	stepping = NULL;
	if (status == SASL_OK || status == SASL_CONTINUE)
		buffer_append(&result->token, out, out_size);
	CHECK(!result->token.failed);
	conclude(exchange, status, result);
}

struct sasl_exchange *
sasl_exchange_new(struct sasl_store *store, struct guesses *const *guesses, const char *source)
{
	struct sasl_exchange *exchange = check_malloc(sizeof *exchange);

	*exchange = (struct sasl_exchange){
		.files = sasl_store_files(store),
		.guesses = guesses,
		.callbacks = {{SASL_CB_CANON_USER, CALLBACK(take_name), exchange},
	                      {SASL_CB_PROXY_POLICY, ignore_authorization_id, NULL},
	                      {SASL_CB_LIST_END, NULL, NULL}},
	};
	snprintf(exchange->source, sizeof exchange->source, "%s", source);
	return exchange;
}

void
sasl_exchange_free(struct sasl_exchange *exchange)
{
	if (exchange == NULL)
		return;
	if (exchange->connection != NULL)
		sasl_dispose(&exchange->connection);
	sasl_files_release(exchange->files);
	free(exchange);
}
