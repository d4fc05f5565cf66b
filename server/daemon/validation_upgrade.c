/*
 * Makes -n fail if replacing the running member would cut off its clients: see validation.h.  That
 * stops a rolling upgrade, which includes the Debian package's restart.
 */
#include <string.h>

#include "client/synod.h"
#include "server/daemon/encryption.h"
#include "server/daemon/local_credentials.h"
#include "server/daemon/port_owner.h"
#include "server/daemon/validation.h"
#include "server/network/listening.h"
#include "shared/protocol/level.h"

#define STATUS_TIMEOUT_MS       5000
#define ACCESS_CONTROL_DISABLED 1 /* in synod_member_status.access */

/* Only an earlier release runs on promise files below the floor.  Its replacement would not serve
 * beside the other members. */
static bool
validate_level(struct validation *validation)
{
	return validation->identity.level >= LEVEL_FLOOR ||
	       validation_fail(
		       validation, SYNOD_NOT_READY,
		       "while all members run 0.9.0, run `synod upgrade finalize` and `synod "
		       "upgrade hold`; or stop all members and start them with this version, "
		       "which is final",
		       "the running member is at feature level %u, but a rolling upgrade to this "
		       "version needs level %u",
		       validation->identity.level, LEVEL_FLOOR);
}

static bool
is_on_network(const char *setting)
{
	return setting[0] != '\0' && strcmp(setting, "off") != 0 &&
	       listening_is_beyond_loopback(setting);
}

/* Return the setting of a port at which other hosts need no certificate, or NULL. */
static const char *
uncertified_port(const struct config *config)
{
	bool is_optional = config->tls_clients[0] == '\0' || config->tls_passwords;

	if (is_optional && is_on_network(config->clients))
		return "clients";
	if (is_optional && is_on_network(config->http))
		return "http";
	if ((is_optional || config->zookeeper_tls != CONFIG_TLS_ON ||
	     encryption_admits_nameless_zookeeper(config)) &&
	    is_on_network(config->zookeeper))
		return "zookeeper";
	return is_on_network(config->dns) ? "dns" : NULL;
}

/* Ask the running member, with its own certificate. */
static int
ask_member(const struct config *config, struct synod_status **status)
{
	char endpoint[LOCAL_ENDPOINT_SIZE];
	const struct synod_tls tls = {
		.authority = config->tls_members,
		.certificate = config->tls_certificate,
		.key = config->tls_key[0] != '\0' ? config->tls_key : NULL,
	};
	const struct synod_login login = {0};
	const struct synod_options options = {
		.endpoints = endpoint, .credentials = "", .tls = &tls, .login = &login};
	struct synod *synod;
	int error;

	local_credentials_endpoint(config->clients, endpoint);
	error = synod_open(&options, &synod);
	if (error != SYNOD_OK)
		return error;
	error = synod_status_of(synod, endpoint, STATUS_TIMEOUT_MS, status);
	synod_close(synod);
	return error != SYNOD_OK ? error : (*status)->members[0].error;
}

/* With tls = on and without access control, 0.9.0 serves the clients that this version refuses. */
static bool
validate_uncertified_clients(struct validation *validation)
{
	const struct config *config = validation->config;
	const char *port = config->tls == CONFIG_TLS_ON ? uncertified_port(config) : NULL;
	struct synod_status *status = NULL;
	bool would_refuse;
	int error;

	if (port == NULL || validation->identity.level > LEVEL_FLOOR)
		return true;
	error = ask_member(config, &status);
	would_refuse = error == SYNOD_OK && status->members[0].access == ACCESS_CONTROL_DISABLED &&
	               strcmp(status->members[0].software, validation->options->software) != 0;
	synod_status_free(status);
	if (error != SYNOD_OK && error != SYNOD_DENIED)
		validation_warn(validation,
		                "cannot ask the running member whether access control is enabled "
		                "(%s); without it, other hosts need a certificate",
		                synod_error_text(error));
	return !would_refuse ||
	       validation_fail(
		       validation, SYNOD_NOT_READY,
		       "first give these clients permissions and run `synod access enable` "
		       "(operating/security.md); if there are none, require certificates at that "
		       "port, or move it to loopback",
		       "access control is disabled, so this version would refuse the hosts that "
		       "connect without a certificate to the port of the setting `%s`",
		       port);
}

bool
validate_upgrade(struct validation *validation)
{
	return validation->warn == NULL || !validation->has_identity ||
	       !port_owner_may_run(validation->config->data) ||
	       (validate_level(validation) && validate_uncertified_clients(validation));
}
