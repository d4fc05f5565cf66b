/* Reads the credentials of a handle, when it is opened and before each connection. */
#include "client/api/identify.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "client/api/handle.h"
#include "shared/base/error.h"
#include "shared/protocol/login.h"

enum part {
	PART_AUTHORITY = 1,
	PART_CERTIFICATE = 2,
	PART_SECRET = 4,
	PART_KEY = 8,
};

void
handle_identity_init(struct handle_identity *identity)
{
	pthread_mutex_init(&identity->lock, NULL);
}

void
handle_identity_fini(struct handle_identity *identity)
{
	credentials_source_fini(&identity->source);
	free(identity->origin);
	buffer_fini(&identity->login);
	pthread_mutex_destroy(&identity->lock);
}

/* ---- opening ---- */

static void
prefer(const char **field, const char *value)
{
	if (value != NULL)
		*field = value;
}

static struct credentials_source
source_of(const struct synod_options *options)
{
	const struct synod_login *login = options->login;
	const struct synod_tls *tls = options->tls;
	struct credentials_source source = credentials_source_find(
		options->credentials == NULL && tls != NULL ? "" : options->credentials);

	if (tls != NULL) {
		prefer(&source.authority, tls->authority);
		prefer(&source.certificate, tls->certificate);
		prefer(&source.key, tls->key);
	}
	if (login != NULL) {
		source.replaces_login = true;
		source.user = login->user;
		source.password = login->password;
		source.token = login->token;
		source.access_key = login->access_key;
	}
	return source;
}

int
handle_identity_find(struct handle_identity *identity, const struct synod_options *options,
                     struct credentials *credentials, char *why)
{
	const struct credentials_source source = source_of(options);
	int error = credentials_source_copy(&source, &identity->source);

	identity->has_tls_option = options->tls != NULL;
	if (options->login != NULL && options->login->origin != NULL) {
		identity->origin = strdup(options->login->origin);
		if (identity->origin == NULL)
			return SYNOD_NO_MEMORY;
	}
	if (error == SYNOD_OK)
		error = credentials_source_read(&identity->source, credentials, why);
	if (error == SYNOD_OK && credentials->is_file_empty && options->endpoints == NULL &&
	    credentials_endpoints_variable(credentials) == NULL) {
		snprintf(why, CREDENTIALS_WHY_SIZE, "%s", CREDENTIALS_ARE_EMPTY);
		return SYNOD_BAD_CONFIG;
	}
	return error;
}

bool
handle_identity_encrypts(const struct handle_identity *identity,
                         const struct credentials *credentials)
{
	return identity->has_tls_option || credentials_encrypt(credentials);
}

static unsigned
parts_of(const struct credentials *credentials)
{
	bool has_secret = credentials->token[0] != '\0' || credentials->password[0] != '\0';

	return (credentials->authority[0] != '\0' ? PART_AUTHORITY : 0) |
	       (credentials->certificate[0] != '\0' ? PART_CERTIFICATE : 0) |
	       (has_secret ? PART_SECRET : 0) | (credentials->access_key[0] != '\0' ? PART_KEY : 0);
}

static int
write_login(const struct handle_identity *identity, const struct credentials *credentials,
            bool vouches, struct buffer *out, char *why)
{
	bool has_token = credentials->token[0] != '\0';
	char key[CREDENTIALS_KEY_SIZE] = LOGIN_KEY_GATEWAY;
	const struct login login = {
		.user = has_token ? NULL : credentials->user,
		.secret = has_token ? credentials->token : credentials->password,
		.key = key,
		.source = identity->origin,
	};
	int error = vouches ? SYNOD_OK : credentials_check_login(credentials, key, why);

	if (error != SYNOD_OK)
		return error;
	login_write(out, &login);
	return out->failed ? SYNOD_NO_MEMORY : SYNOD_OK;
}

int
handle_identity_use(struct handle_identity *identity, const struct credentials *credentials,
                    bool vouches, char *why)
{
	identity->parts = parts_of(credentials);
	identity->has_key = vouches || (identity->parts & PART_KEY) != 0;
	identity->has_files = !vouches && (identity->source.file != NULL || identity->has_key);
	return write_login(identity, credentials, vouches, &identity->login, why);
}

/* ---- reloading; the lock is held ---- */

/* A pipe can be read only once. */
static bool
is_special_file(const char *file)
{
	struct stat status;

	return file != NULL && stat(file, &status) == 0 && !S_ISREG(status.st_mode);
}

/* A file that is being written may be valid but incomplete.  Using it would make the client
 * anonymous, or trust other CAs. */
static int
check_parts(const struct synod *synod, const struct credentials *credentials, char *why)
{
	const struct handle_identity *identity = &synod->identity;
	unsigned parts = parts_of(credentials);
	const char *wrong = NULL;

	if ((identity->parts & ~parts) != 0)
		wrong = "the CA, the certificate or the login is missing";
	else if (((parts & PART_KEY) != 0) != identity->has_key ||
	         handle_identity_encrypts(identity, credentials) != (synod->trust != NULL))
		wrong = "TLS or an access key was added";
	if (wrong == NULL)
		return SYNOD_OK;
	snprintf(why, CREDENTIALS_WHY_SIZE, "%.200s: %s; restart the program if that is intended",
	         identity->source.file, wrong);
	return SYNOD_BAD_CONFIG;
}

static int
reload_into(struct synod *synod, struct credentials *credentials, char *why)
{
	struct handle_identity *identity = &synod->identity;
	struct buffer login = BUFFER_EMPTY;
	int error = credentials_source_read(&identity->source, credentials, why);

	if (error == SYNOD_OK)
		error = check_parts(synod, credentials, why);
	if (error == SYNOD_OK)
		error = write_login(identity, credentials, false, &login, why);
	if (error == SYNOD_OK)
		error = trust_renew(credentials, synod->transport, &synod->trust, why);
	if (error != SYNOD_OK) {
		buffer_fini(&login);
		return error;
	}
	buffer_fini(&identity->login);
	identity->login = login;
	identity->parts = parts_of(credentials);
	return SYNOD_OK;
}

static int
reload(struct synod *synod, struct buffer *digest, char *why)
{
	struct credentials *credentials = malloc(sizeof *credentials);
	int error;

	if (credentials == NULL)
		return SYNOD_NO_MEMORY;
	error = reload_into(synod, credentials, why);
	if (error == SYNOD_OK && digest != NULL)
		buffer_append(digest, credentials->digest, strlen(credentials->digest));
	explicit_bzero(credentials, sizeof *credentials);
	free(credentials);
	return error;
}

int
handle_identity_reload(struct synod *synod, struct buffer *login, struct buffer *digest, char *why)
{
	struct handle_identity *identity = &synod->identity;
	int error = SYNOD_OK;

	why[0] = '\0';
	pthread_mutex_lock(&identity->lock);
	if (identity->has_files && !is_special_file(identity->source.file))
		error = reload(synod, digest, why);
	buffer_append(login, identity->login.bytes, identity->login.size);
	pthread_mutex_unlock(&identity->lock);
	return error;
}
