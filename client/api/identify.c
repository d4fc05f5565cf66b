/* The request with which each connection of a handle becomes somebody. */
#include "client/api/identify.h"

#include "shared/base/error.h"
#include "shared/protocol/login.h"

int
identify(struct synod *synod, const struct synod_options *options,
         const struct credentials *credentials, bool vouches, char *why)
{
	bool has_token = credentials->token[0] != '\0';
	char key[CREDENTIALS_KEY_SIZE] = LOGIN_KEY_GATEWAY;
	const struct login login = {
		.user = has_token ? NULL : credentials->user,
		.secret = has_token ? credentials->token : credentials->password,
		.key = key,
		.source = options->login != NULL ? options->login->origin : NULL,
	};
	int error = vouches ? SYNOD_OK : credentials_check_login(credentials, key, why);

	if (error != SYNOD_OK)
		return error;
	login_write(&synod->login, &login);
	synod->login_has_key = key[0] != '\0';
	return synod->login.failed ? SYNOD_NO_MEMORY : SYNOD_OK;
}
