/* Logs in with Cyrus SASL's plugins for GSSAPI and DIGEST-MD5. */
#include "client/cli/transfer/zookeeper_sasl.h"

#include <sasl/sasl.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/cli/util/memory.h"
#include "shared/base/error.h"
#include "shared/net/address.h"
#include "shared/zookeeper/wire.h"

#define WHY_SIZE 512

/* Cyrus SASL keeps every callback as one type of function. */
#define CALLBACK(function) ((int (*)(void))(void (*)(void))(function))

struct zk_sasl {
	const char *mechanism, *package;
	char *service, *host;
	char *name;            /* of DIGEST-MD5 */
	sasl_secret_t *secret; /* the same */
	sasl_callback_t callbacks[4];
	sasl_conn_t *connection; /* NULL before the first step */
	char why[WHY_SIZE];
};

static const char *plugin; /* a part of the file name of the only one that this process uses */

/* The authorization id stays empty. */
static int
get_name(void *context, int id, const char **name, unsigned *size)
{
	const struct zk_sasl *sasl = context;

	*name = id == SASL_CB_AUTHNAME && sasl->name != NULL ? sasl->name : "";
	if (size != NULL)
		*size = (unsigned)strlen(*name);
	return SASL_OK;
}

static int
get_secret(sasl_conn_t *connection, void *context, int id, sasl_secret_t **secret)
{
	(void)connection, (void)id;
	*secret = ((struct zk_sasl *)context)->secret;
	return *secret != NULL ? SASL_OK : SASL_FAIL;
}

/* The library would load and initialize every plugin that is installed. */
static int
select_plugin(void *context, const char *file, sasl_verify_type_t type)
{
	(void)context, (void)type;
	return strstr(file, plugin) != NULL ? SASL_OK : SASL_CONTINUE;
}

/* The library would write to syslog. */
static int
discard_log(void *context, int level, const char *message)
{
	(void)context, (void)level, (void)message;
	return SASL_OK;
}

static void
use_secret(struct zk_sasl *sasl, const struct sasl_row *row)
{
	size_t size = row->value.size;

	sasl->mechanism = "DIGEST-MD5";
	plugin = "/libdigestmd5.";
	sasl->package = "libsasl2-modules";
	sasl->service = must_copy(ZK_SASL_SERVICE);
	sasl->host = must_copy(ZK_SASL_DIGEST_HOST);
	sasl->name = must_format("%.*s", (int)row->name.size, row->name.bytes);
	sasl->secret = must_calloc(1, sizeof *sasl->secret + size);
	sasl->secret->len = size;
	memcpy(sasl->secret->data, row->value.bytes, size);
}

static void
use_kerberos(struct zk_sasl *sasl, const char *service, const char *address)
{
	size_t size = strcspn(service, "/");
	struct address parsed;

	sasl->mechanism = "GSSAPI";
	plugin = "/libgssapiv2.";
	sasl->package = "libsasl2-modules-gssapi-mit";
	sasl->service = must_format("%.*s", (int)size, service);
	if (service[size] == '/')
		sasl->host = must_copy(service + size + 1);
	else
		sasl->host =
			must_copy(address_parse(address, &parsed) == SYNOD_OK ? parsed.host : "");
}

struct zk_sasl *
zk_sasl_new(const struct zk_sasl_options *options, const char *address)
{
	struct zk_sasl *sasl = must_calloc(1, sizeof *sasl);

	*sasl = (struct zk_sasl){
		.callbacks = {{SASL_CB_AUTHNAME, CALLBACK(get_name), sasl},
	                      {SASL_CB_USER, CALLBACK(get_name), sasl},
	                      {SASL_CB_PASS, CALLBACK(get_secret), sasl},
	                      {SASL_CB_LIST_END, NULL, NULL}},
	};
	if (options->secret != NULL)
		use_secret(sasl, options->secret);
	else
		use_kerberos(sasl, options->service, address);
	return sasl;
}

/* Closing the library also drops its cache for reauthentication, which ZooKeeper lacks. */
void
zk_sasl_free(struct zk_sasl *sasl)
{
	if (sasl->connection != NULL)
		sasl_dispose(&sasl->connection);
	sasl_client_done();
	if (sasl->secret != NULL)
		sodium_memzero(sasl->secret->data, sasl->secret->len);
	free(sasl->secret);
	free(sasl->name);
	free(sasl->service);
	free(sasl->host);
	free(sasl);
}

/* ZooKeeper has no security layer. */
static int
start(struct zk_sasl *sasl, const char **out, unsigned *size)
{
	static const sasl_callback_t callbacks[] = {
		{SASL_CB_VERIFYFILE, CALLBACK(select_plugin), NULL},
		{SASL_CB_LOG, CALLBACK(discard_log), NULL},
		{SASL_CB_LIST_END, NULL, NULL},
	};
	const sasl_security_properties_t no_layer = {0};
	int status = sasl_client_init(callbacks);

	if (status == SASL_OK)
		status = sasl_client_new(sasl->service, sasl->host, NULL, NULL, sasl->callbacks,
		                         SASL_SUCCESS_DATA, &sasl->connection);
	if (status == SASL_OK)
		status = sasl_setprop(sasl->connection, SASL_SEC_PROPS, &no_layer);
	if (status == SASL_OK)
		status =
			sasl_client_start(sasl->connection, sasl->mechanism, NULL, out, size, NULL);
	return status;
}

static void
explain(struct zk_sasl *sasl, int status)
{
	if (status == SASL_NOMECH)
		snprintf(sasl->why, sizeof sasl->why,
		         "Cyrus SASL has no plugin for %s: install it (%s on Debian)",
		         sasl->mechanism, sasl->package);
	else
		snprintf(sasl->why, sizeof sasl->why, "the %s login failed: %s", sasl->mechanism,
		         sasl->connection != NULL ? sasl_errdetail(sasl->connection)
		                                  : sasl_errstring(status, NULL, NULL));
}

enum zk_sasl_state
zk_sasl_step(struct zk_sasl *sasl, struct slice in, struct slice *out)
{
	const char *bytes = NULL;
	unsigned size = 0;
	int status;

	if (sasl->connection == NULL) {
		status = start(sasl, &bytes, &size);
	} else if (in.bytes != NULL) {
		status = sasl_client_step(sasl->connection, (const char *)in.bytes,
		                          (unsigned)in.size, NULL, &bytes, &size);
	} else {
		snprintf(sasl->why, sizeof sasl->why, "the server does not offer SASL");
		return ZK_SASL_FAILED;
	}
	*out = size > 0 ? (struct slice){(const uint8_t *)bytes, size} : slice_of("");
	if (status == SASL_OK || status == SASL_CONTINUE)
		return status == SASL_OK ? ZK_SASL_COMPLETE : ZK_SASL_CONTINUES;
	explain(sasl, status);
	return ZK_SASL_FAILED;
}

const char *
zk_sasl_why(const struct zk_sasl *sasl)
{
	return sasl->why;
}
