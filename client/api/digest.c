/* synod_add_digest(): an identity for node ACLs. */
#include <string.h>

#include "client/api/handle.h"

#define DIGEST_SECRET_MAX 4096

int
synod_add_digest(struct synod *synod, const char *user, const char *password)
{
	uint8_t secret[DIGEST_SECRET_MAX];
	size_t user_size, password_size;
	int error;

	if (synod == NULL || user == NULL || password == NULL || strchr(user, ':') != NULL)
		return SYNOD_BAD_ARGUMENT;
	if (handle_check(synod) != SYNOD_OK)
		return SYNOD_FORKED;
	user_size = strlen(user);
	password_size = strlen(password);
	if (user_size + 1 + password_size > sizeof secret)
		return SYNOD_TOO_LARGE;
	memcpy(secret, user, user_size);
	secret[user_size] = ':';
	memcpy(secret + user_size + 1, password, password_size);
	error = digests_add(&synod->session->digests,
	                    (struct slice){secret, user_size + 1 + password_size});
	explicit_bzero(secret, sizeof secret);
	return error;
}
